import ConclaveCore
import ConclaveTree

/// A tree as somebody with certain identities may see it.
///
/// It shares the tree's memory. If it is kept while the server applies a transaction, the server copies what it changes.
final class AuthorizedTreeView {
    let tree: DataTree
    private let identities: [Identity]?
    /// By the keys of lists: a list may be long, and many nodes have the same.
    private var readable: [Int64: Bool] = [:]

    /// - Parameter identities: `nil` if no list counts.
    init(_ tree: DataTree, identities: [Identity]?) {
        self.tree = tree
        self.identities = identities
    }

    func may(_ permission: Permissions, _ node: NodeIndex) -> Bool {
        identities.map { AccessControl.isAllowed(permission, by: tree.acl(of: node), identities: $0) } ?? true
    }

    func mayRead(_ node: NodeIndex) -> Bool {
        let key = tree.aclKey(of: node)
        if identities == nil || key == -1 { return true }
        if let known = readable[key] { return known }
        let isAllowed = may(.read, node)
        readable[key] = isAllowed
        return isAllowed
    }

    /// Whether a client could walk down to the node from the root, and read it. Only such paths are listed.
    func mayFind(_ node: NodeIndex) -> Bool {
        identities == nil || sequence(first: node) { self.tree.parent(of: $0) }.allSatisfy(mayRead)
    }

    /// The node at a path, if it may be listed.
    func find(_ path: NodePath) -> NodeIndex? {
        guard path.utf8.count <= HTTPLimits.path.value, let node = tree.find(path), mayFind(node) else { return nil }
        return node
    }

    /// The node at a path that the caller knows: as for a client, only its own ACL counts.
    func readableNode(at path: NodePath) throws(HTTPError) -> NodeIndex {
        guard let node = tree.find(path) else { throw HTTPError(404, "there is no such node") }
        guard mayRead(node) else { throw HTTPError(403, "this node's ACL does not let you read it") }
        return node
    }

    /// The path of a node, if it may be listed.
    func path(of node: NodeIndex) -> NodePath? {
        tree.path(of: node, limitBytes: HTTPLimits.path.value).flatMap { mayFind(node) ? $0 : nil }
    }

    /// For a path that may have no node, the nearest node above it decides.
    func mayList(_ path: NodePath) -> Bool {
        guard path.utf8.count <= HTTPLimits.path.value else { return false }
        for place in sequence(first: path, next: { $0.parent }) {
            if let node = tree.find(place) { return mayFind(node) }
        }
        return false
    }

    /// `nil` for a node that may not be read.
    func stat(of node: NodeIndex) -> Stat? { mayRead(node) ? tree.stat(of: node) : nil }

    /// `nil` for a node that may not be read.
    func data(of node: NodeIndex, limitBytes: Int) -> [UInt8]? {
        mayRead(node) ? tree.data(of: node, limitBytes: limitBytes) : nil
    }
}
