public import ConclaveClient
public import ConclaveCore
import ConclaveSystem

extension Schedule {
    /// One run, as the job sees it. Times are milliseconds since 1970.
    public struct Run: Sendable {
        /// The time at which the run was due. If the run covers several missed due times, this is the last of them.
        package let dueMilliseconds: Int64
        /// The first due time that the run covers. It equals `dueMilliseconds` unless missed times were joined.
        package let firstDueMilliseconds: Int64
        /// The attempt number, which is 1 unless an earlier run for the same due time was interrupted.
        public let attempt: Int
        /// A fencing token greater than the tokens of all earlier runs.
        /// Record it in the storage before the first read, and send it with every write; see ``FenceGuard``.
        public let token: FencingToken
        /// Whether the run was requested with ``Schedule/runNow()``. Its due time is then the time of that call.
        public let isManual: Bool

        package let hold: Hold
        /// Fires when the time limit expires, before the job is cancelled.
        package let expiry = OneShot<Void>()
        /// A version check that succeeds only while this run is the current one.
        let check: WriteOperation

        /// Performs a transaction that takes effect only while this run lasts.
        ///
        /// - Throws: `holdLost` if the run is over, in which case nothing has changed, or the transaction's error.
        ///   After `connectionLoss` the outcome is unknown.
        @discardableResult
        public func guarded(_ operations: [WriteOperation]) async throws(ZooKeeperError) -> [OperationResult] {
            do {
                return Array(try await hold.guarded([check] + operations).dropFirst())
            } catch {
                guard error.path == check.path else { throw error }
                throw ZooKeeperError(.holdLost, path: check.path, message: "the run is over")
            }
        }

        /// Waits until this process is no longer the active scheduler. Returns why its lock was lost, or `nil` after a
        /// release.
        package func lost() async throws(CancellationError) -> HoldLoss? { try await hold.waitForLoss() }

        /// Gives up the scheduler's lock as if its hold window had closed. The job is cancelled, and the run counts as
        /// interrupted.
        package func giveUp() { hold.lose(.windowLapsed) }
    }

    /// The outcome of a due time.
    public enum Outcome: String, Hashable, Sendable, Codable {
        /// The job is still running.
        case running
        /// The job has returned.
        case succeeded
        /// The job has thrown, or has exceeded its time limit.
        case failed
        /// The scheduler died, was cancelled or lost its lock. The job may have done none, some or all of its work.
        case interrupted
        /// The job was not run for this due time.
        case skipped
    }

    /// The stored record of a run, or of a range of skipped due times. Times are milliseconds since 1970 by the
    /// ensemble's clock.
    public struct Record: Hashable, Sendable, Codable {
        /// The first due time that this record covers.
        package let firstDueMilliseconds: Int64
        /// The last due time that this record covers.
        package let dueMilliseconds: Int64
        /// The attempt number, counted from 1; 0 for skipped due times.
        public let attempt: Int
        /// The identity of the scheduler.
        public let identity: String
        /// The outcome of the run, or `skipped`.
        public internal(set) var outcome: Outcome
        /// What the job has thrown, why the times were skipped, or why an interrupted run is not repeated.
        public internal(set) var reason: String?
        /// The run's fencing token.
        public internal(set) var token: FencingToken?
        /// When the run began.
        package internal(set) var startedMilliseconds: Int64?
        /// When the job ended, if that is known.
        package internal(set) var endedMilliseconds: Int64?
        /// The serial number of the request for a manual run; `nil` for a scheduled run.
        package internal(set) var request: Int?

        /// Whether the run was requested with ``Schedule/runNow()`` instead of being due by the timetable.
        public var isManual: Bool { request != nil }

        private enum CodingKeys: String, CodingKey {
            case firstDueMilliseconds = "first"
            case dueMilliseconds = "due"
            case startedMilliseconds = "started"
            case endedMilliseconds = "ended"
            case attempt, identity, outcome, reason, token, request
        }
    }

    /// The current status of a schedule.
    public struct Status: Sendable {
        /// The timetable in force, in the format of ``Timetable/description``. The latest active scheduler's timetable
        /// takes effect once the due times missed under the previous timetable have been handled.
        public let timetable: String
        /// The first due time that no scheduler has handled, in milliseconds since 1970. It is in the past if the job
        /// is overdue.
        package let nextMilliseconds: Int64?
        /// The last ten records, oldest first.
        public let runs: [Record]
        /// The active scheduler, followed by the standbys.
        public let schedulers: [Contender]
        /// When the present pause began; `nil` if the schedule is not paused.
        package let pausedMilliseconds: Int64?
        /// Whether a manual run has been requested and has not started yet.
        public let isRunRequested: Bool
        /// When this status was read, by this machine's clock.
        package let readMilliseconds: Int64
        private let resumedMilliseconds: Int64?

        init(_ state: ScheduleState, _ control: ScheduleControl, schedulers: [Contender], at now: Int64) {
            timetable = state.timetable
            nextMilliseconds = state.next
            runs = state.runs
            self.schedulers = schedulers
            pausedMilliseconds = control.pausedSince
            isRunRequested = control.requested != nil
            readMilliseconds = now
            resumedMilliseconds = control.resumed
        }

        /// Returns whether a due time has been waiting longer than `tolerance`, because no scheduler is active or the
        /// last run has not ended. Time spent paused does not count. Uses this machine's clock at the time when the
        /// status was read.
        public func isOverdue(by tolerance: Duration = .seconds(60)) -> Bool {
            guard pausedMilliseconds == nil, let nextMilliseconds else { return false }
            return .milliseconds(readMilliseconds - max(nextMilliseconds, resumedMilliseconds ?? 0)) > tolerance
        }

        /// The record of the latest completed run, if that run failed, was interrupted, or was skipped for being too
        /// late.
        public var lastFailure: Record? {
            let last = runs.last { $0.outcome != .running && ($0.outcome != .skipped || $0.isSkipped(because: .late)) }
            return last?.outcome == .succeeded ? nil : last
        }
    }
}
