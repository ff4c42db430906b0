public import ConclaveClient
public import ConclaveCore
import ConclaveSystem
import RecipeLayouts

/// Runs a job once in the cluster for each due time, on whichever process is alive.
///
/// ```swift
/// let nightly = Schedule(client, at: "/jobs/nightly", try Timetable("0 3 * * *", timeZone: "Europe/Berlin"))
/// try await nightly.run { run in try await writeReport(fencingToken: run.token) }
/// ```
///
/// Every process calls ``run(until:_:)``. One of them is the active scheduler and runs the job, while the others stand
/// by without being woken.
///
/// - **Guarantee**: the scheduler claims each due time in the ensemble before it starts the run. Due times are claimed
///   in order, and each at most `attempts` times. Each run has a fencing token above those of all earlier runs.
/// - **Clock**: the clock of the ensemble's leader decides what is due. The schedulers' wall clocks do not matter.
/// - **Layout**: `<path>/state` and `<path>/control` hold JSON, and `<path>/schedulers` is a lock; see
///   <doc:NodeLayouts>.
/// - **Session loss**: the job is cancelled and its run counts as interrupted. With an `EnsembleClient` the process
///   stands by again.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
public struct Schedule: Sendable {
    /// The policy for due times that have passed without a run.
    public enum Missed: Hashable, Sendable {
        /// Runs the job for each missed time, oldest first. Times older than `within` are skipped.
        case catchUp(within: Duration = .seconds(7 * 86_400))
        /// Runs the job once for all missed times together.
        case join
        /// Runs the job only for the newest missed time, and only if that time is at most `after` in the past.
        case skip(after: Duration = .seconds(60))
    }

    /// The policy for due times that arrive while the job is still running.
    public enum Overrun: Hashable, Sendable {
        /// The next run begins when the job has ended. If several due times have passed by then, the ``Missed`` policy
        /// applies to them.
        case delay
        /// Skips such due times, unless the schedule is still catching up on older ones.
        case skip
    }

    let rules: ScheduleRules
    let path: String
    let schedulers: Contenders
    let timeLimit: Duration?
    let handOverAfter: Int?
    /// Called with the status when this process begins to wait, as the active scheduler or as a standby. The status
    /// does not reliably list the schedulers.
    package var observer: (@Sendable (Status) -> Void)?
    /// Whether a job that returns has succeeded even if it was cancelled. The tool knows that from an exit status.
    package var trustsCancelledJob = false

    /// Creates a handle for the schedule at a path. No time is due before the first scheduler has started at that path.
    ///
    /// - Parameters:
    ///   - client: the client that provides the sessions.
    ///   - path: the job's node, which must not be used for anything else.
    ///   - timetable: when the job is due. If processes disagree, the active scheduler's timetable applies, and the
    ///     others report the difference to their instruments.
    ///   - missed: the policy for due times at which no scheduler was running.
    ///   - overrun: the policy for due times at which the job is still running.
    ///   - attempts: how many times a run may start for one due time if it is interrupted. With 1 nothing runs twice;
    ///     with more the job must be safe to repeat. A job that throws is not repeated, and no attempt starts later
    ///     than `missed` allows.
    ///   - timeLimit: a job that runs longer is cancelled, and its run counts as failed. The next run waits until the
    ///     job has returned.
    ///   - handOverAfter: the number of consecutive failures after which this process hands over to a standby; `nil`
    ///     for never.
    ///   - identity: the name under which other clients see this process. The default is the host name and the process
    ///     id.
    ///   - acl: the access control list of the nodes that are created.
    public init(
        _ client: any SessionSource, at path: String, _ timetable: Timetable, missed: Missed = .join,
        overrun: Overrun = .delay, attempts: Int = 1, timeLimit: Duration? = nil, handOverAfter: Int? = 3,
        identity: String? = nil, acl: [ACL] = .clientDefault
    ) {
        self.timeLimit = timeLimit
        self.handOverAfter = handOverAfter
        rules = ScheduleRules(timetable, missed: missed, overrun: overrun, attempts: attempts, identity: identity)
        self.path = path
        schedulers = Contenders(client, at: Self.schedulersPath(path), identity: identity, acl: acl)
    }

    /// Acts as a scheduler until the task is cancelled. It then cancels a running job, waits for that job, hands over
    /// to a standby and returns. The run of a cancelled job counts as interrupted, even if the job returns.
    ///
    /// - Parameters:
    ///   - end: requests a graceful shutdown by returning or throwing. A running job is then allowed to finish.
    ///   - job: the work of one run. Its errors are recorded and reported to the client's instruments, and do not stop
    ///     the schedule.
    /// - Throws: the error that ended the session, if no new session follows; `noAuth`; `dataInconsistency` if the path
    ///   is used for something else.
    public func run(until end: (@Sendable () async throws -> Void)? = nil, _ job: (Run) async throws -> Void)
        async throws
    {
        try await GracefulShutdown.runWithoutCancelling(at: end) { try await serve(until: $0, job) }
    }

