import ConclaveCore
import ConclaveReplica
import ConclaveSystem
import ConclaveTransport
import ConclaveTree
import ConclaveWire

/// Serves the console's web page and the API requests that the page makes.
struct ConsoleHandler {
    private static let writeTimeoutMilliseconds: Int64 = 10_000

    private let context: AdminContext
    private let metrics: MetricsCollector
    private let ensemble: EnsembleView
    private let access: AdminAccess
    private let slices: SliceQueue
    private let peers: PeerSessions

    init(_ context: AdminContext, _ metrics: MetricsCollector, _ ensemble: EnsembleView) {
        self.context = context
        self.metrics = metrics
        self.ensemble = ensemble
        access = AdminAccess(context)
        slices = SliceQueue(context)
        peers = PeerSessions(context)
    }

    func handle(_ request: HTTPRequest, _ connection: HTTPConnection) throws(HTTPError) {
        guard context.configuration.http.console != .off else {
            throw HTTPError(404, "the console is off (conclave.console)")
        }
        let name = request.path.dropFirst(ConsolePage.path.count + 1)
        if name == PeerSessions.route { return try listConnections(request, connection) }
        guard context.configuration.http.showsConsole(to: connection.peer) else {
            throw HTTPError(403, "the console is shown only on the server's own machine (conclave.consoleFrom)")
        }
        let isWrite =
            ["set", "create", "delete", "acl", "end-session"].contains(name)
            || RecipeHandler.Action(rawValue: String(name)) != nil
        try request.require(isWrite ? "POST" : "GET")
        guard !name.isEmpty else { return connection.respond(ConsolePage.response) }
        // A page from another site cannot add a custom header without CORS permission, which this server never grants.
        guard request["x-conclave"] == "console" else { throw HTTPError(403, "only the console's page may call this") }
        let caller = try access.caller(request, connection)
        if name != "ensemble" {
            try access.admit(caller)
            guard context.server.role != .none else {
                throw HTTPError(503, "this server is not serving clients; the Ensemble view shows why")
            }
        }
        if isWrite { return try write(name, request, caller, connection) }
        let nodes = NodePages(access: access, caller: caller, mayChange: mayChange(caller))
        switch name {
        case "ensemble": connection.respond(framed(ensemble.page(), caller))
        case "data": connection.respond(try nodes.download(path(in: request)))
        case "node" where request.text(of: "sort") != nil:
            try answer(connection, caller, by: nodes.search(path(in: request), request))
        case "node":
            let page = try nodes.page(path(in: request), from: request.number("from").map { Int($0) })
            connection.respond(framed(page, caller))
        case "sessions": try showSessions(request, caller, connection)
        case "recipes":
            let recipes = RecipeHandler(context: context, caller: caller)
            let step = try recipes.page(request, metrics.recipes(), mayChange: mayChange(caller))
            try answer(connection, caller) { step() }
        default: throw HTTPError(404, "the console has no such view")
        }
    }

    private func framed(_ view: JSONObject, _ caller: AdminCaller) -> HTTPResponse {
        let frame: JSONObject = [
            "now": context.host.moment.wall.milliseconds, "you": caller.identities.publicNames,
            "onlyReads": context.configuration.http.console != .write,
        ]
        return .json(view.adding(frame))
    }

    private func answer(
        _ connection: HTTPConnection, _ caller: AdminCaller, by step: @escaping () throws(HTTPError) -> JSONObject?
    ) throws(HTTPError) {
        try slices.answer(connection) { () throws(HTTPError) in try step().map { framed($0, caller) } }
    }

    private func path(in request: HTTPRequest) throws(HTTPError) -> NodePath {
        let path = request.bytes(of: "path").map(NodePath.init(utf8:)) ?? .root
        if let violation = path.violation { throw HTTPError(400, "invalid path: \(violation)") }
        return path
    }

    private func showSessions(
        _ request: HTTPRequest, _ caller: AdminCaller, _ connection: HTTPConnection
    ) throws(HTTPError) {
        try access.requireTrust(caller, connection)
        let listings = peers.listings(includesLoopback: caller.isSuper || connection.peer?.isLoopback == true)
        let pages = SessionPages(context, caller, listings)
        if request.text(of: "id") != nil {
            let step = try pages.page(of: SessionPages.session(in: request))
            try answer(connection, caller) { step() }
        } else if request.text(of: "sort") != nil {
            let step = pages.search(try ListQuery(request))
            try answer(connection, caller) { step() }
        } else {
            connection.respond(framed(pages.page(from: Int(try request.number("from") ?? 0)), caller))
        }
    }

    /// Lists this server's connections for the consoles of other servers, under the same address rule as the
    /// `connections` command. Those servers poll automatically, so a refusal is not counted as a failed login.
    private func listConnections(_ request: HTTPRequest, _ connection: HTTPConnection) throws(HTTPError) {
        try request.require("GET")
        guard request["x-conclave"] == "console", context.host.trusts(connection.peer, isLoggedIn: false) else {
            throw HTTPError(403, "this is answered only to the console of a server that conclave.wordsFrom admits")
        }
        let step = SessionPages(context, try access.caller(request, connection), []).connections()
        try slices.answer(connection) { step() }
    }

