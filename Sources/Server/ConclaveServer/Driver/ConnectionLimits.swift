import ConclaveCore
import ConclaveReplica

/// Enforces the limits on client connections, and rate-limits the log messages about refused clients.
struct ConnectionLimits {
    enum Verdict: Equatable {
        case admitted
        /// - Parameter line: the message to log, or `nil` if it is suppressed by the rate limit.
        case refused(line: String?)
    }

    private var counts: [String: Int] = [:]
    private var refusals = LogRateLimiter.rare
    private var clientsAhead = LogRateLimiter.rare

    /// Admits or refuses a new connection. An admitted connection counts towards the limits until ``closed(from:)``.
    /// - Parameters:
    ///   - open: the total number of connections, including those in a TLS handshake.
    ///   - limits: the current limits, where 0 means unlimited.
    mutating func accept(from address: String, open: Int, _ limits: (perAddress: Int, total: Int), now: Instant)
        -> Verdict
    {
        let (perAddress, total) = limits
        let reached: String
        if perAddress > 0, counts[address, default: 0] >= perAddress {
            reached = "because that address has reached maxClientCnxns=\(perAddress)"
        } else if total > 0, open >= total {
            reached = "because the server has reached maxCnxns=\(total)"
        } else {
            counts[address, default: 0] += 1
            return .admitted
        }
        return .refused(line: refused(1, now: now).map { "\($0), most recently from \(address), \(reached)" })
    }

    mutating func closed(from address: String) {
        guard let count = counts[address] else { return }
        counts[address] = count > 1 ? count - 1 : nil
    }

    /// Counts refused connections. Returns the start of a log message, or `nil` if the rate limit suppresses it.
    mutating func refused(_ count: Int, now: Instant) -> String? {
        refusals.happened(count, now: now).map { "refused \($0) connection\($0 == 1 ? "" : "s")" }
    }

    /// Returns the log level for closing a connection. A client that has seen a higher zxid is normal at a lagging
    /// follower, but after data loss it retries forever. That case is therefore logged occasionally at the info level.
    mutating func level(ofClosingFor reason: DropReason, now: Instant) -> EventLevel {
        if case .clientIsAhead = reason, clientsAhead.allows(now: now) { .info } else { .debug }
    }
}
