import ConclaveClient
import ConclaveCore
import RecipeLayouts
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("The cost of long queues", .virtual)
struct LongQueueCostTests {
    /// - Parameter prepare: fills a queue at a path with the second client, and returns what passes one item with the first.
    private func compare(
        long: Int, items: Int = 20,
        _ prepare:
            @escaping @Sendable (ZooKeeperClient, ZooKeeperClient, String, Int) async throws -> () async throws -> Void
    ) async throws {
        try await Live.run { live in
            let ((client, relay), other) = (try await live.connectCounted(), try await live.connect())
            defer { relay.stop() }
            var bytes: [Int] = []
            for length in [100, long] {
                let pass = try await prepare(client, other, "\(live.path)/\(length)", length)
                for _ in 0..<3 { try await pass() }
                let before = relay.answerBytes
                for _ in 0..<items { try await pass() }
                bytes.append((relay.answerBytes - before) / items)
            }
            if try await other.hasPersistentWatches(near: live.path) { #expect(bytes[1] <= 2 * bytes[0], "\(bytes)") }
        }
    }

    /// Makes items at once that the calls of a queue would make one by one.
    private static func fill(_ path: String, _ count: Int, at place: ItemPlace, _ client: ZooKeeperClient) async throws
    {
        try await client.ensurePath(path)
        let prefix = try #require(QueueLayout.curator.prefix(for: place))
        let item = WriteOperation.create(
            "\(path)/\(prefix)", QueueLayout.curator.data(for: [120]), mode: .persistentSequential)
        for _ in 0..<count / 100 { try await client.transaction(Array(repeating: item, count: 100)) }
    }

    @Test("Taking from a long FIFO queue reads at most twice the bytes of a queue of 100")
    func arrival() async throws {
        try await compare(long: effort(1_500, full: 5_000), items: effort(210, full: 700)) {
            client, other, path, length in
            try await Self.fill(path, length, at: .atTheEnd, other)
            let (taker, putter) = (
                DistributedQueue<String>(client, at: path), DistributedQueue<String>(other, at: path)
            )
            return {
                async let put: Void = putter.put("x")
                #expect(try await taker.take() == "x")
                try await put
            }
        }
    }

    @Test("Taking from a delay queue with 2,000 pending items reads at most twice the bytes of a queue of 100")
    func delay() async throws {
        try await compare(long: 2_000) { client, other, path, length in
            try await Self.fill(path, length, at: .due(milliseconds: 1 << 50), other)
            let (taker, putter) = (DelayQueue<String>(client, at: path), DelayQueue<String>(other, at: path))
            return {
                async let item = taker.take()
                try await putter.put("now", after: .milliseconds(5))
                #expect(try await item == "now")
            }
        }
    }

    @Test("Taking urgent items from a priority queue of 2,000 reads at most twice the bytes of a queue of 100")
    func priority() async throws {
        try await compare(long: 2_000) { client, other, path, length in
            try await Self.fill(path, length, at: .priority(100), other)
            let (taker, putter) = (PriorityQueue<String>(client, at: path), PriorityQueue<String>(other, at: path))
            return {
                try await putter.put("urgent", priority: 1)
                try await client.sync()
                #expect(try await taker.take() == "urgent")
                #expect(try await taker.take() == "x")
                try await putter.put("x", priority: 100)
            }
        }
    }

    @Test("Waiting to put into a full queue of 2,000 items reads at most twice the bytes of a queue of 100")
    func full() async throws {
        try await compare(long: 2_000) { client, other, path, length in
            try await Self.fill(path, length, at: .atTheEnd, other)
            let putter = DistributedQueue<String>(client, at: path, limit: length)
            let taker = DistributedQueue<String>(other, at: path)
            let isFollowed = try await other.hasPersistentWatches(near: path) && length > 100
            return {
                let log = StepLog()
                async let put: Void = log.observe { try await putter.put("x") }
                try await log.settle(at: 1, isFollowed ? "answer addWatch" : "answer getChildren", with: other)
                _ = try await taker.take()
                try await put
            }
        }
    }

    @Test("A queue index tolerates events older than its listing, and detects a missing event by the child version")
    func index() {
        func names(_ index: QueueIndex) -> [String] { index.head(upTo: 9).names.map(\.text) }
        let (low, middle, high) = ("entry-001-0000000002", "entry-005-0000000000", "entry-009-0000000001")
        var parent = Stat.fresh
        parent.cversion = 2
        var index = QueueIndex([high, middle], of: parent, ordering: .priority)
        index.catchUp([(high, true), (low, true), (low, false)])
        parent.cversion = 4
        index.learn(low, exists: true)
        #expect(names(index) == [low, middle, high])
        #expect(!index.covers(parent))
        index.learn(middle, exists: false)
        #expect(names(index) == [low, high])
        #expect(index.covers(parent))
        #expect(index.head(upTo: 1).isTruncated)
    }
}
