import ConclaveCore

/// Decides which runs of a body count towards a rate, when several contenders run it repeatedly.
///
/// A turn consists of as many runs as there are contenders. The warm-up lasts at least one turn, so that every
/// contender is queued before the window opens. The window holds whole turns, so that grants that come in bursts are
/// counted fairly. Neither the warm-up nor the window waits longer than ``patience`` for a turn to complete. Times are
/// counted from the start of the contenders.
package struct RateWindow: Sendable {
    package struct Outcome: Sendable {
        /// Runs within the window, for each contender.
        package let counts: [Int]
        package let length: Duration
        /// By how much the meter has risen within the window.
        package let metered: Int
        /// How long each run within the window took, in nanoseconds.
        package let latencies: Histogram
    }

    private enum State {
        case warming(runs: Int)
        case counting(runs: Int, since: Duration, meter: Int)
        case closed(Outcome)
    }

    package static let warmUp = Duration.seconds(1)
    package static let patience = Duration.seconds(10)

    private let length: Duration
    private var counts: [Int]
    /// The start of each contender's current run, which is the end of its previous run.
    private var starts: [Duration]
    private var latencies = Histogram()
    private var state = State.warming(runs: 0)

    package init(contenders: Int, length: Duration) {
        self.length = length
        counts = Array(repeating: 0, count: contenders)
        starts = Array(repeating: .zero, count: contenders)
    }

    /// `nil` until the window has closed.
    package var outcome: Outcome? {
        if case .closed(let outcome) = state { outcome } else { nil }
    }

    /// Records that a contender has run its body. `meter` is read when the window opens and when it closes.
    package mutating func completed(by contender: Int, now: Duration, meter: () -> Int) {
        let start = exchange(&starts[contender], with: now)
        switch state {
        case .warming(let runs):
            let isWarm = now >= Self.warmUp && runs + 1 >= counts.count
            state = isWarm ? .counting(runs: 0, since: now, meter: meter()) : .warming(runs: runs + 1)
        case .counting(let runs, let since, let first):
            counts[contender] += 1
            latencies.record(now - start)
            state = .counting(runs: runs + 1, since: since, meter: first)
            guard now - since >= length, (runs + 1).isMultiple(of: counts.count) else { return }
            state = .closed(
                Outcome(counts: counts, length: now - since, metered: meter() - first, latencies: latencies))
        case .closed:
            break
        }
    }

    /// Opens or closes the window if a turn takes too long.
    package mutating func timePassed(now: Duration, meter: () -> Int) {
        switch state {
        case .warming:
            if now >= Self.warmUp + Self.patience { state = .counting(runs: 0, since: now, meter: meter()) }
        case .counting(_, let since, let first):
            guard now - since >= length + Self.patience else { return }
            state = .closed(
                Outcome(counts: counts, length: now - since, metered: meter() - first, latencies: latencies))
        case .closed:
            break
        }
    }
}
