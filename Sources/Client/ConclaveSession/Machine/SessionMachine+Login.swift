import ConclaveCore
import ConclaveIdentity
import ConclaveWire

/// The state of a SASL login that is in progress on the current connection.
struct PendingLogin: Sendable {
    /// The reply to the connect request. It takes effect only after the login has succeeded.
    let response: ConnectResponse
    /// The xid of the outstanding SASL request, or `nil` while the driver runs a Kerberos step.
    var xid: Int32?
    /// Whether the server has authenticated itself through Kerberos.
    var isProven = false
    /// The final DIGEST-MD5 token expected from a server that knows the password, or `nil` until its challenge arrives.
    var confirmation: [UInt8]?
}

extension SessionMachine {
    mutating func beginLogin(_ response: ConnectResponse) {
        login = PendingLogin(response: response)
        decoder.maximumBytes = Self.handshakeBytes + LoginPacket.maximumTokenBytes
        if options.usesKerberos { askKerberos([]) } else { sendToken([]) }
    }

    /// Handles the result of a ``SessionAction/kerberos(link:host:token:)`` action.
    package mutating func stepped(_ link: UInt32, _ step: KerberosStep, now: Instant) {
        guard link == self.link, case .handshaking = phase, login != nil else { return }
        switch step {
        case .send(let token): sendToken(token)
        case .sendLast(let token):
            login?.isProven = true
            sendToken(token)
        case .failed(let reason) where !wasEstablished: failLogin(reason)
        // Retry instead of ending the session, which should survive a temporary failure to obtain a ticket.
        case .failed(let reason), .outage(let reason): breakHandshake(reason, now: now)
        case .busy, .accepted: breakHandshake("Kerberos does not answer", now: now)
        }
    }

    mutating func loginAnswered(_ reader: inout ByteReader, sentAt: Instant, now: Instant) throws(DecodingError) {
        let header = try ReplyHeader(from: &reader)
        guard let pending = login, header.xid == pending.xid else {
            throw .invalid("answer \(header.xid) during SASL")
        }
        guard header.error == .ok else { return failLogin("the server refused the login") }
        if pending.isProven { return establish(pending.response, sentAt: sentAt, now: now) }
        guard let token = try reader.readBuffer() else {
            return failLogin("the server offers no SASL, or has refused the login")
        }
        guard let own = options.login else { return askKerberos(token) }
        if let confirmation = pending.confirmation {
            guard token == confirmation else { return failLogin("the server does not know the password") }
            return establish(pending.response, sentAt: sentAt, now: now)
        }
        do {
            let conversation = DigestMD5(.clients, secret: options.loginSecret, serial: UInt64(link))
            let answer = try conversation.respond(to: token, as: own)
            login?.confirmation = answer.confirmation
            sendToken(answer.response)
        } catch {
            failLogin(error.description)
        }
    }

    /// Ends the session because the server rejects unauthenticated clients.
    mutating func identityDemanded() {
        let reason =
            "the server takes no session without authentication: it wants a certificate (options.tls, --tls-cert), "
            + "or SASL or a digest (options.credentials, --auth)"
        end(SessionEnd(.authenticationFailed, reason: reason))
    }

    private mutating func askKerberos(_ token: [UInt8]) {
        login?.xid = nil
        actions.append(.kerberos(link: link, host: servers.current.host, token: token))
    }

    private mutating func sendToken(_ token: [UInt8]) {
        let xid = requests.takeXid()
        login?.xid = xid
        requests.write(xid: xid, .sasl(token: token))
    }

    private mutating func failLogin(_ reason: String) {
        end(SessionEnd(.authenticationFailed, reason: "SASL with \(servers.current): \(reason)"))
    }
}
