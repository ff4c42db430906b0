import ConclaveCore
import ConclaveIdentity
import ConclaveTree
import ConclaveWire

/// How a connection comes by its identities: a certificate, an auth packet, or SASL.
///
/// Source: ClientProtocol.md, section 10.
extension ServerMachine {
    /// A connection that has just been opened uses TLS.
    ///
    /// - Parameter subject: the id of the client's verified certificate; `nil` if it has shown none.
    package mutating func connectionSecured(_ id: ConnectionID, subject: String?) {
        guard let slot = slotIndex[id] else { return }
        slots[slot].isEncrypted = true
        guard let subject, !subject.isEmpty, !grant(options.access.identities(.x509, subject), to: slot) else { return }
        turnAway(slot, tooManyIdentities)
    }

    /// Ends a connection whose identity counts no longer. Its session stays until it expires.
    package mutating func turnAway(_ id: ConnectionID, _ reason: String, at moment: Moment) {
        advance(to: moment)
        if let slot = slotIndex[id], slots[slot].phase != .closing { turnAway(slot, reason) }
    }

    /// Takes other users and passwords, and ends the connections of users who are gone.
    package mutating func replace(logins: [Login], at moment: Moment) {
        let gone = Set(options.access.logins.map(\.user)).subtracting(logins.map(\.user))
        options.access.logins = logins
        for (id, slot) in slotIndex.sorted(by: { $0.key < $1.key }) where !gone.isEmpty {
            let user = slots[slot].identities.first { $0.scheme == Scheme.sasl.rawValue && gone.contains($0.id) }
            if let user { turnAway(id, "the user \(user.id) has been removed", at: moment) }
        }
    }

    mutating func turnAway(_ slot: Int, _ reason: String) {
        noteRefusal(slot, reason)
        close(slot, .authenticationFailed)
    }

    /// Ends a connection that asks for something without an identity that the server demands.
    mutating func refuseStranger(_ slot: Int, _ header: RequestHeader) {
        let schemes = options.access.requiredSchemes.map(\.rawValue).joined(separator: " or ")
        replyFailure(slot, xid: header.xid, .saslRequired, zxid: .zero, received: now)
        turnAway(slot, "it has no identity of the scheme \(schemes)")
    }

    // MARK: Auth packets

    mutating func authenticate(_ slot: Int, _ header: RequestHeader, _ reader: inout ByteReader) {
        guard case .auth(let scheme, let credential)? = try? ClientRequest.decode(.auth, from: &reader) else {
            return close(slot, .badRequest("an auth packet that cannot be decoded"))
        }
        guard let identities = proven(by: scheme, credential, slot) else {
            return refuseAuthentication(slot, header, "it has proven no identity of the scheme \(scheme.prefix(40))")
        }
        guard grant(identities, to: slot) else { return refuseAuthentication(slot, header, tooManyIdentities) }
        if scheme == Scheme.digest.rawValue { notePassword(slot) }
        reply(slot, xid: header.xid, zxid: .zero, received: now)
    }

    mutating func refuseAuthentication(_ slot: Int, _ header: RequestHeader, _ reason: String) {
        replyFailure(slot, xid: header.xid, .authenticationFailed, zxid: .zero, received: now)
        turnAway(slot, reason)
    }

    private func proven(by scheme: String, _ credential: [UInt8], _ slot: Int) -> [Identity]? {
        // The handshake has proven it, or nothing does.
        if scheme == Scheme.x509.rawValue { return slots[slot].identities.contains { $0.scheme == scheme } ? [] : nil }
        guard scheme != Scheme.digest.rawValue || options.digestAuthentication else { return nil }
        return AccessControl.authenticate(
            scheme: scheme, credential: credential, algorithm: options.digestAlgorithm,
            superDigest: options.superDigest, peerAddress: slots[slot].peerAddress)
    }

