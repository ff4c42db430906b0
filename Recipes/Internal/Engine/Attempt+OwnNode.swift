import ConclaveClient
import ConclaveCore

/// Operations on a single ephemeral node at the attempt's path, which other sessions may also try to create.
extension Attempt {
    /// Creates an ephemeral node of this session, replacing any ephemeral node at the path. If the call fails, it
    /// leaves no node of this session behind.
    ///
    /// If two sessions register at one path, the later one wins, and the earlier one finds out through a watch. A
    /// persistent node belongs to another recipe, so it is kept and `nodeExists` is thrown.
    func register(_ data: [UInt8]) async throws(ZooKeeperError) {
        try await client.awaitCleanup(at: path)
        var (rounds, mayExist) = (0, false)
        do throws(ZooKeeperError) {
            while rounds <= RecipeLimits.attempts.value {
                do throws(ZooKeeperError) {
                    if !mayExist, try await makeNode(data) != nil { return }
                    mayExist = false
                    if let stat = try await client.exists(path) {
                        guard stat.isOfSession else {
                            throw ZooKeeperError(
                                .nodeExists, path: path, message: "the node is not ephemeral, and is not replaced")
                        }
                        if try await replaceNode(stat, by: data) { return }
                    }
                    rounds += 1
                } catch {
                    try await recover(from: error)
                    mayExist = true
                }
            }
            throw ZooKeeperError(.nodeExists, path: path, message: "other clients re-created the node repeatedly")
        } catch {
            if !error.isSessionOver { client.removeIfOwned(path) }
            throw error
        }
    }

    /// Creates the ephemeral node and any missing parents. Returns `nil` if the node already exists.
    func makeNode(_ data: [UInt8]) async throws(ZooKeeperError) -> Stat? {
        while true {
            do throws(ZooKeeperError) {
                return try await client.create(path, data, mode: .ephemeral, acl: acl).stat
            } catch {
                if error.code == .nodeExists { return nil }
                guard error.code == .noNode, let parent = NodePath(path).parent else { throw error }
                try await makeParents(parent.text)
            }
        }
    }

    /// Updates the data of the existing node if this session owns it. Otherwise replaces it, in one transaction, with a
    /// node of this session.
    ///
    /// - Returns: `false` if the node has changed since `found` was read.
    func replaceNode(_ found: Stat, by data: [UInt8]) async throws(ZooKeeperError) -> Bool {
        do throws(ZooKeeperError) {
            if found.ephemeralOwner == client.sessionID {
                try await client.setData(at: path, to: data, version: found.version)
            } else {
                try await client.transaction([
                    .delete(path, version: found.version), .create(path, data, mode: .ephemeral, acl: acl),
                ])
            }
            return true
        } catch {
            guard error.code == .badVersion || error.code == .noNode || error.code == .nodeExists else { throw error }
            return false
        }
    }
}