    // MARK: Writes

    private func mayChange(_ caller: AdminCaller) -> Bool {
        context.configuration.http.console == .write && caller.isSignedIn
    }

    private func write(
        _ operation: Substring, _ request: HTTPRequest, _ caller: AdminCaller, _ connection: HTTPConnection
    ) throws(HTTPError) {
        guard context.configuration.http.console == .write else {
            throw HTTPError(403, "this console is read-only (conclave.console)")
        }
        if operation == "end-session" {
            let session = try SessionPages.session(in: request)
            return try SessionCloser(context: context, caller: caller, session: session).perform(connection)
        }
        guard caller.isSignedIn else { throw HTTPError(401, "sign in to change nodes") }
        if let action = RecipeHandler.Action(rawValue: String(operation)) {
            let recipes = RecipeHandler(context: context, caller: caller)
            return perform(try recipes.transaction(for: action, request), caller, connection)
        }
        let path = try path(in: request)
        let make: ([UInt8]) throws(HTTPError) -> ClientRequest
        if operation == "create" {
            guard let parent = path.parent.flatMap({ context.server.tree.find($0) }) else {
                throw HTTPError(404, "the parent is missing")
            }
            let acl = context.server.tree.acl(of: parent)
            make = {
                .create(
                    CreateRequest(
                        operation: .create, path: path, data: $0, acl: acl, flags: 0, timeToLiveMilliseconds: 0))
            }
        } else {
            guard let version = try request.number("version") else { throw HTTPError(400, "version is missing") }
            try requireSameNode(at: path, request, caller)
            if operation == "acl" {
                return perform(.setACL(path: path, acl: try acl(in: request), version: version), caller, connection)
            }
            make = { data throws(HTTPError) in
                operation == "set"
                    ? try RecipeWrites.setting(data, at: path, version: version, in: context.server)
                    : .delete(path: path, version: version)
            }
        }
        connection.readBody(limitBytes: HTTPLimits.data.value) { [self] data in
            do throws(HTTPError) { perform(try make(data), caller, connection) } catch {
                connection.respond(error.response())
            }
        }
    }

    /// Throws if the node was deleted and recreated since the page showed it. Versions restart in a recreated node, so
    /// this compares the request's `czxid` argument.
    private func requireSameNode(at path: NodePath, _ request: HTTPRequest, _ caller: AdminCaller) throws(HTTPError) {
        guard let shown = request.text(of: "czxid") else { return }
        let view = access.view(for: caller)
        guard let node = view.tree.find(path) else { return }
        guard view.stat(of: node)?.czxid.description == shown else { throw Self.outcome(.badVersion) }
    }

    /// Parses the `entries` argument, which has one `SCHEME:ID:RIGHTS` line per ACL entry. The leader validates the
    /// schemes and ids.
    private func acl(in request: HTTPRequest) throws(HTTPError) -> [ACL] {
        try (request.text(of: "entries") ?? "").split(separator: "\n").map { line throws(HTTPError) in
            let parts = line.split(separator: ":", omittingEmptySubsequences: false)
            let letters = parts.last ?? ""
            let rights = Permissions.lettered.filter { letters.contains($0.letter) }.map(\.permission)
            guard parts.count >= 3, rights.count == letters.count else {
                throw HTTPError(400, "each line must be SCHEME:ID:RIGHTS, with rights out of cdrwa")
            }
            let id = parts.dropFirst().dropLast().joined(separator: ":")
            guard parts[0] != "digest" || DigestIdentity.isWellFormed(id) else {
                throw HTTPError(400, DigestIdentity.requirement)
            }
            return ACL(Permissions(rights), for: Identity(scheme: String(parts[0]), id: id))
        }
    }

    private func perform(_ request: ClientRequest, _ caller: AdminCaller, _ connection: HTTPConnection) {
        let write = context.host.beginWrite(request, of: caller)
        let deadline = context.loop.now.advanced(byMilliseconds: Self.writeTimeoutMilliseconds)
        context.repeating(everyMilliseconds: 2) { [self] in
            let isAbandoned = context.loop.now >= deadline || !connection.isOpen
            guard let code = context.host.endWrite(write, abandoning: isAbandoned) else { return false }
            connection.respond(Self.outcome(code).response())
            return true
        }
    }

    private static func outcome(_ code: ZooKeeperError.Code) -> HTTPError {
        switch code {
        case .ok: HTTPError(200, nil)
        case .noAuth: HTTPError(403, "the ACL does not let you do that")
        case .badVersion: HTTPError(409, "another client has changed the node meanwhile; nothing was written")
        case .unreachable: HTTPError(503, "this server cannot open a session at the moment; nothing was written")
        case .connectionLoss: HTTPError(503, "the outcome is unknown; look at the node again")
        default: HTTPError(409, ZooKeeperError(code).message)
        }
    }
}
