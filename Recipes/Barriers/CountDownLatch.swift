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
/// - **Guarantee**: `wait` returns only after `count` count-downs. Each name, and each call without a name, counts
///   exactly once, even if connections are lost.
/// - **Layout**: `<path>` holds the required count, and has a persistent child for each count-down. The node is written
///   once, when the latch opens.
/// - **Session loss**: waiters throw. With an `EnsembleClient`, waiters instead keep waiting on the next session.
///   Completed count-downs persist.
/// - **Cancellation** and deadlines end a wait; a count-down in flight has an unknown outcome.
/// - **Cost**: see `docs/reference/RecipeCosts.md`.
/// - **Source**: ZooKeeper's barrier; the name is Java's.
public struct CountDownLatch: Sendable {
    private let sessions: any SessionSource
    private let path: String
    private let count: Int
    private let acl: [ACL]

    /// Creates a handle for the latch at a path. The latch's node is created on first use.
    ///
    /// - Parameters:
    ///   - client: the session that counts and waits.
    ///   - path: the latch's node, which must not be used for anything else.
    ///   - count: how many count-downs open the latch. All clients must give the same number.
    ///   - acl: the access control list of new nodes.
    public init(_ client: any SessionSource, at path: String, count: Int, acl: [ACL] = .clientDefault) {
        sessions = client
        self.path = path
        self.count = max(0, count)
        self.acl = acl
    }

    /// Counts down by one.
    ///
    /// - Parameter name: identifies the participant; each name counts only once. Without a name, every call counts.
    /// - Returns: the remaining count.
    /// - Throws: `badArguments` if the latch has a different count, or if the name is empty or contains a slash; the
    ///   error of a failed request.
    @discardableResult
    public func countDown(as name: String? = nil) async throws(ZooKeeperError) -> Int {
        let name = name ?? AttemptID(drawnBy: sessions).text
        guard NodeName(name).isPossible, name != LastingNode.pinName else {
            throw ZooKeeperError(
                .badArguments, path: path,
                message: "a participant's name must not be empty, contain a slash or be \(LastingNode.pinName)")
        }
        return try await checkCount(after: NodePath.text(of: name, below: path))
    }

    /// Waits until the latch is open. A lost connection does not end the wait. A timeout of zero checks once.
    public func wait(timeout: Duration? = nil) async throws(ZooKeeperError) {
        _ = try await checkCount(untilOpen: true, timeout: timeout)
    }

    /// Returns how many count-downs are still needed. Costs one request.
    public func remaining() async throws(ZooKeeperError) -> Int {
        try await Attempt.run(sessions, at: path, afterLoss: .restarts) { attempt throws(ZooKeeperError) in
            try await attempt.repeating { () throws(ZooKeeperError) in
                guard let latch = try await attempt.client.dataIfPresent(at: path) else { return count }
                return try await remainingCount(of: latch, attempt.client)
            }
        }
    }

    /// The interval at which waiters poll. The last client to count down may die before its write to the latch wakes
    /// them.
    private static let interval = Duration.seconds(5)

    /// How long a client waits for the last one to open a large latch, before it checks all count-downs itself.
    private static let patience = Duration.seconds(1)

