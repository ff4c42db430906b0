import ConclaveClient
import ConclaveCore
import Testing

@testable import Recipes

@Suite("Retry pauses of queue consumers")
struct RetryPausesTests {
    @Test("Retry pauses grow fourfold per delivery of an item and twofold per fruitless retry, up to a maximum")
    func pauses() {
        let pauses = RetryPauses()
        #expect((1...5).map { pauses.pause(afterDelivery: $0) } == [1, 4, 16, 64, 256].map { .seconds($0) })
        #expect(pauses.pause(afterDelivery: .max) == .seconds(300))
        #expect((1...3).map { pauses.interval(afterRetries: $0) } == [100, 200, 400].map { .milliseconds($0) })
        #expect(pauses.interval(afterRetries: .max) == .seconds(30))
        #expect(RetryPauses.none.pause(afterDelivery: .max) == .zero)
        #expect(RetryPauses.none.interval(afterRetries: .max) == .zero)
    }

    @Test("While deliveries fail, items are released one at a time and ever more slowly, and a success releases all")
    func backoff() {
        var backoff = RetryBackoff<Int>()
        func release(at milliseconds: Int64) -> [Int] { backoff.release(now: Instant(milliseconds: milliseconds)) }
        // Failures of first deliveries do not lengthen the interval.
        for _ in 0..<100 { backoff.failed(RetryPauses()) }
        for item in 1...5 { backoff.pauseEnded(of: item) }
        #expect([1_000, 1_099, 1_100, 1_299, 1_300].map(release) == [[1], [], [2], [], [3]])
        #expect(backoff.deadline == Instant(milliseconds: 1_700))
        backoff.succeeded()
        #expect(release(at: 1_301) == [4, 5] && backoff.deadline == nil)
    }
}
