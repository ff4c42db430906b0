import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// The nodes of a double barrier, in the layout that Curator and kazoo use.
///
/// ```
/// path                   a container; its version counts the rounds that have ended
/// ├─ 1f0e…-…             ephemeral: a member; its data is its identity
/// └─ ready               persistent: all have entered
/// ```
package struct DoubleBarrierNodes: Hashable, Sendable {
    package let path: String
    /// The name of this member's node, which is a unique id.
    package let member: String

    package init(path: String, member: String) {
        self.path = path
        self.member = member
    }

    package static let readyName = RecipeMarks.readyName
    /// The data of `ready` when a member has left before all members arrived.
    package static let broken = RecipeMarks.broken

    package var ready: String { NodePath.text(of: Self.readyName, below: path) }
    package var own: String { NodePath.text(of: member, below: path) }

    package func node(_ name: String) -> String { NodePath.text(of: name, below: path) }

    /// Returns the names of the children that are members, sorted.
    package static func members(_ children: [String]) -> [String] {
        children.filter { $0 != readyName && $0 != LastingNode.pinName }.sorted()
    }

    /// Filters a listing, dropping non-ephemeral children that belong to other recipes nested below the barrier.
    ///
    /// Members of Conclave, Curator and kazoo are recognised by their names, so only other names cost a request.
    static func withoutForeignNodes(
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

    /// Checks that `ready` is valid: it marks the barrier as broken, or a member older than it is still present. A
    /// stale `ready`, such as a failed round leaves behind, is deleted.
    ///
    /// - Parameter found: the `Stat` of `ready` as the caller read it.
    /// - Returns: `false` if that `ready` node is gone, so that the caller has to check again.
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
            // Another member has ended the round.
        }
        return false
    }

    /// Deletes the given nodes, which include `ready`, and increments the parent's version, so that a delayed request
    /// cannot affect the next round.
    ///
    /// - Throws: `badVersion` if the parent has been written since it was listed.
    func remove(_ nodes: [String], endingRoundOf parent: Stat, _ client: ZooKeeperClient) async throws(ZooKeeperError) {
        let deletions = nodes.map { WriteOperation.delete($0) }
        // Write the parent only if it is empty, so that data stored there is not overwritten.
        if parent.dataLength == 0 {
            do throws(ZooKeeperError) {
                try await client.transaction(deletions + [.setData(path, [], version: parent.version)])
                return
            } catch let error where error.code == .noAuth && error.path == path {
                // Without permission to write the parent, delete the nodes without incrementing its version.
            }
        }
        try await client.transaction(deletions)
    }

    /// Starts deleting the member's node, and then `ready` if no member of its round remains. Other libraries would
    /// trust a stale `ready`.
    ///
    /// - Parameter error: why the member leaves. After a definite failure other than a timeout, `ready` is left for the
    ///   next member to check.
    @discardableResult
    func withdraw(with client: ZooKeeperClient, after error: ZooKeeperError? = nil) -> Task<Void, Never> {
        let isRefused = error.map { !$0.isOutcomeUnknown && $0.code != .deadlineExceeded } ?? false
        return client.cleanUp(at: path, to: "withdraw from the barrier") { client throws(ZooKeeperError) in
            try await client.deleteIfPresent(own)
            guard !isRefused, let found = try await client.exists(ready) else { return }
            _ = try await confirm(found, client)
        }
    }
}
