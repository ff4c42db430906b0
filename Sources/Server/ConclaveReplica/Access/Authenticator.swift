import ConclaveConsensus
import ConclaveCore
import ConclaveIdentity
import ConclaveTree
import ConclaveWire

/// The identities that a connection's client has proven. Only the ``Authenticator`` changes them.
struct Credentials: Sendable {
    /// The progress of the SASL exchange.
    fileprivate enum Login: Sendable {
        case none, challenged
        /// The driver is verifying a Kerberos token. In the state `kerberos`, the client must send the next token.
        case judging(xid: Int32)
        case kerberos
        case over
    }

    /// The client's identities, of which the first is its IP address.
    fileprivate(set) var identities: [Identity]
    /// Whether the client has authenticated with a required scheme, or no scheme is required.
    fileprivate(set) var isAdmitted: Bool
    fileprivate(set) var isEncrypted = false
    fileprivate var login = Login.none

    init(address: String, _ options: AccessOptions) {
        self.init([Identity(scheme: Scheme.ip.rawValue, id: address)], options)
    }

    /// Creates credentials from identities that have been verified already.
    fileprivate init(_ identities: [Identity], _ options: AccessOptions) {
        self.identities = identities
        isAdmitted = options.admits(identities)
    }
}

/// Authenticates connections by certificate, auth packet or SASL. All ports report their logins and refusals here.
///
/// Source: ClientProtocol.md, section 10.
struct Authenticator: Sendable {
    /// The server's options, including the current users, which can be reloaded at run time.
    private(set) var options: ServerOptions
    var audit = AuditTrail()
    private var refusalLines = RefusalLogLimiter()
    private var openNodeLines = LogRateLimiter(1)
    private var hasWarnedOfPassword = false

    init(_ options: ServerOptions) { self.options = options }

    /// A connection that has just been opened uses TLS.
    ///
    /// - Parameter subject: the id of the client's verified certificate; `nil` if it has shown none.
    mutating func secured(_ slot: Int, subject: String?, _ connections: inout ConnectionTable) {
        connections[credentials: slot].isEncrypted = true
        guard let subject, !subject.isEmpty else { return }
        if !grant(options.access.identities(.x509, subject), slot, &connections) {
            turnAway(slot, tooManyIdentities, &connections)
        }
    }

    /// Gives a new connection the identities that its caller has proven on another port.
    func adopt(_ identities: [Identity], _ slot: Int, _ connections: inout ConnectionTable) {
        guard fit(identities) else { return connections.close(slot, .authenticationFailed) }
        connections[credentials: slot] = Credentials(identities, options.access)
    }

    /// Replaces the users and passwords, and closes the connections of removed users.
    mutating func replace(_ logins: [Login], _ connections: inout ConnectionTable) {
        let gone = Set(options.access.logins.map(\.user)).subtracting(logins.map(\.user))
        options.access.logins = logins
        guard !gone.isEmpty else { return }
        for slot in connections.openSlots {
            let identities = connections[slot].credentials.identities
            let user = identities.first { $0.scheme == Scheme.sasl.rawValue && gone.contains($0.id) }
            if let user { turnAway(slot, "the user \(user.id) has been removed", &connections) }
        }
    }

    /// Records a refusal and closes the connection. Its session lives on until it expires.
    mutating func turnAway(_ slot: Int, _ reason: String, _ connections: inout ConnectionTable) {
        guard !connections[slot].isClosing else { return }
        refused(slot, reason, &connections)
        connections.close(slot, .authenticationFailed)
    }

    /// Ends a connection that asks for something without an identity that the server demands.
    mutating func refuseUnauthenticated(_ request: Request, _ connections: inout ConnectionTable) {
        connections.reply(to: request, .saslRequired, zxid: .zero)
        turnAway(request.slot, missingIdentity, &connections)
    }

    private var missingIdentity: String {
        "it has no identity of the scheme " + options.access.requiredSchemes.map(\.rawValue).joined(separator: " or ")
    }

    /// When a connection may take over an existing session.
    enum Takeover { case now, afterLogin, never }

    /// Decides when a connection may take over an existing session. A required certificate cannot be supplied later, so
    /// a connection that has no other way to authenticate is closed.
    mutating func takeover(by slot: Int, announcesNoLogin: Bool, _ connections: inout ConnectionTable) -> Takeover {
        // Waiting for a digest would keep nobody out, because that scheme accepts any password.
        if connections[slot].credentials.isAdmitted || options.access.requiredSchemes.contains(.digest) { return .now }
        // A client that will not log in can never use the session, so it must not extend it.
        if options.access.requiredSchemes.contains(.sasl), !announcesNoLogin { return .afterLogin }
        turnAway(slot, missingIdentity, &connections)
        return .never
    }

    // MARK: Auth packets

