import ConclaveClient
import ConclaveCore

/// Deletes the nodes of a hold. It is safe to run again after a lost reply.
struct HoldRemoval {
    /// How the removal avoids deleting the node of a later hold.
    enum Rule: Hashable, Sendable {
        /// The node's name is never reused, so a delete by name is safe.
        case byName
        /// All holders use one name, as in a first-come lock, so the delete requires the parent to have this version.
        case underVersion(Int32)
    }

    let nodes: [HeldNode]
    let rule: Rule
    /// The hold's fencing token, which identifies the transaction that created the first node.
    let token: FencingToken
    /// The path of the lock delay's marker, if it is to be deleted together with the nodes.
    let marker: String?

    /// Deletes all nodes atomically, so that no client sees a partial release. If one node is already missing, the
    /// others are deleted one by one.
    ///
    /// - Returns: whether all of the hold's nodes were still there.
    func run(_ client: ZooKeeperClient) async throws(ZooKeeperError) -> Bool {
        if case .underVersion(let version) = rule { return try await run(under: version, client) }
        let paths = nodes.map(\.path) + (marker.map { [$0] } ?? [])
        do throws(ZooKeeperError) {
            if paths.count == 1 {
                try await client.delete(paths[0])
            } else {
                try await client.transaction(paths.map { .delete($0) })
            }
            return true
        } catch let error where error.code == .noNode {
            guard paths.count > 1 else { return false }
            for path in paths.reversed() { try await client.deleteIfPresent(path) }
            return marker != nil && error.path == marker
        }
    }

    private func run(under known: Int32, _ client: ZooKeeperClient) async throws(ZooKeeperError) -> Bool {
        let node = nodes[0]
        var version = known
        for _ in 0..<RecipeLimits.attempts.value {
            do throws(ZooKeeperError) {
                try await client.transaction([.check(node.parent, version: version), .delete(node.path)])
                return true
            } catch {
                if error.code == .noNode { return false }
                guard error.code == .badVersion else { throw error }
            }
            // A later holder or an unrelated client has written the parent. Read the parent before the node: if the
            // node still belongs to this hold afterwards, the version that was read cannot be a later holder's.
            guard let parent = try await client.exists(node.parent), let own = try await client.exists(node.path),
                FencingToken(own.czxid) == token
            else { return false }
            version = parent.version
        }
        throw ZooKeeperError(.badVersion, path: node.parent, message: "another client changed the node repeatedly")
    }
}
