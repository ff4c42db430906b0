import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Ids from the counter that the servers keep for a node's children.
///
/// The node's data is ``marker``, which says two things: the node stays (``LastingNode``), and its ids are not drawn in blocks.
/// A node that holds a value keeps it, and is pinned.
struct IDNodes: Hashable, Sendable {
    /// The wish for one id.
    private struct Draw: BatchedCall {
        typealias Answer = Int64
        static var width: Int { 4 }
        static var awaitsLastAnswer: Bool { false }
        let key: IDNodes
        var share: Int { 1_000 / RecipeLimits.putBatch.value }
    }

    private static let marker = RecipeMarks.sequentialIDs

    let path: String
    let areKept: Bool
    let acl: [ACL]

    /// The error for data that is no counter.
    ///
    /// - Parameter recipe: who wanted one, with its article.
    static func noCounter(_ bytes: [UInt8], at path: String, for recipe: String) -> ZooKeeperError {
        ZooKeeperError(
            .dataInconsistency, path: path,
            message: bytes == marker
                ? "the path gives out ids from sequential nodes, and cannot serve \(recipe) too"
                : "the node's data is not a counter")
    }

    /// - Parameter sessions: whose next session cleans up if this one is lost.
    func draw(_ client: ZooKeeperClient, from sessions: any SessionSource) async throws(ZooKeeperError) -> Int64 {
        let drawn = try await CallBatcher.run(Draw(key: self), with: client) { tickets in
            do throws(ZooKeeperError) {
                let nodes = try await draw(tickets.count, client, sessions)
                for (ticket, node) in zip(tickets, nodes) { ticket.answer(id(of: node)) }
            } catch {
                for ticket in tickets { ticket.answer(.failure(error)) }
            }
        }
        guard let drawn else { throw ZooKeeperError(.cancelled, path: path) }
        return drawn
    }

    /// Makes so many nodes in one transaction, and deletes those that are not to stay.
    private func draw(
        _ count: Int, _ client: ZooKeeperClient, _ sessions: any SessionSource
    ) async throws(ZooKeeperError) -> [String] {
        let attempt = AttemptID(drawnBy: client)
        let nodes: [String]
        do {
            let name = NodePath.text(of: areKept ? "id-" : "_c_\(attempt.text)-id-", below: path)
            nodes = try await create(count, name, client)
        } catch {
            // A node of a session that was lost stays too: it is persistent.
            if !areKept, error.isOutcomeUnknown || error.code == .sessionExpired {
                sessions.session.cleaner.repair("remove the nodes of unused ids", at: path) {
                    client throws(ZooKeeperError) in
                    try await client.sweep(below: path, after: attempt)
                }
            }
            throw error
        }
        let doomed = !areKept ? nodes : nodes.filter { if case .failure = id(of: $0) { true } else { false } }
        if !doomed.isEmpty { await delete(doomed, client) }
        return nodes
    }

    private func id(of node: String) -> Result<Int64, ZooKeeperError> {
        guard let number = ContenderName(node)?.sequence else {
            return .failure(
                ZooKeeperError(.protocolViolation, path: node, message: "the server appended no sequence number"))
        }
        // Servers stay at the last number, so the end comes before it.
        return (0...ContenderName.lastSequence).contains(number) ? .success(Int64(number)) : .failure(exhausted)
    }

    private var exhausted: ZooKeeperError {
        ZooKeeperError(
            .sequenceExhausted, path: path,
            message:
                "the path has given out ids up to \(ContenderName.lastSequence); use a fresh path, or ids in blocks")
    }

    /// Makes the sequential nodes, below the very node that was found fit.
    private func create(_ count: Int, _ name: String, _ client: ZooKeeperClient) async throws(ZooKeeperError)
        -> [String]
    {
        let versions = client.locals[KnownNodes.self].idVersions
        for _ in 0..<RecipeLimits.attempts.value {
            do throws(ZooKeeperError) {
                let version = if let known = versions[path] { known } else { try await prepare(client) }
                versions[path] = .some(version)
                let check = version.map { [WriteOperation.check(path, version: $0)] } ?? []
                let create = WriteOperation.create(name, [], mode: .persistentSequential, acl: acl)
                let results = try await client.transaction(check + Array(repeating: create, count: count))
                let nodes = results.compactMap { if case .created(let node, _) = $0 { node } else { nil } }
                guard nodes.count == count else { throw ZooKeeperError(.protocolViolation, path: path) }
                return nodes
            } catch {
                if error.code == .nodeExists, error.path != path { throw exhausted }
                // The node has been made, written or removed meanwhile.
                guard [.nodeExists, .badVersion, .noNode].contains(error.code) else { throw error }
                versions[path] = .none
            }
        }
        throw ZooKeeperError(.badVersion, path: path, message: "another client changed the node repeatedly")
    }

    /// Sees to it that the node exists, stays, and gives out no blocks.
    ///
    /// - Returns: its version then. That of a marker is not 0, as that of a container made in its place would be. `nil` if this
    ///   client may not read or write it.
    private func prepare(_ client: ZooKeeperClient) async throws(ZooKeeperError) -> Int32? {
        let lasting = LastingNode(client, at: path, acl: acl)
        let node: NodeData?
        do {
            node = try await client.dataIfPresent(at: path)
        } catch let error where error.code == .noAuth {
            try await lasting.pin()
            return nil
        }
        guard let node else {
            _ = try await lasting.create(Self.marker)
            return try await mark(over: 0, client)
        }
        if node.bytes == Self.marker {
            return node.stat.version != 0 ? node.stat.version : try await mark(over: 0, client)
        }
        // Text of eight bytes does not begin with a zero.
        guard node.bytes.count != 8 || node.bytes[0] != 0 else {
            throw ZooKeeperError(
                .dataInconsistency, path: path,
                message:
                    "the path gives out ids in blocks, or is a counter, and cannot serve ids from sequential nodes too")
        }
        try await lasting.pin()
        let isUnused = node.bytes.isEmpty && node.stat.version == 0 && !lasting.isRoot
        return isUnused ? try await mark(over: 0, client) : node.stat.version
    }

    private func mark(over version: Int32, _ client: ZooKeeperClient) async throws(ZooKeeperError) -> Int32? {
        do {
            return try await client.setData(at: path, to: Self.marker, version: version).version
        } catch let error where error.code == .noAuth {
            return nil
        }
    }

    /// Deletes in the background; beyond the limit the caller waits, so that deletions keep up with numbers.
    private func delete(_ nodes: [String], _ client: ZooKeeperClient) async {
        let deletion = client.cleaner.repair("remove the nodes of drawn ids", at: path) {
            client throws(ZooKeeperError) in
            do throws(ZooKeeperError) {
                if nodes.count > 1 { return _ = try await client.transaction(nodes.map { .delete($0) }) }
            } catch let error where error.code == .noNode {
                // Somebody has removed one, or an answer was lost.
            }
            for node in nodes { try await client.deleteIfPresent(node) }
        }
        if client.cleaner.runningCount >= RecipeLimits.pendingDeletions.value { await client.wait(for: deletion) }
    }
}