    /// Acts as a scheduler until `closing` fires, after which no new run starts.
    package func run(closing: OneShot<Void>, _ job: (Run) async throws -> Void) async throws {
        try await serve(until: GracefulShutdown(requestedBy: closing), job)
    }

    private func serve(until shutdown: GracefulShutdown, _ job: (Run) async throws -> Void) async throws {
        try await RepeatedBody.track { runs in
            try await Standby.serve(among: schedulers, as: .schedule, until: shutdown, standingBy: standBy) {
                try await Scheduler(schedule: self, hold: $0, shutdown: shutdown)
                    .run { run in try await runs.run { try await job(run) } }
            }
        }
    }

    /// Reads the status once while this process is a standby, and reports it if the active scheduler uses a different
    /// timetable.
    @Sendable private func standBy() async {
        // Errors can be ignored here, because the process meets and throws them when it becomes the active scheduler.
        guard let status = try? await admin.statusAsStandby() else { return }
        if status.timetable != rules.timetable.description {
            let reason = "the scheduler on duty uses \(status.timetable); this one has \(rules.timetable)"
            schedulers.sessions.session.tell(RecipeEvent(.differs, of: .schedule, at: path, reason: reason))
        }
        observer?(status)
    }

    // MARK: - Operating

    /// Returns the next due time, the latest runs and the schedulers; `nil` if no scheduler has run at this path yet.
    public func status() async throws(ZooKeeperError) -> Status? { try await admin.status() }

    /// Returns the status of the schedule at a path, for callers that are not schedulers.
    ///
    /// - Throws: `dataInconsistency` if the path is used for something else, or the error of a failed request.
    /// - Cost: 4 reads.
    public static func status(_ client: any SessionSource, at path: String) async throws(ZooKeeperError) -> Status? {
        try await ScheduleAdmin(sessions: client, path: path).status()
    }

    /// Requests an extra run, even during a pause. It starts after the current run, and does not affect the due times.
    ///
    /// Returns once the request is stored. Further requests before that run starts are merged into it.
    ///
    /// - Throws: `noNode` if no scheduler has run at this path. After `connectionLoss` the
    ///   outcome is unknown.
    public func runNow() async throws(ZooKeeperError) { try await admin.requestRun() }

    /// Requests an extra run of the schedule at a path, for callers that are not schedulers; see ``runNow()``.
    public static func runNow(_ client: any SessionSource, at path: String) async throws(ZooKeeperError) {
        try await ScheduleAdmin(sessions: client, path: path).requestRun()
    }

    /// Pauses the schedule in all processes until ``resume()``. Due times during the pause are recorded as skipped, and
    /// a running job continues.
    ///
    /// - Throws: the same errors as ``runNow()``.
    public func pause() async throws(ZooKeeperError) { try await admin.pause() }

    /// Pauses the schedule at a path, for callers that are not schedulers; see ``pause()``.
    public static func pause(_ client: any SessionSource, at path: String) async throws(ZooKeeperError) {
        try await ScheduleAdmin(sessions: client, path: path).pause()
    }

    /// Ends a pause, if there is one.
    ///
    /// - Throws: the same errors as ``runNow()``.
    public func resume() async throws(ZooKeeperError) { try await admin.resume() }

    /// Resumes the schedule at a path, for callers that are not schedulers; see ``resume()``.
    public static func resume(_ client: any SessionSource, at path: String) async throws(ZooKeeperError) {
        try await ScheduleAdmin(sessions: client, path: path).resume()
    }

    /// Returns the paths of the schedules at and below a path, sorted bytewise. Skips nodes that this client may not
    /// read.
    ///
    /// - Cost: a request for each hundred nodes below the path.
    public static func list(_ client: any SessionSource, below path: String) async throws(ZooKeeperError) -> [String] {
        try await ScheduleAdmin(sessions: client, path: path).search()
    }

    private var admin: ScheduleAdmin { ScheduleAdmin(sessions: schedulers.sessions, path: path) }

    package static func controlPath(_ path: String) -> String { ScheduleChild.control.path(below: path) }
    package static func statePath(_ path: String) -> String { ScheduleChild.state.path(below: path) }
    package static func schedulersPath(_ path: String) -> String { ScheduleChild.schedulers.path(below: path) }
}
