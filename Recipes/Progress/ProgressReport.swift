extension ProgressBoard {
    /// The progress of a worker: the JSON in its node on a ``ProgressBoard``.
    public struct Report: Codable, Hashable, Sendable, ConfigurationValue {
        /// The state of a worker.
        public enum State: String, Codable, Hashable, Sendable {
            /// The worker is running.
            case running
            /// The worker has finished its work.
            case finished
            /// The worker has stopped without finishing its work.
            case failed
        }

        /// How many units are done.
        public var done: Int64
        /// The total number of units; `nil` if it is unknown.
        public var total: Int64?
        /// A human-readable status text.
        public var text: String
        /// The state of the worker.
        public var state: State

        /// Creates a report.
        package init(done: Int64 = 0, total: Int64? = nil, text: String = "", state: State = .running) {
            self.done = done
            self.total = total
            self.text = text
            self.state = state
        }
    }
}

extension ProgressBoard {
    /// One worker as a ``ProgressBoard`` shows it.
    public struct Entry: Hashable, Sendable {
        /// The state of a worker.
        public enum State: Hashable, Sendable {
            /// The worker is running.
            case running
            /// The worker has finished its work.
            case finished
            /// The worker has stopped without finishing its work.
            case failed
            /// The worker's session ended before the worker reported that it had finished.
            case lost
        }

        /// The name of the worker's node.
        public let name: String
        /// The state of the worker.
        public let state: State
        /// The worker's latest report.
        public let report: ProgressBoard.Report
        /// Units per second over the worker's recent reports, by the leader's timestamps; `nil` until there are two
        /// reports.
        public let rate: Double?
        /// When the worker's node was created, in milliseconds since 1970 by the leader's clock.
        package let startedMilliseconds: Int64
        /// When the worker last reported, in milliseconds since 1970 by the leader's clock.
        package let reportedMilliseconds: Int64
    }
}

extension ProgressBoard {
    /// The combined progress of all workers of a ``ProgressBoard``.
    public struct Summary: Hashable, Sendable {
        /// The workers, sorted by name.
        public let workers: [ProgressBoard.Entry]
        /// How many nodes below the path hold no report.
        public let invalid: Int
        /// The sums of the workers that have ended and are not shown any more.
        let removed: ProgressBoard.Report?

        /// The completed units of all workers, including lost workers and the ended runs that are not shown any more.
        public var done: Int64 { workers.reduce(removed?.done ?? 0) { $0.addingClamped($1.report.done) } }

        /// The total units of all workers; `nil` while any worker's total is unknown.
        public var total: Int64? {
            workers.reduce(Int64?.some(removed?.total ?? 0)) { sum, worker in
                guard let sum, let total = worker.report.total else { return nil }
                return sum.addingClamped(total)
            }
        }

        /// The combined rate of the running workers, in units per second.
        public var rate: Double { workers.reduce(0) { $1.state == .running ? $0 + ($1.rate ?? 0) : $0 } }

        /// The estimated time until the running workers finish; `nil` if one of their totals is unknown or there is no
        /// progress.
        public var remaining: Duration? {
            let left = workers.reduce(Int64?.some(0)) { sum, worker in
                guard worker.state == .running else { return sum }
                guard let sum, let total = worker.report.total else { return nil }
                return sum.addingClamped(max(0, total.addingClamped(-max(0, worker.report.done))))
            }
            guard let left else { return nil }
            if left == 0 { return .zero }
            let seconds = rate > 0 ? Double(left) / rate : .infinity
            return seconds < 1e9 ? .seconds(seconds) : nil
        }

        /// How many workers are in this state.
        public func count(_ state: ProgressBoard.Entry.State) -> Int { workers.count { $0.state == state } }
    }
}

extension Int64 {
    /// Adds with saturation instead of trapping on overflow, because reports come from other processes.
    func addingClamped(_ other: Int64) -> Int64 {
        let (sum, overflow) = addingReportingOverflow(other)
        return overflow ? (other > 0 ? .max : .min) : sum
    }
}
