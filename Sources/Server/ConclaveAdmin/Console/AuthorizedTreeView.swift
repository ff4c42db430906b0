import ConclaveCore
import ConclaveTree

/// A view of the data tree that applies the ACLs for a caller's identities.
///
/// The view shares the tree's storage. Keeping it alive while the server applies a transaction causes a copy-on-write.
final class AuthorizedTreeView {
    let tree: DataTree
    private let identities: [Identity]?
    /// Caches read permission by ACL key, because an ACL may be long and many nodes share the same one.
    private var readable: [Int64: Bool] = [:]

    /// - Parameter identities: The caller's identities, or `nil` to skip all ACL checks.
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

    /// Returns the node at a path that the caller supplied. As for a client's read, only the node's own ACL is checked,
    /// not the ACLs of its ancestors.
    func readableNode(at path: NodePath) throws(HTTPError) -> NodeIndex {
        guard let node = tree.find(path) else { throw HTTPError(404, "there is no such node") }
        guard mayRead(node) else { throw HTTPError(403, "this node's ACL does not let you read it") }
        return node
    }

    /// The path of a node, if it may be listed.
    func path(of node: NodeIndex) -> NodePath? {
        tree.path(of: node, limitBytes: HTTPLimits.path.value).flatMap { mayFind(node) ? $0 : nil }
    }

    /// Returns whether `path` may appear in a listing. If no node exists there, its nearest existing ancestor decides.
    func mayList(_ path: NodePath) -> Bool {
        guard path.utf8.count <= HTTPLimits.path.value else { return false }
        for place in sequence(first: path, next: { $0.parent }) {
            if let node = tree.find(place) { return mayFind(node) }
        }
        return false
    }

    /// Returns the node's stat, or `nil` if the caller may not read the node.
    func stat(of node: NodeIndex) -> Stat? { mayRead(node) ? tree.stat(of: node) : nil }

    /// Returns up to `limitBytes` of the node's data, or `nil` if the caller may not read the node.
    func data(of node: NodeIndex, limitBytes: Int) -> [UInt8]? {
        mayRead(node) ? tree.data(of: node, limitBytes: limitBytes) : nil
    }
}
