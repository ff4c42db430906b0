import ConclaveCore
import ConclaveTree

/// The ports on which clients, operators and other servers authenticate.
package enum AccessPort: String, CaseIterable, Sendable { case client, admin, election, quorum, observers }

/// A refused connection or login.
package struct AccessRefusal: Sendable {
    package let port: AccessPort
    /// The peer's address in the format of the `ip` ACL scheme.
    package let address: String
    /// The peer's address for the log, with its port if that is known.
    package let peer: String
    /// The reason for the refusal, including the identity that the peer claimed.
    package let reason: String
    /// Whether the TLS handshake failed, as opposed to a login or an access rule after it.
    package var isOfHandshake = false
    /// Whether the refusal repeats an earlier one, and so is counted but not logged. A refused server keeps redialling.
    package var isRepetition = false

    package init(at port: AccessPort, address: String, peer: String? = nil, _ reason: String) {
        self.port = port
        self.address = address
        self.peer = peer ?? address
        self.reason = reason
    }
}

/// Rate-limits the logging of refusals for each port. Unauthenticated peers can cause any number, and must not flood
/// the log.
struct RefusalLogLimiter: Sendable {
    private struct Budget: Sendable {
        var second = LogRateLimiter()
        var minute = LogRateLimiter(100, perMilliseconds: 60_000)
        var leftOut = 0
    }

    private var budgets: [AccessPort: Budget] = [:]

    /// Returns the text to log for a refusal; `nil` if the refusal is suppressed.
    mutating func reason(for refusal: AccessRefusal, now: Instant) -> String? {
        guard !refusal.isRepetition else { return nil }
        var budget = budgets[refusal.port, default: Budget()]
        defer { budgets[refusal.port] = budget }
        guard budget.second.allows(now: now), budget.minute.allows(now: now) else {
            budget.leftOut += 1
            return nil
        }
        let leftOut = exchange(&budget.leftOut, with: 0)
        return refusal.reason + (leftOut == 0 ? "" : " (refusals before this one that are not logged: \(leftOut))")
    }
}