    private mutating func notePassword(_ slot: Int) {
        let address = slots[slot].peerAddress
        let isLocal = address.hasPrefix("127.") || address == "0:0:0:0:0:0:0:1" || address == "local"
        guard !accessNotes.hasToldOfPassword, !slots[slot].isEncrypted, !isLocal else { return }
        accessNotes.hasToldOfPassword = true
        note(.warning, "\(address) has sent a password of the scheme digest without TLS; this is said only once")
    }

    // MARK: SASL

    mutating func answerSasl(_ slot: Int, _ header: RequestHeader, _ reader: inout ByteReader) {
        // As a reference server without a mechanism: a null token, no error.
        guard !options.access.logins.isEmpty || options.access.acceptsKerberos else {
            return replySasl(slot, header.xid, nil)
        }
        guard case .sasl(let token)? = try? ClientRequest.decode(.sasl, from: &reader) else {
            return close(slot, .badRequest("a SASL packet that cannot be decoded"))
        }
        let conversation = DigestMD5(.clients, secret: options.access.secret, serial: slots[slot].id.rawValue)
        switch slots[slot].login {
        // DIGEST-MD5 begins with an empty token.
        case .none where !token.isEmpty && options.access.acceptsKerberos, .kerberos: judge(token, slot, header.xid)
        case .none:
            slots[slot].login = .challenged
            replySasl(slot, header.xid, conversation.challenge)
        case .challenged:
            do {
                let (user, confirmation) = try conversation.verify(token, among: options.access.logins)
                loggedIn(slot, header.xid, as: user, confirmation)
            } catch {
                failLogin(slot, header.xid, error.description)
            }
        case .judging, .over: failLogin(slot, header.xid, "a connection has one attempt")
        }
    }

    mutating func replySasl(_ slot: Int, _ xid: Int32, _ token: [UInt8]?) {
        reply(slot, xid: xid, zxid: .zero, received: now) { $0.writeBuffer(token) }
    }

    mutating func loggedIn(_ slot: Int, _ xid: Int32, as user: String, _ token: [UInt8]?) {
        slots[slot].login = .over
        guard grant(options.access.identities(.sasl, user), to: slot) else {
            return failLogin(slot, xid, tooManyIdentities)
        }
        replySasl(slot, xid, token)
    }

    mutating func failLogin(_ slot: Int, _ xid: Int32, _ reason: String) {
        slots[slot].login = .over
        noteRefusal(slot, "SASL: " + reason)
        let isRequired = options.access.requiredSchemes.contains(.sasl)
        if options.access.keepsFailedClients, !isRequired { return replySasl(slot, xid, nil) }
        replyFailure(slot, xid: xid, isRequired ? .saslRequired : .authenticationFailed, zxid: .zero, received: now) {
            $0.writeInt32(-1)
        }
        close(slot, .authenticationFailed)
    }

    // MARK: All

    private var tooManyIdentities: String {
        "it proves identities of more than \(options.sizes.identityBytes) bytes together"
    }

    /// - Returns: false if they are too many.
    private mutating func grant(_ identities: [Identity], to slot: Int) -> Bool {
        let new = identities.filter { !slots[slot].identities.contains($0) }
        let limit = options.sizes.identityBytes
        guard (slots[slot].identities + new).reduce(0, { $0 + $1.wireBytes }) <= limit else { return false }
        slots[slot].identities += new
        let required = options.access.requiredSchemes
        if new.contains(where: { required.contains(Scheme(rawValue: $0.scheme)) }) { slots[slot].isAdmitted = true }
        // Anybody can make up identities of the scheme digest, so only the super user's is a login.
        if new.contains(where: { $0.scheme != Scheme.digest.rawValue }) {
            admitted(slots[slot].identities.prefix(1) + new, at: .client, session: slots[slot].session)
        }
        return true
    }

    private mutating func noteRefusal(_ slot: Int, _ reason: String) {
        let connection = slots[slot]
        refused(
            AccessRefusal(at: .client, address: connection.peerAddress, peer: connection.peer, reason),
            session: connection.session)
    }
}

/// What has been said in the log about access.
struct AccessNotes: Sendable {
    var ledger = AccessLedger()
    var openNodes = NoteBudget(1)
    var hasToldOfPassword = false
}
