import ConclaveIdentity
import ConclaveReplica
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport

/// Admits or refuses a peer after its TLS handshake on any port, and determines the peer's identity.
///
/// It uses the current stores, which may have been reloaded since the handshake began. A certificate that any store's
/// CRL revokes is refused on every port.
struct Gatekeeper: Sendable {
    /// A key store and trust store, with the name that logs and metrics use for them.
    struct Store: Sendable {
        let name: String
        let source: TLSSource
        let reloads: Bool
    }

    /// A connection that has passed the checks.
    struct Admitted {
        let socket: Socket
        let tls: TLSEngine?
        /// The peer's `x509` identity, or the reason why its certificate gives none. It is `nil` if the peer presented
        /// no certificate.
        var identity: Result<String, SecurityError>?
    }

    var stores: [Store] = []
    /// The TLS stores of the client ports.
    var clients: TLSSource?
    /// Whether a client's certificate must match the address from which it connects.
    var verifiesClientHosts = false
    /// The kind of subject alternative name that identifies a peer, or `nil` to use the certificate's subject.
    var identityName: AlternativeName.Kind?
    var superSubject: String?

    /// - Returns: the admitted connection, or `nil` if the peer disconnected during the handshake.
    /// - Throws: the reason for refusing the peer, whose socket is then closed.
    func admit(_ outcome: TLSHandshake.Outcome, at port: AccessPort, from address: String) throws(SecurityError)
        -> Admitted?
    {
        switch outcome {
        case .left: return nil
        case .failed(let error): throw error
        case .open(let socket, let engine):
            let objection = port == .client ? hostMismatch(to: engine, from: address) : nil
            if let error = revocation(of: engine) ?? objection {
                socket.close()
                throw error
            }
            guard let engine, let path = engine.peerPath, let id = engine.peer?.identity(from: identityName) else {
                return Admitted(socket: socket, tls: engine)
            }
            let identityError =
                port == .admin ? identityError(about: path, engine, isSuper: id == superSubject, from: address) : nil
            return Admitted(socket: socket, tls: engine, identity: identityError.map(Result.failure) ?? .success(id))
        }
    }

    /// Returns an error if a client's certificate must match its address and does not. For servers, ``PeerAdmission``
    /// instead checks the certificate against the claimed server id.
    private func hostMismatch(to engine: TLSEngine?, from address: String) -> SecurityError? {
        guard verifiesClientHosts, let engine, let leaf = engine.peer, !engine.isPeer(at: address) else { return nil }
        return SecurityError("its certificate is for \(leaf.names) (ssl.clientHostnameVerification)")
    }

    /// Returns why a certificate that the admin port trusts gives no identity, which is the case if the client ports
    /// would not accept it.
    ///
    /// The super user's certificate may come from a CA that is trusted only for servers, because servers have full
    /// access anyway.
    private func identityError(
        about path: CertificatePath, _ engine: TLSEngine, isSuper: Bool, from address: String
    ) -> SecurityError? {
        if let objection = hostMismatch(to: engine, from: address) { return objection }
        let context = clients?.context
        if case .failure(let refusal) = context?.trust.verify(path, as: .client) {
            if case .foreign = refusal.reason, isSuper { return nil }
            return engine.error(refusal, of: path.certificates[0])
        }
        let asks = [.want, .need].contains(context?.settings.clientAuthentication)
        if isSuper || asks { return nil }
        return SecurityError("no port for clients asks for certificates")
    }

    /// Returns an error if any store has revoked a certificate in the peer's chain.
    func revocation(of engine: TLSEngine?) -> SecurityError? {
        guard let engine, let path = engine.peerPath else { return nil }
        for store in stores {
            guard let refusal = store.source.context.trust.revocations?.revocation(in: path) else { continue }
            return engine.error(refusal, of: path.certificates[0])
        }
        return nil
    }
}
