import ConclaveConsensus
import ConclaveCore
import ConclaveIdentity
import ConclaveReplica
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport
import ConclaveTree

/// Authenticates a connection between servers before it is used: first TLS, then SASL, then a check against the server
/// list.
extension PeerNetwork {
    /// The limit on connections in a TLS handshake, and separately on connections that await authentication. At the
    /// limit the oldest is closed, because real servers finish quickly.
    private static let unauthenticatedLimit = 256
    private static let loginMilliseconds = Int64(Limits.handshakeTime.value) * 1000
    /// If SASL is optional, how long a peer has to start it after its greeting. This must be shorter than
    /// ``ElectionLinks/replaceableAfterMilliseconds``. Otherwise this server's own connection attempts would make the
    /// peer replace each connection before it is admitted.
    private static let optionalLoginWaitMilliseconds: Int64 = 100

    // MARK: Accepting

    func secure(accepted socket: Socket, _ peer: SocketAddress?, _ port: PeerPort) {
        guard let source = security.tls else { return admit(socket, peer, port, nil) }
        if handshakes.count >= Self.unauthenticatedLimit { handshakes.makeRoom() }
        handshakes.accept(socket, source.context, allowsPlain: security.settings.unifiesPorts) { [self] outcome in
            do throws(SecurityError) {
                let admitted = try gatekeeper.admit(outcome, at: port.access, from: peer?.javaHost ?? "local")
                if let admitted { admit(admitted.socket, peer, port, admitted.tls) }
            } catch {
                refuse(peer, at: port, error.description, inHandshake: true)
            }
        }
    }

    private func admit(_ socket: Socket, _ peer: SocketAddress?, _ port: PeerPort, _ tls: TLSEngine?) {
        guard let link = open(socket, peer, port, tls) else { return }
        guard security.hasGate else { return announce(link) }
        let settings = security.settings
        let demand = PeerGate.Demand(conversation(link), logins: security.logins, isRequired: settings.requiresLogin)
        link.stage = .atGate(PeerGate(port, demanding: settings.offersLogin ? demand : nil))
        unauthenticated.removeAll { $0.isKnown || $0.connection.isClosed }
        if unauthenticated.count >= Self.unauthenticatedLimit { unauthenticated.removeFirst().connection.close() }
        unauthenticated.append(link)
        limitTime(of: link)
    }

    private func awaitLogin(on link: PeerLink) {
        guard security.settings.offersLogin, !security.settings.requiresLogin else { return }
        loop.schedule(at: loop.now.advanced(byMilliseconds: Self.optionalLoginWaitMilliseconds)) {
            [weak self, weak link] in
            if let link { self?.stopWaitingForLogin(link) }
        }
    }

    func stopWaitingForLogin(_ link: PeerLink) {
        if case .atGate(let gate) = link.stage, !link.connection.isClosed { judge(gate.ended(), link) }
    }

    func judge(_ verdict: PeerGate.Verdict, _ link: PeerLink) {
        switch verdict {
        case .undecided: break
        case .refused(let reason):
            link.stage = .refused
            refuse(link.connection.peerAddress, at: link.port, reason)
            link.connection.finish(timeoutMilliseconds: 500)
        case .passed(ElectionHandshake.anonymous, let bytes) where link.port == .election && embeddedLogin != nil:
            // A poll claims no member's id and has no vote, so its login is all that it needs.
            pass(link, as: ElectionHandshake.anonymous, received: bytes)
        case .passed(let server, let bytes):
            let isCertified = link.tls.flatMap { tls in tls.peer.map { _ in tls.isPeer(at:) } }
            if let reason = security.admission.objection(to: server, among: members(), isCertified: isCertified) {
                return judge(.refused(reason), link)
            }
            if case .atGate(let gate) = link.stage {
                if let flaw = gate.flaw { complain("accepted server \(server)", link.connection.peerAddress, flaw) }
                link.user = gate.user
                let instance = PeerInstances.sender(of: gate.response)
                if instances?.isListed(instance, as: server) == false {
                    return verify(PeerInstances.Claim(link: link, instance: instance), toBe: server, received: bytes)
                }
            }
            pass(link, as: server, received: bytes)
        }
    }

    /// Hands an admitted connection, and the bytes that it has sent so far, to the state machine.
    func pass(_ link: PeerLink, as server: ServerID, received bytes: [UInt8]) {
        (link.stage, link.server) = (.open, server)
        announce(link)
        received(bytes.span, link)
    }

