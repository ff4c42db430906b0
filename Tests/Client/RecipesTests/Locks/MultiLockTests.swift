import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Multi-locks", .virtual)
struct MultiLockTests {
    @Test("Multi-locks that name pairs of locks in every order neither deadlock nor overlap")
    func noDeadlock() async throws {
        try await Live.run { live in
            let paths = ["/a", "/b", "/c"].map { live.path + $0 }
            let counters = [UnprotectedCounter(), UnprotectedCounter(), UnprotectedCounter()]
            let clients = [try await live.connect(), try await live.connect()]
            let pairs = [(0, 1), (1, 0), (1, 2), (2, 1), (2, 0), (0, 2)]
            try await withThrowingTaskGroup { group in
                for (number, pair) in pairs.enumerated() {
                    let lock = MultiLock(clients[number % 2], at: [paths[pair.0], paths[pair.1]])
                    group.addTask {
                        for _ in 0..<4 {
                            try await lock.withLock { _ in
                                await counters[pair.0].increment()
                                await counters[pair.1].increment()
                            }
                        }
                    }
                }
                try await group.waitForAll()
            }
            #expect(counters.map(\.count) == [16, 16, 16])
        }
    }

    @Test(
        "A multi-lock excludes single locks and readers, has one token, and is lost when one of its nodes is",
        .alsoOnSockets)
    func together() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let (first, second) = (live.path + "/a", live.path + "/b")
            let multi = MultiLock(client, [.write(second), .lock(first)], identity: "both")
            let grant = try await multi.acquire()
            #expect(grant.mode == .exclusive)
            #expect(grant.paths.map { String($0.prefix(first.count)) } == [first, second])
            let listed = try await Contenders(client, at: second).list()
            #expect(listed.map(\.token) == [grant.token] && listed[0].identity == "both")
            let other = try await live.connect()
            #expect(try await DistributedLock(other, at: first).tryAcquire() == nil)
            #expect(try await ReadWriteLock(other, at: second).tryAcquireRead() == nil)
            #expect(try await multi.tryAcquire() == nil)
            #expect(try await grant.guarded([]).isEmpty)
            try await other.delete(grant.paths[1])
            #expect(try await grant.lost() == .nodeRemoved)
            await #expect(throws: ZooKeeperError(.holdLost, path: grant.path)) { try await grant.guarded([]) }
            await multi.waitUntilClean()
            let readers = MultiLock(client, [.read(first), .read(second)])
            let reading = try await readers.acquire()
            let again = try #require(try await readers.tryAcquire())
            #expect(reading.mode == .shared)
            await reading.release()
            await again.release()
        }
    }

    @Test("A multi-lock refuses an empty, oversized or repeated list of paths, and a lock that its task holds")
    func refused() async throws {
        try await Live.run { live in
            // Under the thread sanitizer, the server needs seconds for the largest multi-lock.
            let client = try await live.connect(options: .init(sessionTimeout: .seconds(40)))
            let tooMany = (0...MultiLock.memberLimit).map { live.path + "/\($0)" }
            for paths in [[], tooMany, [live.path, live.path]] {
                _ = await #expect(throws: ZooKeeperError.self) { try await MultiLock(client, at: paths).acquire() }
            }
            let most = MultiLock(client, at: Array(tooMany.dropLast()))
            #expect(try await most.withLock { $0.paths.count } == MultiLock.memberLimit)
            try await DistributedLock(client, at: live.path + "/x").withLock { _ in
                _ = await #expect(throws: ZooKeeperError(.selfDeadlock, path: live.path + "/x")) {
                    try await MultiLock(client, at: [live.path + "/y", live.path + "/x"]).acquire()
                }
            }
            #expect(try await Contenders(client, at: live.path + "/y").list().isEmpty)
        }
    }

    @Test("A multi-lock waiter whose node is deleted at one path queues again at all paths and is granted")
    func removed() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let (first, second) = (live.path + "/a", live.path + "/b")
            let busy = try await DistributedLock(client, at: first).acquire()
            let multi = MultiLock(try await live.connect(), at: [first, second])
            let waiting = startTask { try await multi.acquire() }
            try await Live.waitUntil(2, contendAt: first, with: client)
            let before = try #require(try await Contenders(client, at: second).list().first)
            try await client.delete(before.path)
            await busy.release()
            let grant = try await waiting.value
            #expect(grant.token > before.token)
            await multi.waitUntilClean()
            for path in [first, second] {
                #expect(try await Contenders(client, at: path).list().map(\.token) == [grant.token])
            }
            await grant.release()
        }
    }
}
