import ConclaveCore
import Testing

@testable import ConclaveReplica

@Suite struct HistogramTests {
    private func histogram(_ microseconds: [Int64], after start: Histogram = Histogram()) -> Histogram {
        microseconds.reduce(into: start) { $0.record(from: .start, to: Instant(nanoseconds: $1 * 1_000)) }
    }

    @Test("A histogram overestimates a percentile by at most 1/32, at every magnitude")
    func precision() throws {
        for value in Array(1...300) + (8..<40).flatMap({ (power: Int64) -> [Int64] in [1 << power - 1, 1 << power] }) {
            let median = try #require(histogram([1, value, Histogram.longest]).percentile(0.5))
            #expect((0...value / 32).contains(median - value), "\(value)")
        }
    }

    @Test("A histogram counts zero durations, and percentiles since an earlier copy exclude that copy's samples")
    func window() {
        let earlier = histogram(Array(repeating: 0, count: 99) + [9])
        #expect([0.99, 0.999].map { earlier.percentile($0) } == [0, 9])
        #expect(earlier.percentile(0.5, since: earlier) == nil)
        let later = histogram([0, 5, 7], after: earlier)
        #expect([0.3, 0.5, 1].map { later.percentile($0, since: earlier) } == [0, 5, 7])
        #expect([Int64(later.count), later.sum, later.minimum, later.maximum] == [103, 21, 0, 9])
    }

    @Test("Latencies below a millisecond count in the average")
    func shortLatencies() {
        var latency = LatencyStatistics()
        for microseconds: Int64 in [200, 800] { latency.record(microseconds) }
        #expect(latency.minimum == 0 && latency.average == 0.5 && latency.maximum == 1)
    }

    @Test("A histogram clamps durations that are computed from extreme or future timestamps")
    func oddClocks() {
        var times = Histogram()
        for start in [Int64.min, .min + 9, .max, 6] {
            times.record(fromMilliseconds: start, to: WallTime(milliseconds: 5))
        }
        #expect([Int64(times.count), times.minimum, times.maximum] == [4, 0, Histogram.longest])
    }
}
