import ConclaveCore

/// Schedules the requests of an open-loop load, and counts their outcomes. Times count from the first arrival.
package struct ArrivalTally: Sendable {
    /// The width of one entry of the figure's timeline.
    package static let sliceMilliseconds = 100

    private let rate: Int
    private let measured: Range<Duration>
    private var slices: [(finished: Int, succeeded: Int)] = []
    /// The latencies of the successes that ended within the measured time, in nanoseconds.
    private var latencies = Histogram()
    private var startDelays = Histogram()

    /// - Parameter rate: the number of requests that arrive each second.
    package init(rate: Int, warmUp: Duration, length: Duration) {
        self.rate = rate
        measured = warmUp..<warmUp + length
    }

    /// The scheduled time of every request. The times are whole milliseconds, so that the generator wakes at most a
    /// thousand times a second.
    package var schedule: some Sequence<Duration> {
        let (rate, end) = (rate, measured.upperBound)
        return (0...).lazy.map { (index: Int) in Duration.milliseconds(index * 1_000 / rate) }.prefix { $0 < end }
    }

    /// Records a request that was scheduled for `due`.
    ///
    /// A success counts towards the rate only if it ends within the measured time. A backlog that is served after the
    /// last arrival therefore cannot raise the rate.
    package mutating func finished(due: Duration, started: Duration, ended: Duration, hasSucceeded: Bool) {
        let slice = Int(Self.nanoseconds(due)) / (Self.sliceMilliseconds * 1_000_000)
        while slices.count <= slice { slices.append((0, 0)) }
        slices[slice].finished += 1
        if measured.contains(due) { startDelays.record(Self.nanoseconds(started - due)) }
        guard hasSucceeded else { return }
        slices[slice].succeeded += 1
        if measured.contains(ended) { latencies.record(Self.nanoseconds(ended - due)) }
    }

    /// The successes a second. The timeline has the share of successes among the requests that were due in each slice.
    package var figure: RecipeFigure {
        let seconds = (measured.upperBound - measured.lowerBound) / .seconds(1)
        var figure = RecipeFigure(value: Double(latencies.count) / seconds, unit: .perSecond)
        // This count includes the warm-up and the backlog, as the server's counters do.
        figure.details["successes"] = Double(slices.reduce(0) { $0 + $1.succeeded })
        figure.details["p50_us"] = latencies.percentile(0.5).map { Double($0) / 1_000 }
        figure.details["p99_us"] = latencies.percentile(0.99).map { Double($0) / 1_000 }
        figure.details["late_p99_us"] = startDelays.percentile(0.99).map { Double($0) / 1_000 }
        figure.timeline = slices.map { $0.finished == 0 ? 1 : Double($0.succeeded) / Double($0.finished) }
        return figure
    }

    private static func nanoseconds(_ duration: Duration) -> Int64 {
        max(0, duration.components.seconds * 1_000_000_000 + duration.components.attoseconds / 1_000_000_000)
    }
}
