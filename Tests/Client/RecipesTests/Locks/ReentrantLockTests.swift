import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Reentrant locks", .virtual)
struct ReentrantLockTests {
    @Test("Nested scopes of a reentrant lock share one hold, which ends with the outermost scope", .alsoOnSockets)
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
                // The refused acquire removes its node in the background.
                await lock.waitUntilClean()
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
                let cancelled = startTask { try await lock.withLock { _ in } }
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
                let running = startTask {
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
}

@Suite("Reentrant locks on one thread", .virtualOnly)
struct ReentrantLoopTests {
    @Test("A loop of nested scopes lets other tasks run on its thread")
    func nestedLoop() async throws {
        try await Live.run { live in
            let lock = DistributedLock(try await live.connect(), at: live.path, isReentrant: true)
            try await lock.withLock { _ in
                let other = OneShot<Bool>()
                await withTaskGroup(of: Void.self) { group in
                    group.addTask { other.fire(true) }
                    for _ in 0..<1000 where other.value == nil { try? await lock.withLock { _ in } }
                    #expect(other.value == true)
                }
            }
        }
    }
}
