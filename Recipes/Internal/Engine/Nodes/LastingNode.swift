import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Synchronization

/// Prevents the servers from deleting, as an empty container, a node whose data or version is a recipe's state.
///
/// A lock at `/billing/lock` creates `/billing` as a container, as Curator does, so that locks leave nothing behind.
/// The servers delete a container once its last child is gone, whatever its data, and a `Stat` does not distinguish a
/// container from a persistent node. So before a recipe acknowledges state in a possible container, it gives the node a
/// persistent child, the *pin*.
///
/// A node that has never had a child gets no pin, unless it is empty and has never been written. Such a node may be a
/// container whose first child is about to be created.
struct LastingNode: Sendable {
    static let pinName = RecipeMarks.pinName

    private let client: ZooKeeperClient
    private let path: String
    private let acl: [ACL]

    init(_ client: ZooKeeperClient, at path: String, acl: [ACL]) {
        self.client = client
        self.path = path
        self.acl = acl
    }

    /// Whether the node is the root of the whole tree, which is never deleted. The root of a chroot is an ordinary
    /// node.
    var isRoot: Bool { path == "/" && client.chroot == "/" }

    /// Pins the node if `stat` shows that it may be a container.
    ///
    /// - Throws: `noNode` if the node is gone, or `noAuth` if it has never had data and the pin cannot be created.
    /// - Cost: one or two requests for a node that may be a container, once in a session.
    func keep(_ stat: Stat) async throws(ZooKeeperError) {
        let known = client.locals[KnownNodes.self].lasting
        guard known[path] != .stays(stat.czxid) else { return }
        if stat.isOfSession || stat.version == 0 && stat.dataLength > 0 {
            // Containers are created empty and are not ephemeral, so this node is not one.
            known[path] = .stays(stat.czxid)
        } else if stat.cversion == 0, stat.version != 0 {
            known[path] = .childless(stat.czxid)
        } else {
            do throws(ZooKeeperError) {
                try await pin()
            } catch let error where error.code == .noAuth && !stat.isOnlyParent {
                // A client may be allowed to write the value but not to create children. Such a node was created by an
                // operator or pinned by its first writer, so the error is ignored.
            }
            // Before the pin existed, the container may have been deleted and replaced by a node with another client's
            // first value. That node also has version 0, so compare the creation zxids.
            if stat.version == 0, try await client.exists(path)?.czxid != stat.czxid {
                throw ZooKeeperError(.noNode, path: path)
            }
            known[path] = .stays(stat.czxid)
        }
    }

    /// Creates the pin without checking whether the node needs it. Throws `noNode` if the node is gone.
    func pin() async throws(ZooKeeperError) {
        guard !isRoot else { return }
        do {
            try await client.create(NodePath.text(of: Self.pinName, below: path), [], acl: acl)
        } catch let error where error.code == .nodeExists {
            // The pin already exists.
        } catch let error where error.code == .noAuth {
            throw ZooKeeperError(
                .noAuth, path: path,
                message:
                    "the node may be a container, and its child \(Self.pinName), which would keep it, cannot be created"
            )
        }
    }

    /// Creates the node and any missing parents as persistent nodes.
    func create(_ bytes: [UInt8]) async throws(ZooKeeperError) -> Stat {
        let stat = try await Parents.around(path, with: client, acl: acl) { () async throws(ZooKeeperError) in
            try await client.create(path, bytes, acl: acl).stat
        }
        client.locals[KnownNodes.self].lasting[path] = .stays(stat.czxid)
        return stat
    }

    /// Writes the node at the expected version, and pins it if necessary. Throws `noNode` if the node does not exist.
    ///
    /// - Cost: one request, and one more the first time in a session.
    func write(_ bytes: [UInt8], version: Int32) async throws(ZooKeeperError) -> Stat {
        // The caller may have read `version` from a server that is ahead of this one, so sync before reporting
        // `noNode`.
        if try await !prepare(version: version) {
            try await client.sync(path)
            guard try await prepare(version: version) else { throw ZooKeeperError(.noNode, path: path) }
        }
        return try await set(bytes, version: version)
    }

    /// Writes the node at any version, or creates it if it is missing.
    func put(_ bytes: [UInt8]) async throws(ZooKeeperError) -> Stat {
        while true {
            do throws(ZooKeeperError) {
                if try await prepare(version: nil) { return try await set(bytes, version: nil) }
            } catch let error where error.code == .noNode {
                client.locals[KnownNodes.self].lasting[path] = nil
            }
            do {
                return try await create(bytes)
            } catch let error where error.code == .nodeExists {
                continue
            }
        }
    }

    /// Pins the node, if necessary, before a write hides that it was created empty. Returns whether the node exists.
    private func prepare(version: Int32?) async throws(ZooKeeperError) -> Bool {
        guard client.locals[KnownNodes.self].lasting[path] == nil else { return true }
        guard let stat = try await client.exists(path) else { return false }
        if version ?? stat.version == stat.version { try await keep(stat) }
        return true
    }

    private func set(_ bytes: [UInt8], version: Int32?) async throws(ZooKeeperError) -> Stat {
        let known = client.locals[KnownNodes.self].lasting
        let seen = known[path]?.creation
        let stat = try await client.setData(at: path, to: bytes, version: version)
        do throws(ZooKeeperError) {
            if stat.czxid != seen, stat.version == 1, !stat.isOfSession {
                // This is the first write to a node that has not been checked, so it may be an unpinned container.
                do throws(ZooKeeperError) {
                    try await pin()
                } catch let error where error.code == .noAuth {
                    // A client may be allowed to write the value but not to create children; see `keep`.
                }
                known[path] = .stays(stat.czxid)
            } else {
                try await keep(stat)
            }
        } catch {
            guard error.code != .noNode, !error.isOutcomeUnknown, !error.isSessionOver else {
                throw error.afterWrite()
            }
            throw ZooKeeperError(
                .connectionLoss, path: path,
                message: "the value was written, but may be deleted with its container: \(error.message)",
                underlying: error
            ).afterWrite()
        }
        return stat
    }
}

extension Stat {
    /// Whether the node has only been a parent so far: it has had children, and never any data.
    var isOnlyParent: Bool { version == 0 && dataLength == 0 && cversion != 0 }
}
