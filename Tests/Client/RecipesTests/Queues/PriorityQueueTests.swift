import ConclaveClient
import ConclaveCore
import RecipeLayouts
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Priority queues", .virtual)
struct PriorityQueueTests {
    @Test(
        "A priority queue delivers the lowest priority number first, even if negative, and ties in arrival order",
        .alsoOnSockets)
    func priorities() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            for layout in [QueueLayout.curator, .kazoo] {
                let path = live.path + "/\(layout)"
                let queue = PriorityQueue<String>(client, at: path, layout: layout)
                let low: Int32 = layout == .curator ? -5 : 0
                for (text, priority) in [("c", 7), ("a", low), ("d", 7), ("b", 3)] as [(String, Int32)] {
                    try await queue.put(text, priority: priority)
                }
                #expect(try await queue.take() == "a")
                // More urgent than what was seen before.
                try await queue.put("a2", priority: low)
                #expect(
                    try await queue.list().map { String(decoding: $0.bytes, as: UTF8.self) } == ["a2", "b", "c", "d"])
                for expected in ["a2", "b", "c", "d"] { #expect(try await queue.take() == expected) }
            }
            let kazoo = PriorityQueue<String>(client, at: live.path + "/kazoo", layout: .kazoo)
            await #expect(throws: ZooKeeperError(.badArguments, path: live.path + "/kazoo")) {
                try await kazoo.put("x", priority: -1)
            }
        }
    }
}
