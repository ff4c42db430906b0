import ConclaveCore

/// The limits at which a server stops taking requests, and the policy for requests that have waited too long.
package struct BackPressureOptions: Sendable {
    /// With this many requests in progress, the server takes requests only from clients that wait for no reply.
    package var outstandingLimit = 1000
    /// With this many bytes of writes in progress, the server takes requests only from clients that wait for no reply.
    package var outstandingBytes = Limits.writesInFlight.value
    /// With this many requests in progress, the throttle holds back all clients' requests; 0 disables the throttle.
    package var requestsInProgress = 0
    /// A request that the throttle has held for longer than this is refused; 0 means no limit.
    package var longestWaitMilliseconds: Int64 = 0
    /// Whether to close a connection whose request the throttle has held for longer than its session timeout.
    package var dropsLateRequests = false

    /// How far the server reads past a request that has to wait, in order to find the pings behind it.
    var readAheadBytes: Int { outstandingBytes / 16 }

    @inline(__always)
    func load(requests: Int, bytes: Int) -> ServerLoad {
        if requestsInProgress > 0, requests >= requestsInProgress { return .throttled }
        return requests >= outstandingLimit || bytes >= outstandingBytes ? .high : .normal
    }
}

/// The level of load, which decides whose requests a server takes. Pings are answered at every level; see
/// ``PingScanner``.
enum ServerLoad {
    case normal
    /// Only clients that wait for no reply are served.
    case high
    /// No client is served (`request_throttle_max_requests`).
    case throttled
}
