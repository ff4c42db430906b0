import ConclaveCore

/// What a server has counted about its clients. No decision depends on it.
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

    /// Open now, and since the start.
    package var connections = 0
    package var openedConnections = 0
    package var rejectedConnections = 0
    package var silentConnections = 0
    package var connectRequests = 0
    package var returningSessions = 0
    package var sessionsExpired: Int64 = 0
    /// At any port.
    package var authenticationFailures: Int64 = 0
    package var failedHandshakes = 0

    /// What `srst` sets back.
    mutating func reset() { (received, sent, latency) = (0, 0, LatencyStatistics()) }

    mutating func replied(bytes: Int, latencyMilliseconds: Int64) {
        latency.record(latencyMilliseconds)
        lastResponseBytes = bytes
        smallestResponseBytes = smallestResponseBytes < 0 ? bytes : min(smallestResponseBytes, bytes)
        largestResponseBytes = max(largestResponseBytes, bytes)
        responseBytes &+= bytes
    }

    mutating func dropped(_ reason: DropReason) {
        switch reason {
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
    package var lastLatencyMilliseconds: Int64 = 0
    package var latency = LatencyStatistics()
    private var operation = OperationCode.error

    package var lastOperation: String { operation.shortName }

    mutating func reset() { (received, sent, latency) = (0, 0, LatencyStatistics()) }

    mutating func count(_ operation: OperationCode) {
        received += 1
        self.operation = operation
    }

    mutating func replied(_ zxid: Zxid, latencyMilliseconds: Int64, now: Instant) {
        latency.record(latencyMilliseconds)
        (lastZxid, lastLatencyMilliseconds, lastResponse) = (zxid, latencyMilliseconds, now)
    }
}

/// Least, mean and greatest of a series of milliseconds.
package struct LatencyStatistics: Sendable {
    package private(set) var minimum: Int64 = 0
    package private(set) var maximum: Int64 = 0
    private var total: Int64 = 0
    private var count: Int64 = 0

    package var average: Double { count == 0 ? 0 : Double(total) / Double(count) }

    mutating func record(_ milliseconds: Int64) {
        minimum = count == 0 ? milliseconds : min(minimum, milliseconds)
        maximum = max(maximum, milliseconds)
        total &+= milliseconds
        count += 1
    }
}
