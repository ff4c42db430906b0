import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// The session under which a job runs. It extends the job's ``JobDeadlines`` as servers confirm the session.
///
/// The job's guard process enforces the deadlines, and this process only postpones them. They therefore apply even
/// while this process is suspended.
package struct JobHold: Sendable {
    let client: ZooKeeperClient
    let grace: Duration
    var lockDelay = Duration.zero

    private static let shortestPause = Duration.milliseconds(5)

    /// The job's grace period if this process dies. A third of the session timeout is safe, because a healthy client
    /// has had its session confirmed within the last third.
    var patience: Duration { min(grace, client.sessionTimeout / 3) }

    /// Returns the current deadlines and the end of the hold window, during which the session cannot expire. If the
    /// window has already closed, its end is the current time.
    func read() -> (deadlines: JobDeadlines, windowEnd: Instant) {
        // Read the system clock first, so that a pause between the two clock readings makes the end earlier instead of
        // later.
        let now = SystemClock.now()
        let end = now.advanced(by: max(.zero, client.validUntil - ContinuousClock.now))
        let deadlines = JobDeadlines(
            windowEnd: end, sessionTimeout: client.sessionTimeout, confirmsPings: client.confirmsPings, grace: grace,
            lockDelay: lockDelay)
        return (deadlines, end)
    }

    /// Periodically passes updated deadlines to `tell`, until the task is cancelled or the hold window closes. The last
    /// deadlines then remain in force, because a lost hold is not regained even if the session recovers.
    func follow(from first: (deadlines: JobDeadlines, windowEnd: Instant), _ tell: (JobDeadlines) -> Void) async {
        var known = first
        while true {
            let now = SystemClock.now()
            let next = now < known.deadlines.terminateAt ? known.deadlines.terminateAt : known.windowEnd
            let pause = max(Self.shortestPause, min(next.duration(since: now) / 4, client.sessionTimeout / 20))
            // The sleep throws only on cancellation.
            guard (try? await Task.sleep(for: pause, clock: .continuous)) != nil else { return }
            let new = read()
            guard client.isHolding, SystemClock.now() < known.windowEnd else { return }
            known = new
            tell(new.deadlines)
        }
    }
}
