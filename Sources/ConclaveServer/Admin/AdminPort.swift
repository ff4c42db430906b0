import ConclaveCore
import ConclaveIdentity
import ConclaveReplica
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport
import ConclaveTree

/// Decides who asks at the admin port, and what answers: a command, the metrics or the console.
final class AdminPort {
    // The driver's monitor owns this. Nothing calls it after ``close()``.
    unowned let driver: ServerDriver
    let settings: HTTPSettings
    let worker: AdminWorker
    let peers: PeerWatch
    /// Whether a snapshot is being fetched or restored.
    var isBackupUnderWay = false
    var lastBackups: [AdminCommand: Instant] = [:]

    init(_ driver: ServerDriver) throws(SystemError) {
        self.driver = driver
        settings = driver.configuration.http
        worker = try AdminWorker(loop: driver.loop)
        peers = PeerWatch(loop: driver.loop)
    }

    func close() { worker.close() }

    func handle(_ request: HTTPRequest, _ connection: HTTPConnection) throws(HTTPError) {
        if request.isForConsole { return try console(request, connection) }
        if request.path == "/metrics" { return connection.respond(try driver.monitor.exposition(request)) }
        let base = settings.commandPath
        guard (request.path + "/").hasPrefix(base + "/") else {
            throw HTTPError(404, "this port has \(ConsolePage.path), /metrics and \(base)")
        }
        let name = String(request.path.dropFirst(base.count + 1))
        let command = AdminCommand(name: name)
        do throws(HTTPError) {
            try request.require(command == .restore ? "POST" : "GET")
            guard !name.isEmpty else { return connection.respond(AdminCommand.index(below: base)) }
            guard let command else { throw HTTPError(200, "Unknown command: \(name)") }
            try perform(command, request, connection)
        } catch {
            connection.respond(error.response(command: command?.rawValue ?? name))
        }
    }

    // MARK: Who asks

    func visitor(_ request: HTTPRequest, _ connection: HTTPConnection) throws(HTTPError) -> Visitor {
        let (address, options) = (connection.peer?.javaHost ?? "local", driver.replica.server.options)
        var visitor = Visitor(address: address, subject: try? connection.identity?.get(), options)
        if case .failure(let error) = connection.identity { visitor.doubt = error.description }
        // Those two are meant for a proxy in front of this port.
        if let proof = request["authorization"], !proof.hasPrefix("Basic "), !proof.hasPrefix("Bearer ") {
            do { try visitor.prove(proof, options) } catch {
                throw refuse(visitor, HTTPError(401, "Not authenticated"), because: error.description)
            }
        }
        // Anybody can make up identities of the scheme digest, so only the super user's is a login.
        if visitor.isSuper || visitor.has(.x509) || visitor.has(.sasl),
            exchange(&connection.loggedIdentities, with: visitor.identities) != visitor.identities
        {
            driver.replica.server.admitted(visitor.identities, at: .admin)
        }
        return visitor
    }

    /// Counts and logs a refusal.
    ///
    /// - Parameter reason: for the log, where the answer does not tell it.
    func refuse(_ visitor: Visitor, _ error: HTTPError, because reason: String? = nil) -> HTTPError {
        let names = visitor.identities.filter { [.x509, .sasl].contains(Scheme(rawValue: $0.scheme)) }
        let who =
            names.isEmpty ? "" : " (it is \(names.map(AccessControl.publicName).joined(separator: ", ").prefix(300)))"
        let text = (reason ?? error.message ?? "") + who + (visitor.doubt.map { ": " + $0 } ?? "")
        driver.refused(AccessRefusal(at: .admin, address: visitor.address, text))
        return error
    }

    /// Refuses whom the ports for clients would refuse.
    func admit(_ visitor: Visitor) throws(HTTPError) {
        let options = driver.replica.server.options
        guard visitor.isAdmitted(options) else {
            let schemes = options.access.requiredSchemes.map(\.rawValue).joined(separator: " or ")
            throw refuse(
                visitor, HTTPError(401, "this server shows nodes only to an identity of the scheme \(schemes)"))
        }
        guard driver.port == nil else { return }
        guard driver.securePort != nil else {
            throw HTTPError(403, "this server has no port for clients, and shows no nodes")
        }
        guard driver.security.clients?.context.settings.clientAuthentication != .need || visitor.has(.x509) else {
            throw refuse(
                visitor, HTTPError(401, "this server shows nodes only to a certificate, over HTTPS (admin.forceHttps)"))
        }
    }

    /// Sessions, addresses and settings are told where the four-letter words tell them, and to the super user.
    func requireTrust(_ visitor: Visitor, _ connection: HTTPConnection) throws(HTTPError) {
        guard !visitor.isSuper,
            ServerDriver.refusal(of: "cons", from: connection.peer, driver.configuration.security) != nil
        else { return }
        let text = "this is answered only on the server's own machine and to the super user (conclave.wordsFrom)"
        throw refuse(visitor, HTTPError(403, text))
    }

    /// `nil` if no list counts.
    func identities(of visitor: Visitor) -> [Identity]? { driver.configuration.skipsACL ? nil : visitor.identities }

    func sight(of visitor: Visitor) -> TreeSight {
        TreeSight(driver.replica.server.tree, identities: identities(of: visitor))
    }
}
