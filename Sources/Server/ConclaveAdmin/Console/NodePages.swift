import ConclaveCore
import ConclaveReplica
import ConclaveTree
import RecipeLayouts

/// The console's view of a node. Zxids and session ids are sent as strings, because JavaScript numbers cannot hold
/// 64-bit integers.
struct NodePages {
    private static let identityBytes = 1_024
    private static let previewBytes = 80

    let access: AdminAccess
    let caller: AdminCaller
    let mayChange: Bool

    /// Describes a node and one page of its children, in creation order.
    ///
    /// - Parameter slot: The tree slot of the first child on the page.
    func page(_ path: NodePath, from slot: Int?) throws(HTTPError) -> JSONObject {
        let (view, limit) = (access.view(for: caller), AuthorizedTreeView.rowLimit)
        let node = try view.readableNode(at: path)
        let children = view.tree.children(of: node, from: slot.flatMap(view.tree.node(inSlot:)), limit: limit + 1)
        return facts(node, path, view).adding([
            "rows": children.prefix(limit).map { view.row($0, dataBytes: Self.previewBytes) },
            "next": children.dropFirst(limit).first.map { Int($0.rawValue) },
        ])
    }

    /// Returns a step function that eventually describes a node and the children that match the request's search. If
    /// the node does not exist, the search looks for its name below its nearest existing ancestor.
    func search(_ wanted: NodePath, _ request: HTTPRequest) throws(HTTPError) -> () throws(HTTPError) -> JSONObject? {
        var query = try ListQuery<NodeSearch.Order>(request)
        let path = nearest(to: wanted)
        if path != wanted { query.pattern = TextPattern(wanted.name) }
        let isDeep = path != wanted || request.text(of: "scope") == "subtree"
        var search = try NodeSearch(below: path, query, isDeep: isDeep, in: access.view(for: caller))
        return { () throws(HTTPError) -> JSONObject? in
            let view = access.view(for: caller)
            guard let page = try search.advance(in: view) else { return nil }
            let rows = page.nodes.compactMap { node -> JSONObject? in
                let row = view.row(node, dataBytes: Self.previewBytes)
                guard isDeep else { return row }
                return view.tree.path(of: node, limitBytes: HTTPLimits.path.value).map { row.adding(["path": $0.text]) }
            }
            return facts(try view.readableNode(at: path), path, view).adding([
                "rows": rows, "matches": page.matches, "skipped": page.skipped, "after": page.next?.cursor,
                "missing": path == wanted ? nil : wanted.text,
            ])
        }
    }

    /// Returns the node's complete data, without the console's usual size limit.
    func download(_ path: NodePath) throws(HTTPError) -> HTTPResponse {
        let view = access.view(for: caller)
        let data = view.tree.data(of: try view.readableNode(at: path))
        return HTTPResponse(type: "application/octet-stream", body: data ?? [])
    }

    private func nearest(to wanted: NodePath) -> NodePath {
        let tree = access.view(for: caller).tree
        guard wanted.utf8.count <= HTTPLimits.path.value else { return wanted }
        return sequence(first: wanted) { $0.parent }.first { tree.find($0) != nil } ?? .root
    }

    private func facts(_ node: NodeIndex, _ path: NodePath, _ view: AuthorizedTreeView) -> JSONObject {
        let (stat, whole) = (view.tree.stat(of: node), view.tree.acl(of: node))
        let list = Array(whole.prefix(AuthorizedTreeView.rowLimit))
        let acl: [JSONObject] = (view.may(.admin, node) ? list : AccessControl.masked(list)).map {
            [
                "scheme": $0.identity.scheme, "id": String(bytes: $0.identity.id.utf8.prefix(Self.identityBytes)),
                "permissions": $0.permissions.letters,
            ]
        }
        let isCut = whole.count > list.count || list.contains { $0.identity.id.utf8.count > Self.identityBytes }
        let mayDelete = view.tree.parent(of: node).map { view.may(.delete, $0) } ?? false
        return view.row(node, dataBytes: HTTPLimits.data.value).adding([
            "path": path.text, "mzxid": stat.mzxid.description, "acl": acl, "aclCount": whole.count,
            "aclVersion": stat.aversion, "isACLCut": isCut, "recipe": Recipe(at: node, view)?.kind.rawValue,
            "mayWrite": mayChange && view.may(.write, node), "mayDelete": mayChange && mayDelete,
            "mayCreate": mayChange && view.may(.create, node) && stat.ephemeralOwner == .none,
            "mayAdminister": mayChange && view.may(.admin, node),
        ])
    }
}
