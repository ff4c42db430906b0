import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Synchronization

/// Keeps a node whose data or version is a recipe's state from being removed as a container.
///
/// A lock at `/billing/lock` makes `/billing` a container, as Curator does, so that locks leave nothing behind. The servers
/// remove a container that has had children and has none, whatever its data is, and no `Stat` tells it from a persistent node.
/// So whoever keeps state in a node that may be one gives it a persistent child, the *pin*, before that state is acknowledged.
///
/// Nodes that have never had a child get no pin, unless they are empty and were never written: then they may be containers
/// whose first child is on its way.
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

    /// Whether it is the root of the whole tree, which stays. That of a chroot is a node like others.
    var isRoot: Bool { path == "/" && client.chroot == "/" }

    /// Sees to it that the node with these facts stays.
    ///
    /// - Throws: `noNode` if it has gone; `noAuth` if it is only a parent so far and the pin cannot be made.
    /// - Cost: one or two requests for a node that may be a container, once in a session.
    func keep(_ stat: Stat) async throws(ZooKeeperError) {
        let known = client.locals[KnownNodes.self].lasting
        guard known[path] != .stays(stat.czxid) else { return }
        if stat.isOfSession || stat.version == 0 && stat.dataLength > 0 {
            // Containers are made empty.
            known[path] = .stays(stat.czxid)
        } else if stat.cversion == 0, stat.version != 0 {
            known[path] = .childless(stat.czxid)
        } else {
            do throws(ZooKeeperError) {
                try await pin()
            } catch let error where error.code == .noAuth && !stat.isOnlyParent {
                // Whoever may write a value need not be allowed to make children. Such a node is an operator's, or its first
                // writer has pinned it.
            }
            // Until it was pinned it could give way to a node with somebody's first value, which has version 0 too.
            if stat.version == 0, try await client.exists(path)?.czxid != stat.czxid {
                throw ZooKeeperError(.noNode, path: path)
            }
            known[path] = .stays(stat.czxid)
        }
    }

    /// Makes the pin, whatever the node is; throws `noNode` if that has gone.
    func pin() async throws(ZooKeeperError) {
        guard !isRoot else { return }
        do {
            try await client.create(NodePath.text(of: Self.pinName, below: path), [], acl: acl)
        } catch let error where error.code == .nodeExists {
            // Somebody else has made it.
        } catch let error where error.code == .noAuth {
            throw ZooKeeperError(
                .noAuth, path: path,
                message:
                    "the node may be a container, and its child \(Self.pinName), which would keep it, cannot be created"
            )
        }
    }

    /// Makes the node, persistent, and what is missing above it.
    func create(_ bytes: [UInt8]) async throws(ZooKeeperError) -> Stat {
        let stat = try await Parents.around(path, with: client, acl: acl) { () async throws(ZooKeeperError) in
            try await client.create(path, bytes, acl: acl).stat
        }
        client.locals[KnownNodes.self].lasting[path] = .stays(stat.czxid)
        return stat
    }

    /// Writes to the node, so that it stays; throws `noNode` if there is none.
    ///
    /// - Cost: one request, and one more the first time in a session.
    func write(_ bytes: [UInt8], version: Int32) async throws(ZooKeeperError) -> Stat {
        // The version may come from a server that is further on than this session's.
        if try await !prepare(version: version) {
            try await client.sync(path)
            guard try await prepare(version: version) else { throw ZooKeeperError(.noNode, path: path) }
        }
        return try await set(bytes, version: version)
    }

    /// Writes to the node, or makes it.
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

    /// Looks at the node, for after a write nothing would tell that it was empty; returns whether there is one.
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
                // Another node than the one that was looked at, and nobody has looked at this one.
                do throws(ZooKeeperError) {
                    try await pin()
                } catch let error where error.code == .noAuth {
                    // As in `keep`.
                }
                known[path] = .stays(stat.czxid)
            } else {
                try await keep(stat)
            }
        } catch {
            guard error.code != .noNode, !error.isOutcomeUnknown, !error.isSessionOver else { throw error }
            throw ZooKeeperError(
                .connectionLoss, path: path,
                message: "the value was written, but may be deleted with its container: \(error.message)",
                underlying: error)
        }
        return stat
    }
}

extension Stat {
    /// Whether the node has only been a parent so far: it has had children, and never any data.
    var isOnlyParent: Bool { version == 0 && dataLength == 0 && cversion != 0 }
}
