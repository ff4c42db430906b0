import ConclaveCore
import RecipeLayouts

/// Adds to the sessions of one response what their ephemeral nodes reveal: the client's name, and what it holds or
/// waits for.
///
/// Each step examines one node. The roles below a parent are read only once, which bounds the cost for many waiters of
/// one lock, and never shows two holders of a lock that changes hands between steps.
struct SessionDescriber {
    /// The number of Unicode scalars that are shown of a client's name.
    static let nameLimit = 80

    private struct Progress {
        let session: SessionID
        let fields: JSONObject
        var remaining: ArraySlice<NodePath>
        var hasMore: Bool
        var name: String?
        var owned: [RecipeRoles.Role?: [JSONObject]] = [:]
    }

    /// The finished descriptions, in the order in which they were begun.
    private(set) var sessions: [JSONObject] = []
    private let nodeLimit: Int
    private var rolesByParent: [NodePath: RecipeRoles?] = [:]
    private var current: Progress?

    /// - Parameter nodeLimit: How many of a session's nodes are listed for each role, so that many held locks cannot
    ///   hide the one that the session waits for.
    init(nodeLimit: Int) { self.nodeLimit = nodeLimit }

    /// Begins to describe a session. Call ``advance(_:)`` until it returns `false` before you begin another.
    mutating func begin(_ row: SessionRow, _ view: AuthorizedTreeView) {
        let paths = row.nodes.map(\.path).prefix(AuthorizedTreeView.rowLimit)
        current = Progress(
            session: row.id, fields: row.object(nodeLimit: nodeLimit, view), remaining: paths,
            hasMore: row.nodes.count > paths.count)
    }

    /// Performs one step. Returns `false` if there was nothing left to do.
    mutating func advance(_ view: AuthorizedTreeView) -> Bool {
        guard var progress = current.take() else { return false }
        if let path = progress.remaining.popFirst() {
            addNode(at: path, to: &progress, view)
            current = progress
        } else {
            let order: [RecipeRoles.Role?] = RecipeRoles.Role.allCases + [nil]
            let owned: [JSONObject] = order.flatMap { progress.owned[$0] ?? [] }
            sessions.append(
                progress.fields.adding(["name": progress.name, "owned": owned, "ownsMore": progress.hasMore]))
        }
        return true
    }

    private mutating func addNode(at path: NodePath, to progress: inout Progress, _ view: AuthorizedTreeView) {
        // Since the session's nodes were listed, this one may have been deleted, replaced or closed to the caller.
        guard let node = RecipeNode(at: path, view), node.session == progress.session, let parent = node.parent,
            let parentPath = path.parent
        else { return }
        let roles = rolesByParent[parentPath] ?? RecipeRoles(below: parent)
        rolesByParent.updateValue(roles, forKey: parentPath)
        guard roles?.covers(node) != false else { return }
        progress.name = progress.name ?? roles?.clientName(in: node).map(Self.shortened)
        let role = roles?.role(of: node)
        guard progress.owned[role, default: []].count < nodeLimit else { return progress.hasMore = true }
        var entry = SessionRow.preview(of: node.index, view).adding(["path": path.text])
        if let role, let recipe = roles?.recipe {
            entry.add([
                "role": role.rawValue, "kind": recipe.kind.rawValue, "recipe": recipe.path.text,
                "isShared": SequentialName(node.name)?.isShared == true,
            ])
        }
        progress.owned[role, default: []].append(entry)
    }

    private static func shortened(_ name: String) -> String {
        name.unicodeScalars.count > nameLimit ? String(name.unicodeScalars.prefix(nameLimit)) + "…" : name
    }
}
