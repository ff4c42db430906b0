import BenchmarkKit
import ConclaveCore
import Testing

@Suite("Counting the rate of a recipe")
struct RateWindowTests {
    /// Lets the contenders complete in order at these times, in milliseconds. The meter shows the time.
    private func outcome(contenders: Int, completions: [Int], looks: [Int] = []) -> RateWindow.Outcome? {
        var window = RateWindow(contenders: contenders, length: .seconds(1))
        for time in (completions + looks).sorted() {
            if let index = completions.firstIndex(of: time) {
                window.completed(by: index % contenders, now: .milliseconds(time)) { time }
            } else {
                window.timePassed(now: .milliseconds(time)) { time }
            }
        }
        return window.outcome
    }

    @Test("Completions in the first second are warm-up, and do not count towards the rate")
    func warmUp() {
        let found = outcome(contenders: 1, completions: [500, 1_000, 1_500, 2_000, 2_500])
        #expect(found?.counts == [2])
        #expect(found?.length == .seconds(1))
        #expect(found?.metered == 1_000)
    }

    @Test("The measuring window is extended until every contender has completed its turn in a long round")
    func longTurns() {
        let bursts = [3_000, 3_001, 3_002, 6_000, 6_001, 6_002]
        #expect(outcome(contenders: 3, completions: bursts.dropLast()) == nil)
        let found = outcome(contenders: 3, completions: bursts)
        #expect(found?.counts == [1, 1, 1])
        #expect(found?.length == .seconds(3))
    }

    @Test("The measuring window waits at most ten more seconds for contenders that do not complete")
    func patience() {
        #expect(outcome(contenders: 3, completions: [12_000], looks: [10_999, 11_000, 21_999]) == nil)
        let found = outcome(contenders: 3, completions: [12_000], looks: [10_999, 11_000, 22_000])
        #expect(found?.counts == [1, 0, 0])
        #expect(found?.length == .seconds(11))
    }

    @Test("Recipe benchmarks have unique names, and those in the suite measure only rates and times")
    func names() {
        let names = RecipeMeasurement.all.map(\.name)
        #expect(Set(names).count == names.count)
        #expect(RecipeMeasurement.suite.allSatisfy { [.perSecond, .milliseconds].contains($0.unit) })
    }

    @Test("A run's latency is the time since its contender's previous run, and runs of the warm-up are left out")
    func latencies() throws {
        var window = RateWindow(contenders: 2, length: .seconds(1))
        for (contender, second) in [(0, 5), (1, 6), (0, 7), (1, 9)] {
            window.completed(by: contender, now: .seconds(second)) { 0 }
        }
        let found = try #require(window.outcome).latencies
        #expect(found.count == 2 && found.minimum == 2_000_000_000 && found.maximum == 3_000_000_000)
    }

    @Test("A figure has a 99th percentile only if it has a hundred samples", arguments: [99, 100])
    func percentiles(count: Int) {
        let details = RecipeFigure(medianOf: Array(repeating: 2, count: count)).details
        #expect(details["p50_us"] == 2_000 && (details["p99_us"] != nil) == (count == 100))
    }
}
