import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Foundation
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Many clients that drain one queue", .virtual)
struct QueueFleetTests {
    /// What one job has cost on average, and by how many later jobs any job was overtaken.
    private typealias Cost = (requests: Double, bytes: Double, overtaking: Int)

    /// Lets clients with one task each consume the first jobs of a backlog.
    private func cost(clients count: Int, backlog: Int, jobs: Int, _ live: Live) async throws -> Cost {
        let (relay, path) = (try Relay(), "\(live.path)/\(count)-\(backlog)")
        defer { relay.stop() }
        let filler = try await live.connect()
        try await DistributedQueue<String>(filler, at: path).put(contentsOf: (0..<backlog).map { "\($0)" })
        var clients: [ZooKeeperClient] = []
        for _ in 0..<count { clients.append(try await live.connect(to: relay.connectString)) }
        let (requests, order, end) = (Shared(0), Shared<[Int]>([]), OneShot<Void>())
        relay.screenRequests {
            requests.change { $0 += 1 }
            return true
        }
        let workers = clients.map { client in
            startTask {
                try await DistributedQueue<String>(client, at: path).consume(until: { try await end.wait() }) { job in
                    order.change { $0.append(Int(job.item) ?? -1) }
                    if order.value.count == jobs { end.fire(()) }
                    try await client.runtime.sleep(for: .milliseconds(10))
                }
            }
        }
        for worker in workers { try await worker.value }
        let done = order.value
        #expect(Set(done).count == done.count)
        // A job's delay in the order of delivery is the number of jobs that overtook it, less those that it overtook.
        let overtaking = done.enumerated().map { $0.offset - $0.element }.max() ?? 0
        return (
            Double(requests.value) / Double(done.count),
            Double(relay.requestBytes + relay.answerBytes) / Double(done.count), overtaking
        )
    }

    /// The counts depend on the schedule, and on a server that lists free items.
    private static let isVirtual = ProcessInfo.processInfo.environment["CONCLAVE_TEST_SERVERS"] == nil

    @Test(
        "New clients of a long queue need at most six requests for a job, and none lists the queue",
        .enabled(if: isVirtual))
    func few() async throws {
        try await Live.run { live in
            let cost = try await cost(clients: 10, backlog: 1_500, jobs: 150, live)
            // One listing by each client would be 1,700 bytes for each job.
            #expect(cost.requests <= 6 && cost.bytes < 1_700, "\(cost)")
        }
    }

    @Test(
        "With ten times the clients or the backlog, a job needs at most half more bytes, and at most six requests",
        .enabled(if: isVirtual && effort(0, full: 1) == 1, "It runs with CONCLAVE_TEST_EFFORT=full."))
    func growth() async throws {
        try await Live.run { live in
            let small = try await cost(clients: 8, backlog: 2_000, jobs: 2_000, live)
            for (clients, backlog) in [(80, 2_000), (8, 20_000)] {
                let large = try await cost(clients: clients, backlog: backlog, jobs: 2_000, live)
                #expect(large.bytes <= 1.5 * small.bytes, "\(small), \(large)")
                // Many clients cannot read ahead, so each of their jobs needs a listing and a read of its own.
                #expect(large.requests <= (clients == 8 ? 1.5 * small.requests : 6), "\(small), \(large)")
                #expect(large.overtaking <= RecipeLimits.spread.value)
            }
        }
    }

    @Test(
        "A consumer does not list a long queue on any connection, whatever its hold margin", .enabled(if: isVirtual),
        arguments: [nil, Duration.milliseconds(500)])
    func reconnection(margin: Duration?) async throws {
        try await Live.run { live in
            let (relay, path) = (try Relay(), live.path + "/jobs")
            defer { relay.stop() }
            try await DistributedQueue<String>(try await live.connect(), at: path).put(
                contentsOf: (0..<1_000).map { "\($0)" })
            var options = ZooKeeperClient.Options()
            options.holdMargin = margin
            let client = try await live.connect(to: relay.connectString, options: options)
            for _ in 0..<3 {
                let before = relay.answerBytes
                try await DistributedQueue<String>(client, at: path).receive().finish()
                #expect(relay.answerBytes - before < 3_000)
                let connection = client.connectionNumber
                relay.drop()
                while client.connectionNumber == connection || !client.isConnected {
                    try await client.runtime.sleep(for: .milliseconds(50))
                }
            }
        }
    }

    @Test(
        "A new consumer first gets the item that a stopped consumer has put back, even behind foreign children",
        .alsoOnSockets)
    func putBack() async throws {
        try await Live.run { live in
            let (client, path) = (try await live.connect(), live.path + "/jobs")
            try await client.ensurePath(path)
            try await client.transaction(
                Array(repeating: .create(path + "/x-", [], mode: .persistentSequential), count: 70))
            let queue = DistributedQueue<String>(client, at: path)
            async let waiting = queue.receive()
            try await Live.waitUntil(1, contendAt: queue.core.nodes.takers, with: client)
            try await queue.put(contentsOf: (0..<100).map { "\($0)" })
            try await waiting.putBack()
            #expect(try await DistributedQueue<String>(client, at: path).take(upTo: 2) == ["0", "1"])
        }
    }

    @Test(
        "A consumer waits quietly for an item whose name has a claim from before the queue was deleted",
        arguments: [1, 100])
    func leftoverClaim(items: Int) async throws {
        try await Live.run { live in
            let ((client, relay), other) = (try await live.connectCounted(), try await live.connect())
            defer { relay.stop() }
            let path = live.path + "/jobs"
            let (queue, peer) = (DistributedQueue<String>(client, at: path), DistributedQueue<String>(other, at: path))
            try await peer.put("old")
            let running = try await peer.receive()
            try await other.deleteSubtree(path)
            try await queue.put(contentsOf: Array(repeating: "new", count: items))
            for _ in 1..<items { try await queue.receive().finish() }
            let before = relay.requestBytes
            await #expect(throws: ZooKeeperError(.deadlineExceeded, path: path)) {
                try await queue.receive(timeout: .seconds(1))
            }
            #expect(relay.requestBytes - before < 5_000 && running.isHeld)
        }
    }
}
