import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveTransport
import ConclaveTree

/// Builds the console's view of the ensemble's sessions for one request. Long lists are built incrementally, one
/// session or one node per step.
struct SessionPages {
    private static let tableNodeLimit = 3

    private let context: AdminContext
    private let caller: AdminCaller
    private let listings: [PeerSessions.Listing]
    private let ownID: ServerID?

    init(_ context: AdminContext, _ caller: AdminCaller, _ listings: [PeerSessions.Listing]) {
        self.context = context
        self.caller = caller
        self.listings = listings
        ownID = context.server.ensemble?.myID
    }

    static func session(in request: HTTPRequest) throws(HTTPError) -> SessionID {
        guard let session = request.text(of: "id").flatMap({ SessionID(hexadecimal: $0) }) else {
            throw HTTPError(400, "the id of a session is a hexadecimal number")
        }
        return session
    }

    /// Returns a step function that describes one session. The function returns `nil` until the page is complete.
    func page(of session: SessionID) throws(HTTPError) -> () -> JSONObject? {
        let (view, limit) = (currentView, AuthorizedTreeView.rowLimit)
        guard let row = row(of: session, view) else { throw HTTPError(404, "there is no such session") }
        let watched = context.server.watchedPaths(of: session, limit: limit).filter(view.mayList).sorted()
        var describer = SessionDescriber(nodeLimit: limit)
        describer.begin(row, view)
        return {
            if describer.advance(currentView) { return nil }
            return summary.adding(["sessions": describer.sessions, "watched": watched.map(\.text)])
        }
    }

    /// Returns one page of sessions, sorted by id.
    func page(from offset: Int) -> JSONObject {
        let (view, limit) = (currentView, HTTPLimits.sessions.value)
        let all = context.server.sessions(limit: limit).sorted()
        let page = all.dropFirst(max(0, offset)).prefix(AuthorizedTreeView.cardLimit)
        let rows = page.compactMap { row(of: $0, view)?.object(nodeLimit: AuthorizedTreeView.cardRowLimit, view) }
        return summary.adding([
            "sessions": rows, "isCut": total > limit, "next": page.endIndex < all.count ? page.endIndex : nil,
        ])
    }

    func search(_ query: ListQuery<SessionRow.Order>) -> () -> JSONObject? {
        var known = context.server.sessions(limit: HTTPLimits.listed.value)
        // A local session is known only to the server that hosts it, so include the sessions that other servers report.
        var foreign = context.server.options.localSessions ? listings.flatMap { $0.contacts.keys } : []
        var ranking: Ranking<SessionID> = query.ranking()
        var (page, describer) = (ranking.finish(), SessionDescriber(nodeLimit: Self.tableNodeLimit))
        return {
            let view = currentView
            if describer.advance(view) { return nil }
            if let session = foreign.popLast() {
                if context.server.report(of: session) == nil { known.append(session) }
            } else if let session = known.popLast() {
                if let row = row(of: session, view), row.matches(query.pattern, view) {
                    ranking.add(row.key(query.order), session)
                }
                if known.isEmpty { page = ranking.finish() }
            } else if let session = page.values.popLast() {
                if let row = row(of: session, view) { describer.begin(row, view) }
            } else {
                return summary.adding([
                    "sessions": Array(describer.sessions.reversed()), "matches": ranking.count, "skipped": page.skipped,
                    "after": page.next?.cursor, "isCut": total > HTTPLimits.listed.value,
                ])
            }
            return nil
        }
    }

    /// Returns a step function that lists this server's connections for the consoles of other servers. The final line
    /// `end` shows that the list is complete.
    func connections() -> () -> HTTPResponse? {
        var (rest, body) = (context.server.connectedSessions(limit: HTTPLimits.sessions.value), [UInt8]())
        let showsWatches = caller.isAdmitted(context.server.options)
        return {
            guard let session = rest.popLast() else {
                return HTTPResponse(type: "text/plain", body: body + Array("end\n".utf8))
            }
            guard var contact = contact(of: session, context.server.report(of: session)) else { return nil }
            if !showsWatches { contact.watches = nil }
            body += contact.line.utf8
            return nil
        }
    }

    private var currentView: AuthorizedTreeView { AdminAccess(context).view(for: caller) }
    private var total: Int { context.server.tree.sessions.count + context.server.load.localSessions }

    private var summary: JSONObject {
        let servers: [JSONObject] = listings.map { ["id": "\($0.server)", "state": $0.state.rawValue] }
        return ["total": total, "servers": servers, "isSuper": caller.isSuper]
    }

    private func contact(of session: SessionID, _ report: SessionReport?) -> SessionConnection? {
        guard let report, let connection = report.connection else { return nil }
        let (moment, answered) = (context.host.moment, connection.statistics.lastResponse)
        let since = connection.since.milliseconds
        let idle = answered == .start ? moment.wall.milliseconds - since : moment.now.milliseconds(since: answered)
        return SessionConnection(
            session: session, peer: connection.peer, since: since,
            timeoutMilliseconds: Int64(report.timeoutMilliseconds), requests: connection.statistics.received,
            idleMilliseconds: max(0, idle), watches: Int64(connection.watches))
    }

    private func row(of session: SessionID, _ view: AuthorizedTreeView) -> SessionRow? {
        let report = context.server.report(of: session)
        var (server, newest) = (ownID, contact(of: session, report))
        // Use the newest connection, because a server may still list a connection that the client has abandoned.
        for listing in listings {
            guard let other = listing.contacts[session], (other.since ?? 0) > (newest?.since ?? -1) else { continue }
            (server, newest) = (listing.server, other)
        }
        guard report != nil || newest != nil && context.server.options.localSessions else { return nil }
        let isHere = newest != nil && server == ownID
        let nodes = view.tree.ephemerals(of: session, limit: AuthorizedTreeView.rowLimit + 1).compactMap { node in
            view.path(of: node).map { (path: $0, node: node) }
        }
        return SessionRow(
            id: session,
            timeoutMilliseconds: report.map { Int64($0.timeoutMilliseconds) } ?? newest?.timeoutMilliseconds,
            server: newest == nil ? nil : server, isHere: isHere, contact: newest,
            identities: caller.isSuper && isHere ? report?.connection?.identities.publicNames : nil,
            nodes: nodes.sorted { $0.path < $1.path })
    }
}
