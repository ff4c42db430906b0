import ConclaveCore
import ConclaveReplica
import ConclaveSystem
import ConclaveTransport
import ConclaveTree
import ConclaveWire
import RecipeLayouts

/// The console's page, and what the page asks for.
struct ConsoleHandler {
    private static let writePatienceMilliseconds: Int64 = 10_000

    private let context: AdminContext
    private let metrics: MetricsCollector
    private let ensemble: EnsembleView
    private let access: AdminAccess

    init(_ context: AdminContext, _ metrics: MetricsCollector, _ ensemble: EnsembleView) {
        self.context = context
        self.metrics = metrics
        self.ensemble = ensemble
        access = AdminAccess(context)
    }

    func handle(_ request: HTTPRequest, _ connection: HTTPConnection) throws(HTTPError) {
        guard context.configuration.http.console != .off else {
            throw HTTPError(404, "the console is off (conclave.console)")
        }
        guard context.configuration.http.showsConsole(to: connection.peer) else {
            throw HTTPError(403, "the console is shown only on the server's own machine (conclave.consoleFrom)")
        }
        let name = request.path.dropFirst(ConsolePage.path.count + 1)
        let isWrite = ["set", "create", "delete"].contains(name)
        try request.require(isWrite ? "POST" : "GET")
        guard !name.isEmpty else { return connection.respond(ConsolePage.response) }
        // A page of another site cannot add a header without leave, and nothing here gives that.
        guard request["x-conclave"] == "console" else { throw HTTPError(403, "only the console's page may ask this") }
        let caller = try access.caller(request, connection)
        if name != "ensemble" {
            try access.admit(caller)
            guard context.server.role != .none else {
                throw HTTPError(503, "this server serves no clients at the moment; the view Ensemble shows why")
            }
        }
        if isWrite { return try write(name, request, caller, connection) }
        let view: JSONObject =
            switch name {
            case "ensemble": ensemble.page()
            case "node":
                try access.view(for: caller).nodeView(
                    path(in: request), from: request.number("from").map { Int($0) }, mayChange: mayChange(caller))
            case "sessions": try sessionsView(request, caller, connection)
            case "recipes": try recipesView(request, access.view(for: caller))
            default: throw HTTPError(404, "the console has no such view")
            }
        let frame: JSONObject = ["now": context.host.moment.wall.milliseconds, "you": caller.identities.publicNames]
        connection.respond(.json(view.adding(frame)))
    }

    private func path(in request: HTTPRequest) throws(HTTPError) -> NodePath {
        let path = request.bytes(of: "path").map(NodePath.init(utf8:)) ?? .root
        if let violation = path.violation { throw HTTPError(400, "that is no path: \(violation)") }
        return path
    }

    private func recipesView(_ request: HTTPRequest, _ view: AuthorizedTreeView) throws(HTTPError) -> JSONObject {
        let wall = context.host.moment.wall
        if request.bytes(of: "path") != nil {
            let recipe = try view.find(path(in: request)).flatMap { Recipe(at: $0, view) }
            return [
                "recipes": [recipe].compactMap { $0.map { view.card($0, rows: AuthorizedTreeView.rowLimit, at: wall) } }
            ]
        }
        guard let survey = metrics.recipes() else { return ["recipes": [JSONObject](), "isSearching": true] }
        let (kind, start) = (request.text(of: "kind"), request.bytes(of: "under") ?? [])
        let first = NodePath(utf8: request.bytes(of: "from") ?? [])
        let wanted = survey.found.drop { $0.folder < first }.lazy.filter {
            (kind == nil || $0.kind.rawValue == kind) && $0.folder.utf8.starts(with: start)
        }
        return view.recipesView(wanted, at: wall).adding(["isCut": survey.isCut])
    }

    private func sessionsView(
        _ request: HTTPRequest, _ caller: AdminCaller, _ connection: HTTPConnection
    ) throws(HTTPError) -> JSONObject {
        try access.requireTrust(caller, connection)
        let (server, view) = (context.server, access.view(for: caller))
        let total = server.tree.sessions.count + server.load.localSessions
        let card = { (session: SessionID, rows: Int) in
            server.report(of: session).map { view.card(session, $0, rows: rows, showsIdentities: caller.isSuper) }
        }
        if let text = request.text(of: "id") {
            guard let number = UInt64(text.trimmingPrefix("0x"), radix: 16) else {
                throw HTTPError(400, "the id of a session is a hexadecimal number")
            }
            guard let found = card(SessionID(rawValue: Int64(bitPattern: number)), AuthorizedTreeView.rowLimit) else {
                throw HTTPError(404, "there is no such session")
            }
            return ["sessions": [found], "total": total]
        }
        let all = server.sessions(limit: HTTPLimits.sessions.value)
        let page = all.dropFirst(max(0, Int(try request.number("from") ?? 0))).prefix(AuthorizedTreeView.cardLimit)
        return [
            "sessions": page.compactMap { card($0, AuthorizedTreeView.cardRowLimit) }, "total": total,
            "isCut": total > HTTPLimits.sessions.value, "next": page.endIndex < all.count ? page.endIndex : nil,
        ]
    }

    // MARK: Writes

    private func mayChange(_ caller: AdminCaller) -> Bool {
        context.configuration.http.console == .write && caller.isSignedIn
    }

    private func write(
        _ operation: Substring, _ request: HTTPRequest, _ caller: AdminCaller, _ connection: HTTPConnection
    ) throws(HTTPError) {
        guard context.configuration.http.console == .write else {
            throw HTTPError(403, "this console only reads (conclave.console)")
        }
        guard caller.isSignedIn else { throw HTTPError(401, "sign in to change nodes") }
        let path = try path(in: request)
        let make: ([UInt8]) -> ClientRequest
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
            make = {
                operation == "set"
                    ? .setData(path: path, data: $0, version: version) : .delete(path: path, version: version)
            }
        }
        connection.readBody(limitBytes: HTTPLimits.data.value) { [self] in perform(make($0), caller, connection) }
    }

    private func perform(_ request: ClientRequest, _ caller: AdminCaller, _ connection: HTTPConnection) {
        let write = context.host.beginWrite(request, of: caller)
        let deadline = context.loop.now.advanced(byMilliseconds: Self.writePatienceMilliseconds)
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
        case .badVersion: HTTPError(409, "somebody has changed the node meanwhile; nothing was written")
        case .unreachable: HTTPError(503, "this server gives out no session at the moment; nothing was written")
        case .connectionLoss: HTTPError(503, "the outcome is unknown; look at the node again")
        default: HTTPError(409, ZooKeeperError(code).message)
        }
    }
}
