import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Shared values", .virtual)
struct SharedValueTests {
    @Test(
        "A shared value is seeded only once, checks versions in compareAndSet, and streams its updates", .alsoOnSockets)
    func sharedValue() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let value = SharedValue<Int32>(client, at: live.path + "/v")
            #expect(try await value.get() == nil)
            #expect(try await value.seed(8))
            #expect(try await !value.seed(9))
            #expect(try await client.data(at: live.path + "/v").bytes == [0, 0, 0, 8])
            var updates = value.updates.makeAsyncIterator()
            let first = try #require(try await updates.next())
            #expect(first.value == 8)
            #expect(try await value.compareAndSet(-2, expecting: first.version)?.value == -2)
            #expect(try await value.compareAndSet(10, expecting: first.version) == nil)
            #expect(try await updates.next()?.value == -2)
            #expect(try await value.update { ($0 ?? 0) * 3 }.value == -6)
            #expect(value.lastKnown?.value == -6)
            #expect(try await client.data(at: live.path + "/v").bytes == [255, 255, 255, 250])
        }
    }
}
