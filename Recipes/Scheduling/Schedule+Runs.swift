public import ConclaveClient
public import ConclaveCore
import ConclaveSystem

extension Schedule {
    /// One run, as the job sees it. Times are milliseconds since 1970.
    public struct Run: Sendable {
        /// The time at which it was due; of times that were joined, the last.
        public let dueMilliseconds: Int64
        /// The first of the times that were joined; else the same.
        public let firstDueMilliseconds: Int64
        /// 1, or more after a run for the same time was interrupted.
        public let attempt: Int
        /// A token that is higher than those of all earlier runs.
        /// Record it in the storage before the first read, and send it with every write; see ``FenceGuard``.
        public let token: FencingToken
        /// Whether it was asked for with ``Schedule/runNow()``. Its due time is the time of that call.
        public let isManual: Bool

        package let hold: Hold
        /// Fired when the time limit is over, before the job is cancelled.
        package let expiry = OneShot<Void>()
        /// Holds as long as this run is the present one.
        let check: WriteOperation

        /// Sends operations that take effect, all or none, only while this run lasts.
        ///
        /// - Throws: `holdLost` if it is over, in which case nothing has happened; else what the transaction throws. After
        ///   `connectionLoss` the outcome is unknown.
        @discardableResult
        public func guarded(_ operations: [WriteOperation]) async throws(ZooKeeperError) -> [OperationResult] {
            do {
                return Array(try await hold.guarded([check] + operations).dropFirst())
            } catch {
                guard error.path == check.path else { throw error }
                throw ZooKeeperError(.holdLost, path: check.path, message: "the run is over")
            }
        }

        /// Waits until the scheduler's duty ends; `nil` if it was given up.
        package func lost() async throws(CancellationError) -> HoldLoss? { try await hold.waitForLoss() }

        /// Ends the duty as if the hold window had closed: the job's task is cancelled, and the run counts as interrupted.
        package func giveUp() { hold.lose(.windowLapsed) }
    }

    /// What became of a due time.
    public enum Outcome: String, Hashable, Sendable, Codable {
        /// The job runs.
        case running
        /// The job has returned.
        case succeeded
        /// The job has thrown, or has exceeded its time limit.
        case failed
        /// The scheduler died, was cancelled or lost its duty. The job may have done nothing, a part or everything.
        case interrupted
        /// There was no run.
        case skipped
    }

    /// A run, or times that were skipped, as everybody sees it. Times are milliseconds since 1970 by the ensemble's clock.
    public struct Record: Hashable, Sendable, Codable {
        /// The first of the times that were joined or skipped.
        public let firstDueMilliseconds: Int64
        /// The last of them.
        public let dueMilliseconds: Int64
        /// From 1; 0 for times that were skipped.
        public let attempt: Int
        /// The identity of the scheduler.
        public let identity: String
        /// What became of it.
        public internal(set) var outcome: Outcome
        /// What the job has thrown, why the times were skipped, or why an interrupted run is not repeated.
        public internal(set) var reason: String?
        /// That of the run.
        public internal(set) var token: FencingToken?
        /// When the run began.
        public internal(set) var startedMilliseconds: Int64?
        /// When the job ended, if that is known.
        public internal(set) var endedMilliseconds: Int64?
        /// The number of a run that was asked for.
        package internal(set) var request: Int?

        /// Whether it was asked for with ``Schedule/runNow()``, and stands for no time of the timetable.
        public var isManual: Bool { request != nil }

        private enum CodingKeys: String, CodingKey {
            case firstDueMilliseconds = "first"
            case dueMilliseconds = "due"
            case startedMilliseconds = "started"
            case endedMilliseconds = "ended"
            case attempt, identity, outcome, reason, token, request
        }
    }

    /// Where a schedule stands.
    public struct Status: Sendable {
        /// The one that applies, as ``Timetable/description`` writes it: that of the last scheduler on duty, once the times
        /// that were missed under an earlier one are dealt with.
        public let timetable: String
        /// The first due time that nobody has dealt with, in milliseconds since 1970: in the past if the job is overdue.
        public let nextMilliseconds: Int64?
        /// The last ten, the newest last.
        public let runs: [Record]
        /// Who is on duty, then who stands by.
        public let schedulers: [Contender]
        /// When the present pause began; `nil` if the schedule is not paused.
        public let pausedMilliseconds: Int64?
        /// Whether a run has been asked for and has not begun.
        public let isRunRequested: Bool
        /// Whether the last scheduler on duty knows of pauses and requests. Those of earlier releases do not.
        package let isControlled: Bool
        /// When this was read, by this machine's clock.
        package let readMilliseconds: Int64
        private let resumedMilliseconds: Int64?

        init(_ state: ScheduleState, _ control: ScheduleControl, schedulers: [Contender], at now: Int64) {
            timetable = state.timetable
            nextMilliseconds = state.next
            runs = state.runs
            self.schedulers = schedulers
            pausedMilliseconds = control.pausedSince
            isRunRequested = control.requested != nil
            isControlled = state.controlled == true
            readMilliseconds = now
            resumedMilliseconds = control.resumed
        }

        /// Whether a due time has waited for more than so long: nobody is on duty, or the last run has not ended. A pause
        /// does not count. Judged by this machine's clock, when the status was read.
        public func isOverdue(by tolerance: Duration = .seconds(60)) -> Bool {
            guard pausedMilliseconds == nil, let nextMilliseconds else { return false }
            return .milliseconds(readMilliseconds - max(nextMilliseconds, resumedMilliseconds ?? 0)) > tolerance
        }

        /// The last run that is over, if it has failed, was interrupted, or was skipped because it was too late.
        public var lastFailure: Record? {
            let last = runs.last { $0.outcome != .running && ($0.outcome != .skipped || $0.isSkipped(because: .late)) }
            return last?.outcome == .succeeded ? nil : last
        }
    }
}
