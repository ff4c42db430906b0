import ConclaveClient
import ConclaveCore
import RecipeLayouts
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Delay queues", .virtual)
struct DelayQueueTests {
    @Test(
        "A delay queue delivers no item before it is due, and a waiting consumer gets it when it is due", .alsoOnSockets
    )
    func delays() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let queue = DelayQueue<String>(client, at: live.path)
            try await queue.put("never", after: .seconds(1 << 40))
            #expect(try await queue.tryTake() == nil)
            let waiting = startTask { try await queue.take() }
            try await Live.waitUntil(1, contendAt: live.path + "-state/takers", with: client)
            try await queue.put("now", after: .zero)
            #expect(try await waiting.value == "now")
            let begin = TestClock.now
            try await queue.put("soon", after: .milliseconds(60))
            #expect(try await queue.take() == "soon")
            // Wall clocks count in whole milliseconds.
            #expect(TestClock.now - begin >= .milliseconds(59))
            #expect(try await queue.count() == 1)
        }
    }
}
