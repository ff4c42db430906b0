public import ConclaveCore
import ConclaveSession

extension ZooKeeperClient {
    /// Creates a node exactly once, even if replies are lost. The node's name contains a unique id, and after a lost
    /// connection the client looks for that id before it retries.
    ///
    /// In ephemeral modes, a node with the id must **also** be owned by this session, so a node left by an expiring
    /// earlier session is ignored. The call survives any number of lost connections while the session is alive.
    ///
    /// - Parameters:
    ///   - path: the node's path without the prefix: `/locks/x-` becomes `/locks/_c_<id>-x-`.
    ///   - prefix: the id, which must not contain slashes, or `nil` for a random id.
    ///   - data: the node's data. `nil` stores null.
    ///   - mode: the node's lifetime, and whether it is sequential.
    ///   - acl: the node's access control list.
    /// - Throws: the errors of ``create(_:_:mode:acl:)``, except for connection loss. If the calling task is cancelled,
    ///   the client deletes any created node in the background, retrying while the session is alive.
    public func createProtected(
        _ path: String, prefix: String? = nil, _ data: [UInt8]? = [], mode: CreateMode = .persistent,
        acl: [ACL] = .clientDefault
    ) async throws(ZooKeeperError) -> ZooKeeperClient.CreatedNode {
        let name = ProtectedName(path, id: prefix ?? ProtectedName.id(using: RuntimeRandom(runtime)))
        // Whether an earlier attempt, whose reply was lost, may have created the node.
        var isInDoubt = false
        while true {
            do throws(ZooKeeperError) {
                if isInDoubt, let node = try await findProtectedNode(name, isEphemeral: mode.isEphemeral) {
                    return node
                }
                return try await create(name.path, data, mode: mode, acl: acl)
            } catch {
                switch error.code {
                case .connectionLoss, .requestTimeout, .operationTimeout: isInDoubt = true
                case .cancelled:
                    cleanUp(name, isEphemeral: mode.isEphemeral)
                    throw error
                default: throw error.afterWrite(if: isInDoubt)
                }
            }
        }
    }

    /// Looks for the node that an unanswered create request may have created.
    ///
    /// The sync brings the server up to date with all committed writes. A create that is still in transit through the
    /// old server cannot commit later, because servers reject requests from a session's previous connection.
    private func findProtectedNode(
        _ name: ProtectedName, isEphemeral: Bool
    ) async throws(ZooKeeperError) -> ZooKeeperClient.CreatedNode? {
        try await sync(name.parent)
        let names: [String]
        do {
            names = try await children(of: name.parent).names
        } catch  where error.code == .noNode {
            return nil
        }
        for child in names where child.hasPrefix(name.prefix) {
            let path = name.child(child)
            guard let stat = try await exists(path) else { continue }
            if !isEphemeral || stat.ephemeralOwner == sessionID {
                return ZooKeeperClient.CreatedNode(path: path, stat: stat)
            }
        }
        return nil
    }

    private func cleanUp(_ name: ProtectedName, isEphemeral: Bool) {
        let remove: Cleaner.Work = { client throws(ZooKeeperError) in
            guard let node = try await client.findProtectedNode(name, isEphemeral: isEphemeral) else { return }
            try await client.delete(node.path)
        }
        if isEphemeral {
            cleaner.start(remove)
        } else {
            cleaner.repair("remove the node of a cancelled create", at: name.parent, remove)
        }
    }
}
