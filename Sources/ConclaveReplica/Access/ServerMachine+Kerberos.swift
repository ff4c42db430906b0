import ConclaveCore
import ConclaveIdentity
import ConclaveWire

/// Logins by Kerberos: the driver has the tokens judged, one at a time for each connection.
extension ServerMachine {
    /// Each is to be answered with ``judged(_:on:at:)``.
    package mutating func takeKerberosTokens() -> [(connection: ConnectionID, token: [UInt8])] {
        defer { kerberosTokens = [] }
        return kerberosTokens
    }

    package mutating func judged(_ step: KerberosStep, on id: ConnectionID, at moment: Moment) {
        advance(to: moment)
        guard let slot = slotIndex[id], slots[slot].phase != .closing, case .judging(let xid) = slots[slot].login else {
            return
        }
        switch step {
        case .send(let token), .sendLast(let token):
            slots[slot].login = .kerberos
            replySasl(slot, xid, token)
        case .accepted(let user): loggedIn(slot, xid, as: user, nil)
        case .failed(let reason), .outage(let reason): failLogin(slot, xid, reason)
        // Without a refusal, which would end the client's session: it connects again.
        case .busy: close(slot, .badRequest("too many logins wait"))
        }
    }

    mutating func judge(_ token: [UInt8], _ slot: Int, _ xid: Int32) {
        guard token.count <= LoginPacket.maximumTokenBytes else { return failLogin(slot, xid, "the token is too long") }
        slots[slot].login = .judging(xid: xid)
        kerberosTokens.append((slots[slot].id, token))
    }
}
