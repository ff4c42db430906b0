import ConclaveCore
import ConclaveReplica

/// Decides which clients get a connection, and what the log says of those that are turned away.
struct ConnectionLimits {
    enum Verdict: Equatable {
        case admitted
        /// - Parameter line: for the log, unless there has just been one.
        case refused(line: String?)
    }

    private var counts: [String: Int] = [:]
    private var refusals = LogRateLimiter.rare
    private var clientsAhead = LogRateLimiter.rare

    /// An admitted connection counts until ``closed(from:)``.
    /// - Parameters:
    ///   - open: the connections of all addresses, and their TLS handshakes.
    ///   - limits: those in force; 0 for none.
    mutating func accept(from address: String, open: Int, _ limits: (perAddress: Int, total: Int), now: Instant)
        -> Verdict
    {
        let (perAddress, total) = limits
        let reached: String
        if perAddress > 0, counts[address, default: 0] >= perAddress {
            reached = "which has reached maxClientCnxns=\(perAddress)"
        } else if total > 0, open >= total {
            reached = "because the server has reached maxCnxns=\(total)"
        } else {
            counts[address, default: 0] += 1
            return .admitted
        }
        return .refused(line: refused(1, now: now).map { "\($0), the last from \(address), \(reached)" })
    }

    mutating func closed(from address: String) {
        guard let count = counts[address] else { return }
        counts[address] = count > 1 ? count - 1 : nil
    }

    /// - Returns: the begin of a line for the log, unless there has just been one.
    mutating func refused(_ count: Int, now: Instant) -> String? {
        refusals.happened(count, now: now).map { "refused \($0) connection\($0 == 1 ? "" : "s")" }
    }

    /// A client that has seen a higher zxid is usual at a follower that lags. After a loss of data it tries for ever, and only the log
    /// can tell why.
    mutating func level(ofClosingFor reason: DropReason, now: Instant) -> EventLevel {
        if case .clientIsAhead = reason, clientsAhead.allows(now: now) { .info } else { .debug }
    }
}
