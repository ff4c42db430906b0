import ConclaveIdentity
import ConclaveSystem

/// The keys and name mapping rules that a server needs to accept Kerberos logins.
package struct KerberosService: Sendable {
    let keys: KerberosKeys
    let names: KerberosNames
    let realm: String?

    /// Checks that the keytab contains the server's key. Blocks. The keytab is read again for every login, so it can be
    /// replaced while the server runs.
    package init(_ keys: KerberosKeys, _ names: KerberosNames) throws(SecurityError) {
        _ = try KerberosContext(accepting: keys)
        (self.keys, self.names, realm) = (keys, names, try GSS.shared.get().defaultRealm)
    }

    /// Returns a warning if the library cannot write its replay cache, without which it rejects every ticket. Blocks.
    package static func replayCacheProblem(in environment: [String: String]) -> String? {
        guard environment["KRB5RCACHENAME"] == nil, environment["KRB5RCACHETYPE"] == nil else { return nil }
        let folder = environment["KRB5RCACHEDIR"] ?? environment["TMPDIR"] ?? "/var/tmp"
        return FileDisk().obstacleToWriting(in: folder).map {
            "Kerberos cannot write its replay cache in \(folder) (\($0)), so every Kerberos login fails; set KRB5RCACHEDIR"
        }
    }
}

/// One side of one login with the SASL mechanism GSSAPI, without a SASL security layer. Source: RFC 4752.
///
/// ```
/// client ── ticket ─▶   ◀─ proof ──   ── empty ─▶   ◀─ offer ──   ── choice ─▶ server
/// ```
///
/// The server's proof and the empty token are skipped if the client does not request mutual authentication. Only a
/// ``KerberosWorker`` accesses the state.
// SAFETY: Only `step` uses `stage`. Its owner gives all steps to one worker, which runs them one after the other.
package final class KerberosConversation: @unchecked Sendable {
    private enum Stage {
        case accepting(KerberosService)
        case proven(KerberosContext, user: String)
        case offered(KerberosContext, user: String)
        case dialling(service: String, host: String, keytab: String?)
        case awaitingProof(KerberosContext)
        case awaitingOffer(KerberosContext)
        case over
    }

    /// The message that offers or chooses no security layer (1), with a maximum message size of 0.
    private static let noLayer: [UInt8] = [1, 0, 0, 0]

    private var stage: Stage

    package init(accepting service: KerberosService) { stage = .accepting(service) }

    /// Creates the client's side of a login. Pass an empty token to its first step.
    package init(dialling service: String, at host: String, keytab: String?) {
        stage = .dialling(service: service, host: host, keytab: keytab)
    }

    func step(_ token: [UInt8]) throws(SecurityError) -> KerberosStep {
        let current = stage
        stage = .over
        switch current {
        case .accepting(let service):
            let context = try KerberosContext(accepting: service.keys)
            let (principal, proof) = try context.accept(token)
            stage = .proven(
                context, user: try service.names.id(of: principal, defaultRealm: service.realm))
            return proof.isEmpty ? try step([]) : .send(proof)
        case .proven(let context, let user):
            stage = .offered(context, user: user)
            return .send(try context.wrap(Self.noLayer))
        case .offered(let context, let user):
            let choice = try context.unwrap(token)
            guard choice.count >= 4, choice[0] == 1 else {
                throw SecurityError("the client wants a SASL security layer")
            }
            // An authorization id may follow the first four bytes. Like Apache's server, ignore it and use the
            // authenticated user.
            return .accepted(user: user)
        case .dialling(let service, let host, let keytab):
            stage = .awaitingProof(try KerberosContext(dialling: service, at: host, keytab: keytab))
            return try step([])
        case .awaitingProof(let context):
            let (answer, needsToken) = try context.initiate(token)
            stage = needsToken ? .awaitingProof(context) : .awaitingOffer(context)
            return .send(answer)
        case .awaitingOffer(let context):
            let offer = try context.unwrap(token)
            guard offer.count == 4, offer[0] & 1 == 1 else {
                throw SecurityError("the server wants a SASL security layer")
            }
            return .sendLast(try context.wrap(Self.noLayer))
        case .over: throw SecurityError("the login is over")
        }
    }
}
