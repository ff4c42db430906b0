import ConclaveCore

/// The times on ``SystemClock`` at which a job is stopped, unless a server confirms its session first.
///
/// ```
/// last answered    the client tries     SIGTERM    SIGKILL: the hold    the servers may
/// ping sent        another server                  window closes        end the session
/// ├────────────────┼────────────────────┼──────────┼────────────────────┼──▶ in session timeouts
/// 0                2/3                  3/4        19/20                1
/// ```
///
/// The hold window is the time during which the session cannot have expired. The grace period lies inside it, so that
/// the job has ended before another client can acquire the lock. The grace period takes only the end of the window,
/// because a client needs two thirds of the timeout to notice a hung server, and the job should survive that failover.
package struct JobDeadlines: Equatable, Sendable {
    package var terminateAt: Instant
    package var killAt: Instant

    package init(terminateAt: Instant, killAt: Instant) {
        self.terminateAt = terminateAt
        self.killAt = killAt
    }

    /// - Parameters:
    ///   - confirmsPings: `false` for Apache's servers. The window then starts at an earlier ping, and closes soon
    ///     after the client notices a hung server. That leaves only a fortieth of the timeout for the grace period.
    ///   - lockDelay: How long the next holder waits after the session has ended.
    package init(
        windowEnd: Instant, sessionTimeout: Duration, confirmsPings: Bool, grace: Duration, lockDelay: Duration = .zero
    ) {
        let notice = min(grace, sessionTimeout / (confirmsPings ? 5 : 40))
        terminateAt = windowEnd.advanced(by: min(.zero, lockDelay - notice))
        killAt = windowEnd.advanced(by: lockDelay)
    }

    /// The messages that send these deadlines to the job's guard process.
    var orders: [JobMessage] { [.killAt(.init(killAt)), .terminateAt(.init(terminateAt))] }
}
