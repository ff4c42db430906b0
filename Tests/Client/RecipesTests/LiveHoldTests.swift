import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Foundation
import TestFixtures
import TestLanes
import Testing

@testable import Recipes

@Suite("Holds: asked for, proven, shared", .onServer, .live)
struct LiveHoldTests {
    // MARK: Revocation

    @Test("A holder sees a revocation request in Curator's format, whether it listens before or after the request")
    func revocation() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let other = Contenders(try await live.connect(), at: live.path)
            let lock = DistributedLock(client, at: live.path, identity: "me")
            let grant = try await lock.acquire()
            let asked = Task { try await grant.revocationRequested() }
            let holder = try #require(try await other.list().first)
            #expect(!holder.isAskedToGiveUp)
            #expect(try await other.requestRevocation(of: holder))
            #expect(try await asked.value)
            #expect(try await grant.revocationRequested())
            #expect(try await client.data(at: grant.path).bytes == Array("__REVOKE__".utf8))
            #expect(try await other.list().first?.isAskedToGiveUp == true)
            #expect(grant.isHeld, "a request is only that")
            await grant.release()
            #expect(try await !other.requestRevocation(of: holder), "it has gone")
        }
    }

    @Test("Waiting for a revocation request returns false after a release, and can be cancelled")
    func notRevoked() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            for recipe in [AnyRecipe.Kind.fair, .firstCome, .semaphore, .multiLock, .read] {
                let path = live.path + "/" + recipe.rawValue
                let grant = try #require(try await AnyRecipe(recipe, client, at: path).acquire() as? LockGrant)
                let asked = Task { try await grant.revocationRequested() }
                let cancelled = Task { try await grant.revocationRequested() }
                cancelled.cancel()
                await #expect(throws: CancellationError.self) { try await cancelled.value }
                await grant.release()
                #expect(try await asked.value == false)
                #expect(try await grant.revocationRequested() == false)
            }
        }
    }

    // MARK: Sequencers

    @Test(
        "A sequencer passed as text is valid during its hold and never afterwards, even if the lock is taken again",
        arguments: AnyRecipe.Kind.allCases)
    func sequencer(_ kind: AnyRecipe.Kind) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            guard let grant = try await AnyRecipe(kind, client, at: live.path).acquire() as? LockGrant else { return }
            let text = grant.sequencer.description
            let sequencer = try #require(Sequencer(text))
            #expect(sequencer == grant.sequencer)
            #expect(try JSONDecoder().decode(Sequencer.self, from: JSONEncoder().encode(sequencer)) == sequencer)
            #expect(sequencer.token == grant.token && sequencer.mode == grant.mode && sequencer.node == grant.path)
            let other = try await live.connect()
            #expect(try await sequencer.isValid(using: other))
            let register = live.path + "/register"
            try await other.create(register, [0])
            try await other.transaction(sequencer.checks(using: other) + [.setData(register, [1])])
            await grant.release()
            #expect(try await !sequencer.isValid(using: other))
            // The next hold has the same node where one name serves all; it does not bring the old one back to life.
            let next = try await AnyRecipe(kind, other, at: live.path).acquire()
            #expect(try await !sequencer.isValid(using: other))
            _ = await #expect(throws: ZooKeeperError.self) {
                try await other.transaction(sequencer.checks(using: other) + [.setData(register, [2])])
            }
            #expect(try await other.data(at: register).bytes == [1])
            await next.release()
        }
    }

    @Test("A sequencer's path is independent of the client's chroot, and malformed sequencer text is rejected")
    func sequencerText() async throws {
        try await Live.run { live in
            let root = try await live.connect()
            try await root.ensurePath(live.path + "/inner")
            let inner = try await live.connect(to: LiveServer.servers + live.path)
            let grant = try await DistributedLock(inner, at: "/lock").acquire()
            #expect(grant.sequencer.path == live.path + "/lock")
            #expect(try await grant.sequencer.isValid(using: inner))
            #expect(try await grant.sequencer.isValid(using: root))
            let outside = try await live.connect(to: LiveServer.servers + live.path + "/inner")
            _ = await #expect(throws: ZooKeeperError.self) { try await grant.sequencer.isValid(using: outside) }
            #expect(throws: ZooKeeperError.self) { try grant.sequencer.checks(using: outside) }
            await grant.release()
        }
        #expect(Sequencer("exclusive 7 - /a b/c")?.node == "/a b/c")
        #expect(Sequencer("shared 7 3 /a")?.description == "shared 7 3 /a")
        for text in ["", "exclusive 7 -", "mine 7 - /a", "shared x - /a", "shared 7 x /a", "shared 7 - a"] {
            #expect(Sequencer(text) == nil, "\(text)")
        }
    }

    // MARK: Reentrancy

    @Test("Nested scopes of a reentrant lock share one hold, which ends with the outermost scope")
    func reentrant() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            for order in [DistributedLock.Order.fair, .firstCome] {
                let lock = DistributedLock(client, at: live.path + "/\(order)", order: order, isReentrant: true)
                try await lock.withLock { outer in
                    let token = try await lock.withLock { inner in
                        await inner.release()
                        return inner.token
                    }
                    #expect(token == outer.token)
                    #expect(outer.isHeld)
                    #expect(try await lock.tryWithLock { $0.isHeld } == true)
                    #expect(outer.isHeld)
                    _ = await #expect(throws: ZooKeeperError.self) { try await lock.acquire() }
                }
                #expect(try await lock.contenders().isEmpty)
                // Another task tree waits its turn.
                let held = try await lock.acquire()
                #expect(try await lock.tryWithLock { _ in 1 } == nil)
                await held.release()
            }
        }
    }

    @Test("Concurrent sibling scopes inside a reentrant lock run one at a time, and can nest further")
    func siblings() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            for order in [DistributedLock.Order.fair, .firstCome] {
                let lock = DistributedLock(client, at: live.path + "/\(order)", order: order, isReentrant: true)
                let inside = Shared((now: 0, most: 0, runs: 0))
                @Sendable func book() async throws {
                    try await lock.withLock { _ in
                        inside.change { $0 = ($0.now + 1, max($0.most, $0.now + 1), $0.runs + 1) }
                        try await client.sync()
                        // The scope inside of this one does not wait for it.
                        try await lock.withLock { _ in try await client.sync() }
                        inside.change { $0.now -= 1 }
                    }
                }
                try await lock.withLock { _ in
                    try await withThrowingTaskGroup(of: Void.self) { group in
                        for _ in 0..<5 { group.addTask { try await book() } }
                        try await group.waitForAll()
                    }
                }
                #expect(inside.value.most == 1 && inside.value.runs == 5)
            }
        }
    }

    @Test("A reentrant scope that waits for its sibling respects a timeout, tryWithLock and cancellation")
    func siblingsThatWait() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let lock = DistributedLock(client, at: live.path, isReentrant: true)
            try await lock.withLock { _ in
                let (isInside, goOn) = (OneShot<Void>(), OneShot<Void>())
                async let first: Void = lock.withLock { _ in
                    isInside.fire(())
                    try await goOn.wait()
                }
                try await isInside.wait()
                #expect(try await lock.tryWithLock { _ in true } == nil)
                await #expect(throws: ZooKeeperError(.deadlineExceeded, path: live.path)) {
                    try await lock.withLock(timeout: .milliseconds(10)) { _ in }
                }
                let cancelled = Task { try await lock.withLock { _ in } }
                cancelled.cancel()
                await #expect(throws: ZooKeeperError(.cancelled, path: live.path)) { try await cancelled.value }
                goOn.fire(())
                try await first
                #expect(try await lock.tryWithLock { _ in true } == true)
            }
        }
    }

    @Test("A task that outlives a reentrant lock's outer scope keeps the lock until its own scope ends")
    func reentrantTask() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let lock = DistributedLock(client, at: live.path, isReentrant: true)
            let (inside, goOn) = (OneShot<Void>(), OneShot<Void>())
            let task = Shared<Task<Bool, any Error>?>(nil)
            try await lock.withLock { _ in
                let running = Task {
                    try await lock.withLock { grant in
                        inside.fire(())
                        try await goOn.wait()
                        return grant.isHeld
                    }
                }
                task.change { $0 = running }
                try await inside.wait()
            }
            #expect(try await lock.contenders().count == 1)
            goOn.fire(())
            #expect(try await task.value?.value == true)
            #expect(try await lock.contenders().isEmpty)
        }
    }

    // MARK: Position

    @Test("A lock waiter is told its position when it joins, and again as contenders ahead of it leave")
    func position() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let first = try await DistributedLock(client, at: live.path).acquire()
            let second = Task { [other = try await live.connect()] in
                try await DistributedLock(other, at: live.path).acquire()
            }
            try await Live.waitUntil(2, contendAt: live.path, with: client)
            let seen = Shared<[QueuePosition]>([])
            let (queued, moved) = (OneShot<Void>(), OneShot<Void>())
            let report = PositionReport(every: .milliseconds(5)) { position in
                seen.change { $0.append(position) }
                if position.ahead == 2 { queued.fire(()) }
                if position.ahead == 1 { moved.fire(()) }
            }
            let third = Task { [other = try await live.connect()] in
                try await DistributedLock(other, at: live.path).acquire(.never, report: report)
            }
            try await queued.wait()
            // Nothing wakes the third one when the first goes: it looks by itself.
            await first.release()
            try await moved.wait()
            await (try await second.value).release()
            await (try await third.value).release()
            #expect(seen.value.map(\.ahead) == [2, 1, 0])
            #expect(seen.value.map(\.total) == [3, 2, 1])
            let alone = Shared<[Int]>([])
            try await DistributedLock(client, at: live.path).withLock(
                onPosition: { position in alone.change { $0.append(position.ahead) } }
            ) { _ in }
            #expect(alone.value == [0])
        }
    }

    // MARK: Upgradable readers

    @Test("An upgradable reader shares with earlier readers, blocks later ones, and upgrades when the earlier leave")
    func upgrade() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let lock = ReadWriteLock(client, at: live.path)
            let other = ReadWriteLock(try await live.connect(), at: live.path)
            let reading = try await other.acquireRead()
            let grant = try await lock.acquireUpgradableRead()
            #expect(grant.mode == .shared && grant.isHeld && reading.isHeld)
            #expect(try await other.tryAcquireRead() == nil)
            let rival = Task { try await other.acquireUpgradableRead() }
            try await Live.waitUntil(3, contendAt: live.path, with: client)
            await #expect(throws: ZooKeeperError(.deadlineExceeded, path: live.path)) {
                try await lock.upgrade(grant, timeout: .zero)
            }
            #expect(grant.isHeld && grant.mode == .shared)
            let upgrading = Task { try await lock.upgrade(grant) }
            await reading.release()
            try await upgrading.value
            #expect(grant.mode == .exclusive && grant.isHeld)
            #expect(try await grant.guarded([]).isEmpty)
            let token = grant.token
            await grant.release()
            let next = try await rival.value
            #expect(next.token > token)
            // It decides not to write, and lets others read.
            let plain = try await other.downgrade(next)
            await #expect(throws: ZooKeeperError(.badArguments, path: plain.path)) {
                try await other.upgrade(plain)
            }
            await plain.release()
        }
    }

    @Test("Downgrading an upgradable reader admits waiting readers, and losing its node fails a pending upgrade")
    func upgradeAbandoned() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let other = try await live.connect()
            let lock = ReadWriteLock(client, at: live.path)
            let mine = try await lock.acquireUpgradableRead()
            let behind = Task { try await ReadWriteLock(other, at: live.path).acquireRead() }
            try await Live.waitUntil(2, contendAt: live.path, with: client)
            let plain = try await lock.downgrade(mine)
            let reader = try await behind.value
            #expect(plain.isHeld && reader.isHeld && plain.mode == .shared)
            await plain.release()
            // Behind the other one's reader.
            let again = try await lock.acquireUpgradableRead()
            let armed = OneShot<Void>()
            let upgrading = Task {
                try await ClientStep.$observer.withValue({ step in
                    if step.hasPrefix("answer exists") { armed.fire(()) }
                }) { try await lock.upgrade(again) }
            }
            try await armed.wait()
            try await other.delete(again.path)
            await #expect(throws: ZooKeeperError(.holdLost, path: again.path)) { try await upgrading.value }
            await reader.release()
        }
    }

    @Test("An upgradable reader keeps its read lock when its upgrade is cancelled or times out")
    func upgradeCancelled() async throws {
        try await Live.run { live in
            let lock = ReadWriteLock(try await live.connect(), at: live.path)
            let other = ReadWriteLock(try await live.connect(), at: live.path)
            let reading = try await other.acquireRead()
            let grant = try await lock.acquireUpgradableRead()
            let upgrading = Task { try await lock.upgrade(grant) }
            upgrading.cancel()
            await #expect(throws: ZooKeeperError(.cancelled, path: live.path)) { try await upgrading.value }
            await #expect(throws: ZooKeeperError(.deadlineExceeded, path: live.path)) {
                try await lock.upgrade(grant, timeout: .milliseconds(10))
            }
            #expect(grant.isHeld && grant.mode == .shared)
            await reading.release()
            try await lock.upgrade(grant)
            #expect(grant.mode == .exclusive)
            await grant.release()
            try await lock.withUpgradableReadLock { grant in
                try await lock.upgrade(grant)
                #expect(grant.mode == .exclusive)
            }
        }
    }
}