    private func announce(_ link: PeerLink) {
        let ids: [(Scheme, String?)] = [
            (.ip, link.connection.peerAddress?.javaHost ?? "local"), (.x509, link.tls?.peer?.owner), (.sasl, link.user),
        ]
        let identities = ids.compactMap { scheme, id in id.map { Identity(scheme: scheme.rawValue, id: $0) } }
        if identities.count > 1 { delegate?.peerAdmitted(identities, at: link.port.access) }
        tell(.accepted(link.id, link.port))
    }

    // MARK: Dialling

    func secure(
        dialled found: PeerDial.Found, _ port: PeerPort,
        completion: @escaping (Result<PeerLink, PeerDial.Failure>) -> Void
    ) {
        func finish(_ tls: TLSEngine?) {
            let link = open(found.socket, found.address, port, tls)
            completion(link.map(Result.success) ?? .failure(PeerDial.Failure(reason: "the connection cannot be used")))
        }
        guard security.settings.dialsWithTLS, let source = security.diallingTLS else { return finish(nil) }
        TLSHandshake.dial(
            on: loop, found.socket, host: found.host, port: Int(found.address.port), source.context,
            timeoutMilliseconds: connectTimeoutMilliseconds
        ) { [self] outcome in
            do throws(SecurityError) {
                guard let tls = try gatekeeper.admit(outcome, at: port.access, from: found.address.javaHost)?.tls else {
                    throw SecurityError("the connection was closed in the TLS handshake")
                }
                finish(tls)
            } catch {
                completion(.failure(PeerDial.Failure(reason: error.description)))
            }
        }
    }

    func logIn(on link: PeerLink, to server: ServerID) {
        let isPoll = MemberPoll.isToken(server)
        if !isPoll { link.server = server }
        if var own = security.own {
            if let names = embeddedLogin {
                own = Login(user: isPoll ? names.lasting : names.own, password: own.password)
            }
            link.stage = .loggingIn(PeerLogin(link.port, conversation(link), as: own), closesThen: false)
            limitTime(of: link)
        }
        tell(.dialled(link.port, server, link.id))
    }

    // MARK: Negotiating in either direction

    /// Handles bytes that arrive while a connection is still authenticating.
    func negotiate(_ span: Span<UInt8>, _ link: PeerLink) {
        let bytes = span.withUnsafeBufferPointer { Array($0) }
        var reply: [UInt8] = []
        switch link.stage {
        case .open, .refused: break
        case .awaitingProbe(let earlier): link.stage = .awaitingProbe(earlier + bytes)
        case .probing(let server, let earlier): readChallenge(earlier + bytes, on: link, from: server)
        case .atGate(var gate):
            let verdict = gate.received(bytes, reply: &reply)
            link.stage = .atGate(gate)
            link.connection.send(reply)
            judge(verdict, link)
            if verdict == .undecided, gate.ended() != .undecided { awaitLogin(on: link) }
        case .loggingIn(var login, let closesThen):
            let progress = login.received(bytes, reply: &reply)
            link.connection.send(reply)
            switch progress {
            case .inProgress: link.stage = .loggingIn(login, closesThen: closesThen)
            case .failed(let reason):
                complain(link.notReached, link.connection.peerAddress, "SASL: " + reason)
                link.connection.close()
            case .done(let rest):
                if let server = link.server { adoptSender(of: login.challenge, as: server) }
                link.stage = .open
                if closesThen { return link.connection.finish(timeoutMilliseconds: 500) }
                if !rest.isEmpty { received(rest.span, link) }
            }
        }
    }

    private func conversation(_ link: PeerLink) -> DigestMD5 {
        if let instances { return DigestMD5(.servers, nonce: instances.newNonce()) }
        return DigestMD5(.servers, secret: security.secret, serial: link.id.rawValue)
    }

    func limitTime(of link: PeerLink) {
        loop.schedule(at: loop.now.advanced(byMilliseconds: Self.loginMilliseconds)) { [weak link] in
            if case .open = link?.stage { return }
            link?.connection.close()
        }
    }
}

extension PeerPort {
    var access: AccessPort {
        switch self {
        case .election: .election
        case .quorum: .quorum
        case .observers: .observers
        }
    }
}
