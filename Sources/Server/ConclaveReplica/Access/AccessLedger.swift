import ConclaveCore
import ConclaveTree

/// The ports at which somebody proves who it is.
package enum AccessPort: String, CaseIterable, Sendable { case client, admin, election, quorum, observers }

/// Somebody has been turned away.
package struct AccessRefusal: Sendable {
    package let port: AccessPort
    /// As the scheme `ip` writes it.
    package let address: String
    /// The same as the log tells it, with the port if that is known.
    package let peer: String
    /// Says who it has claimed to be.
    package let reason: String
    /// Whether TLS has failed, and not a login or a rule behind it.
    package var isOfHandshake = false
    /// Whether it is only counted: a server that is refused dials again and again.
    package var isRepetition = false

    package init(at port: AccessPort, address: String, peer: String? = nil, _ reason: String) {
        self.port = port
        self.address = address
        self.peer = peer ?? address
        self.reason = reason
    }
}

/// Decides which refusals are written down. Strangers can cause any number, and must not push the rest out of a log.
struct AccessLedger: Sendable {
    private struct Budget: Sendable {
        var second = LogRateLimiter()
        var minute = LogRateLimiter(100, perMilliseconds: 60_000)
        var leftOut = 0
    }

    private var budgets: [AccessPort: Budget] = [:]

    /// - Returns: the reason as it is to be written; `nil` if it is left out.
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
