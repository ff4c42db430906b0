import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Locks", .virtual)
struct DistributedLockTests {
    @Test("An uncontended lock takes at most three requests to acquire and release")
    func cost() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let lock = DistributedLock(client, at: live.path)
            await (try await lock.acquire()).release()
            let before = StepTrigger(at: .max) {}
            try await before.observe { await (try await lock.acquire()).release() }
            // Each request is a step before it is sent and one after its answer.
            #expect(before.steps <= 6)
        }
    }

    @Test("A lock lists its contenders in order, with their identity, session and whether they hold it")
    func contenders() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let other = try await live.connect()
            let lock = DistributedLock(client, at: live.path, identity: "first")
            #expect(try await lock.contenders().isEmpty)
            let grant = try await lock.acquire()
            let waiting = startTask { try await DistributedLock(other, at: live.path, identity: "zweite").acquire() }
            try await Live.waitUntil(2, contendAt: live.path, with: client)
            let list = try await lock.contenders()
            #expect(list.map(\.identity) == ["first", "zweite"])
            #expect(list.map(\.isHolder) == [true, false])
            #expect(list.map(\.position) == [0, 1])
            #expect(list.map(\.session) == [client.sessionID, other.sessionID])
            #expect(list[0].token == grant.token)
            #expect(list[0].sinceMilliseconds > 0)
            #expect(try await lock.contenders(limit: 1).count == 1)
            #expect(try await lock.contenders(limit: 0).isEmpty)
            await grant.release()
            await (try await waiting.value).release()
        }
    }

    @Test("A lock waits for another library's contender whose node has a different prefix")
    func strangers() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let stranger = try await live.connect()
            try await client.ensurePath(live.path)
            let node = try await stranger.create(live.path + "/7ac3__lock__", mode: .ephemeralSequential)
            let lock = DistributedLock(client, at: live.path)
            #expect(try await lock.tryAcquire() == nil)
            let waiting = startTask { try await lock.acquire() }
            try await Live.waitUntil(2, contendAt: live.path, with: stranger)
            try await stranger.delete(node.path)
            await (try await waiting.value).release()
        }
    }

    @Test("A task that waits for a lock that it already holds gets selfDeadlock, but may nest a different lock")
    func selfDeadlock() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let lock = DistributedLock(client, at: live.path + "/a")
            let other = DistributedLock(client, at: live.path + "/b")
            try await lock.withLock { _ in
                try await other.withLock { _ in
                    await #expect(throws: ZooKeeperError(.selfDeadlock, path: live.path + "/a")) {
                        try await lock.withLock { _ in }
                    }
                    let grant = try await lock.tryAcquire()
                    #expect(grant == nil)
                }
            }
            let simple = DistributedLock(client, at: live.path + "/c", order: .firstCome)
            try await simple.withLock { _ in
                _ = await #expect(throws: ZooKeeperError(.selfDeadlock, path: live.path + "/c")) {
                    try await simple.withLock { _ in }
                }
            }
            try await lock.withLock { _ in }
        }
    }

    @Test("withLock passes on the body's result or error, and releases the lock in both cases")
    func bodyResult() async throws {
        struct Failure: Error, Equatable {}
        try await Live.run { live in
            let lock = DistributedLock(try await live.connect(), at: live.path)
            #expect(try await lock.withLock { _ in 42 } == 42)
            await #expect(throws: Failure.self) { try await lock.withLock { _ in throw Failure() } }
            #expect(try await lock.contenders().isEmpty)
        }
    }

    @Test("Cancelling the caller of withLock cancels the body, and the lock is released when the call returns")
    func callerCancelled() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let lock = DistributedLock(client, at: live.path)
            let running = OneShot<Void>()
            let work = startTask {
                try await lock.withLock { _ in
                    running.fire(())
                    try await OneShot<Void>().wait()
                }
            }
            try await running.wait()
            work.cancel()
            await #expect(throws: CancellationError.self) { try await work.value }
            #expect(try await lock.contenders().isEmpty)
        }
    }

    @Test("A lock grant that is no longer referenced is released")
    func dropped() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let lock = DistributedLock(client, at: live.path)
            do { _ = try await lock.acquire() }
            await lock.waitUntilClean()
            #expect(try await lock.contenders().isEmpty)
        }
    }

    @Test("Waiting for a grant's loss returns nil after a release, and can be cancelled")
    func lostAfterRelease() async throws {
        try await Live.run { live in
            let grant = try await DistributedLock(try await live.connect(), at: live.path).acquire()
            let waiting = startTask { try await grant.lost() }
            let cancelled = startTask { try await grant.lost() }
            cancelled.cancel()
            await #expect(throws: CancellationError.self) { try await cancelled.value }
            await grant.release()
            #expect(try await waiting.value == nil)
            #expect(try await grant.lost() == nil)
        }
    }

    @Test("A fair lock's parent is a container if the server supports them, and a first-come lock's is persistent")
    func parents() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            await (try await DistributedLock(client, at: live.path + "/x/y").acquire()).release()
            #expect(try await client.exists(live.path + "/x/y") != nil)
            await (try await DistributedLock(client, at: live.path + "/s", order: .firstCome).acquire()).release()
            #expect(try await client.exists(live.path + "/s")?.ephemeralOwner == SessionID.none)
        }
        try await SweepingServer.run { server in
            try await DistributedLock(server.client, at: "/s", order: .firstCome).withLock { _ in }
            try await DistributedLock(server.client, at: "/x/y").withLock { _ in }
            try await server.untilGone("/x")
            #expect(try await server.client.exists("/s") != nil)
        }
    }

    @Test("Acquiring a lock at an invalid path throws instead of trapping")
    func badPath() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            for path in ["", "locks", "/locks/", "/a//b", "/a/../b"] {
                await #expect(throws: ZooKeeperError.self) { try await DistributedLock(client, at: path).acquire() }
                await #expect(throws: ZooKeeperError.self) { try await DistributedLock(client, at: path).tryAcquire() }
            }
        }
    }
}
