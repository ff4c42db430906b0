import ConclaveCore
import ConclaveSystem

/// The state machine of ``JobGuard``. It decides when a job (the user's command and its descendants) has ended, and
/// when its remaining processes are killed.
///
/// ```
/// command runs ──▶ command has ended, others work ──▶ over
///      └── told to stop, overdue, or the tool has gone: SIGTERM ── time is up: SIGKILL until all have ended ──▶ over
/// ```
package struct JobMachine: Sendable {
    package enum Action: Equatable, Sendable {
        /// Send a signal to every program of the job.
        case signal(Int32)
        /// Send SIGKILL to every process of the job, including the jobs of nested guards.
        case kill
        /// Check whether any process of the job remains, and report the result to ``scanned(hasProcesses:now:)``.
        case scan
        case report(JobMessage)
    }

    /// The range of polling intervals after the command has exited. The kernel reports most exits, but it does not
    /// report when a process leaves the job by starting its own session.
    private static let firstPauseMilliseconds: Int64 = 10
    private static let longestPauseMilliseconds: Int64 = 1_000
    /// The interval at which SIGKILL is repeated while processes remain.
    private static let killPauseMilliseconds: Int64 = 20

    /// The job's grace period after the tool has died.
    private let patienceMilliseconds: Int64
    private var hasCommandEnded = false
    private var isStopping = false
    private var isKilling = false
    /// The end of the grace time.
    private var killAt = Instant.distantFuture
    /// The deadlines that stop the job before its ZooKeeper session can expire. The tool keeps postponing them.
    private var limits = JobDeadlines(terminateAt: .distantFuture, killAt: .distantFuture)
    private var lookAt = Instant.distantFuture
    private var pauseMilliseconds = Self.firstPauseMilliseconds
    /// The number of consecutive scans that found no process. Two are required, because a single scan can miss a
    /// process that starts during the scan.
    private var emptyScans = 0
    package private(set) var isOver = false

    package init(patienceMilliseconds: Int64) { self.patienceMilliseconds = patienceMilliseconds }

    /// The time at which ``tick(now:)`` must be called next.
    package var deadline: Instant {
        guard !isKilling else { return lookAt }
        return min(killAt, lookAt, limits.killAt, isStopping ? .distantFuture : limits.terminateAt)
    }

    // MARK: Events

    /// - Parameter ending: `.exited` or `.signalled`.
    package mutating func commandEnded(_ ending: JobMessage, now: Instant) -> [Action] {
        hasCommandEnded = true
        return [.report(ending)] + otherEnded(now: now)
    }

    /// Handles the exit of a process other than the command. The costly scan is delayed briefly, because this was
    /// usually the last process, which the kernel reports immediately.
    package mutating func otherEnded(now: Instant) -> [Action] {
        if hasCommandEnded { lookAt = min(lookAt, now.advanced(byMilliseconds: 1)) }
        return []
    }

    /// The guard has no children left at all.
    package mutating func allExited() -> [Action] {
        guard !isOver else { return [] }
        isOver = true
        return [.report(.over)]
    }

    package mutating func scanned(hasProcesses: Bool, now: Instant) -> [Action] {
        guard hasCommandEnded || isKilling else { return [] }
        guard hasProcesses else {
            emptyScans += 1
            return emptyScans < 2 ? [.scan] : allExited()
        }
        emptyScans = 0
        if isKilling {
            lookAt = now.advanced(byMilliseconds: Self.killPauseMilliseconds)
            return [.kill]
        }
        lookAt = now.advanced(byMilliseconds: pauseMilliseconds)
        pauseMilliseconds = min(pauseMilliseconds * 2, Self.longestPauseMilliseconds)
        return []
    }

    package mutating func told(_ order: JobMessage, now: Instant) -> [Action] {
        switch order {
        // A stopped process cannot handle SIGTERM until it is continued.
        case .signal(Signal.terminate.rawValue): return [Signal.terminate, .resume].map { .signal($0.rawValue) }
        case .signal(let number): return [.signal(number)]
        case .stop(let milliseconds): return stop(within: Int64(milliseconds), now: now)
        case .terminateAt(let time): limits.terminateAt = time.instant(near: now)
        case .killAt(let time): limits.killAt = time.instant(near: now)
        case .will, .dismissed, .started, .failed, .exited, .signalled, .over, .overdue: break
        }
        return []
    }

    /// Handles the death of the tool. Its locks are released when its session ends, so the job must be stopped before
    /// then.
    package mutating func toolGone(now: Instant) -> [Action] { stop(within: patienceMilliseconds, now: now) }

    package mutating func tick(now: Instant) -> [Action] {
        guard !isOver else { return [] }
        if !isStopping, min(limits.terminateAt, limits.killAt) <= now { return [.report(.overdue)] + terminate() }
        if !isKilling, min(killAt, limits.killAt) <= now {
            isKilling = true
            lookAt = now.advanced(byMilliseconds: Self.killPauseMilliseconds)
            return [.kill]
        }
        guard lookAt <= now else { return [] }
        lookAt = .distantFuture
        return [.scan]
    }

    private mutating func stop(within milliseconds: Int64, now: Instant) -> [Action] {
        killAt = min(killAt, now.advanced(byMilliseconds: milliseconds))
        return terminate()
    }

    /// Sends SIGTERM at most once, because some programs treat a second SIGTERM as a request to exit immediately.
    private mutating func terminate() -> [Action] {
        guard !isStopping else { return [] }
        isStopping = true
        // Also send SIGCONT, because a stopped process cannot handle SIGTERM.
        return [.signal(Signal.terminate.rawValue), .signal(Signal.resume.rawValue)]
    }
}
