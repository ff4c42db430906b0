import ConclaveClient
import ConclaveCore

/// Makes the nodes above contenders.
enum Parents {
    /// Makes the node at `path` and what is missing above it, the client's chroot included; content if all of it exists.
    ///
    /// Fails after ``RecipeLimits/attempts`` rounds: servers remove empty containers, so a parent just made may be gone
    /// again.
    ///
    /// - Parameter mode: `.container` for parents of nodes that come and go: the server removes them when they have
    ///   been empty for a while, unless a recipe has pinned them (``LastingNode``). Servers that do not know containers get
    ///   persistent nodes.
    /// - Cost: one request if only the node itself is missing, two more for each level above it.
    static func make(
        _ path: String, with client: ZooKeeperClient, mode: CreateMode, acl: [ACL]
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
                    // Servers ask for the permission before they look whether the node exists.
                    guard try await client.exists(next) != nil else { throw error }
                    missing.removeLast()
                case .noNode:
                    guard let parent = NodePath(next).parent else { throw error }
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

    /// Adds the creates of a node and of its nearest ancestors, from the top down; those that exist refuse theirs.
    ///
    /// - Returns: the answer for the node itself; `nil` for the root.
    @discardableResult
    static func provide(
        _ path: String, levels: Int, in pipeline: inout Pipeline, mode: CreateMode, acl: [ACL]
    ) -> Pending<CreatedNode>? {
        let nodes = sequence(first: NodePath(path), next: \.parent).prefix(levels).filter { $0 != .root }
        return nodes.reversed().map { pipeline.provide($0.text, mode: mode, acl: acl) }.last
    }

    /// Makes a lasting node with `create`; if its parent is missing, that too, persistent, and the node again.
    static func around<R>(
        _ path: String, with client: ZooKeeperClient, acl: [ACL], _ create: () async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R {
        var rounds = 0
        while true {
            do {
                return try await create()
            } catch {
                rounds += 1
                // What was found above it may have been a container that has gone since.
                guard error.code == .noNode, rounds <= RecipeLimits.attempts.value, let parent = NodePath(path).parent
                else { throw error }
                try await make(parent.text, with: client, mode: .persistent, acl: acl)
            }
        }
    }

    /// Persistent: what somebody has written into a connect string is to stay.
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