    mutating func authenticate(_ request: Request, _ body: ByteReader, _ connections: inout ConnectionTable) {
        guard case .auth(let scheme, let credential)? = request.decode(body) else {
            return connections.close(request.slot, .badRequest("an auth packet that cannot be decoded"))
        }
        guard let identities = proven(by: scheme, credential, on: connections[request.slot]) else {
            return refuse(request, "authentication failed for the scheme \(scheme.prefix(40))", &connections)
        }
        guard grant(identities, request.slot, &connections) else {
            return refuse(request, tooManyIdentities, &connections)
        }
        if scheme == Scheme.digest.rawValue { warnOfPassword(request.slot, &connections) }
        connections.reply(to: request, zxid: .zero)
    }

    mutating func refuse(_ request: Request, _ reason: String, _ connections: inout ConnectionTable) {
        connections.reply(to: request, .authenticationFailed, zxid: .zero)
        turnAway(request.slot, reason, &connections)
    }

    private func proven(by scheme: String, _ credential: [UInt8], on connection: ClientConnection) -> [Identity]? {
        // Only the TLS handshake can prove an x509 identity, so the auth packet adds nothing.
        if scheme == Scheme.x509.rawValue {
            return connection.credentials.identities.contains { $0.scheme == scheme } ? [] : nil
        }
        guard scheme != Scheme.digest.rawValue || options.digestAuthentication else { return nil }
        return AccessControl.authenticate(
            scheme: scheme, credential: credential, algorithm: options.digestAlgorithm,
            superDigest: options.superDigest, peerAddress: connection.peerAddress)
    }

    private mutating func warnOfPassword(_ slot: Int, _ connections: inout ConnectionTable) {
        let address = connections[slot].peerAddress
        let isLocal = address.hasPrefix("127.") || address == "0:0:0:0:0:0:0:1" || address == "local"
        guard !hasWarnedOfPassword, !connections[slot].credentials.isEncrypted, !isLocal else { return }
        hasWarnedOfPassword = true
        connections.log(
            .warning, "\(address) has sent a password of the scheme digest without TLS; this is logged only once")
    }

    // MARK: SASL

    mutating func answerSASL(_ request: Request, _ body: ByteReader, _ connections: inout ConnectionTable) {
        // Without a SASL mechanism, reply as Apache ZooKeeper does: with a null token and no error.
        guard !options.access.logins.isEmpty || options.access.acceptsKerberos else {
            return reply(to: request, nil, &connections)
        }
        guard case .sasl(let token)? = request.decode(body) else {
            return connections.close(request.slot, .badRequest("a SASL packet that cannot be decoded"))
        }
        let conversation = DigestMD5(.clients, secret: options.access.secret, serial: request.connection.rawValue)
        switch connections[request.slot].credentials.login {
        // DIGEST-MD5 begins with an empty token, so any other first token means Kerberos.
        case .none where !token.isEmpty && options.access.acceptsKerberos, .kerberos:
            guard token.count <= FrameLimit.loginTokenBytes else {
                return failLogin(request, "the token is too long", &connections)
            }
            connections[credentials: request.slot].login = .judging(xid: request.xid)
            connections.request(.judgeKerberos(token, request.connection))
        case .none:
            connections[credentials: request.slot].login = .challenged
            reply(to: request, conversation.challenge, &connections)
        case .challenged:
            do {
                let (user, confirmation) = try conversation.verify(token, among: options.access.logins)
                logIn(request, as: user, confirmation, &connections)
            } catch {
                failLogin(request, error.description, &connections)
            }
        case .judging, .over: failLogin(request, "only one login attempt is allowed per connection", &connections)
        }
    }

    /// The Kerberos library has answered.
    mutating func judged(_ step: KerberosStep, _ slot: Int, _ connections: inout ConnectionTable) {
        guard let session = connections[slot].session, case .judging(let xid) = connections[slot].credentials.login
        else { return }
        let request = Request(
            slot: slot, connection: connections[slot].id, session: session, xid: xid, operation: .sasl,
            received: connections.now)
        switch step {
        case .send(let token), .sendLast(let token):
            connections[credentials: slot].login = .kerberos
            reply(to: request, token, &connections)
        case .accepted(let user): logIn(request, as: user, nil, &connections)
        case .failed(let reason), .outage(let reason): failLogin(request, reason, &connections)
        // Stay silent, so that the client times out and reconnects. Every client takes an error for wrong credentials,
        // and kazoo takes a closed connection for them too.
        case .busy: refused(slot, "too many Kerberos logins are waiting", &connections)
        }
    }

    private func reply(to request: Request, _ token: [UInt8]?, _ connections: inout ConnectionTable) {
        connections.reply(to: request, zxid: .zero) { $0.writeBuffer(token) }
    }

    private mutating func logIn(
        _ request: Request, as user: String, _ token: [UInt8]?, _ connections: inout ConnectionTable
    ) {
        connections[credentials: request.slot].login = .over
        guard grant(options.access.identities(.sasl, user), request.slot, &connections) else {
            return failLogin(request, tooManyIdentities, &connections)
        }
        reply(to: request, token, &connections)
    }

