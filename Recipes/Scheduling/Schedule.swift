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
/// Every process calls ``run(_:)``. One of them is on duty and runs the job; the others stand by and are not woken.
///
/// - **Guarantee**: a due time is claimed in the ensemble before its run begins, in order, and at most `attempts` times.
///   Each run has a fencing token above those of all earlier runs.
/// - **Clock**: that of the ensemble's leader decides what is due. The time of day of the schedulers does not matter.
/// - **Layout**: `<path>/state` and `<path>/control`, JSON, and a lock at `<path>/schedulers`; see <doc:NodeLayouts>.
/// - **Session loss**: the job is cancelled and its run counts as interrupted. With an `EnsembleClient` the process stands
///   by again.
/// - **Cost**: see `docs/CronSchedules.md`.
public struct Schedule: Sendable {
    /// What becomes of due times that have passed without a run.
    public enum Missed: Hashable, Sendable {
        /// Each gets its run, the oldest first. Those older than `within` are skipped.
        case catchUp(within: Duration = .seconds(7 * 86_400))
        /// One run stands for all of them.
        case join
        /// Only the newest gets a run, and only if that is at most `after` late.
        case skip(after: Duration = .seconds(60))
    }

    /// What becomes of due times that come while the job still runs.
    public enum Overrun: Hashable, Sendable {
        /// The next run begins when the job has ended. Several such times are treated as ``Missed`` says.
        case delay
        /// They get no run, unless older times are still being caught up.
        case skip
    }

    let rules: ScheduleRules
    let path: String
    let schedulers: Contenders
    let timeLimit: Duration?
    let handOverAfter: Int?
    /// Hears where the schedule stands when this process begins to wait, on duty or standing by. Lists no schedulers.
    package var observer: (@Sendable (Status) -> Void)?

    /// A schedule at a path. Its first due time is the first after a scheduler has run there for the first time.
    ///
    /// - Parameters:
    ///   - client: whose sessions stand by.
    ///   - path: the node of this job; for nothing else.
    ///   - timetable: when the job is due. If processes differ in it, that of the one on duty counts, and the instruments of
    ///     the others hear of it.
    ///   - missed: what becomes of times at which no scheduler was there.
    ///   - overrun: what becomes of times at which the job still runs.
    ///   - attempts: how often a due time is begun if its runs are interrupted. With 1 nothing runs twice; with more the
    ///     job must bear being repeated. A job that throws is not repeated. No attempt begins later than `missed` allows.
    ///   - timeLimit: after so long the job is cancelled, and its run counts as failed. The next run waits until it has returned.
    ///   - handOverAfter: after so many failures in a row this process gives the duty to one that stands by; `nil` for never.
    ///   - identity: what others see of this process, such as a host name.
    ///   - acl: the access control list of the nodes that are created.
    public init(
        _ client: any SessionSource, at path: String, _ timetable: Timetable, missed: Missed = .join,
        overrun: Overrun = .delay, attempts: Int = 1, timeLimit: Duration? = nil, handOverAfter: Int? = 3,
        identity: String = "", acl: [ACL] = .clientDefault
    ) {
        self.timeLimit = timeLimit
        self.handOverAfter = handOverAfter
        rules = ScheduleRules(timetable, missed: missed, overrun: overrun, attempts: attempts, identity: identity)
        self.path = path
        schedulers = Contenders(client, at: Self.schedulersPath(path), identity: identity, acl: acl)
    }

    /// The same without a time limit.
    @_disfavoredOverload
    public init(
        _ client: any SessionSource, at path: String, _ timetable: Timetable, missed: Missed = .join,
        overrun: Overrun = .delay, attempts: Int = 1, identity: String = "", acl: [ACL] = .clientDefault
    ) {
        self.init(
            client, at: path, timetable, missed: missed, overrun: overrun, attempts: attempts, timeLimit: nil,
            identity: identity, acl: acl)
    }

    /// Takes part until the task is cancelled. Then it cancels the job, waits for it, hands the duty on and returns.
    ///
    /// - Parameter job: what it throws is recorded and told to the client's instruments, and the schedule goes on.
    /// - Throws: why the session is over if there is no other; `noAuth`; `dataInconsistency` if the path is in other use.
    public func run(_ job: (Run) async throws -> Void) async throws {
        try await run(closing: OneShot(), job)
    }

