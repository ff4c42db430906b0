import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Clients that wait at a queue behind dead ones", .virtual)
struct DeadWaiterTests {
    /// Fills the front of a line with the nodes of a session that never acts, as those of dead clients do.
    private func block(_ line: String, with client: ZooKeeperClient) async throws {
        try await client.ensurePath(line)
        for _ in 0..<5 { try await client.create(line + "/lock-", [], mode: .ephemeralSequential) }
    }

    private func expectOneRequestASecond(through relay: Relay, of client: ZooKeeperClient) async throws {
        let (requests, start) = (Shared(0), TestClock.now)
        relay.screenRequests {
            requests.change { $0 += 1 }
            return true
        }
        try await client.runtime.sleep(for: .seconds(5))
        relay.screenRequests(nil)
        #expect(Double(requests.value) <= (TestClock.now - start) / .seconds(1) + 1)
    }

    @Test(
        "Behind dead consumers, an idle client sends one request a second, and all its tasks get work within 2 s",
        arguments: QueueKind.allCases)
    func consumers(_ kind: QueueKind) async throws {
        try await Live.run { live in
            let ((client, relay), other, path) = (
                try await live.connectCounted(), try await live.connect(), live.path + "/jobs"
            )
            defer { relay.stop() }
            let takers = QueueNodes(items: path).takers
            try await block(takers, with: other)
            // Neither a claimed item nor one that is not yet due is a reason for further requests.
            try await kind.put(["claimed"], at: path, with: other)
            let claimed = try await kind.receive(at: path, with: other)
            if kind == .delay { try await DelayQueue<String>(other, at: path).put("later", after: .seconds(3_600)) }
            let workers = (0..<8).map { _ in startTask { try await kind.receive(at: path, with: client) } }
            try await Live.waitUntil(5 + 8, contendAt: takers, with: other)
            try await client.runtime.sleep(for: .seconds(3))
            try await expectOneRequestASecond(through: relay, of: client)

            try await expectEnd(within: .seconds(2)) {
                try await claimed.putBack()
                try await kind.put((1..<8).map(String.init), at: path, with: other)
                for worker in workers { try await worker.value.finish() }
            }
            try await Live.waitUntil(5, contendAt: takers, with: other)
        }
    }

    @Test("Behind dead producers, all waiting puts use the room in a full queue within 2 s", arguments: [8, 300])
    func producers(limit: Int) async throws {
        try await Live.run { live in
            let ((client, relay), other, path) = (
                try await live.connectCounted(), try await live.connect(), live.path + "/jobs"
            )
            defer { relay.stop() }
            let (putters, queue) = (QueueNodes(items: path).putters, DistributedQueue<String>(other, at: path))
            try await block(putters, with: other)
            try await queue.put(contentsOf: Array(repeating: "old", count: limit))
            let puts = (0..<8).map { _ in
                startTask { try await DistributedQueue<String>(client, at: path, limit: limit).put("new") }
            }
            try await Live.waitUntil(5 + 8, contendAt: putters, with: other)
            try await client.runtime.sleep(for: .seconds(2))
            try await expectOneRequestASecond(through: relay, of: client)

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

    @Test(
        "Behind a dead consumer, all idle clients get work although others keep leaving the line",
        arguments: QueueKind.allCases)
    func movingLine(_ kind: QueueKind) async throws {
        try await Live.run { live in
            let (other, path) = (try await live.connect(), live.path + "/jobs")
            let takers = QueueNodes(items: path).takers
            try await block(takers, with: other)
            var workers: [Task<QueueDelivery<String>, any Error>] = []
            for _ in 0..<5 {
                let client = try await live.connect()
                workers.append(startTask { try await kind.receive(at: path, with: client) })
                try await other.runtime.sleep(for: .milliseconds(200))
            }
            let churn = startTask {
                while true {
                    let node = try await other.create(takers + "/lock-", [], mode: .ephemeralSequential)
                    try await other.runtime.sleep(for: .milliseconds(200))
                    try await other.delete(node.path)
                }
            }
            defer { churn.cancel() }
            try await other.runtime.sleep(for: .seconds(2))
            try await kind.put(["1", "2", "3", "4", "5"], at: path, with: other)
            // The first poll that sees the work learns the head's name, and the second finds that head unchanged.
            try await expectEnd(within: .milliseconds(2_300)) { for worker in workers { _ = try await worker.value } }
        }
    }

    @Test("A consumer of a long delay queue waits for a dead consumer's node to go, and then gets the work")
    func longDelayQueue() async throws {
        try await Live.run { live in
            let (client, dead, path) = (try await live.connect(), try await live.connect(), live.path + "/jobs")
            let (takers, queue) = (QueueNodes(items: path).takers, DelayQueue<String>(client, at: path))
            try await block(takers, with: dead)
            for _ in 0...RecipeLimits.longListing.value { try await queue.put("later", after: .seconds(3_600)) }
            let worker = startTask { try await queue.take() }
            try await Live.waitUntil(6, contendAt: takers, with: client)
            try await client.runtime.sleep(for: .seconds(2))
            try await queue.put("now", after: .zero)
            await dead.close()
            try await expectEnd(within: .seconds(1)) { _ = try await worker.value }
            #expect(try await worker.value == "now")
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
