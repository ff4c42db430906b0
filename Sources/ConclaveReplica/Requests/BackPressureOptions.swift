import ConclaveCore

/// When a server stops taking requests, and what becomes of those that have waited.
package struct BackPressureOptions: Sendable {
    /// Requests in flight above which connections with unanswered requests are not read.
    package var outstandingLimit = 1000
    /// The same for the bytes of writes: see ``RequestIntake``.
    package var outstandingBytes = Limits.writesInFlight.value
    /// Requests in progress above which nobody's are taken; 0 for no such rule.
    package var requestsInProgress = 0
    /// Requests that have waited longer for that are refused; 0 for never.
    package var longestWaitMilliseconds: Int64 = 0
    /// Whether a connection ends whose request has waited longer for that than its session may be silent.
    package var dropsLateRequests = false
}
