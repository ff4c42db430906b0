import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Count-down latches", .virtual)
struct CountDownLatchTests {
    @Test("A latch opens at zero and stays open, and a repeated count-down under one name counts once", .alsoOnSockets)
    func latch() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let latch = CountDownLatch(client, at: live.path + "/l/loaded", count: 3)
            #expect(try await latch.remaining() == 3)
            let waiting = (0..<4).map { _ in startTask { try await latch.wait() } }
            #expect(try await latch.countDown(as: "one") == 2)
            #expect(try await latch.countDown(as: "one") == 2)
            #expect(try await latch.countDown() == 1)
            await #expect(throws: ZooKeeperError(.deadlineExceeded, path: live.path + "/l/loaded")) {
                try await latch.wait(timeout: .milliseconds(20))
            }
            #expect(try await latch.countDown(as: "two") == 0)
            for task in waiting { try await task.value }
            try await latch.wait()
            #expect(try await latch.remaining() == 0)
            await #expect(throws: ZooKeeperError(.badArguments, path: live.path + "/l/loaded")) {
                try await CountDownLatch(client, at: live.path + "/l/loaded", count: 4).wait()
            }
        }
    }
}
