import ConclaveClient
import ConclaveCore

/// An ephemeral node at the attempt's path, which other sessions may want too: its owner tells whose it is.
extension Attempt {
    /// Puts a node of this session in the place of whatever is there. If it does not come to that, none is left.
    ///
    /// Of two sessions that register at one path the later one has it; the earlier one finds that out by a watch. A
    /// persistent node is another recipe's: it stays, and `nodeExists` is thrown.
    func register(_ data: [UInt8]) async throws(ZooKeeperError) {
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
            if !error.isSessionOver { client.cleaner.disown(path) }
            throw error
        }
    }

    /// Makes the node, and what is missing above it; `nil` if there is one.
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

    /// Writes to the node that was found if it is this session's, which may have had something else to say; else puts one
    /// of this session in its place, in one transaction.
    ///
    /// - Returns: `false` if the node has changed since.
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
