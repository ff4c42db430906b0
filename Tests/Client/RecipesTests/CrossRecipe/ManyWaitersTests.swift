import ConclaveClient
import ConclaveCore
import ConclaveServer
import Foundation
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// What many waiters cost: one notification for each release, and memory in proportion to their number.
@Suite("Many waiters", .virtual)
struct ManyWaitersTests {
    /// Waiters of one recipe, and how many requests of theirs have been answered.
    private final class Crowd: Sendable {
        let armed = Shared(0)
        let lists = Shared(0)
        let got = Shared(0)

        /// Runs the body in so many tasks; returns when each of them has its place in a line, and has armed a watch there.
        func gather(
            _ count: Int, with client: ZooKeeperClient, _ body: @escaping @Sendable (Int) async throws -> Void
        ) async throws -> [Task<Void, any Error>] {
            let target = armed.value + count
            let tasks = (0..<count).map { number in
                startTask {
                    let isArmed = Shared(false)
                    try await ClientStep.$observer.withValue({ [self] step in
                        if step.hasPrefix("send getChildren") { lists.change { $0 += 1 } }
                        guard step.hasPrefix("answer exists"), step.contains("/_c_") else { return }
                        if !isArmed.change({ exchange(&$0, with: true) }) { armed.change { $0 += 1 } }
                    }) { try await body(number) }
                    got.change { $0 += 1 }
                }
            }
            while armed.value < target { try await client.sync() }
            return tasks
        }

        func untilGot(_ count: Int, with client: ZooKeeperClient) async throws {
            while got.value < count { try await client.sync() }
        }
    }

    @Test("With 200 consumers waiting at a queue, each put serves one and costs at most six listings")
    func queue() async throws {
        try await Live.run { live in
            let clients = [try await live.connect(), try await live.connect(), try await live.connect()]
            let queue = DistributedQueue<String>(clients[0], at: live.path)
            let queues = clients.map { DistributedQueue<String>($0, at: live.path) }
            let waiting = startTask { try await queue.take() }
            try await Live.waitUntil(1, contendAt: live.path + "-state/takers", with: clients[0])
            let crowd = Crowd()
            let tasks = try await crowd.gather(200, with: clients[0]) { number in
                _ = try await queues[number % 3].take()
            }
            try await queue.put("first")
            #expect(try await waiting.value == "first")
            let before = crowd.lists.value
            for turn in 1...20 {
                try await queue.put("\(turn)")
                try await crowd.untilGot(turn, with: clients[0])
            }
            // The line, and items and claims: to wait for an item and to find it.
            #expect(crowd.lists.value - before <= 20 * 6)
            for task in tasks { task.cancel() }
        }
    }

    @Test(
        "With 1,000 lock waiters, a release wakes one, and memory per waiter does not double as the queue grows", .live,
        .blocking)
    func lock() async {
        await #expect(processExitsWith: .success) {
            try await Self.judge(perRelease: 0) { client in
                let grant = try await DistributedLock(client, at: "/lock").acquire()
                return { await grant.release() }
            }
        }
    }

    @Test(
        "With 1,000 waiting writers, a release wakes one, and memory per waiter does not double as the queue grows",
        .live, .blocking)
    func writers() async {
        await #expect(processExitsWith: .success) {
            try await Self.judge(perRelease: 0) { client in
                let grant = try await ReadWriteLock(client, at: "/lock").acquireWrite()
                return { await grant.release() }
            }
        }
    }

    @Test(
        "With 1,000 semaphore waiters, a release wakes one, and memory per waiter does not double as the queue grows",
        .live, .blocking)
    func semaphore() async {
        await #expect(processExitsWith: .success) {
            // The next in the queue looks too, to wait for the next lease, by a watch on the leases.
            try await Self.judge(perRelease: 3) { client in
                let grant = try await DistributedSemaphore(client, at: "/semaphore", limit: 1).acquire()
                return { await grant.release() }
            }
        }
    }

    /// This must run in a process of its own, in which nothing else uses memory.
    ///
    /// - Parameters:
    ///   - perRelease: how many looks a release leads to at most.
    ///   - acquire: returns what gives up again.
    private static func judge(
        perRelease: Int,
        _ acquire: @escaping @Sendable (ZooKeeperClient) async throws -> @Sendable () async -> Void
    ) async throws {
        let server = try await ZooKeeperServer.startTemporary()
        let client = try await ZooKeeperClient.connect(to: server.connectString)
        let first = try await acquire(client)
        let crowd = Crowd()
        let grants = Shared([first])
        // By and by, so that what passes when they come is not taken for what stays.
        var used: [Int] = []
        for gathered in stride(from: 0, to: 1_000, by: 10) {
            if gathered % 250 == 50 { used.append(liveHeapBytes()) }
            _ = try await crowd.gather(10, with: client) { _ in
                let release = try await acquire(client)
                grants.change { $0.append(release) }
            }
        }
        used.append(liveHeapBytes())
        // Between 50 and 300, and between 800 and 1,000.
        let (early, late) = ((used[1] - used[0]) / 250, (used[4] - used[3]) / 200)
        #expect(early > 0 && late < 2 * early, "\(early) bytes each, later \(late)")

        let looks = crowd.lists.value
        #expect(looks <= 30)
        for turn in 1...20 {
            let release = try #require(grants.value.last)
            await release()
            try await crowd.untilGot(turn, with: client)
            // The first few have come at the same time, and may not know their order.
            #expect(crowd.lists.value - looks <= turn * perRelease + 2)
        }
        await server.stop()
    }
}
