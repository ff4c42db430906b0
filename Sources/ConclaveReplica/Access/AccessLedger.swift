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
        var second = NoteBudget()
        var minute = NoteBudget(100, perMilliseconds: 60_000)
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

/// Every port reports its logins and its refusals here.
extension ServerMachine {
    /// Counts a refusal, and writes it to the log and the audit log at a bounded rate.
    package mutating func refused(_ refusal: AccessRefusal, at moment: Moment) {
        advance(to: moment)
        refused(refusal, session: nil)
    }

    /// Somebody has proven an identity.
    ///
    /// - Parameter identities: its address first.
    package mutating func admitted(_ identities: [Identity], at port: AccessPort, session: SessionID? = nil) {
        guard options.access.audits else { return }
        audit.entries.append(AuditEntry(loginOf: identities, at: port, session: session, refusedFor: nil))
    }

    mutating func refused(_ refusal: AccessRefusal, session: SessionID?) {
        if refusal.isOfHandshake { metrics.failedHandshakes += 1 } else { statistics.authenticationFailures += 1 }
        guard let reason = accessNotes.ledger.reason(for: refusal, now: now) else { return }
        let whom =
            switch refusal.port {
            case .client: refusal.peer
            case .admin: "\(refusal.peer) at the admin port"
            case .election, .quorum, .observers: "a server at \(refusal.peer)"
            }
        note(.warning, "refused \(whom): \(reason.visible())", .authenticationFailed)
        guard options.access.audits else { return }
        let address = Identity(scheme: Scheme.ip.rawValue, id: refusal.address)
        audit.entries.append(AuditEntry(loginOf: [address], at: refusal.port, session: session, refusedFor: reason))
    }
}
