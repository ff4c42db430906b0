import ConclaveClient
import ConclaveCore

/// Creates the missing ancestors of a recipe's nodes.
enum Parents {
    /// Creates the node at `path` and its ancestors, including the client's chroot, as far as they are missing.
    ///
    /// Servers delete empty containers, so a new parent may vanish again. The call fails after about
    /// ``RecipeLimits/attempts`` retries.
    ///
    /// - Parameters:
    ///   - mode: `.container` for the parents of short-lived nodes. The servers delete such parents when they are empty,
    ///     unless a recipe has pinned them (``LastingNode``). On servers without containers, persistent nodes are created
    ///     instead.
    ///   - withAncestors: if this is `false`, a missing ancestor causes `noNode` instead.
    /// - Cost: one request if only the node itself is missing, two more for each level above it.
    static func make(
        _ path: String, with client: ZooKeeperClient, mode: CreateMode, acl: [ACL], withAncestors: Bool = true
    ) async throws(ZooKeeperError) {
        var missing = [path]
        var mode = mode
        for _ in 0..<(RecipeLimits.attempts.value + path.utf8.count) {
            guard let next = missing.last else { return }
            guard next != "/" else {
                try await makeChroot(of: client, acl)
                missing.removeLast()
                continue
            }
            do {
                try await client.create(next, [], mode: mode, acl: acl)
                missing.removeLast()
            } catch {
                switch error.code {
                case .nodeExists:
                    missing.removeLast()
                case .noAuth:
                    // Servers check the permission before existence, so the node may exist despite this error.
                    guard try await client.exists(next) != nil else { throw error }
                    missing.removeLast()
                case .noNode:
                    guard withAncestors, let parent = NodePath(next).parent else { throw error }
                    missing.append(parent.text)
                case .unimplemented where mode == .container:
                    mode = .persistent
                default:
                    throw error
                }
            }
        }
        throw ZooKeeperError(.noNode, path: path, message: "the parent nodes were deleted repeatedly")
    }

    /// Adds to `pipeline` the creates of `levels` nodes, from an ancestor down to `path`. The creates of existing nodes
    /// fail harmlessly.
    ///
    /// - Returns: the pending reply for `path` itself, or `nil` if `path` is the root.
    @discardableResult
    static func provide(
        _ path: String, levels: Int, in pipeline: inout Pipeline, mode: CreateMode, acl: [ACL]
    ) -> Pending<ZooKeeperClient.CreatedNode>? {
        let nodes = sequence(first: NodePath(path), next: \.parent).prefix(levels).filter { $0 != .root }
        return nodes.reversed().map { pipeline.provide($0.text, mode: mode, acl: acl) }.last
    }

    /// Runs `create`. If the parent of `path` is missing, creates it as a persistent node and runs `create` again.
    static func around<R>(
        _ path: String, with client: ZooKeeperClient, acl: [ACL], _ create: () async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R {
        var rounds = 0
        while true {
            do {
                return try await create()
            } catch {
                rounds += 1
                // Several retries may be needed, because an ancestor may be a container that is deleted meanwhile.
                guard error.code == .noNode, rounds <= RecipeLimits.attempts.value, let parent = NodePath(path).parent
                else { throw error }
                try await make(parent.text, with: client, mode: .persistent, acl: acl)
            }
        }
    }

    /// Creates the client's chroot. It is persistent, because a path in a connect string is meant to be permanent.
    private static func makeChroot(of client: ZooKeeperClient, _ acl: [ACL]) async throws(ZooKeeperError) {
        do {
            try await client.ensurePath("/", acl: acl)
        } catch {
            if error.code.isWorthReconnecting || error.code == .cancelled { throw error }
            throw ZooKeeperError(
                error.code, path: error.path,
                message: "\(client.chroot), the chroot of the connect string, cannot be created: \(error.message)",
                underlying: error.underlying)
        }
    }
}
