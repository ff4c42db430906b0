import ConclaveClient
import ConclaveCore

/// Manages the parent node of a first-come lock. Each acquisition (a *claim*) overwrites the parent's data, so the
/// parent must not store another recipe's value.
struct FirstComeParent {
    /// The state of the parent when this session last saw it.
    struct CachedState: Sendable {
        /// A data version at which the parent held only the lock's data. A claim at this version overwrites no user's
        /// value.
        var version: Int32
        /// The number of creations and deletions of children other than the lock node, as of the last check.
        var otherChanges: Int32
    }

    private final class Cache: SessionLocal {
        let states = KnownNodes.Table<CachedState>()
    }

    /// The parent's data until the first claim. Creating it with data shows other clients that it is not a container.
    private static let firstData = Array("first-come lock".utf8)

    let attempt: Attempt

    private var client: ZooKeeperClient { attempt.client }
    private var path: String { attempt.path }
    private var cache: KnownNodes.Table<CachedState> { client.locals[Cache.self].states }

    /// Returns the parent's version for the next claim, from the cache or else by reading or creating the parent.
    func version() async throws(ZooKeeperError) -> Int32 {
        if let cached = cache[path] { return cached.version }
        return try await read()
    }

    /// Reads and caches the parent's version, creating the parent if it is missing.
    ///
    /// - Throws: `badArguments` if the parent stores another recipe's value.
    @discardableResult
    func read() async throws(ZooKeeperError) -> Int32 {
        let lasting = LastingNode(client, at: path, acl: attempt.acl)
        for _ in 0..<RecipeLimits.attempts.value {
            do throws(ZooKeeperError) {
                // The version distinguishes holds, so the parent must never be deleted as a container and restart at 0.
                let stat: Stat
                if let node = try await client.dataIfPresent(at: path) {
                    try refuseValue(in: node)
                    if node.stat.version == 0 { try await lasting.keep(node.stat) }
                    stat = node.stat
                } else {
                    stat = try await lasting.create(Self.firstData)
                }
                cache[path] = CachedState(version: stat.version, otherChanges: cache[path]?.otherChanges ?? 0)
                return stat.version
            } catch let error where error.code == .nodeExists || error.code == .noNode {
                // Another client created the parent first, or the servers deleted it as an empty container. Try again.
            }
        }
        throw ZooKeeperError(.noNode, path: path, message: "the node was deleted repeatedly")
    }

    private func refuseValue(in node: NodeData) throws(ZooKeeperError) {
        let isClaim = AttemptID.isText(node.bytes) && node.stat.cversion != 0
        guard !node.bytes.isEmpty, node.bytes != Self.firstData, !isClaim else { return }
        throw ZooKeeperError(
            .badArguments, path: path,
            message: "the node holds a configuration, a counter or ids, which a first-come lock would overwrite; "
                + "use another path")
    }

    /// Caches the parent's version after a claim. If other children were created or deleted, it checks them and pins
    /// the parent.
    ///
    /// - Throws: `badArguments` if a fair lock or election is in use at the path.
    func claimed(_ stat: Stat) async throws(ZooKeeperError) {
        // Each claim writes the parent once and creates one child, and all earlier lock nodes have been deleted. So
        // claims account for `2 * version - 1` changes of the children.
        var changes = stat.cversion &- (2 &* stat.version &- 1)
        if changes != cache[path]?.otherChanges ?? 0 {
            let names = try await client.children(of: path).names
            if names.contains(where: { ForeignNodes.hasStandardName($0) && ContenderName($0) != nil }) {
                throw FirstComeLock.mixedOrders(at: path)
            }
            let lasting = LastingNode(client, at: path, acl: attempt.acl)
            if !names.contains(LastingNode.pinName), !lasting.isRoot {
                try await lasting.pin()
                changes &+= 1
            }
        }
        cache[path] = CachedState(version: stat.version, otherChanges: changes)
    }
}
