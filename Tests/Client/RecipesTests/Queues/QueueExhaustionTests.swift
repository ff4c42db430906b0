import ConclaveClient
import ConclaveCore
import RecipeLayouts
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// A server's sequence counter stops at 2³¹ − 1. Queues throw an error before they reach that number.
@Suite("Queues at the end of their sequence numbers", .virtual)
struct QueueExhaustionTests {
    private static let last = QueueItemName.lastSequence
    private static let exhausted = ZooKeeperError(.sequenceExhausted, path: "/q")

    @Test("A queue accepts items up to its last sequence number and refuses more, and all items can be taken")
    func lastNumber() async throws {
        try await CountersNearTheEnd.run(["/q": Self.last - 1]) { connect in
            let queue = DistributedQueue<String>(try await connect(), at: "/q")
            for item in ["a", "b"] { try await queue.put(item) }
            for queue in [queue, DistributedQueue(try await connect(), at: "/q")] {
                await #expect(throws: Self.exhausted) { try await queue.put("c") }
            }
            #expect(try await queue.list().map(\.name) == ["qn-\(Self.last - 1)", "qn-\(Self.last)"])
            try await queue.receive().giveBack()
            #expect(try await [queue.take(), queue.take()].sorted() == ["a", "b"])
            // The remedy: a new node.
            try await connect().delete("/q")
            try await queue.put("c")
            #expect(try await queue.take() == "c")
        }
    }

    @Test("A queue whose sequence counter is exhausted refuses puts, but still takes, returns and splits items")
    func standstill() async throws {
        try await CountersNearTheEnd.run(["/q": Int32.max - 2]) { connect in
            let client = try await connect()
            for items in [["a"], ["b"], ["c", "d"]] {
                let envelope = CuratorEnvelope.seal(items.map { Array($0.utf8) })
                try await client.create("/q/queue-", envelope, mode: .persistentSequential)
            }
            let queue = DistributedQueue<String>(client, at: "/q")
            await #expect(throws: Self.exhausted) { try await queue.put("x") }
            let urgent = PriorityQueue<String>(try await connect(), at: "/q")
            await #expect(throws: Self.exhausted) { try await urgent.tryPut("x", priority: 1) }

            // A take of two whose caller has gone.
            let taken = try await queue.core.taker.screen.draw(upTo: 2, claims: false).map(\.candidate)
            let (id, mark) = (AttemptID(high: 1, low: 2), QueueMark(path: queue.core.nodes.marks + "/gone"))
            let removals = taken.flatMap { queue.core.nodes.removal(of: $0, acl: .open) }
            _ = try await queue.core.taker.transactions.perform([mark.write(id, acl: .open)] + removals)
            #expect(try await queue.count() == 1)
            queue.core.taker.transactions.undo(id, mark, restoring: taken)
            await queue.waitUntilClean()

            let other = DistributedQueue<String>(client, at: "/q")
            #expect(try await [other.tryTake(), other.tryTake(), other.tryTake()] == ["a", "b", nil])
            await #expect(throws: Self.exhausted) { try await other.retryDeadLetters() }
            #expect(try await other.deadLetters.list().map(\.bytes) == ["c", "d"].map { Array($0.utf8) })
        }
    }
}
