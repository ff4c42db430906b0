import ConclaveCore
import ConclaveReplica
import ConclaveSystem
import ConclaveTransport
import ConclaveTree
import ConclaveWire
import RecipeLayouts

/// The console's page, and what the page asks for.
extension AdminPort {
    private static let writePatienceMilliseconds: Int64 = 10_000

    func console(_ request: HTTPRequest, _ connection: HTTPConnection) throws(HTTPError) {
        guard settings.console != .off else { throw HTTPError(404, "the console is off (conclave.console)") }
        guard settings.showsConsole(to: connection.peer) else {
            throw HTTPError(403, "the console is shown only on the server's own machine (conclave.consoleFrom)")
        }
        let name = request.path.dropFirst(ConsolePage.path.count + 1)
        let isWrite = ["set", "create", "delete"].contains(name)
        try request.require(isWrite ? "POST" : "GET")
        guard !name.isEmpty else { return connection.respond(ConsolePage.response) }
        // A page of another site cannot add a header without leave, and nothing here gives that.
        guard request["x-conclave"] == "console" else { throw HTTPError(403, "only the console's page may ask this") }
        let visitor = try visitor(request, connection)
        if name != "ensemble" {
            try admit(visitor)
            guard driver.replica.server.role != .none else {
                throw HTTPError(503, "this server serves no clients at the moment; the view Ensemble shows why")
            }
        }
        if isWrite { return try write(name, request, visitor, connection) }
        let view: JSONObject =
            switch name {
            case "ensemble": ensembleView()
            case "node":
                try sight(of: visitor).nodeView(
                    path(in: request), from: request.number("from").map { Int($0) }, mayChange: mayChange(visitor))
            case "sessions": try sessionsView(request, visitor, connection)
            case "recipes": try recipesView(request, sight(of: visitor))
            default: throw HTTPError(404, "the console has no such view")
            }
        let frame: JSONObject = ["now": driver.moment.wall.milliseconds, "you": visitor.identities.publicNames]
        connection.respond(.json(view.adding(frame)))
    }

    private func path(in request: HTTPRequest) throws(HTTPError) -> NodePath {
        let path = request.bytes(of: "path").map(NodePath.init(utf8:)) ?? .root
        if let violation = path.violation { throw HTTPError(400, "that is no path: \(violation)") }
        return path
    }

    private func recipesView(_ request: HTTPRequest, _ sight: TreeSight) throws(HTTPError) -> JSONObject {
        let wall = driver.moment.wall
        if request.bytes(of: "path") != nil {
            let recipe = try sight.find(path(in: request)).flatMap { Recipe(at: $0, sight) }
            return ["recipes": [recipe].compactMap { $0.map { sight.card($0, rows: TreeSight.rowLimit, at: wall) } }]
        }
        guard let survey = driver.monitor.recipes() else { return ["recipes": [JSONObject](), "isSearching": true] }
        let (kind, start) = (request.text(of: "kind"), request.bytes(of: "under") ?? [])
        let first = NodePath(utf8: request.bytes(of: "from") ?? [])
        let wanted = survey.found.drop { $0.folder < first }.lazy.filter {
            (kind == nil || $0.kind.rawValue == kind) && $0.folder.utf8.starts(with: start)
        }
        return sight.recipesView(wanted, at: wall).adding(["isCut": survey.isCut])
    }

    private func sessionsView(
        _ request: HTTPRequest, _ visitor: Visitor, _ connection: HTTPConnection
    ) throws(HTTPError) -> JSONObject {
        try requireTrust(visitor, connection)
        let (server, sight) = (driver.replica.server, sight(of: visitor))
        let total = server.tree.sessions.count + server.localSessionCount
        let card = { (session: SessionID, rows: Int) in
            server.report(of: session).map { sight.card(session, $0, rows: rows, showsIdentities: visitor.isSuper) }
        }
        if let text = request.text(of: "id") {
            guard let number = UInt64(text.trimmingPrefix("0x"), radix: 16) else {
                throw HTTPError(400, "the id of a session is a hexadecimal number")
            }
            guard let found = card(SessionID(rawValue: Int64(bitPattern: number)), TreeSight.rowLimit) else {
                throw HTTPError(404, "there is no such session")
            }
            return ["sessions": [found], "total": total]
        }
        let all = server.someSessions(limit: HTTPLimits.sessions.value).prefix(HTTPLimits.sessions.value)
        let page = all.dropFirst(max(0, Int(try request.number("from") ?? 0))).prefix(TreeSight.cardLimit)
        return [
            "sessions": page.compactMap { card($0, TreeSight.cardRowLimit) }, "total": total,
            "isCut": total > HTTPLimits.sessions.value, "next": page.endIndex < all.count ? page.endIndex : nil,
        ]
    }

    // MARK: Writes

    private func mayChange(_ visitor: Visitor) -> Bool { settings.console == .write && visitor.isSignedIn }

    private func write(
        _ operation: Substring, _ request: HTTPRequest, _ visitor: Visitor, _ connection: HTTPConnection
    ) throws(HTTPError) {
        guard settings.console == .write else { throw HTTPError(403, "this console only reads (conclave.console)") }
        guard visitor.isSignedIn else { throw HTTPError(401, "sign in to change nodes") }
        let path = try path(in: request)
        let make: ([UInt8]) -> ClientRequest
        if operation == "create" {
            guard let parent = path.parent.flatMap({ driver.replica.server.tree.find($0) }) else {
                throw HTTPError(404, "the parent is missing")
            }
            let acl = driver.replica.server.tree.acl(of: parent)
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
        connection.readBody(limitBytes: HTTPLimits.data.value) { [self] in perform(make($0), visitor, connection) }
    }

    private func perform(_ request: ClientRequest, _ visitor: Visitor, _ connection: HTTPConnection) {
        let visit = driver.replica.server.beginVisit(of: visitor, request, at: driver.moment)
        let deadline = driver.loop.now.advanced(byMilliseconds: Self.writePatienceMilliseconds)
        driver.monitor.repeating(everyMilliseconds: 2) { [self] in
            guard driver.replica.server.isVisitOver(visit) || driver.loop.now >= deadline || !connection.isOpen else {
                return false
            }
            let code = driver.replica.server.endVisit(visit, at: driver.moment)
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
