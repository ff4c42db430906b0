import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("A scope and its hold end together", .virtual)
struct HoldScopeTests {
    enum Kind: CaseIterable, Sendable {
        case fair, firstCome, delayed, read, write, several, lease, term

        /// Runs the body with the path of one of the hold's nodes.
        func scope(
            _ client: any SessionSource, _ path: String, _ body: @escaping @Sendable (String) async throws -> Void
        ) async throws {
            switch self {
            case .fair: try await DistributedLock(client, at: path).withLock { try await body($0.path) }
            case .firstCome:
                try await DistributedLock(client, at: path, order: .firstCome).withLock { try await body($0.path) }
            case .delayed:
                try await DistributedLock(client, at: path, lockDelay: .milliseconds(1)).withLock {
                    try await body($0.path)
                }
            case .read: try await ReadWriteLock(client, at: path).withReadLock { try await body($0.path) }
            case .write: try await ReadWriteLock(client, at: path).withWriteLock { try await body($0.path) }
            case .several:
                try await MultiLock(client, at: [path + "/a", path + "/b"]).withLock { try await body($0.paths[1]) }
            case .lease:
                try await DistributedSemaphore(client, at: path, limit: 2).withLease(permits: 2) {
                    try await body($0.paths[1])
                }
            case .term: try await MasterElection(client, at: path).whileLeader { try await body($0.path) }
            }
        }
    }

    /// Returns when the task is cancelled.
    static func untilCancelled() async { _ = try? await OneShot<Void>().wait() }

    private func code(_ call: () async throws -> Void) async -> ZooKeeperError.Code? {
        await #expect(throws: ZooKeeperError.self) { try await call() }?.code
    }

    @Test(
        "A scope throws holdLost if its node is deleted during the body, even if the caller is then cancelled",
        arguments: Kind.allCases)
    func removed(kind: Kind) async throws {
        try await Live.run { live in
            let (client, other) = (try await live.connect(), try await live.connect())
            for _ in 0..<3 {
                let path = live.path + "/" + AttemptID(drawnBy: client).text
                #expect(await code { try await kind.scope(client, path) { try await other.delete($0) } } == .holdLost)
            }
            let removed = OneShot<Void>()
            let task = startTask {
                // Also if the loss has cancelled the body before the answer to its delete.
                defer { removed.fire(()) }
                try await kind.scope(client, live.path) { node in
                    try await other.delete(node)
                    removed.fire(())
                    await Self.untilCancelled()
                }
            }
            await removed.outcome()
            task.cancel()
            #expect(await code { try await task.value } == .holdLost)
        }
    }

    @Test(
        "A scope whose node was deleted throws holdLost even if the caller is cancelled during the release",
        arguments: Kind.allCases)
    func cancelledInRelease(kind: Kind) async throws {
        try await Live.run { live in
            let (client, other) = (try await live.connect(), try await live.connect())
            for round in 0..<5 {
                let removed = OneShot<Void>()
                let task = startTask {
                    // Also if the loss has cancelled the body before the answer to its delete.
                    defer { removed.fire(()) }
                    try await kind.scope(client, live.path + "/\(round)") { node in
                        try await other.delete(node)
                        removed.fire(())
                    }
                }
                await removed.outcome()
                // A read is quicker than the release, which waits for the disk.
                _ = try await other.exists("/")
                task.cancel()
                #expect(await code { try await task.value } == .holdLost)
            }
        }
    }

    @Test("A grant that is downgraded in its scope keeps writers out until the scope ends")
    func downgrade() async throws {
        try await Live.run { live in
            let (mine, theirs) = (
                ReadWriteLock(try await live.connect(), at: live.path),
                ReadWriteLock(try await live.connect(), at: live.path)
            )
            try await mine.withUpgradableReadLock { grant in
                _ = try await mine.downgrade(grant)
                await mine.waitUntilClean()
                #expect(grant.isHeld && grant.mode == .shared)
                #expect(try await theirs.tryAcquireWrite() == nil)
                try await theirs.withReadLock { _ in }
                try await grant.guarded([.check(live.path)])
                #expect(await code { _ = try await mine.acquireWrite() } == .selfDeadlock)
                await mine.waitUntilClean()
            }
            #expect(try await theirs.contenders().isEmpty)
        }
    }

    @Test("The loss of a downgraded grant cancels the body, and the scope throws holdLost")
    func lossAfterDowngrade() async throws {
        try await Live.run { live in
            let (lock, other) = (ReadWriteLock(try await live.connect(), at: live.path), try await live.connect())
            let outcome = await code {
                try await lock.withWriteLock { grant in
                    let loss = startTask { try await grant.lost() }
                    try await other.delete(try await lock.downgrade(grant).path)
                    await Self.untilCancelled()
                    #expect(try await loss.value == .nodeRemoved)
                }
            }
            #expect(outcome == .holdLost)
        }
    }

