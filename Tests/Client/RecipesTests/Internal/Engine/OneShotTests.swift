import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("OneShot signals", .virtual)
struct OneShotTests {
    @Test("A OneShot keeps its first value, and gives it to waiters that come before or after it fires")
    func firstWins() async throws {
        let signal = OneShot<Int>()
        async let early = signal.wait()
        #expect(signal.fire(1))
        #expect(!signal.fire(2))
        #expect(try await early == 1)
        #expect(try await signal.wait() == 1)
    }

    @Test("A cancelled waiter of a OneShot throws CancellationError, and the other waiters still get the value")
    func cancelled() async throws {
        let signal = OneShot<Int>()
        let waiting = startTask { try await signal.wait() }
        let other = startTask { try await signal.wait() }
        waiting.cancel()
        await #expect(throws: CancellationError.self) { try await waiting.value }
        let late = startTask {
            withUnsafeCurrentTask { $0?.cancel() }; return try await signal.wait()
        }
        await #expect(throws: CancellationError.self) { try await late.value }
        signal.fire(3)
        #expect(try await other.value == 3)
    }
}
