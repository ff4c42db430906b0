import BenchmarkKit
import Testing

@Suite("The schedule and the figures of an open-loop load")
struct ArrivalTallyTests {
    @Test(
        "Open-loop requests are due at whole milliseconds, and their number matches the rate",
        arguments: [3, 1_000, 2_500])
    func schedule(rate: Int) {
        let times = Array(ArrivalTally(rate: rate, warmUp: .seconds(1), length: .seconds(2)).schedule)
        #expect(times.count == 3 * rate)
        #expect(times[1] == .milliseconds(1_000 / rate))
        #expect(times[rate] == .seconds(1))
    }

    @Test("Only successes that end within the measured time count towards the rate")
    func rate() {
        var tally = ArrivalTally(rate: 10, warmUp: .seconds(1), length: .seconds(2))
        for (due, ended, hasSucceeded) in [
            (0, 999, true), (900, 1_000, true), (1_500, 1_700, false), (2_900, 3_000, true),
        ] {
            tally.finished(
                due: .milliseconds(due), started: .milliseconds(due), ended: .milliseconds(ended),
                hasSucceeded: hasSucceeded)
        }
        #expect(tally.figure.value == 0.5)
    }

    @Test("The latency of a request includes the time by which the generator started it late")
    func latency() throws {
        var tally = ArrivalTally(rate: 10, warmUp: .zero, length: .seconds(1))
        tally.finished(due: .zero, started: .milliseconds(400), ended: .milliseconds(500), hasSucceeded: true)
        #expect(abs(try #require(tally.figure.details["p99_us"]) - 500_000) < 20_000)
        #expect(abs(try #require(tally.figure.details["late_p99_us"]) - 400_000) < 20_000)
    }

    @Test("The timeline records each outcome at the time when its request was due")
    func timeline() {
        var tally = ArrivalTally(rate: 20, warmUp: .zero, length: .milliseconds(200))
        for (due, hasSucceeded) in [(150, false), (0, true), (50, true), (100, true)] {
            tally.finished(
                due: .milliseconds(due), started: .seconds(1), ended: .seconds(2), hasSucceeded: hasSucceeded)
        }
        #expect(tally.figure.timeline == [1, 0.5])
    }
}