    /// Optionally counts down, and returns the remaining count. Opens the latch if the count is zero and the latch is
    /// still closed.
    ///
    /// - Parameters:
    ///   - node: the path of the child to create as a count-down; `nil` not to count down.
    ///   - untilOpen: whether to wait until the count is zero.
    private func checkCount(
        after node: String? = nil, untilOpen: Bool = false, timeout: Duration? = nil
    ) async throws(ZooKeeperError) -> Int {
        let deadline = untilOpen ? Deadline(after: timeout, on: sessions.runtime) : .never
        // Retrying on a new session is safe, because the child's name is fixed for this call and so counts only once.
        return try await Attempt.run(
            sessions, at: path, acl: acl, by: deadline, afterLoss: .restarts
        ) { attempt throws(ZooKeeperError) in
            var (uncounted, made) = (node, Zxid?.none)
            var mayLeaveCheck = count > RecipeLimits.readBatch.value && !attempt.isImmediate
            while true {
                do throws(ZooKeeperError) {
                    if let node = uncounted {
                        made = try await attempt.client.create(node, [], mode: .persistent, acl: acl).stat.czxid
                        uncounted = nil
                    }
                    let latch =
                        untilOpen ? try await attempt.watchData(at: path) : try await attempt.client.data(at: path)
                    // The check of a large latch is left to the client that has counted down last. Otherwise each of
                    // the clients that count down together would read the nodes of all others.
                    if exchange(&mayLeaveCheck, with: false), try needsCheck(latch), latch.stat.pzxid != made {
                        if !untilOpen, try await attempt.watchData(at: path).stat.version != 0 { return 0 }
                        _ = try await attempt.wait(
                            recheckingAfter: min(Self.patience, timeout.map { $0 / 2 } ?? Self.patience))
                        continue
                    }
                    let rest = try await remainingCount(of: latch, attempt.client)
                    if rest == 0, latch.stat.version == 0 {
                        try await attempt.client.setData(at: path, to: latch.bytes, version: 0)
                    }
                    if rest == 0 || !untilOpen { return rest }
                    _ = try await attempt.wait(recheckingAfter: Self.interval)
                } catch {
                    switch error.code {
                    // This name has already counted down, possibly through a request whose reply was lost.
                    case .nodeExists: uncounted = nil
                    // Another client has opened the latch.
                    case .badVersion: return 0
                    case .noNode: try await attempt.make(path, Array(String(count).utf8))
                    case .dataInconsistency, .badArguments:
                        // The path belongs to another recipe, or to a latch with a different count. Remove the child
                        // just created, because a rejected call must not keep counting.
                        if made != nil, let node { attempt.removePersistent(node) }
                        throw error
                    default: try await attempt.recover(from: error.afterWrite(if: made != nil))
                    }
                }
            }
        }
    }

    private func remainingCount(of latch: NodeData, _ client: ZooKeeperClient) async throws(ZooKeeperError) -> Int {
        max(0, count - (try needsCheck(latch) ? try await counted(client) : Int(latch.stat.numChildren)))
    }

    /// Returns whether the latch is closed although it has enough children. Throws if the node is not this latch.
    private func needsCheck(_ latch: NodeData) throws(ZooKeeperError) -> Bool {
        guard let wanted = Int(String(decoding: latch.bytes, as: UTF8.self)), wanted >= 0 else {
            throw ZooKeeperError(
                .dataInconsistency, path: path,
                message: "the node is not a latch; it belongs to another recipe or is the parent of one")
        }
        guard wanted == count else {
            throw ZooKeeperError(.badArguments, path: path, message: "the latch's count is \(wanted), not \(count)")
        }
        return count > 0 && latch.stat.numChildren >= count && latch.stat.version == 0
    }

    /// Returns how many children are real count-downs, and not nodes of recipes nested below the latch. Called before
    /// the latch is opened.
    private func counted(_ client: ZooKeeperClient) async throws(ZooKeeperError) -> Int {
        let names = try await client.children(of: path).names.filter { $0 != LastingNode.pinName }
        var counted = 0
        for start in stride(from: 0, to: names.count, by: RecipeLimits.readBatch.value) {
            let batch = names[start...].prefix(RecipeLimits.readBatch.value)
            counted += try await client.read(batch.map { .data(NodePath.text(of: $0, below: path)) }).count { reading in
                switch reading {
                case .data(let node): !node.stat.isOfSession && node.stat.dataLength == 0 && node.stat.cversion == 0
                // A child that this client may not read is assumed to be another client's count-down.
                case .failed(let error): error.code == .noAuth
                case .children: false
                }
            }
        }
        return counted
    }
}
