import ConclaveCore
import ConclaveIdentity
import ConclaveReplica
import ConclaveSystem
import ConclaveTree

/// Authenticates callers of the admin port and decides what they may see.
struct AdminAccess {
    private let context: AdminContext

    init(_ context: AdminContext) { self.context = context }

    func caller(_ request: HTTPRequest, _ connection: HTTPConnection) throws(HTTPError) -> AdminCaller {
        let (address, options) = (connection.peer?.javaHost ?? "local", context.server.options)
        var caller = AdminCaller(address: address, subject: try? connection.identity?.get(), options)
        if case .failure(let error) = connection.identity { caller.doubt = error.description }
        // Ignore Basic and Bearer credentials, which are meant for a proxy in front of this port.
        if let proof = request["authorization"], !proof.hasPrefix("Basic "), !proof.hasPrefix("Bearer ") {
            do { try caller.prove(proof, options) } catch {
                throw refuse(caller, HTTPError(401, "Not authenticated"), because: error.description)
            }
        }
        if caller.isLoggedIn, exchange(&connection.loggedIdentities, with: caller.identities) != caller.identities {
            context.host.record(.loggedIn(caller.identities))
        }
        return caller
    }

    /// Counts and logs a refused request, and returns `error`.
    ///
    /// - Parameter reason: The text to log instead of the error's message, if that message does not give the cause.
    private func refuse(_ caller: AdminCaller, _ error: HTTPError, because reason: String? = nil) -> HTTPError {
        let names = caller.identities.filter { [.x509, .sasl].contains(Scheme(rawValue: $0.scheme)) }
        let who =
            names.isEmpty ? "" : " (it is \(names.map(AccessControl.publicName).joined(separator: ", ").prefix(300)))"
        let text = (reason ?? error.message ?? "") + who + (caller.doubt.map { ": " + $0 } ?? "")
        context.host.record(.refused(AccessRefusal(at: .admin, address: caller.address, text)))
        return error
    }

    /// Throws if the client ports would refuse this caller, so that the admin port enforces the same rules.
    func admit(_ caller: AdminCaller) throws(HTTPError) {
        let options = context.server.options
        guard caller.isAdmitted(options) else {
            let schemes = options.access.requiredSchemes.map(\.rawValue).joined(separator: " or ")
            throw refuse(
                caller, HTTPError(401, "this server shows nodes only to an identity of the scheme \(schemes)"))
        }
        guard context.configuration.port == nil else { return }
        guard context.configuration.securePort != nil else {
            throw HTTPError(403, "this server has no port for clients, and shows no nodes")
        }
        guard !context.host.securityStatus.needsCertificate || caller.has(.x509) else {
            throw refuse(
                caller,
                HTTPError(
                    401, "this server shows nodes only to clients with a certificate, over HTTPS (admin.forceHttps)"))
        }
    }

    /// Throws unless the caller may see sessions, addresses and settings. The super user always may.
    func requireTrust(_ caller: AdminCaller, _ connection: HTTPConnection) throws(HTTPError) {
        let isLoggedIn = caller.isLoggedIn && caller.isAdmitted(context.server.options)
        guard !caller.isSuper, !context.host.trusts(connection.peer, isLoggedIn: isLoggedIn) else { return }
        let text = "ask on the server's own machine, or log in as a user whom conclave.wordsFrom admits"
        throw refuse(caller, HTTPError(403, text))
    }

    func requireSuperUser(for command: AdminCommand, _ request: HTTPRequest, _ caller: AdminCaller) throws(HTTPError) {
        // Require the Authorization header even with a client certificate, because browsers present certificates
        // automatically.
        let reason = "\(command.rawValue) is for the super user"
        guard request["authorization"] != nil else {
            let error = HTTPError(401, "Auth info is missing for the command")
            throw refuse(caller, error, because: reason + ", with the header Authorization")
        }
        guard caller.isSuper else {
            context.host.record(.audited(caller.auditEntry(command.rawValue, .failure)))
            throw refuse(caller, HTTPError(403, "Not authorized"), because: reason)
        }
    }

    func view(for caller: AdminCaller) -> AuthorizedTreeView {
        let server = context.server
        return AuthorizedTreeView(server.tree, identities: server.options.skipACL ? nil : caller.identities)
    }
}