    @Test("A downgrade whose reply is lost ends its scope with holdLost and leaves no node")
    func unknownDowngrade() async throws {
        try await Live.run { live in
            let (client, relay) = try await LostConnectionTests.relayed(live)
            defer { relay.stop() }
            let lock = ReadWriteLock(client, at: live.path)
            let outcome = await code {
                try await lock.withWriteLock { grant in
                    // The hold soon watches its own node. The answer to that request must not be the one that is lost.
                    try await until { client.driver.load.registered > 0 }
                    _ = try? await StepTrigger(at: 1) { relay.loseNextAnswer() }.observe {
                        try await lock.downgrade(grant)
                    }
                }
            }
            #expect(outcome == .holdLost)
            await lock.waitUntilClean()
            #expect(try await lock.contenders().isEmpty)
        }
    }

    @Test("Upgrading or downgrading a grant of an expired session throws holdLost")
    func changeAfterLoss() async throws {
        try await Live.run { live in
            let ensemble = try EnsembleClient(connectingTo: LiveServer.servers)
            let lock = ReadWriteLock(ensemble, at: live.path)
            let (grant, session) = (try await lock.acquireUpgradableRead(), ensemble.session)
            try await Live.expire(session)
            await Live.poke(session)
            #expect(await code { try await lock.upgrade(grant) } == .holdLost)
            #expect(await code { _ = try await lock.downgrade(grant) } == .holdLost)
            await ensemble.close()
        }
    }

    @Test("An upgrade does not wait for a persistent child whose name only looks like a sequence number")
    func upgradeBesideAStranger() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await client.ensurePath(live.path + "/0000000000")
            let lock = ReadWriteLock(client, at: live.path)
            try await lock.withUpgradableReadLock { try await lock.upgrade($0, timeout: .zero) }
        }
    }

    @Test(
        "Closing the client cancels a scope's body and keeps the scope's node until the body has ended",
        arguments: Kind.allCases)
    func closing(kind: Kind) async throws {
        try await Live.run { live in
            let (client, other) = (try await live.connect(), try await live.connect())
            let (inside, cancelled, mayEnd) = (OneShot<String>(), OneShot<Void>(), OneShot<Void>())
            let task = startTask {
                try await kind.scope(client, live.path) { node in
                    inside.fire(node)
                    await Self.untilCancelled()
                    cancelled.fire(())
                    await mayEnd.outcome()
                }
            }
            let node = await inside.outcome()
            let closing = startTask { await client.close() }
            await cancelled.outcome()
            #expect(await code { try await kind.scope(client, live.path + "/new") { _ in } } == .closed)
            try await client.sync()
            #expect(try await other.exists(node, consistency: .latest) != nil)
            mayEnd.fire(())
            await closing.value
            #expect(await code { try await task.value } == .holdLost)
            #expect(try await other.exists(node, consistency: .latest) == nil)
        }
    }

    @Test("When a task started by a scope's body closes the client, the lock's node stays until the body has ended")
    func closingBeside() async throws {
        try await Live.run { live in
            let (client, other) = (try await live.connect(), try await live.connect())
            let wasThere = Shared(false)
            let outcome = await code {
                try await Kind.fair.scope(client, live.path) { node in
                    startTask { await client.close() }
                    await Self.untilCancelled()
                    let stat = try await startTask {
                        try await client.sync()
                        return try await other.exists(node, consistency: .latest)
                    }.value
                    wasThere.change { $0 = stat != nil }
                }
            }
            #expect(outcome == .holdLost && wasThere.value)
        }
    }

    @Test("Scope bodies that close their own client do not deadlock on themselves or on each other")
    func closingInside() async throws {
        try await Live.run { live in
            let client = try await live.connect(options: .init(sessionTimeout: .seconds(40)))
            let inside = Heard<Int>()
            await expectEnd(within: .seconds(10)) {
                await withTaskGroup { group in
                    for number in 0..<3 {
                        group.addTask {
                            try? await Kind.read.scope(client, live.path) { _ in
                                inside.put(number)
                                await inside.until { $0.count == 3 }
                                await client.close()
                            }
                        }
                    }
                }
            }
            #expect(client.state == .closed)
        }
    }

    @Test("A task started in a lock's body does not inherit the hold once that scope has ended")
    func followUp() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let (released, signal) = AsyncStream<Void>.makeStream()
            let successor = try await DistributedLock(client, at: live.path + "/a").withLock { _ in
                startTask {
                    for await _ in released {}
                    return try await DistributedLock(client, at: live.path + "/b").withLock { _ in
                        TaskHolds.current.count
                    }
                }
            }
            signal.finish()
            #expect(try await successor.value == 1)
        }
    }
}
