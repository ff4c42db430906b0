import ConclaveCore
import ConclaveSystem

/// When a job is over, and when what is left of it is killed: the decisions of ``JobGuard``.
///
/// ```
/// command runs ──▶ command has ended, others work ──▶ over
///      └── told to stop, overdue, or the tool has gone: SIGTERM ── time is up: SIGKILL until nobody is left ──▶ over
/// ```
package struct JobMachine: Sendable {
    package enum Action: Equatable, Sendable {
        /// Send a signal to every program of the job.
        case signal(Int32)
        /// Send SIGKILL to every program of the job, and to what other guards below it look after.
        case kill
        /// Find out whether anybody is left, and tell by ``looked(isAnybodyLeft:now:)``.
        case look
        case report(JobMessage)
    }

    /// How often it looks who is left once the command has ended. Most ends are told by the system; nobody tells when a
    /// program begins a session of its own, which is how it leaves the job.
    private static let firstPauseMilliseconds: Int64 = 10
    private static let longestPauseMilliseconds: Int64 = 1_000
    /// How often it kills again what is still there.
    private static let killPauseMilliseconds: Int64 = 20

    /// How long the job gets to end once the tool has gone.
    private let patienceMilliseconds: Int64
    private var hasCommandEnded = false
    private var isStopping = false
    private var isKilling = false
    /// The end of the grace time.
    private var killAt = Instant.distantFuture
    /// What the hold window allows; the tool postpones them.
    private var limits = JobDeadlines(terminateAt: .distantFuture, killAt: .distantFuture)
    private var lookAt = Instant.distantFuture
    private var pauseMilliseconds = Self.firstPauseMilliseconds
    /// A list of processes can miss one that is started while it is made, two in a row do not.
    private var emptyLooks = 0
    package private(set) var isOver = false

    package init(patienceMilliseconds: Int64) { self.patienceMilliseconds = patienceMilliseconds }

    /// When ``tick(now:)`` wants to be called.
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

    /// Another program of the job has ended. Mostly it was the last, which the system tells at once; a look costs more.
    package mutating func otherEnded(now: Instant) -> [Action] {
        if hasCommandEnded { lookAt = min(lookAt, now.advanced(byMilliseconds: 1)) }
        return []
    }

    /// The guard has no children left at all.
    package mutating func nobodyIsLeft() -> [Action] {
        guard !isOver else { return [] }
        isOver = true
        return [.report(.over)]
    }

    package mutating func looked(isAnybodyLeft: Bool, now: Instant) -> [Action] {
        guard hasCommandEnded || isKilling else { return [] }
        guard isAnybodyLeft else {
            emptyLooks += 1
            return emptyLooks < 2 ? [.look] : nobodyIsLeft()
        }
        emptyLooks = 0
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
        case .signal(let number): return [.signal(number)]
        case .stop(let milliseconds): return stop(within: Int64(milliseconds), now: now)
        case .terminateAt(let time): limits.terminateAt = time.instant(near: now)
        case .killAt(let time): limits.killAt = time.instant(near: now)
        case .will, .dismissed, .started, .failed, .exited, .signalled, .over, .overdue: break
        }
        return []
    }

    /// The tool has ended, however that came: what it held goes with its session, so the job has to end before.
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
        return [.look]
    }

    private mutating func stop(within milliseconds: Int64, now: Instant) -> [Action] {
        killAt = min(killAt, now.advanced(byMilliseconds: milliseconds))
        return terminate()
    }

    /// Once only: some programs take a second SIGTERM for impatience.
    private mutating func terminate() -> [Action] {
        guard !isStopping else { return [] }
        isStopping = true
        // Who is stopped would not hear the first.
        return [.signal(Signal.terminate.rawValue), .signal(Signal.resume.rawValue)]
    }
}
