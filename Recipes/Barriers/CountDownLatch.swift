public import ConclaveClient
public import ConclaveCore

/// A latch that opens when enough clients have counted down, and stays open.
///
/// ```swift
/// let loaded = CountDownLatch(client, at: "/latches/loaded", count: 12)
/// try await loaded.countDown(as: "shard-7")                // by name: once, however often it is called
/// try await loaded.wait()                                  // in other programs
/// ```
///
/// - **Guarantee**: `wait` returns only after `count` have counted. A name counts once, even if connections are lost
///   meanwhile. So does a call without a name.
/// - **Layout**: `<path>` says how many must count; a persistent child for each that has. The node is written once, when
///   the latch opens.
/// - **Session loss**: waiters throw; what has been counted stays counted.
/// - **Cancellation** and deadlines end waiting; a count that was being made has an unknown outcome.
/// - **Cost**: see `docs/Barriers.md`.
/// - **Source**: ZooKeeper's barrier; the name is Java's.
public struct CountDownLatch: Sendable {
    private let sessions: any SessionSource
    private let path: String
    private let count: Int
    private let acl: [ACL]

    /// A latch at a path, which is created when it is first needed.
    ///
    /// - Parameters:
    ///   - client: the session that counts and waits.
    ///   - path: the node; for nothing else.
    ///   - count: how many must count; the same for all.
    ///   - acl: the access control list of the nodes that this creates.
    public init(_ client: any SessionSource, at path: String, count: Int, acl: [ACL] = .clientDefault) {
        sessions = client
        self.path = path
        self.count = max(0, count)
        self.acl = acl
    }

    /// Counts down by one.
    ///
    /// - Parameter name: who counts: the same name counts only once. Without a name each call counts.
    /// - Returns: how many are left.
    /// - Throws: `badArguments` if the latch is for another number, and for a name that is empty or has a slash; what a
    ///   request threw.
    @discardableResult
    public func countDown(as name: String? = nil) async throws(ZooKeeperError) -> Int {
        let name = name ?? AttemptID(drawnBy: sessions).text
        guard NodeName(name).isPossible, name != LastingNode.pinName else {
            throw ZooKeeperError(
                .badArguments, path: path,
                message: "a participant's name must not be empty, contain a slash or be \(LastingNode.pinName)")
        }
        return try await look(after: NodePath.text(of: name, below: path))
    }

    /// Waits until the latch is open. A lost connection does not end the wait; a timeout of zero looks once.
    public func wait(timeout: Duration? = nil) async throws(ZooKeeperError) {
        _ = try await look(untilOpen: true, by: Deadline(after: timeout, on: sessions.runtime))
    }

    /// How many are left to count. One request.
    public func remaining() async throws(ZooKeeperError) -> Int {
        try await Attempt.run(sessions, at: path, afterLoss: .beginsAnew) { attempt throws(ZooKeeperError) in
            while true {
                do throws(ZooKeeperError) {
                    return try await rest(of: try await attempt.client.data(at: path), attempt.client)
                } catch {
                    if error.code == .noNode { return count }
                    try await attempt.recover(from: error)
                }
            }
        }
    }

    /// How often those who wait look, in case that nobody tells them: the last one to count may have died before it did.
    private static let interval = Duration.seconds(5)

    /// Counts if that is asked for, and looks how many are left to count; opens the latch if none are and nobody has.
    ///
    /// - Parameters:
    ///   - node: stands for who counts.
    ///   - untilOpen: whether to wait until none are left.
    private func look(
        after node: String? = nil, untilOpen: Bool = false, by deadline: Deadline = .never
    ) async throws(ZooKeeperError) -> Int {
        // A name counts once, and so does a node whose name was drawn for this call.
        try await Attempt.run(
            sessions, at: path, acl: acl, by: deadline, afterLoss: .beginsAnew
        ) { attempt throws(ZooKeeperError) in
            var (uncounted, isMade) = (node, false)
            while true {
                do throws(ZooKeeperError) {
                    if let node = uncounted {
                        try await attempt.client.create(node, [], mode: .persistent, acl: acl)
                        (uncounted, isMade) = (nil, true)
                    }
                    let latch =
                        untilOpen ? try await attempt.watchData(at: path) : try await attempt.client.data(at: path)
                    let rest = try await rest(of: latch, attempt.client)
                    if rest == 0, latch.stat.version == 0 {
                        try await attempt.client.setData(at: path, to: latch.bytes, version: 0)
                    }
                    if rest == 0 || !untilOpen { return rest }
                    _ = try await attempt.wait(upTo: Self.interval)
                } catch {
                    switch error.code {
                    // The name has counted before, maybe by a request whose answer was lost.
                    case .nodeExists: uncounted = nil
                    // Somebody else has opened it.
                    case .badVersion: return 0
                    case .noNode: try await attempt.make(path, Array(String(count).utf8))
                    case .dataInconsistency:
                        // Below another recipe's node it would stay for ever.
                        if isMade, let node { attempt.removePersistent(node) }
                        throw error
                    default: try await attempt.recover(from: error)
                    }
                }
            }
        }
    }

    private func rest(of latch: NodeData, _ client: ZooKeeperClient) async throws(ZooKeeperError) -> Int {
        guard let wanted = Int(String(decoding: latch.bytes, as: UTF8.self)), wanted >= 0 else {
            throw ZooKeeperError(
                .dataInconsistency, path: path,
                message: "the node is not that of a latch, but another recipe's or the parent of one")
        }
        guard wanted == count else {
            throw ZooKeeperError(.badArguments, path: path, message: "the latch is for \(wanted), not for \(count)")
        }
        let rest = max(0, count - Int(latch.stat.numChildren))
        guard rest == 0, count > 0, latch.stat.version == 0 else { return rest }
        return max(0, count - (try await counted(client)))
    }

    /// Before the latch opens: how many of the children stand for a count, and not for a recipe below it.
    private func counted(_ client: ZooKeeperClient) async throws(ZooKeeperError) -> Int {
        let names = try await client.children(of: path).names.filter { $0 != LastingNode.pinName }
        var counted = 0
        for start in stride(from: 0, to: names.count, by: RecipeLimits.readBatch.value) {
            let batch = names[start...].prefix(RecipeLimits.readBatch.value)
            counted += try await client.read(batch.map { .data(NodePath.text(of: $0, below: path)) }).count { reading in
                switch reading {
                case .data(let node): !node.stat.isOfSession && node.stat.dataLength == 0 && node.stat.cversion == 0
                // Another client's count.
                case .failed(let error): error.code == .noAuth
                case .children: false
                }
            }
        }
        return counted
    }
}
