import ConclaveClient
import ConclaveCore

/// The requests that remove the nodes of a hold.
struct HoldRemoval {
    /// How a node is told from those of later holds.
    enum Rule: Hashable, Sendable {
        /// Its name is used only once, so the name is enough.
        case byName
        /// Its name is shared by all holders: only while the parent has this version.
        case underVersion(Int32)
    }

    let nodes: [HeldNode]
    let rule: Rule
    /// The transaction that made the first node.
    let token: FencingToken
    /// Goes in the same transaction.
    let marker: String?

    /// All at once, so that nobody sees a part of them free; one by one if somebody has removed one.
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
            // A later holder has written to the parent, or somebody who is none. The parent first: if the node is still
            // this hold's afterwards, the version is no later holder's.
            guard let parent = try await client.exists(node.parent), let own = try await client.exists(node.path),
                FencingToken(own.czxid) == token
            else { return false }
            version = parent.version
        }
        throw ZooKeeperError(.badVersion, path: node.parent, message: "another client changed the node repeatedly")
    }
}
