import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Issues ids by creating sequential children of a node.
///
/// The node's data is set to ``marker``, which records that the node cannot be removed as a container
/// (``LastingNode``), and that it does not issue ids in blocks. A node that already holds a value keeps that value, and
/// only gets a persistent child that pins it.
struct IDNodes: Hashable, Sendable {
    /// A request for one id, which may share a transaction with concurrent requests.
    private struct Draw: BatchedCall {
        typealias Answer = Int64
        static var width: Int { 4 }
        static var awaitsLastAnswer: Bool { false }
        let key: IDNodes
        var share: Int { 1_000 / RecipeLimits.putBatch.value }
    }

    private static let marker = RecipeMarks.sequentialIDs
    /// A path with more children than this holds a record of ids, and is not searched for leftovers.
    private static let mostSwept: Int32 = 10_000

    let path: String
    let areKept: Bool
    let acl: [ACL]

    /// Returns the error for a node whose data is not a counter.
    ///
    /// - Parameter recipe: the recipe that expected a counter, as the message names it, such as "a counter".
    static func noCounter(_ bytes: [UInt8], at path: String, for recipe: String) -> ZooKeeperError {
        ZooKeeperError(
            .dataInconsistency, path: path,
            message: bytes == marker
                ? "the path gives out ids from sequential nodes, and cannot serve \(recipe) too"
                : "the node's data is not a counter")
    }

    static func restarted(at path: String) -> ZooKeeperError {
        ZooKeeperError(.dataInconsistency, path: path, message: "the counter was re-created; its ids would repeat")
    }

    /// Returns a new id.
    ///
    /// - Parameter sessions: provides the session that deletes leftover nodes if `client`'s session is lost.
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

    /// Creates `count` sequential nodes in one transaction and returns their paths. Deletes them again unless they are
    /// to be kept.
    private func draw(
        _ count: Int, _ client: ZooKeeperClient, _ sessions: any SessionSource
    ) async throws(ZooKeeperError) -> [String] {
        let attempt = AttemptID(drawnBy: client)
        let nodes: [String]
        do {
            let name = NodePath.text(of: areKept ? "id-" : "_c_\(attempt.text)-id-", below: path)
            nodes = try await create(count, name, client)
        } catch {
            // The nodes are persistent, so they need cleaning up even if the session has expired.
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
        // An exhausted counter repeats its last number, so stop issuing ids before that number is reached.
        return (0...ContenderName.lastSequence).contains(number) ? .success(Int64(number)) : .failure(exhausted)
    }

    private var exhausted: ZooKeeperError {
        ZooKeeperError(
            .sequenceExhausted, path: path,
            message:
                "the path has given out ids up to \(ContenderName.lastSequence); use a fresh path, or ids in blocks")
    }

    /// Creates the sequential nodes, with a version check that ensures that the parent is still the node that `prepare`
    /// validated.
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
                SequenceWarning.check(results, of: .idSequence, client)
                return nodes
            } catch {
                if error.code == .nodeExists, error.path != path { throw exhausted }
                // The parent has been created, written or removed meanwhile, so validate it again.
                guard [.nodeExists, .badVersion, .noNode].contains(error.code) else { throw error }
                versions[path] = .none
            }
        }
        throw ZooKeeperError(.badVersion, path: path, message: "another client changed the node repeatedly")
    }

    /// Ensures that the parent exists, cannot be removed as a container, and does not issue ids in blocks.
    ///
    /// - Returns: the parent's version; `nil` if this client may not read or write it. A marked parent never has
    ///   version 0, which distinguishes it from a container created in its place.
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
            if !areKept, (1...Self.mostSwept).contains(node.stat.numChildren) { removeLeftovers(client) }
            return node.stat.version != 0 ? node.stat.version : try await mark(over: 0, client)
        }
        // Eight bytes that start with a zero are a counter, because text does not start with a zero byte.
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

    /// Deletes in the background the nodes of clients that have crashed or lost their sessions while they drew ids. An
    /// id comes from the reply to its create, so deleting a node that another client is about to delete does no harm.
    private func removeLeftovers(_ client: ZooKeeperClient) {
        client.cleaner.start { client throws(ZooKeeperError) in
            do throws(ZooKeeperError) {
                for name in try await client.childrenIfPresent(of: path) where name.hasPrefix("_c_") {
                    guard name.dropLast(10).hasSuffix("-id-") else { continue }
                    try await client.deleteIfPresent(NodePath.text(of: name, below: path))
                }
            } catch let error where !Cleaner.retries(after: error) {
                // The nodes do no harm, and stay for a later session or for a client that may delete them.
            }
        }
    }

    private func mark(over version: Int32, _ client: ZooKeeperClient) async throws(ZooKeeperError) -> Int32? {
        do {
            return try await client.setData(at: path, to: Self.marker, version: version).version
        } catch let error where error.code == .noAuth {
            return nil
        }
    }

    /// Deletes the nodes in the background. If too many deletions are pending, the caller waits, so that ids are not
    /// issued faster than nodes are deleted.
    private func delete(_ nodes: [String], _ client: ZooKeeperClient) async {
        let deletion = client.cleaner.repair("remove the nodes of drawn ids", at: path) {
            client throws(ZooKeeperError) in
            do throws(ZooKeeperError) {
                if nodes.count > 1 { return _ = try await client.transaction(nodes.map { .delete($0) }) }
            } catch let error where error.code == .noNode {
                // Another client, or a request whose reply was lost, has deleted some of the nodes. Delete the rest
                // individually.
            }
            for node in nodes { try await client.deleteIfPresent(node) }
        }
        if client.cleaner.runningCount >= RecipeLimits.pendingDeletions.value { await client.wait(for: deletion) }
    }
}
