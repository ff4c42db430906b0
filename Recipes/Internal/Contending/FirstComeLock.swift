import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Those who contend for one ephemeral node: the first to create it holds, the others watch it go and try again.
///
/// The simple form: no queue and so no order, and every release wakes all who wait. Uncontended it costs one request to
/// get and one to give up, if this session was the last to hold; else the parent is read first (``FirstComeParent``).
struct FirstComeLock: Sendable {
    /// The sessions, path, identity and ACL with which to compete.
    let contenders: Contenders

    private var sessions: any SessionSource { contenders.sessions }
    private var path: String { contenders.path }
    private var acl: [ACL] { contenders.acl }

    static let nodeName = ContenderMarks.firstComeName

    /// The node that all compete for.
    var lockPath: String { NodePath.text(of: Self.nodeName, below: path) }

    /// For fair contenders that have found a child of that name: throws if it is a holder's.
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

    /// A claim that succeeded.
    private struct Claim {
        /// The parent's facts under it: its `mzxid` is the transaction that made the claim, and so the fencing token.
        let parent: Stat
    }

    /// Competes until it holds; `nil` only if `patience` is `.once` and somebody holds.
    func acquire(
        patience: AttemptPatience, deadline: Deadline, as recipe: String
    ) async throws(ZooKeeperError) -> Hold? {
        try await Hold.acquire(recipe, from: sessions, at: path, acl: acl, by: deadline, patience) {
            attempt throws(ZooKeeperError) -> Hold? in
            guard let claim = try await compete(AttemptID(drawnBy: attempt.client), attempt) else { return nil }
            let hold = Hold(
                client: attempt.client, parent: path, path: lockPath, token: FencingToken(claim.parent.mzxid),
                isShared: false, removal: .underVersion(claim.parent.version), recipeTrace: attempt.recipeTrace)
            hold.begin(ownWatch: nil)
            return hold
        }
    }

    /// Who holds, if anybody does. Cost: one request.
    func holder() async throws(ZooKeeperError) -> Contender? {
        let node = try await sessions.ask { client throws(ZooKeeperError) in
            try await client.dataIfPresent(at: lockPath)
        }
        return node.map { Contender(holder: $0, at: lockPath) }
    }

    // MARK: - Competing

    private func compete(_ id: AttemptID, _ attempt: Attempt) async throws(ZooKeeperError) -> Claim? {
        // Once a claim has been sent, until it is certain that there is none of ours.
        var mayHold = false
        let parent = FirstComeParent(attempt: attempt)
        var isStale = false
        do throws(ZooKeeperError) {
            while true {
                var isClaiming = false
                do throws(ZooKeeperError) {
                    var claim = mayHold ? try await self.claim(of: id, attempt.client) : nil
                    if claim == nil {
                        mayHold = false
                        let version = isStale ? try await parent.read() : try await parent.version()
                        (mayHold, isClaiming, isStale) = (true, true, false)
                        claim = try await make(id, over: version, attempt.client)
                        (mayHold, isClaiming) = (claim != nil, false)
                    }
                    guard let claim else {
                        if attempt.isTry { return nil }
                        try await waitForHolder(attempt, parent)
                        continue
                    }
                    try await parent.claimed(claim.parent)
                    if try await attempt.isWindowOpen() { return claim }
                } catch {
                    if isClaiming, !error.isOutcomeUnknown, !error.code.isWorthReconnecting { mayHold = false }
                    // Somebody has held since the parent was seen, or it has gone.
                    if isClaiming, error.code == .badVersion || error.code == .noNode {
                        isStale = true
                    } else {
                        try await attempt.recover(from: error)
                    }
                }
            }
        } catch {
            if mayHold, !error.isSessionOver {
                attempt.client.cleaner.start { client throws(ZooKeeperError) in
                    if let claim = try await claim(of: id, client) { try await remove(claim, client) }
                }
            }
            throw error
        }
    }

    /// Tries to create the node; `nil` if there is one.
    private func make(
        _ id: AttemptID, over version: Int32, _ client: ZooKeeperClient
    ) async throws(ZooKeeperError) -> Claim? {
        do throws(ZooKeeperError) {
            let results = try await client.transaction([
                .create(lockPath, contenders.identity, mode: .ephemeral, acl: acl),
                .setData(path, Array(id.text.utf8), version: version),
            ])
            guard case .dataSet(let stat) = results.last else {
                throw ZooKeeperError(.protocolViolation, path: path, message: "the transaction's answer is incomplete")
            }
            return Claim(parent: stat)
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
        // The path does not tell: there may be one like it on another cluster.
        if TaskHolds.current.contains(where: { $0.hold.stands(for: stat) }) {
            throw ZooKeeperError(.selfDeadlock, path: path)
        }
        // Now, so that the claim follows the release at once.
        try await parent.read()
        _ = try await attempt.wait()
    }

    /// The claim that an attempt has made, if it is the one that holds (S6); brings the server up to date before.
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
