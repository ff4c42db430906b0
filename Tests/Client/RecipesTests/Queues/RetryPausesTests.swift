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
        func turn(at milliseconds: Int64) -> Int? { backoff.release(now: Instant(milliseconds: milliseconds)).turn }
        // Failures of first deliveries do not lengthen the interval.
        for _ in 0..<100 { backoff.failed(RetryPauses(), deliveredAt: .zero) }
        for item in 1...6 { backoff.pauseEnded(of: item, isClaimed: true) }
        #expect([1_000, 1_099, 1_100, 1_299, 1_300].map(turn) == [1, nil, 2, nil, 3])
        backoff.turnWasVoid()
        #expect(turn(at: 1_300) == 4 && backoff.deadline == Instant(milliseconds: 1_700))
        backoff.succeeded()
        let release = backoff.release(now: Instant(milliseconds: 1_301))
        #expect(release.others == [5, 6] && backoff.deadline == nil)
    }

    @Test("Departures from the queue make a failing session give up its claims and one turn, but not its backoff")
    func handOver() {
        var backoff = RetryBackoff<Int>()
        backoff.failed(RetryPauses(), deliveredAt: .zero)
        for item in 1...4 { backoff.pauseEnded(of: item, isClaimed: item < 4) }
        let released = [7, 7, 8].map { departures in
            backoff.sawDepartures(Int32(departures))
            return backoff.release(now: .start).others
        }
        #expect(released == [[], [], [2, 3]])
        #expect(backoff.holdsBack(deliveredAt: .zero) && backoff.deadline == Instant(milliseconds: 100))
        backoff.pauseEnded(of: 5, isClaimed: false)
        let mayRetry = [100, 300].map { backoff.release(now: Instant(milliseconds: $0)).mayRetry }
        #expect(mayRetry == [false, true])
    }
}
