import ConclaveCore
import ConclaveReplica
import ConclaveTree
import ConclaveWire
import RecipeLayouts

/// Handles the console's routes for recipes. ``ConsoleHandler`` has already checked the caller's access.
struct RecipeHandler {
    /// The routes that write.
    enum Action: String { case revoke, retry, rollback }

    let context: AdminContext
    let caller: AdminCaller

    /// Returns a step function that builds the page incrementally. The function returns `nil` until the page is
    /// complete.
    func page(_ request: HTTPRequest, _ survey: RecipeScan?, mayChange: Bool) throws(HTTPError) -> () -> JSONObject? {
        let subject: RecipePage.Subject
        if request.bytes(of: "path") != nil {
            subject = .one(try Self.path(in: request))
        } else if survey == nil {
            return { ["recipes": [JSONObject](), "isSearching": true] }
        } else {
            let filter = RecipeFilter(kind: request.text(of: "kind"), text: request.bytes(of: "under") ?? [])
            subject = .list(filter, from: NodePath(utf8: request.bytes(of: "from") ?? []))
        }
        var page = RecipePage(
            subject, survey ?? RecipeScan(), begun: context.server.tree.lastProcessed, mayChange: mayChange)
        return { page.advance(AdminAccess(context).view(for: caller), at: context.host.moment.wall) }
    }

    /// Returns the write request that performs `action`.
    func transaction(for action: Action, _ request: HTTPRequest) throws(HTTPError) -> ClientRequest {
        guard let version = try request.number("version") else { throw HTTPError(400, "version is missing") }
        guard let node = RecipeNode(at: try Self.path(in: request), AdminAccess(context).view(for: caller)),
            let stat = node.stat
        else { throw HTTPError(404, "the node has gone, or you may not read it; nothing was written") }
        guard stat.version == version, request.texts(of: "czxid").allSatisfy({ $0 == stat.czxid.description }) else {
            throw HTTPError(409, "another client has changed the node meanwhile; nothing was written")
        }
        switch action {
        case .revoke: return try RecipeWrites.revoking(node)
        case .rollback:
            guard let target = try request.number("to") else { throw HTTPError(400, "the argument 'to' is missing") }
            return try RecipeWrites.rollingBack(node, to: target, in: context.server)
        case .retry:
            let place = try place(in: request)
            let usual: ItemLayout = place == .atTheEnd ? .zooKeeper : .curator
            guard let layout = ItemLayout(rawValue: request.text(of: "layout") ?? usual.rawValue) else {
                throw HTTPError(400, "layout must be zookeeper, curator or kazoo")
            }
            let count = try request.number("count") ?? 1
            return try RecipeWrites.retrying(Int(count), from: node, as: layout, at: place)
        }
    }

    private func place(in request: HTTPRequest) throws(HTTPError) -> ItemPlace {
        switch (request.text(of: "form"), try request.number("priority")) {
        case ("fifo", _): return .atTheEnd
        case ("delay", _): return .due(milliseconds: context.host.moment.wall.milliseconds)
        case ("priority", let priority?): return .priority(priority)
        default: throw HTTPError(400, "form must be fifo, delay, or priority with a priority")
        }
    }

    private static func path(in request: HTTPRequest) throws(HTTPError) -> NodePath {
        let path = NodePath(utf8: request.bytes(of: "path") ?? [])
        if let violation = path.violation { throw HTTPError(400, "invalid path: \(violation)") }
        return path
    }

}
