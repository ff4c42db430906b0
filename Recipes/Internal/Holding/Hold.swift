import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// A granted lock, lease or term of leadership, from the grant until its end.
///
/// A hold ends exactly once, by release or by loss. It is lost when the hold window lapses, the session ends, or
/// another client deletes its node.
///
/// **The hold window** protects against a holder that is cut off from the servers. When that holder's session expires,
/// the servers delete its node and the next contender gets the lock. A session cannot expire until one session timeout
/// after the ensemble's leader last heard from it. So the client trusts the session (`client.isHolding`) only until the
/// send time of the last request that the leader has confirmed, plus the session timeout, minus a margin. At that time
/// the client's own clock ends the hold, before any other client can be granted the lock.
///
/// A Conclave server confirms a request by answering it, if it is a ping or a write. With Apache's servers the client
/// must count from an earlier request (see `HoldWindow`). By default the margin is 5% of the session timeout, and at
/// least 10 ms.
///
/// The window cannot stop a process that pauses between checking and acting, or one whose node another client deletes.
/// Only the fencing ``token`` and ``guarded(_:)`` keep such late writes out. `docs/reference/Safety.md` states these
/// guarantees as S3, S4, S5 and S9.
package final class Hold: Sendable {
    /// How a hold ended.
    package enum Ending: Hashable, Sendable {
        case released
        case lost(HoldLoss)
    }

    let client: ZooKeeperClient
    /// The ephemeral nodes that represent the hold. The hold lasts only while all of them exist.
    package let nodes: [HeldNode]
    package let token: FencingToken
    package let session: SessionID
    let removal: HoldRemoval.Rule
    /// The path of the lock delay's marker, if any. A release deletes the marker, and a loss leaves it in place.
    let marker: String?
    /// The optimisation that tells the next contender of a release. If it is `nil`, the release is a plain delete.
    private let notifier: ReleaseNotifier?
    /// Reports the hold's events to the client's instruments, if there are any.
    let recipeTrace: RecipeTrace?
    private let start: Instant
    let ending = OneShot<Ending>()
    let monitors = HoldMonitors()
    let scopes: HoldScopes
    /// Whether a shared hold has become an exclusive one.
    private let isUpgraded = Atomic(false)
    /// Tracks a deliberate replacement of the node by another, which never happens to an exclusive lock.
    let replacement = NodeReplacement()
    /// Whether a delete has been attempted. Only on the first attempt does a missing node mean that another client
    /// deleted it, because a retry may follow a successful delete whose reply was lost.
    private let hasTriedRemoval = Atomic(false)
    /// Whether the release found that another client had already deleted one of the nodes.
    private let wasFoundRemoved = Atomic(false)
    /// The number of guarded writes in flight plus sequencers handed out. A sequencer describes the hold to another
    /// process, which can ask the servers whether the hold still exists. Both checks depend on the hold's node.
    private let dependents = Atomic(0)

    /// How long a hold waits before it watches its own node, so that short holds save that request.
    static let unwatchedTime = Duration.milliseconds(20)

    /// - Parameters:
    ///   - nodes: must not be empty.
    ///   - scopes: after a downgrade, the scopes of the hold that this one replaces.
    init(
        client: ZooKeeperClient, nodes: [HeldNode], token: FencingToken, removal: HoldRemoval.Rule,
        marker: String? = nil, recipeTrace: RecipeTrace? = nil, notifier: ReleaseNotifier? = nil,
        scopes: HoldScopes = HoldScopes()
    ) {
        precondition(!nodes.isEmpty, "A hold has no node.")
        self.client = client
        self.nodes = nodes
        self.token = token
        session = client.sessionID
        self.removal = removal
        self.marker = marker
        self.recipeTrace = recipeTrace
        self.notifier = notifier
        self.scopes = scopes
        start = client.runtime.now
    }

    convenience init(
        client: ZooKeeperClient, parent: String, path: String, token: FencingToken, isShared: Bool,
        removal: HoldRemoval.Rule, marker: String? = nil, recipeTrace: RecipeTrace? = nil,
        notifier: ReleaseNotifier? = nil
    ) {
        let node = HeldNode(parent: parent, path: path, isShared: isShared)
        self.init(
            client: client, nodes: [node], token: token, removal: removal, marker: marker, recipeTrace: recipeTrace,
            notifier: notifier)
    }

    /// The path of the lock, or of the first lock if several are held together.
    var parent: String { nodes[0].parent }

    /// The path of the hold's first node.
    var path: String { nodes[0].path }

    /// Whether other clients may hold the same locks at the same time.
    package var isShared: Bool { nodes.allSatisfy(shares) }

    /// Whether other clients may hold the lock of `node` at the same time.
    func shares(_ node: HeldNode) -> Bool { node.isShared && !isUpgraded.load(ordering: .acquiring) }

    /// Turns a shared hold into an exclusive one. The caller has checked that no earlier reader remains.
    func becomeExclusive() {
        isUpgraded.store(true, ordering: .releasing)
        HoldRegistry.shared.upgraded(self)
    }

    /// Whether the hold has not ended and the hold window is open, so that no other client can hold the lock now.
    package var isHeld: Bool { ending.value == nil && client.isHolding }

    /// The time until which no other client can take over. All public types of hold report this value.
    ///
    /// The session's window can stay open or reopen after the hold has ended, and a loss is noticed only after it has
    /// happened. An ended hold therefore reports the distant past, which vouches for no earlier time either.
    package var validUntil: ContinuousClock.Instant {
        // Read the window first, so that the result cannot include an extension from after the end of the hold.
        let end = client.validUntil
        return isValid ? end : client.runtime.continuousNow.advanced(by: .seconds(-1 << 30))
    }

    /// Whether ``validUntil`` is in the future. During a hand-over or a downgrade it is not, because the successor or
    /// a reader can enter before this client hears of it.
    var isValid: Bool { !replacement.mayHaveAdmittedOthers && isHeld }

    /// Whether the hold is live and `node` is the `Stat` of its node.
    func stands(for node: Stat) -> Bool {
        isLive && session == node.ephemeralOwner && token == FencingToken(node.czxid)
    }

    /// How the hold ended, or `nil` while it is live.
    package var end: Ending? { ending.value }

    /// Whether the hold has been neither released nor lost.
    package var isLive: Bool { ending.value == nil }

    var wasReleased: Bool { ending.value == .released }

    /// Why the hold was lost, or `nil` while it is live and after a normal release.
    var loss: HoldLoss? {
        if case .lost(let loss) = ending.value { return loss }
        return wasFoundRemoved.load(ordering: .acquiring) ? .nodeRemoved : nil
    }

    // MARK: - Beginning

    /// Starts to monitor the hold window, the session and the hold's nodes, independently of the caller's task.
    ///
    /// - Parameter ownWatch: a watch that the contender has already set on the first node, if any.
    func begin(ownWatch: Watch?) {
        recipeTrace?.record(.granted, since: recipeTrace?.start, token: token.rawValue, to: client)
        HoldRegistry.shared.insert(self)
        monitors.observeWindow(of: client) { [self] end in
            startMonitor { [self] in lose(end == .lapsed ? .windowLapsed : .sessionOver) }
        }
        for node in nodes.dropFirst() { monitorNode(node.path) }
        guard let ownWatch else { return monitorNode(path) }
        monitors.observe(ownWatch) { [self] watch in startMonitor { [self] in await watchOwnNode(path, watch) } }
    }

    /// After ``unwatchedTime``, starts a task that reports the hold as lost when the node at `path` is deleted.
    func monitorNode(_ path: String) {
        guard isLive else { return }
        monitors.schedule(after: Self.unwatchedTime, on: client.runtime) { [self] in
            startMonitor { [self] in await watchOwnNode(path, nil) }
        }
    }

    private func startMonitor(_ work: @escaping @Sendable () async -> Void) {
        if isLive { monitors.start(on: client.runtime, work) }
    }

    private func watchOwnNode(_ path: String, _ armed: Watch?) async {
        var watch = armed
        while isLive {
            do throws(ZooKeeperError) {
                if let watch, try await watch.fired().kind == .deleted, !replacement.mayRecreateNode {
                    return nodeIsGone()
                }
                guard isLive else { return }
                let (stat, change) = try await client.watchExists(path)
                guard let stat else { return nodeIsGone() }
                if case .underVersion = removal, FencingToken(stat.czxid) != token { return nodeIsGone() }
                watch = change
            } catch {
                watch = nil
                if isLive { report(error, "the holder no longer notices if its node is deleted") }
                // Retry after a reconnection. Otherwise the hold has ended, or the session has, which the observer of
                // the hold window reports.
                guard error.code.isWorthReconnecting, await client.isConnectedAgain() else { return }
            }
        }
    }

    // MARK: - Ending

    /// Marks the hold as ended. A loss also cancels the bodies that run under the hold.
    ///
    /// - Parameter isRemoving: whether the caller will delete the node next.
    /// - Returns: `false` if the hold had already ended.
    func finish(_ how: Ending, isRemoving: Bool = false) -> Bool {
        guard ending.fire(how) else { return false }
        HoldRegistry.shared.remove(self)
        defer { if !isRemoving { notifier?.waiter?.leave(.unknown) } }
        switch how {
        case .released: recipeTrace?.record(.released, since: start, token: token.rawValue, to: client)
        case .lost(let loss):
            recipeTrace?.record(.lost, since: start, token: token.rawValue, reason: loss.description, to: client)
            scopes.interruption.fire(())
        }
        return true
    }

    /// Ends the hold as lost, unless it has already ended.
    func lose(_ loss: HoldLoss) {
        if loss == .nodeRemoved, handleRemovalByReplacement() { return }
        guard finish(.lost(loss)) else { return }
        monitors.stop()
        // The session may still be alive, so delete the remaining nodes, which would block all other contenders. Like a
        // session expiry, this does not wait for the cancelled body to end. Fencing keeps the body's late writes out.
        if loss == .windowLapsed || loss == .nodeRemoved && nodes.count > 1 { discardNodes() }
    }

    /// Deletes the nodes of a lost hold in the background. The marker stays, so that the lock delay takes effect.
    private func discardNodes() {
        client.cleaner.start { [self] client throws(ZooKeeperError) in
            _ = try await HoldRemoval(nodes: nodes, rule: removal, token: token, marker: nil).run(client)
        }
    }

    /// Ends the hold, and then deletes its node with one request.
    ///
    /// Normally the call returns when the server has replied. If the connection is lost or the task is cancelled, it
    /// may return earlier, and a background task retries until the node is gone or the session has ended. A retry after
    /// a lost reply is harmless, because ``HoldRemoval`` never deletes the node of a later hold.
    func release() async {
        noticeLapse()
        guard finish(.released, isRemoving: true) else { return }
        // Stop the monitors only after the delete, because removing a watch that has not fired costs a request.
        defer { monitors.stop() }
        guard !Task.isCancelled, !client.lacksConnection else {
            // Without a connection this returns at once. A cancelled task waits for the first try of the delete, but no
            // longer than `RecipeLimits.lastAnswer`.
            return await client.wait(for: removeInBackground())
        }
        let sent = await sendNotifyingDelete()
        if await sent?.succeeds() == true { return notifier?.waiter?.leave(.deleted) ?? () }
        do {
            // Wait for the reply even if the task is cancelled: only this reply shows whether the node was already
            // gone.
            try await client.runToEnd { [self] () async throws(ZooKeeperError) in try await remove(after: sent) }
        } catch {
            guard Cleaner.retries(after: error) || error.code == .cancelled else {
                return report(error, "the release has failed, so the hold blocks others until the session ends")
            }
            removeInBackground()
        }
    }

    @discardableResult
    private func removeInBackground() -> Task<Void, Never> {
        guard marker != nil else { return client.cleaner.start(remove) }
        // The marker is persistent. If it stayed, the next holder would wait out the lock delay.
        return client.cleaner.repair("remove the marker of the lock delay", at: parent, remove)
    }

    /// Ends the hold as released without deleting its node.
    ///
    /// - Throws: `holdLost` if the hold had already ended.
    private func releaseKeepingNode() throws(ZooKeeperError) {
        noticeLapse()
        guard finish(.released) else { throw lostError() }
        monitors.stop()
    }

    /// Ends the hold and runs `work`, which must delete the node and may change related nodes too. If there is no
    /// connection, the request is throttled or the outcome is unknown, `work` is retried in the background.
    ///
    /// - Throws: `holdLost` if the hold had already ended, or the error of `work`, in which case nothing was deleted.
    func release(to action: String, by work: @escaping Cleaner.Work) async throws(ZooKeeperError) {
        try releaseKeepingNode()
        // The repair is registered first, so that a concurrent close also waits for the first attempt.
        let repair = client.repairs.begin(action, at: path).repair
        do throws(ZooKeeperError) {
            if client.lacksConnection { throw ZooKeeperError(.connectionLoss, path: path) }
            try await work(client)
            client.repairs.end(repair)
        } catch {
            guard Cleaner.retries(after: error) || error.code == .cancelled else {
                client.repairs.end(repair)
                throw error
            }
            client.cleaner.run(work, for: repair)
        }
    }

    /// Releases the hold in the background. It is called when the user drops a grant without releasing it.
    func abandon() {
        guard scopes.isLast(ownerLeaves: true), finish(.released, isRemoving: true) else { return }
        monitors.stop()
        removeInBackground()
    }

    private func nodeIsGone() { if !replacement.isInProgress { lose(.nodeRemoved) } }

    /// Sends the first delete through the notifier. Returns `nil` if the caller must send a plain delete instead.
    private func sendNotifyingDelete() async -> Pending<[OperationResult]>? {
        precondition(!isLive, "The next contender is told of a release while the hold is live.")
        guard let notifier, !hasTriedRemoval.load(ordering: .acquiring) else { return nil }
        // A receipt would let the next candidate skip the listing, which tells it to raise its term.
        guard !replacement.mayRecreateNode else { return nil }
        // If a guarded write or a sequencer depends on the node, the next waiter must wait for the commit of the
        // delete. Otherwise the old holder's write could pass its check after the next hold has begun.
        return await notifier.send(
            marker: marker, isLate: client.runtime.now.duration(since: start) >= Self.unwatchedTime,
            mayPassEarly: dependents.load(ordering: .sequentiallyConsistent) == 0, with: client)
    }

    /// Deletes the hold's nodes and its marker. The background task calls this again after each lost connection.
    @Sendable
    private func remove(_ client: ZooKeeperClient) async throws(ZooKeeperError) {
        try await remove(after: await sendNotifyingDelete())
    }

    private func remove(after sent: Pending<[OperationResult]>?) async throws(ZooKeeperError) {
        precondition(wasReleased, "The node of a hold is deleted before the hold has been released.")
        let isFirst = !hasTriedRemoval.exchange(true, ordering: .acquiringAndReleasing)
        defer { notifier?.waiter?.leave(.unknown) }
        func noteRemoval() {
            // During a replacement, the replacing transaction may have deleted the node, which is not a loss.
            guard isFirst, !replacement.isInProgress else { return }
            wasFoundRemoved.store(true, ordering: .releasing)
        }
        do throws(ZooKeeperError) {
            if try await sent?.value() != nil { return notifier?.waiter?.leave(.deleted) ?? () }
        } catch {
            // After an unreadable reply, the removal below finds out what is left.
            if error.isInterruption { throw error }
            if error.code == .noNode, error.path != marker {
                noteRemoval()
                if marker == nil { return }
            } else if error.path == path, !error.isOutcomeUnknown {
                // The servers have refused the delete itself, and would refuse it again without the receipt.
                throw error
            }
        }
        let removal = HoldRemoval(nodes: nodes, rule: removal, token: token, marker: marker)
        if try await !removal.run(client) { noteRemoval() }
    }

    // MARK: - Fencing

    /// Sends the operations in one transaction with a check of the hold's nodes, so that they take effect only while
    /// the hold exists on the servers.
    package func guarded(_ operations: [WriteOperation]) async throws(ZooKeeperError) -> [OperationResult] {
        addDependent()
        defer {
            let left = dependents.subtract(1, ordering: .sequentiallyConsistent).newValue
            precondition(left >= 0, "A guarded write has ended twice.")
        }
        try confirm()
        var guards: [WriteOperation] = nodes.map { .check($0.path, version: nil) }
        if case .underVersion(let version) = removal { guards.append(.check(parent, version: version)) }
        do {
            return Array(try await client.transaction(guards + operations).dropFirst(guards.count))
        } catch {
            let nodeIsGone = error.code == .noNode && nodes.contains { $0.path == error.path }
            let isOvertaken = error.code == .badVersion && error.path == parent && guards.count > nodes.count
            guard nodeIsGone || isOvertaken else { throw error }
            lose(.nodeRemoved)
            // The parent may have been written by a client that is not a later holder. The node then still exists.
            if isOvertaken { discardNodes() }
            throw lostError()
        }
    }

    /// Counts a guarded write or a sequencer that will be checked against the hold's node.
    func addDependent() { dependents.add(1, ordering: .sequentiallyConsistent) }

    /// Ends the hold if the hold window has lapsed. After a pause of the process, this can run before the monitor
    /// wakes.
    func noticeLapse() {
        if !client.isHolding { lose(client.state.isOver ? .sessionOver : .windowLapsed) }
    }

    /// Throws `holdLost` unless the hold is live and the hold window is open.
    func confirm() throws(ZooKeeperError) {
        noticeLapse()
        guard isLive else { throw lostError() }
    }

    /// Returns the error for an operation that needed this hold after it had ended.
    ///
    /// - Parameter underlying: the error of the body. If it is missing or only a cancellation, an outage that has ended
    ///   the hold becomes the cause, which makes `isUnavailable` true.
    func lostError(underlying: (any Error)? = nil) -> ZooKeeperError {
        let reason = loss?.description ?? "it had been released"
        var cause = underlying
        if underlying?.isCancellation ?? true, let outageCode {
            cause = ZooKeeperError(outageCode, underlying: underlying)
        }
        return ZooKeeperError(.holdLost, path: path, message: "the hold has ended: \(reason)", underlying: cause)
    }

    /// The code of the outage that has ended the hold, or `nil` if the hold has ended for another reason.
    private var outageCode: ZooKeeperError.Code? {
        switch loss {
        case .windowLapsed: .operationTimeout
        case .sessionOver: client.state == .expired ? .sessionExpired : nil
        case .nodeRemoved, nil: nil
        }
    }
}

/// One of the ephemeral nodes that represent a hold.
package struct HeldNode: Hashable, Sendable {
    /// The path of the lock to which the node belongs.
    let parent: String
    package let path: String
    /// Whether other clients may hold the same lock at the same time.
    let isShared: Bool
}