    private mutating func failLogin(_ request: Request, _ reason: String, _ connections: inout ConnectionTable) {
        connections[credentials: request.slot].login = .over
        refused(request.slot, "SASL: " + reason, &connections)
        let isRequired = options.access.requiredSchemes.contains(.sasl)
        if options.access.keepsFailedClients, !isRequired { return reply(to: request, nil, &connections) }
        connections.reply(to: request, isRequired ? .saslRequired : .authenticationFailed, zxid: .zero) {
            $0.writeInt32(-1)
        }
        connections.close(request.slot, .authenticationFailed)
    }

    // MARK: Logins and refusals

    /// Writes a successful login to the audit log.
    ///
    /// - Parameter identities: the caller's identities, starting with its IP address.
    mutating func admitted(_ identities: [Identity], at port: AccessPort, session: SessionID? = nil) {
        guard options.access.audits else { return }
        audit.append(AuditEntry(loginOf: identities, at: port, session: session, refusedFor: nil))
    }

    /// Counts a refusal, and writes it to the log and the audit log at a bounded rate.
    mutating func refused(_ refusal: AccessRefusal, session: SessionID? = nil, _ connections: inout ConnectionTable) {
        if refusal.isOfHandshake {
            connections.statistics.failedHandshakes += 1
        } else {
            connections.statistics.authenticationFailures += 1
        }
        guard let reason = refusalLines.reason(for: refusal, now: connections.now) else { return }
        let whom =
            switch refusal.port {
            case .client: refusal.peer
            case .admin: "\(refusal.peer) at the admin port"
            case .election, .quorum, .observers: "a server at \(refusal.peer)"
            }
        connections.log(.warning, "refused \(whom): \(reason.visible())", .authenticationFailed)
        guard options.access.audits else { return }
        let address = Identity(scheme: Scheme.ip.rawValue, id: refusal.address)
        audit.append(AuditEntry(loginOf: [address], at: refusal.port, session: session, refusedFor: reason))
    }

    private mutating func refused(_ slot: Int, _ reason: String, _ connections: inout ConnectionTable) {
        let (address, peer) = (connections[slot].peerAddress, connections[slot].peer)
        refused(
            AccessRefusal(at: .client, address: address, peer: peer, reason), session: connections[slot].session,
            &connections)
    }

    /// Whether the identities fit into a packet to the leader, where each takes two length-prefixed strings.
    private func fit(_ identities: [Identity]) -> Bool {
        identities.reduce(0) { $0 + 8 + $1.scheme.utf8.count + $1.id.utf8.count } <= options.sizes.identityBytes
    }

    private var tooManyIdentities: String {
        "its identities take more than \(options.sizes.identityBytes) bytes together"
    }

    /// Adds identities to a connection. Returns `false` if they would exceed the size limit.
    private mutating func grant(_ identities: [Identity], _ slot: Int, _ connections: inout ConnectionTable) -> Bool {
        let old = connections[slot].credentials.identities
        let new = identities.filter { !old.contains($0) }
        guard fit(old + new) else { return false }
        connections[credentials: slot].identities = old + new
        connections[credentials: slot].isAdmitted = options.access.admits(old + new)
        if connections[slot].credentials.isAdmitted { connections.admitted(slot) }
        // Any password yields some digest identity, so digest authentication is audited as a login only for the super
        // user.
        if new.contains(where: { $0.scheme != Scheme.digest.rawValue }) {
            admitted(old.prefix(1) + new, at: .client, session: connections[slot].session)
        }
        return true
    }

    // MARK: Open nodes

    /// Applies the policy for ACLs that grant everyone more than read permission. The client's own server checks this,
    /// so that the policy also holds under an Apache leader.
    ///
    /// - Returns: whether the write has been refused.
    mutating func refusesOpenNode(_ request: Request, _ body: ByteReader, _ connections: inout ConnectionTable) -> Bool
    {
        // A malformed request passes here, and is refused when the write is processed.
        guard let write = request.decode(body), let path = write.openedPath else { return false }
        let refuses = options.access.openNodes == .refuse
        if openNodeLines.allows(now: connections.now) {
            let peer = connections[request.slot].peer
            let text = "open ACL: \(peer) gives everybody more than read permission on \(path.description.prefix(200))"
            connections.log(.warning, refuses ? "refused: \(text) (conclave.openNodes)" : text, .nodeOpen)
        }
        guard refuses else { return false }
        if options.access.audits { audit.refused(write, on: connections[request.slot]) }
        connections.refuse(request, .invalidACL)
        return true
    }
}

extension ClientRequest {
    fileprivate var openedPath: NodePath? {
        switch self {
        case .create(let create): create.acl.grantsChangesToEverybody ? create.path : nil
        case .setACL(let path, let acl, _): acl.grantsChangesToEverybody ? path : nil
        case .multi(let parts): parts.lazy.compactMap(\.openedPath).first
        default: nil
        }
    }
}
