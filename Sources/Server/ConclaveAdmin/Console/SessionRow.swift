import ConclaveCore
import ConclaveStorage
import ConclaveTree

/// The details of a session that a caller is allowed to see. Searching and sorting use only these fields, so they
/// cannot leak anything else.
struct SessionRow {
    enum Order: String, CaseIterable { case id, server, client, idle, watches, nodes }

    /// The number of bytes shown of each node's data. In a lock's node, the data identifies the holder.
    private static let previewBytes = 80

    let id: SessionID
    let timeoutMilliseconds: Int64?
    let server: ServerID?
    let isHere: Bool
    let contact: SessionConnection?
    let identities: [String]?
    /// The session's ephemeral nodes, sorted by path. There are at most ``AuthorizedTreeView/rowLimit`` + 1.
    let nodes: [(path: NodePath, node: NodeIndex)]

    func matches(_ pattern: TextPattern, _ view: AuthorizedTreeView) -> Bool {
        let texts = [id.description, contact?.peer ?? ""] + (identities ?? [])
        return texts.contains { pattern.occurs(in: Array($0.utf8.prefix(HTTPLimits.path.value))[...]) }
            || nodes.contains {
                pattern.occurs(in: $0.path.utf8[...]) || pattern.occurs(in: Self.data($0.node, view)[...])
            }
    }

    func key(_ order: Order) -> SortKey {
        let number: Int64? =
            switch order {
            case .id, .client: 0
            case .server: server?.rawValue
            case .idle: contact?.idleMilliseconds
            case .watches: contact?.watches
            case .nodes: Int64(nodes.count)
            }
        let text = order == .client ? contact?.peer ?? "" : ""
        return SortKey(number: number ?? -1, text: Array(text.utf8)[...], id: id.rawValue)
    }

    func object(nodeLimit: Int, _ view: AuthorizedTreeView) -> JSONObject {
        let shown = nodes.prefix(nodeLimit)
        let previews: [JSONObject] = shown.map { Self.preview(of: $0.node, view) }
        return [
            "id": id.description, "timeout": timeoutMilliseconds, "server": server.map { "\($0)" }, "isHere": isHere,
            "peer": contact?.peer, "since": contact?.since, "requests": contact?.requests,
            "idle": contact?.idleMilliseconds, "watches": contact?.watches, "identities": identities,
            "nodes": shown.map { $0.path.text }, "previews": previews, "hasMore": nodes.count > nodeLimit,
        ]
    }

    static func preview(of node: NodeIndex, _ view: AuthorizedTreeView) -> JSONObject {
        ["data": Base64.encode(data(node, view)), "size": view.tree.dataLength(of: node)]
    }

    private static func data(_ node: NodeIndex, _ view: AuthorizedTreeView) -> [UInt8] {
        view.data(of: node, limitBytes: Self.previewBytes) ?? []
    }
}
