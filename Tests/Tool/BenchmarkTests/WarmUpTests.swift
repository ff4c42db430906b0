import BenchmarkKit
import Testing

@Suite("Warming a rival up")
struct WarmUpTests {
    /// Runs a warm-up in which each run takes two seconds, and scores by the time at which it ends.
    private func warmUp(isDoubled: Bool = false, _ score: (Double) -> Double) -> WarmUp {
        var warmUp = WarmUp(leastSeconds: WarmUp.javaSeconds, isDoubled: isDoubled)
        while !warmUp.isOver { warmUp.record(score(warmUp.seconds + 2), at: warmUp.seconds + 2) }
        return warmUp
    }

    @Test("A steady rate gets the least warm-up")
    func steady() {
        #expect(warmUp { _ in 1_000 }.seconds == 10)
    }

    @Test("Slow runs are repeated four times, although the least time has passed after the first")
    func slowRuns() {
        var warmUp = WarmUp(leastSeconds: WarmUp.javaSeconds, isDoubled: false)
        while !warmUp.isOver { warmUp.record(1_000, at: warmUp.seconds + 12) }
        #expect(warmUp.seconds == 48)
    }

    @Test("A rate that rises for 20 s is measured only after it has stayed level for as long again")
    func rising() {
        let found = warmUp { min($0, 20) }
        #expect(found.seconds == 40)
        #expect(!found.isRising)
        #expect(warmUp(isDoubled: true) { min($0, 20) }.seconds == 80)
    }

    @Test("A rate that never stops rising ends the warm-up at its limit, and says so")
    func endless() {
        let found = warmUp { $0 }
        #expect(found.seconds == WarmUp.limitSeconds)
        #expect(found.isRising)
    }
}
