import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// The session under which a job runs: keeps the job's ``JobDeadlines`` in step with the hold window.
///
/// The guard of the job keeps the deadlines, and this process only postpones them. So they also hold while this process is stopped.
package struct JobHold: Sendable {
    let client: ZooKeeperClient
    let grace: Duration
    var lockDelay = Duration.zero

    private static let shortestPause = Duration.milliseconds(5)

    /// How long the job gets if this process dies. A client that is well has proved its session within the last third of the timeout.
    var patience: Duration { min(grace, client.sessionTimeout / 3) }

    /// The deadlines and the end of the window now. A closed window ends now.
    func read() -> (deadlines: JobDeadlines, windowEnd: Instant) {
        // In this order: a pause between the readings makes the end earlier, not later.
        let now = SystemClock.now()
        let end = now.advanced(by: max(.zero, client.validUntil - ContinuousClock.now))
        let deadlines = JobDeadlines(
            windowEnd: end, sessionTimeout: client.sessionTimeout, confirmsPings: client.confirmsPings, grace: grace,
            lockDelay: lockDelay)
        return (deadlines, end)
    }

    /// Tells the deadlines again and again, until the task is cancelled or the window has closed. The last ones stand then: what was
    /// held does not come back with the session.
    func follow(from first: (deadlines: JobDeadlines, windowEnd: Instant), _ tell: (JobDeadlines) -> Void) async {
        var known = first
        while true {
            let now = SystemClock.now()
            let next = now < known.deadlines.terminateAt ? known.deadlines.terminateAt : known.windowEnd
            let pause = max(Self.shortestPause, min(next.duration(since: now) / 4, client.sessionTimeout / 20))
            // Throws only when cancelled.
            guard (try? await Task.sleep(for: pause, clock: .continuous)) != nil else { return }
            let new = read()
            guard client.isHolding, SystemClock.now() < known.windowEnd else { return }
            known = new
            tell(new.deadlines)
        }
    }
}
