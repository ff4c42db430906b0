import ConclaveCore

/// When a server stops taking requests, and what becomes of those that have waited.
package struct BackPressureOptions: Sendable {
    /// With this many requests in progress, the server takes requests only from clients that wait for no reply.
    package var outstandingLimit = 1000
    /// The same limit for the bytes of the writes in progress.
    package var outstandingBytes = Limits.writesInFlight.value
    /// Requests in progress above which nobody's are taken; 0 for no such rule.
    package var requestsInProgress = 0
    /// Requests that have waited longer for that are refused; 0 for never.
    package var longestWaitMilliseconds: Int64 = 0
    /// Whether a connection ends whose request has waited longer for that than its session may be silent.
    package var dropsLateRequests = false

    /// How far the server reads past a request that has to wait, in order to find the pings behind it.
    var readAheadBytes: Int { outstandingBytes / 16 }

    @inline(__always)
    func load(requests: Int, bytes: Int) -> ServerLoad {
        if requestsInProgress > 0, requests >= requestsInProgress { return .throttled }
        return requests >= outstandingLimit || bytes >= outstandingBytes ? .high : .normal
    }
}

/// Whose requests a server takes. It answers pings under any load; see ``PingScanner``.
enum ServerLoad {
    case normal
    /// Only clients that wait for no reply are served.
    case high
    /// No client is served (`request_throttle_max_requests`).
    case throttled
}