    /// The same, and also returns when something else has, after a job that runs has come to its end: for graceful shutdown.
    ///
    /// - Parameters:
    ///   - end: is waited for; what it throws only means that it has ended.
    ///   - job: as in ``run(_:)``.
    public func run(
        until end: @escaping @Sendable () async throws -> Void, _ job: (Run) async throws -> Void
    ) async throws {
        try await Duty.closing(at: end) { try await run(closing: $0, job) }
    }

    /// - Parameter closing: no run begins after it.
    package func run(closing: OneShot<Void>, _ job: (Run) async throws -> Void) async throws {
        try await Duty.serve(among: schedulers, as: Scheduler.recipe, until: closing, standingBy: standBy) { hold in
            try await Scheduler(schedule: self, hold: hold, closing: closing).run(job)
        }
    }

    /// Finds out once where the schedule stands under somebody else, and tells if that has another timetable.
    @Sendable private func standBy() async {
        // Whoever becomes the one on duty meets the same errors, and throws them.
        guard let status = try? await desk.statusUnderAnother() else { return }
        if status.timetable != rules.timetable.description {
            let reason = "the scheduler on duty keeps \(status.timetable); this one has \(rules.timetable)"
            schedulers.sessions.session.tell(RecipeEvent(.differs, of: Scheduler.recipe, at: path, reason: reason))
        }
        observer?(status)
    }

    // MARK: - Operating

    /// The next due time, the last runs and who stands by; `nil` if no scheduler has been there yet.
    public func status() async throws(ZooKeeperError) -> Status? { try await desk.status() }

    /// The same for those who only look on.
    ///
    /// - Throws: `dataInconsistency` if the path is in other use, or what a request threw.
    /// - Cost: 4 reads.
    public static func status(_ client: any SessionSource, at path: String) async throws(ZooKeeperError) -> Status? {
        try await ScheduleDesk(sessions: client, path: path).status()
    }

    /// Asks for a run out of turn, also during a pause. It begins when the present run has ended, and moves no due time.
    ///
    /// Returns when the request is stored. Requests are joined until their run begins.
    ///
    /// - Throws: `noNode` if no scheduler of this release has been there; after `connectionLoss` the outcome is unknown.
    public func runNow() async throws(ZooKeeperError) { try await desk.requestRun() }

    /// The same for those who do not take part.
    public static func runNow(_ client: any SessionSource, at path: String) async throws(ZooKeeperError) {
        try await ScheduleDesk(sessions: client, path: path).requestRun()
    }

    /// Lets no run begin until ``resume()``, in any process. Due times in between are recorded as skipped; a job that runs goes on.
    ///
    /// - Throws: as ``runNow()``.
    public func pause() async throws(ZooKeeperError) { try await desk.pause() }

    /// The same for those who do not take part.
    public static func pause(_ client: any SessionSource, at path: String) async throws(ZooKeeperError) {
        try await ScheduleDesk(sessions: client, path: path).pause()
    }

    /// Ends a pause, if there is one.
    ///
    /// - Throws: as ``runNow()``.
    public func resume() async throws(ZooKeeperError) { try await desk.resume() }

    /// The same for those who do not take part.
    public static func resume(_ client: any SessionSource, at path: String) async throws(ZooKeeperError) {
        try await ScheduleDesk(sessions: client, path: path).resume()
    }

    /// The paths of the schedules at and below a path, in the order of their bytes. Nodes that may not be read are left out.
    ///
    /// - Cost: a request for each hundred nodes below the path.
    public static func list(_ client: any SessionSource, below path: String) async throws(ZooKeeperError) -> [String] {
        try await ScheduleDesk(sessions: client, path: path).search()
    }

    private var desk: ScheduleDesk { ScheduleDesk(sessions: schedulers.sessions, path: path) }

    package static func controlPath(_ path: String) -> String { ScheduleChild.control.path(below: path) }
    package static func statePath(_ path: String) -> String { ScheduleChild.state.path(below: path) }
    package static func schedulersPath(_ path: String) -> String { ScheduleChild.schedulers.path(below: path) }
}
