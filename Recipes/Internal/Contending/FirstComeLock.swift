import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// A lock that is a single ephemeral node. The client that creates the node holds the lock, and the others wait for its
/// deletion and try again.
///
/// There is no queue, so the lock is not fair and every release wakes all waiters. Without contention, acquiring and
/// releasing cost one request each if this session was the last holder. Otherwise the parent is read first
/// (``FirstComeParent``).
struct FirstComeLock: Sendable {
    /// The sessions, path, identity and ACL with which to compete.
    let contenders: Contenders

    private var sessions: any SessionSource { contenders.sessions }
    private var path: String { contenders.path }
    private var acl: [ACL] { contenders.acl }

    static let nodeName = ContenderMarks.firstComeName

    /// The path of the node that all contenders try to create.
    var lockPath: String { NodePath.text(of: Self.nodeName, below: path) }

    /// Throws if a first-come lock is held at `path`. Fair contenders call this when they see a child named
    /// ``nodeName``.
    static func refuseHolder(at path: String, with client: ZooKeeperClient) async throws(ZooKeeperError) {
        if try await client.exists(NodePath.text(of: nodeName, below: path))?.isOfSession == true {
            throw mixedOrders(at: path)
        }
    }

    static func mixedOrders(at path: String) -> ZooKeeperError {
        ZooKeeperError(
            .badArguments, path: path,
            message: "a fair lock and a first-come lock do not exclude each other; all clients of a path need one order"
        )
    }

    /// The result of a successful claim, which is the transaction that creates the lock node and writes the parent.
    private struct Claim {
        /// The parent's `Stat` after the claim. Its `mzxid` is the zxid of the claim, and so the fencing token.
        let parent: Stat
    }

    /// Waits for the lock. Returns `nil` only if `patience` is `.once` and the lock is taken.
    ///
    /// - Parameter isLimited: whether the client's option `maximumWaitersPerPath` applies.
    func acquire(
        patience: BlockingMode, deadline: Deadline, as recipe: RecipeLabel, isLimited: Bool = false
    ) async throws(ZooKeeperError) -> Hold? {
        try await Hold.acquire(
            recipe, from: sessions, at: path, acl: acl, by: deadline, patience, countingAt: isLimited ? [path] : []
        ) { attempt throws(ZooKeeperError) -> Hold? in
            guard let claim = try await compete(attempt) else { return nil }
            let hold = Hold(
                client: attempt.client, parent: path, path: lockPath, token: FencingToken(claim.parent.mzxid),
                isShared: false, removal: .underVersion(claim.parent.version), recipeTrace: attempt.recipeTrace)
            hold.begin(ownWatch: nil)
            return hold
        }
    }

    /// Returns the current holder, or `nil` if the lock is free. It costs one request.
    func holder() async throws(ZooKeeperError) -> Contender? {
        let node = try await sessions.ask { client throws(ZooKeeperError) in
            try await client.dataIfPresent(at: lockPath)
        }
        // A persistent node of that name is no holder, but for example the parent of another lock.
        return node.flatMap { $0.stat.isOfSession ? Contender(holder: $0, at: lockPath) : nil }
    }

    // MARK: - Competing

    private func compete(_ attempt: Attempt) async throws(ZooKeeperError) -> Claim? {
        try await attempt.client.awaitCleanup(at: path)
        let id = AttemptID(drawnBy: attempt.client)
        let (client, parent) = (attempt.client, FirstComeParent(attempt: attempt))
        var write = UnconfirmedWrite()
        var isStale = false
        do throws(ZooKeeperError) {
            return try await attempt.until { () throws(ZooKeeperError) -> Claim?? in
                var claim = try await write.find { () throws(ZooKeeperError) in try await self.claim(of: id, client) }
                if claim == nil {
                    let version = isStale ? try await parent.read() : try await parent.version()
                    isStale = false
                    do throws(ZooKeeperError) {
                        claim = try await write.send { () throws(ZooKeeperError) in
                            try await make(id, over: version, client)
                        }
                    } catch let error where error.code == .badVersion || error.code == .noNode {
                        // Another client has held the lock since the version was cached, or the parent was deleted.
                        isStale = true
                        return nil
                    }
                }
                guard let claim else {
                    if attempt.isTry { return .some(nil) }
                    try await waitForHolder(attempt, parent)
                    return nil
                }
                try await parent.claimed(claim.parent)
                guard try await attempt.isWindowOpen() else { return nil }
                return claim
            }
        } catch {
            if write.mayHaveArrived, !error.isSessionOver {
                attempt.client.cleanUp(at: path) { client throws(ZooKeeperError) in
                    if let claim = try await claim(of: id, client) { try await remove(claim, client) }
                }
            }
            throw error
        }
    }

    /// Creates the lock node and writes the attempt's id into the parent. Returns `nil` if the node already exists.
    ///
    /// All holders use the same node name, but each raises the parent's version, which a guarded write can check.
    private func make(
        _ id: AttemptID, over version: Int32, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> Claim? {
        let data = Array(id.text.utf8)
        var operations = [WriteOperation.create(lockPath, contenders.identity(on: client), mode: .ephemeral, acl: acl)]
        operations += WriteOperation.replacing(path, by: data, atVersion: version)
        // A guarded write could not check the version -1, so a second write takes the parent past it.
        if version &+ 1 == WriteOperation.anyVersion { operations.append(.setData(path, data)) }
        do throws(ZooKeeperError) {
            for case .dataSet(let stat) in try await client.transaction(operations).reversed() {
                return Claim(parent: stat)
            }
            throw ZooKeeperError(.protocolViolation, path: path, message: "the transaction's answer is incomplete")
        } catch let error where error.code == .nodeExists {
            return nil
        }
    }

    private func waitForHolder(_ attempt: Attempt, _ parent: FirstComeParent) async throws(ZooKeeperError) {
        guard let stat = try await attempt.watchExists(lockPath) else { return }
        guard stat.isOfSession else {
            throw ZooKeeperError(
                .nodeExists, path: lockPath, message: "the node is not a lock: it is persistent, not ephemeral")
        }
        // Detect a self-deadlock by the node's owner and zxid, because the task may hold the same path on another
        // ensemble.
        if TaskHolds.current.contains(where: { $0.hold.stands(for: stat) }) {
            throw ZooKeeperError(.selfDeadlock, path: path)
        }
        // Read the parent's version before waiting, so that the claim can be sent as soon as the holder releases.
        try await parent.read()
        _ = try await attempt.wait()
    }

    /// Syncs, and returns the current claim if this session made it with `id`. This resolves a lost reply.
    private func claim(of id: AttemptID, _ client: ZooKeeperClient) async throws(ZooKeeperError) -> Claim? {
        try await client.sync(path)
        guard let lock = try await client.exists(lockPath), lock.ephemeralOwner == client.sessionID else { return nil }
        let parent = try await client.data(at: path)
        guard lock.czxid == parent.stat.mzxid, parent.bytes.elementsEqual(id.text.utf8) else { return nil }
        return Claim(parent: parent.stat)
    }

    private func remove(_ claim: Claim, _ client: ZooKeeperClient) async throws(ZooKeeperError) {
        let node = HeldNode(parent: path, path: lockPath, isShared: false)
        let (version, token) = (claim.parent.version, FencingToken(claim.parent.mzxid))
        _ = try await HoldRemoval(nodes: [node], rule: .underVersion(version), token: token, marker: nil).run(client)
    }
}
