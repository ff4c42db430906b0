import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Clients that wait at a queue behind dead ones", .virtual)
struct DeadWaiterTests {
    enum Kind: CaseIterable {
        case fifo, priority, delay, longDelay

        func put(_ item: String, at path: String, with client: ZooKeeperClient) async throws {
            switch self {
            case .fifo: try await DistributedQueue<String>(client, at: path).put(item)
            case .priority: try await PriorityQueue<String>(client, at: path).put(item, priority: 1)
            case .delay, .longDelay: try await DelayQueue<String>(client, at: path).put(item, after: .zero)
            }
        }

        func receive(at path: String, with client: ZooKeeperClient) async throws -> QueueDelivery<String> {
            switch self {
            case .fifo: try await DistributedQueue<String>(client, at: path).receive()
            case .priority: try await PriorityQueue<String>(client, at: path).receive()
            case .delay, .longDelay: try await DelayQueue<String>(client, at: path).receive()
            }
        }
    }

    /// Fills the front of a line with the nodes of a session that never acts, as those of dead clients do.
    private func block(_ line: String, with client: ZooKeeperClient) async throws {
        try await client.ensurePath(line)
        for _ in 0..<5 { try await client.create(line + "/lock-", [], mode: .ephemeralSequential) }
    }

    @Test(
        "Behind dead consumers, an idle client sends one request a second, and all its tasks get work within 2 s",
        arguments: Kind.allCases)
    func consumers(_ kind: Kind) async throws {
        try await Live.run { live in
            let (client, other, path) = (try await live.connect(), try await live.connect(), live.path + "/jobs")
            let takers = QueueNodes(items: path).takers
            try await block(takers, with: other)
            // Neither a claimed item nor one that is not yet due is a reason for further requests.
            try await kind.put("claimed", at: path, with: other)
            let claimed = try await kind.receive(at: path, with: other)
            for _ in 0..<(kind == .longDelay ? RecipeLimits.longListing.value + 1 : kind == .delay ? 1 : 0) {
                try await DelayQueue<String>(other, at: path).put("later", after: .seconds(3_600))
            }
            let canFollow = try await other.hasPersistentWatches(near: path)
            // Without a persistent watch, each poll of a long queue also lists it.
            let perPoll: Double = kind == .longDelay && !canFollow ? 2 : 1
            let log = StepLog()
            let workers = (0..<8).map { _ in
                startTask { try await log.observe { try await kind.receive(at: path, with: client) } }
            }
            try await Live.waitUntil(5 + 8, contendAt: takers, with: other)
            try await client.runtime.sleep(for: .seconds(3))
            let (before, start) = (log.count("send"), TestClock.now)
            try await client.runtime.sleep(for: .seconds(5))
            #expect(Double(log.count("send") - before) <= perPoll * ((TestClock.now - start) / .seconds(1) + 1))

            try await expectEnd(within: .seconds(2)) {
                try await claimed.putBack()
                for number in 1..<8 { try await kind.put("\(number)", at: path, with: other) }
                for worker in workers { try await worker.value.finish() }
            }
            try await Live.waitUntil(5, contendAt: takers, with: other)
        }
    }

    @Test("Behind dead producers, all waiting puts use the room in a full queue within 2 s", arguments: [8, 300])
    func producers(limit: Int) async throws {
        try await Live.run { live in
            let (client, other, path) = (try await live.connect(), try await live.connect(), live.path + "/jobs")
            let (putters, queue) = (QueueNodes(items: path).putters, DistributedQueue<String>(other, at: path))
            try await block(putters, with: other)
            try await queue.put(contentsOf: Array(repeating: "old", count: limit))
            let log = StepLog()
            let puts = (0..<8).map { _ in
                startTask {
                    try await log.observe {
                        try await DistributedQueue<String>(client, at: path, limit: limit).put("new")
                    }
                }
            }
            try await Live.waitUntil(5 + 8, contendAt: putters, with: other)
            try await client.runtime.sleep(for: .seconds(1))
            let (before, start) = (log.count("send"), TestClock.now)
            try await client.runtime.sleep(for: .seconds(5))
            #expect(Double(log.count("send") - before) <= (TestClock.now - start) / .seconds(1) + 1)

            try await expectEnd(within: .seconds(2)) {
                for _ in 0..<8 { _ = try await queue.take() }
                for put in puts { try await put.value }
            }
            #expect(try await queue.count() == limit)
        }
    }

    @Test("Producers that poll leave a living batch at the head the places that it collects")
    func batchAtHead() async throws {
        try await Live.run { live in
            let (client, other, path) = (try await live.connect(), try await live.connect(), live.path + "/jobs")
            let (putters, queue) = (
                QueueNodes(items: path).putters, DistributedQueue<String>(other, at: path, limit: 4)
            )
            try await queue.put(contentsOf: Array(repeating: "old", count: 4))
            let batch = startTask { try await queue.put(contentsOf: ["a", "b", "c"]) }
            try await Live.waitUntil(1, contendAt: putters, with: other)
            let single = startTask { try await DistributedQueue<String>(client, at: path, limit: 4).put("single") }
            try await Live.waitUntil(2, contendAt: putters, with: other)
            for _ in 0..<2 {
                _ = try await queue.take()
                try await client.runtime.sleep(for: .milliseconds(1_500))
            }
            #expect(try await queue.count() == 2)
            for _ in 0..<2 { _ = try await queue.take() }
            for put in [batch, single] { try await put.value }
        }
    }

    @Test("When the call that polls for its session gives up, the session's next call polls")
    func successor() async throws {
        try await Live.run { live in
            let (client, other, path) = (try await live.connect(), try await live.connect(), live.path + "/jobs")
            let (takers, queue) = (QueueNodes(items: path).takers, DistributedQueue<String>(client, at: path))
            try await block(takers, with: other)
            let first = startTask { try await queue.take() }
            try await Live.waitUntil(6, contendAt: takers, with: other)
            let second = startTask { try await queue.take() }
            try await Live.waitUntil(7, contendAt: takers, with: other)
            first.cancel()
            _ = await first.result
            try await DistributedQueue<String>(other, at: path).put("job")
            try await expectEnd(within: .seconds(2)) { _ = try await second.value }
        }
    }
}
