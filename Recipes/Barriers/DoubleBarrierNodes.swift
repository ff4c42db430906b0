import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// The nodes of a double barrier, those of Curator and kazoo.
///
/// ```
/// path                   a container; its version counts the rounds that have ended
/// ├─ 1f0e…-…             ephemeral: a member; its data is its identity
/// └─ ready               persistent: all have entered
/// ```
package struct DoubleBarrierNodes: Hashable, Sendable {
    package let path: String
    /// The name of the own node: an id.
    package let member: String

    package init(path: String, member: String) {
        self.path = path
        self.member = member
    }

    package static let readyName = RecipeMarks.readyName
    /// What `ready` says when a member has gone before all were there.
    package static let broken = RecipeMarks.broken

    package var ready: String { NodePath.text(of: Self.readyName, below: path) }
    package var own: String { NodePath.text(of: member, below: path) }

    package func node(_ name: String) -> String { NodePath.text(of: name, below: path) }

    /// The members among the children, in order.
    package static func members(_ children: [String]) -> [String] {
        children.filter { $0 != readyName && $0 != LastingNode.pinName }.sorted()
    }

    /// A listing without the children that belong to no session: they are those of other recipes below the barrier.
    ///
    /// Members of Curator, of kazoo and ours are known by their names. Only other names cost a request.
    static func withoutStrangers(
        _ children: Children, of path: String, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> Children {
        let unknown = members(children.names).filter { !isID($0) }
        guard !unknown.isEmpty else { return children }
        let nodes = try await client.dataOfMany(unknown.map { NodePath.text(of: $0, below: path) })
        let foreignNodes = Set(names: zip(unknown, nodes).filter { $0.1?.stat.isOfSession != true }.map { $0.0 })
        return Children(names: children.names.filter { !foreignNodes.contains($0) }, stat: children.stat)
    }

    /// Whether a name begins with a UUID, with or without its dashes.
    private static func isID(_ name: String) -> Bool {
        let digits = name.prefix(36).filter { $0 != "-" }.prefix(32)
        return digits.count == 32 && digits.allSatisfy(\.isHexDigit)
    }

    /// Whether `ready` holds: it says that the barrier is broken, or a member is there for whom it was made. If all those have
    /// gone without removing it, as after a round that failed, it is removed.
    ///
    /// - Parameter found: the facts of `ready`.
    /// - Returns: `false` if it has to be looked for again.
    func confirm(_ found: Stat, _ client: ZooKeeperClient) async throws(ZooKeeperError) -> Bool {
        do throws(ZooKeeperError) {
            let children = try await client.children(of: path)
            let members = try await client.dataOfMany(Self.members(children.names).map(node))
            let sign = try await client.data(at: ready)
            guard sign.stat.czxid == found.czxid else { return false }
            let isInUse = members.contains { $0.map { $0.stat.isOfSession && $0.stat.czxid < found.czxid } == true }
            if isInUse || sign.bytes == Self.broken { return true }
            try await remove([ready], endingRoundOf: children.stat, client)
        } catch let error where error.code == .noNode || error.code == .badVersion {
            // Somebody else has ended the round.
        }
        return false
    }

    /// Removes `ready` among other nodes and counts the round, so that a request that comes late does not reach the next one.
    ///
    /// - Throws: `badVersion` if the parent has been written since it was listed.
    func remove(_ nodes: [String], endingRoundOf parent: Stat, _ client: ZooKeeperClient) async throws(ZooKeeperError) {
        let deletions = nodes.map { WriteOperation.delete($0) }
        // What somebody keeps in the parent stays.
        if parent.dataLength == 0 {
            do throws(ZooKeeperError) {
                try await client.transaction(deletions + [.setData(path, [], version: parent.version)])
                return
            } catch let error where error.code == .noAuth && error.path == path {
                // Whoever may not write the parent cannot count the round.
            }
        }
        try await client.transaction(deletions)
    }
}
