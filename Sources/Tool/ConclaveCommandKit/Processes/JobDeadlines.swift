import ConclaveCore

/// When a job has to stop unless a server confirms its session before: moments on ``SystemClock``.
///
/// ```
/// last answered    the client tries     SIGTERM    SIGKILL: the hold    the servers may
/// ping sent        another server                  window closes        end the session
/// ├────────────────┼────────────────────┼──────────┼────────────────────┼──▶ in session timeouts
/// 0                2/3                  3/4        19/20                1
/// ```
///
/// The grace time lies inside the hold window, so that the job is over before anybody else can hold. It gets only the end of
/// the window: a client whose server hangs needs two thirds of the timeout to notice, and that must not cost the job.
package struct JobDeadlines: Equatable, Sendable {
    package var terminateAt: Instant
    package var killAt: Instant

    package init(terminateAt: Instant, killAt: Instant) {
        self.terminateAt = terminateAt
        self.killAt = killAt
    }

    /// - Parameters:
    ///   - confirmsPings: `false` for Apache's servers. The window then counts from an earlier ping, and closes soon after the client
    ///     has noticed that its server hangs. A fortieth of the timeout is all that it can spare.
    ///   - lockDelay: how long the next holder waits when the session has ended.
    package init(
        windowEnd: Instant, sessionTimeout: Duration, confirmsPings: Bool, grace: Duration, lockDelay: Duration = .zero
    ) {
        let notice = min(grace, sessionTimeout / (confirmsPings ? 5 : 40))
        terminateAt = windowEnd.advanced(by: min(.zero, lockDelay - notice))
        killAt = windowEnd.advanced(by: lockDelay)
    }

    /// What tells them to the guard of the job.
    var orders: [JobMessage] { [.killAt(.init(killAt)), .terminateAt(.init(terminateAt))] }
}
