import ConclaveClient
import ConclaveCore

/// The node above that of a first-come lock. Each claim writes to it, so it must be no other recipe's.
struct FirstComeParent {
    /// What a session has last seen of it.
    struct Sight: Sendable {
        /// At this version its data was the lock's own: a claim under it overwrites nobody's value.
        var version: Int32
        /// How many children, other than the lock's node, had been made and removed when they were last looked at.
        var otherChanges: Int32
    }

    /// Its data until the first claim: a node that is made with data is no container.
    private static let firstData = Array("first-come lock".utf8)

    let attempt: Attempt

    private var client: ZooKeeperClient { attempt.client }
    private var path: String { attempt.path }
    private var sights: KnownNodes.Table<Sight> { client.locals[KnownNodes.self].firstCome }

    /// The version under which to claim: as it was last seen, else as it is. Makes the node if there is none.
    func version() async throws(ZooKeeperError) -> Int32 {
        if let sight = sights[path] { return sight.version }
        return try await read()
    }

    /// Reads the version anew.
    ///
    /// - Throws: `badArguments` if the node holds a value.
    @discardableResult
    func read() async throws(ZooKeeperError) -> Int32 {
        let lasting = LastingNode(client, at: path, acl: attempt.acl)
        for _ in 0..<RecipeLimits.attempts.value {
            do throws(ZooKeeperError) {
                // Its version must never start anew.
                let stat: Stat
                if let node = try await client.dataIfPresent(at: path) {
                    try refuseValue(in: node)
                    if node.stat.version == 0 { try await lasting.keep(node.stat) }
                    stat = node.stat
                } else {
                    stat = try await lasting.create(Self.firstData)
                }
                sights[path] = Sight(version: stat.version, otherChanges: sights[path]?.otherChanges ?? 0)
                return stat.version
            } catch let error where error.code == .nodeExists || error.code == .noNode {
                // Somebody else has made it, or a container has gone.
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

    /// Takes the facts that a claim has left. If other children have come or gone, it looks at them.
    ///
    /// - Throws: `badArguments` if a fair lock or election is in use at the path.
    func claimed(_ stat: Stat) async throws(ZooKeeperError) {
        // Each claim writes once and makes a child; each before it has been removed.
        var changes = stat.cversion &- (2 &* stat.version &- 1)
        if changes != sights[path]?.otherChanges ?? 0 {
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
        sights[path] = Sight(version: stat.version, otherChanges: changes)
    }
}
