import ConclaveIdentity
import ConclaveReplica
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport

/// Decides who somebody is whose handshake has succeeded, for all ports.
///
/// It goes by the stores as they are now, which may be newer than those of the handshake. What any list revokes is revoked at
/// every port.
struct Gatekeeper: Sendable {
    /// One set of keys, by its name in the log and in metrics.
    struct Store: Sendable {
        let name: String
        let source: TLSSource
        let reloads: Bool
    }

    /// A connection that may go on.
    struct Admitted {
        let socket: Socket
        let tls: TLSEngine?
        /// Its id in the scheme `x509`, or why its certificate gives it none; `nil` if it has shown none.
        var identity: Result<String, SecurityError>?
    }

    var stores: [Store] = []
    /// Those of the ports for clients.
    var clients: TLSSource?
    /// Whether a client's certificate must be for its address.
    var verifiesClientHosts = false
    /// The alternative name that is the identity; `nil` for the subject.
    var identityName: AlternativeName.Kind?
    var superSubject: String?

    /// - Returns: `nil` if the peer has left.
    /// - Throws: why it is refused. Its socket is closed then.
    func admit(_ outcome: TLSHandshake.Outcome, at port: AccessPort, from address: String) throws(SecurityError)
        -> Admitted?
    {
        switch outcome {
        case .left: return nil
        case .failed(let error): throw error
        case .open(let socket, let engine):
            let objection = port == .client ? hostObjection(to: engine, from: address) : nil
            if let error = revocation(of: engine) ?? objection {
                socket.close()
                throw error
            }
            guard let engine, let path = engine.peerPath, let id = engine.peer?.identity(from: identityName) else {
                return Admitted(socket: socket, tls: engine)
            }
            let doubt = port == .admin ? doubt(about: path, engine, isSuper: id == superSubject, from: address) : nil
            return Admitted(socket: socket, tls: engine, identity: doubt.map(Result.failure) ?? .success(id))
        }
    }

    /// A server's certificate is compared with the id that it claims instead: ``PeerAdmission``.
    private func hostObjection(to engine: TLSEngine?, from address: String) -> SecurityError? {
        guard verifiesClientHosts, let engine, let leaf = engine.peer, !engine.isPeer(at: address) else { return nil }
        return SecurityError("its certificate is for \(leaf.names) (ssl.clientHostnameVerification)")
    }

    /// Why a certificate that the admin port trusts is no identity there: the ports for clients would refuse it.
    ///
    /// The super user's may be of a CA of the servers alone. They may do everything anyway.
    private func doubt(
        about path: CertificatePath, _ engine: TLSEngine, isSuper: Bool, from address: String
    ) -> SecurityError? {
        if let objection = hostObjection(to: engine, from: address) { return objection }
        let context = clients?.context
        if case .failure(let refusal) = context?.trust.verify(path, as: .client) {
            if case .foreign = refusal.reason, isSuper { return nil }
            return engine.error(refusal, of: path.certificates[0])
        }
        let asks = [.want, .need].contains(context?.settings.clientAuthentication)
        if isSuper || asks { return nil }
        return SecurityError("no port for clients asks for certificates")
    }

    /// Why a connection has to end because a certificate of its peer has been revoked.
    func revocation(of engine: TLSEngine?) -> SecurityError? {
        guard let engine, let path = engine.peerPath else { return nil }
        for store in stores {
            guard let refusal = store.source.context.trust.revocations?.revocation(in: path) else { continue }
            return engine.error(refusal, of: path.certificates[0])
        }
        return nil
    }

    /// Trust stores that revoke certificates although nobody looks at their lists.
    var unusedLists: [String] {
        let settings = stores.map(\.source.context.settings)
        let used = settings.filter(\.checksRevocation).map(\.trustStore?.path)
        return Set(
            stores.map(\.source.context).compactMap { context -> String? in
                guard context.trust.hasUnusedLists, let path = context.settings.trustStore?.path, !used.contains(path)
                else { return nil }
                return
                    "\(path) revokes certificates, and they get in all the same: set \(context.settings.keyPrefix)crl=true"
            }
        ).sorted()
    }
}
