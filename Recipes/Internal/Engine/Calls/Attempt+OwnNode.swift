import ConclaveClient
import ConclaveCore

/// Operations on a single ephemeral node at the attempt's path, which other sessions may also try to create.
extension Attempt {
    /// What to do about a node that is in the way.
    enum Resolution {
        case wait
        /// Replace the node in one transaction, or only its data if this session owns it.
        case replace
        /// Throw `nodeExists` with this message.
        case refuse(String)

        /// Lets the later of two sessions win. A persistent node belongs to another recipe.
        static func laterWins(_ found: Stat) -> Resolution {
            found.isOfSession ? .replace : .refuse("the node is not ephemeral, and is not replaced")
        }
    }

    /// Creates an ephemeral node of this session, and returns the zxid of its creation. If the call fails, it leaves no
    /// node behind.
    ///
    /// The name does not identify the attempt. An existing node counts as this attempt's only if the attempt may have
    /// created one, this session owns the node, and the node is newer than the last zxid seen before the attempt.
    ///
    /// - Parameter makesAncestors: if this is `false`, only the parent is created, and `noNode` is thrown without a
    ///   grandparent.
    @discardableResult
    func claim(
        _ data: [UInt8], makesAncestors: Bool = true,
        resolving resolve: (Stat) async throws(ZooKeeperError) -> Resolution
    ) async throws(ZooKeeperError) -> Zxid {
        try await client.awaitCleanup(at: path)
        let seen = client.lastZxidSeen
        var (write, rounds) = (UnconfirmedWrite(), 0)
        do throws(ZooKeeperError) {
            return try await until(despite: [.noWatcher]) { () throws(ZooKeeperError) in
                guard rounds <= RecipeLimits.attempts.value else {
                    throw ZooKeeperError(
                        .nodeExists, path: path, message: "other clients re-created the node repeatedly")
                }
                if !write.mayHaveArrived, let made = try await makeNode(data, makesAncestors, &write) { return made }
                let found = try await client.exists(path)
                let isOwn = found?.ephemeralOwner == client.sessionID
                let own = try await write.find { () throws(ZooKeeperError) in
                    found.flatMap { isOwn && $0.czxid > seen ? $0.czxid : nil }
                }
                if let own { return own }
                guard let found else {
                    rounds += 1
                    return nil
                }
                switch try await resolve(found) {
                case .refuse(let reason): throw ZooKeeperError(.nodeExists, path: path, message: reason)
                case .wait: if try await watchExists(path)?.czxid == found.czxid { _ = try await wait() }
                case .replace:
                    _ = try await write.send { () throws(ZooKeeperError) in
                        try await replaceNode(found, by: data) ? () : nil
                    }
                    if write.mayHaveArrived, isOwn { return found.czxid }
                    rounds += 1
                }
                return nil
            }
        } catch {
            if write.mayHaveArrived, !error.isSessionOver { client.removeIfOwned(path) }
            throw error
        }
    }

    /// Creates the ephemeral node and any missing parents. Returns `nil` if the node already exists.
    private func makeNode(_ data: [UInt8], _ makesAncestors: Bool, _ write: inout UnconfirmedWrite)
        async throws(ZooKeeperError)
        -> Zxid?
    {
        while true {
            do throws(ZooKeeperError) {
                return try await write.send { () throws(ZooKeeperError) in
                    try await client.create(path, data, mode: .ephemeral, acl: acl).stat.czxid
                }
            } catch {
                if error.code == .nodeExists { return nil }
                guard error.code == .noNode, let parent = NodePath(path).parent else { throw error }
                try await makeParents(parent.text, withAncestors: makesAncestors)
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
