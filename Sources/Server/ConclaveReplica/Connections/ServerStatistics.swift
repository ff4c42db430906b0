import ConclaveCore

/// A server's counters about its clients. They are for monitoring only, and affect no decision.
package struct ServerStatistics: Sendable {
    package var received: Int64 = 0
    package var sent: Int64 = 0
    package var latency = LatencyStatistics()
    package var lastResponseBytes = -1
    package var smallestResponseBytes = -1
    package var largestResponseBytes = -1
    package var receivedBytes = 0
    package var responseBytes = 0
    package var eventBytes = 0

    /// The number of connections that are open now. `openedConnections` counts all since the start.
    package var connections = 0
    package var openedConnections = 0
    package var rejectedConnections = 0
    /// The number of connections that the client or the network ended without closing the session.
    package var lostConnections = 0
    /// The number of connections opened without TLS.
    package var plainConnections = (local: 0, remote: 0)
    /// The number of unanswered connect requests, writes, syncs and deferred reads on open connections.
    var unanswered = 0
    package var silentConnections = 0
    package var connectRequests = 0
    package var returningSessions = 0
    package var sessionsExpired: Int64 = 0
    /// The number of failed authentications on all ports.
    package var authenticationFailures: Int64 = 0
    package var failedHandshakes = 0

    /// Resets the counters that the `srst` command clears.
    mutating func reset() {
        (received, sent, latency) = (0, 0, LatencyStatistics())
        (lastResponseBytes, smallestResponseBytes, largestResponseBytes) = (-1, -1, -1)
    }

    mutating func openedPlain(isLocal: Bool) {
        if isLocal { plainConnections.local += 1 } else { plainConnections.remote += 1 }
    }

    mutating func replied(bytes: Int, latencyMicroseconds: Int64) {
        latency.record(latencyMicroseconds)
        lastResponseBytes = bytes
        smallestResponseBytes = smallestResponseBytes < 0 ? bytes : min(smallestResponseBytes, bytes)
        largestResponseBytes = max(largestResponseBytes, bytes)
        responseBytes &+= bytes
    }

    mutating func dropped(_ reason: DropReason) {
        switch reason {
        case .clientFinished: lostConnections += 1
        case .noSessionInTime: silentConnections += 1
        case .tooManyConnect, .sessionLimit: rejectedConnections += 1
        default: break
        }
    }
}

/// What `cons`, `stat` and `mntr` tell about one connection.
package struct ConnectionStatistics: Sendable {
    package var received: Int64 = 0
    package var sent: Int64 = 0
    package var lastXid: Int64 = -1
    package var lastZxid = Zxid(rawValue: -1)
    package var lastResponse = Instant.start
    private var lastLatencyMicroseconds: Int64 = 0
    package var latency = LatencyStatistics()
    private var operation = OperationCode.error

    package var lastLatencyMilliseconds: Int64 { lastLatencyMicroseconds / 1_000 }
    package var lastOperation: String { operation.shortName }

    mutating func reset() { (received, sent, latency) = (0, 0, LatencyStatistics()) }

    mutating func count(_ operation: OperationCode) {
        received += 1
        self.operation = operation
    }

    mutating func replied(_ zxid: Zxid, latencyMicroseconds: Int64, now: Instant) {
        latency.record(latencyMicroseconds)
        (lastZxid, lastLatencyMicroseconds, lastResponse) = (zxid, latencyMicroseconds, now)
    }
}

/// The minimum, mean and maximum of latencies, which are recorded in microseconds and reported in milliseconds.
package struct LatencyStatistics: Sendable {
    private var least = Int64.max
    private var greatest: Int64 = 0
    private var total: Int64 = 0
    private var count: Int64 = 0

    /// The minimum is rounded down and the maximum up, so that the average always lies between them.
    package var minimum: Int64 { count == 0 ? 0 : least / 1_000 }
    package var maximum: Int64 { (greatest + 999) / 1_000 }
    package var average: Double { count == 0 ? 0 : Double(total) / Double(count) / 1_000 }

    mutating func record(_ microseconds: Int64) {
        least = min(least, microseconds)
        greatest = max(greatest, microseconds)
        total &+= microseconds
        count &+= 1
    }
}
