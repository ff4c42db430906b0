import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Something held: the common part of lock grants and terms of leadership.
///
/// It ends once, by release or by loss (S9), and then stays ended. Loss is noticed in three ways: the client's hold
/// window lapses, the session ends, or the node that stands for the hold is removed by somebody.
package final class Hold: Sendable {
    /// How it ended.
    package enum Ending: Hashable, Sendable {
        case released
        case lost(HoldLoss)
    }

    let client: ZooKeeperClient
    /// The nodes that stand for the hold: it lasts while all of them exist.
    package let nodes: [HeldNode]
    package let token: FencingToken
    package let session: SessionID
    let removal: HoldRemoval.Rule
    /// A node that says that the hold lasts; it goes with a release and stays behind after a loss.
    let marker: String?
    /// How the next in its queue hears of a release; `nil` if by a listing.
    private let notifier: ReleaseNotifier?
    /// What instruments hear of it.
    let recipeTrace: RecipeTrace?
    private let start: Instant
    let ending = OneShot<Ending>()
    let monitors = HoldMonitors()
    let scopes: HoldScopes
    /// Whether a shared hold has become an exclusive one.
    private let isUpgraded = Atomic(false)
    /// Tracks a deliberate replacement of the node by another, which never happens to an exclusive lock.
    let replacement = NodeReplacement()
    /// Only the first try tells anything by finding no node: a later one may follow its success.
    private let hasTriedRemoval = Atomic(false)
    /// Whether the release has found that somebody had removed a node before.
    private let wasFoundRemoved = Atomic(false)
    /// How many requests may still be checked against its node: guarded writes under way, and sequencers that were handed out.
    private let dependents = Atomic(0)

    /// How long the own node goes unwatched: shorter holds cost no request for the watch.
    static let unwatchedTime = Duration.milliseconds(20)

    /// - Parameters:
    ///   - nodes: at least one.
    ///   - scopes: those of the hold whose place it takes.
    init(
        client: ZooKeeperClient, nodes: [HeldNode], token: FencingToken, removal: HoldRemoval.Rule,
        marker: String? = nil, recipeTrace: RecipeTrace? = nil, notifier: ReleaseNotifier? = nil,
        scopes: HoldScopes = HoldScopes()
    ) {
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

    /// The path of the recipe; where several are held together, of the first.
    var parent: String { nodes[0].parent }

    /// The path of the node that stands for the hold, or of the first of them.
    var path: String { nodes[0].path }

    /// Whether others may hold too.
    package var isShared: Bool { nodes.allSatisfy(shares) }

    /// Whether others may hold where this node is.
    func shares(_ node: HeldNode) -> Bool { node.isShared && !isUpgraded.load(ordering: .acquiring) }

    /// A shared hold before which nobody is left holds exclusively from now on.
    func becomeExclusive() {
        isUpgraded.store(true, ordering: .releasing)
        HoldRegistry.shared.tellOvertaken(by: self)
    }

    /// Whether nobody else can hold now, as far as this side can know: not ended, and within the hold window.
    package var isHeld: Bool { ending.value == nil && client.isHolding }

    /// Whether it lasts and this is its node.
    func stands(for node: Stat) -> Bool {
        isLive && session == node.ephemeralOwner && token == FencingToken(node.czxid)
    }

    /// How it ended, if it has.
    package var end: Ending? { ending.value }

    /// Whether it has neither been given up nor lost.
    package var isLive: Bool { ending.value == nil }

    /// Whether it has been given up.
    var wasReleased: Bool { ending.value == .released }

    /// Why it was lost; `nil` while it is held and after a release that has found its nodes.
    var loss: HoldLoss? {
        if case .lost(let loss) = ending.value { return loss }
        return wasFoundRemoved.load(ordering: .acquiring) ? .nodeRemoved : nil
    }

    // MARK: - Beginning

    /// Starts to look out for the end. Detached, so that nothing of the caller's task reaches the look-out.
    func begin(ownWatch: Watch?) {
        recipeTrace?.record(.granted, since: recipeTrace?.start, token: token, to: client)
        HoldRegistry.shared.insert(self)
        monitors.observeWindow(of: client) { [self] end in
            startMonitor { [self] in lose(end == .lapsed ? .windowLapsed : .sessionOver) }
        }
        for node in nodes.dropFirst() { monitorNode(node.path) }
        guard let ownWatch else { return monitorNode(path) }
        monitors.observe(ownWatch) { [self] watch in startMonitor { [self] in await watchOwnNode(path, watch) } }
    }

    /// Starts a task that reports the hold as lost when the node at `path` is deleted.
    func monitorNode(_ path: String) { startMonitor { [self] in await watchOwnNode(path, nil) } }

    private func startMonitor(_ work: @escaping @Sendable () async -> Void) {
        if isLive { monitors.start(on: client.runtime, work) }
    }

    private func watchOwnNode(_ path: String, _ armed: Watch?) async {
        var watch = armed
        // Throws only when cancelled, because the hold has ended.
        if watch == nil, (try? await client.runtime.sleep(for: Self.unwatchedTime)) == nil { return }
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
                // Else cancelled because the hold ended, or the session is over, which the other look-out tells.
                guard error.code.isWorthReconnecting, await client.isConnectedAgain() else { return }
            }
        }
    }

    // MARK: - Ending

    /// - Parameter isRemoving: whether ``remove(_:)`` follows.
    /// - Returns: `false` if it had ended before.
    func finish(_ how: Ending, isRemoving: Bool = false) -> Bool {
        guard ending.fire(how) else { return false }
        HoldRegistry.shared.remove(self)
        defer { if !isRemoving { notifier?.waiter?.leave(.unknown) } }
        switch how {
        case .released: recipeTrace?.record(.released, since: start, token: token, to: client)
        case .lost(let loss):
            recipeTrace?.record(.lost, since: start, token: token, reason: loss.description, to: client)
            scopes.interruption.fire(())
        }
        return true
    }

    /// Ends it as lost, unless it has ended already.
    func lose(_ loss: HoldLoss) {
        if loss == .nodeRemoved, handleRemovalByReplacement() { return }
        guard finish(.lost(loss)) else { return }
        monitors.stop()
        // The session may live on: without this its nodes would stand in everybody's way.
        if loss == .windowLapsed || loss == .nodeRemoved && nodes.count > 1 { discardNodes() }
    }

    /// After a loss: the marker stays.
    private func discardNodes() {
        client.cleaner.start { [self] client throws(ZooKeeperError) in
            _ = try await HoldRemoval(nodes: nodes, rule: removal, token: token, marker: nil).run(client)
        }
    }

    /// Gives it up and removes the node; one request. Returns when the server has answered, or when there is no
    /// connection or a cancelled task has waited long enough, in which cases the removal goes on by itself.
    func release() async {
        noticeLapse()
        guard finish(.released, isRemoving: true) else { return }
        // Not earlier: to drop a watch that has not fired costs a request.
        defer { monitors.stop() }
        guard !Task.isCancelled, !client.lacksConnection else {
            return await client.wait(for: removeInBackground())
        }
        let sent = await sendNotifyingDelete()
        if await sent?.succeeds() == true { return notifier?.waiter?.leave(.deleted) ?? () }
        do {
            // Only the answer to this request tells of a removal: a cancellation must not drop it.
            try await client.runToEnd { [self] () async throws(ZooKeeperError) in try await remove(after: sent) }
        } catch {
            if Cleaner.retries(after: error) || error.code == .cancelled { removeInBackground() }
        }
    }

    @discardableResult
    private func removeInBackground() -> Task<Void, Never> {
        guard marker != nil else { return client.cleaner.start(remove) }
        // The marker is persistent. If it stayed, the next holder would wait out the lock delay.
        return client.cleaner.repair("remove the marker of the lock delay", at: parent, remove)
    }

    /// Gives it up and leaves its node in place.
    ///
    /// - Throws: `holdLost` if it had ended before.
    func releaseKeepingNode() throws(ZooKeeperError) {
        noticeLapse()
        guard finish(.released) else { throw lostError() }
        monitors.stop()
    }

    /// Gives it up and has other work remove the node, along with what belongs to it. Work whose outcome is not known
    /// is repeated in the background until it is; without a connection it is left to the background.
    ///
    /// - Throws: `holdLost` if it had ended before; what the work throws, in which case nothing has been removed.
    func release(to action: String, by work: @escaping Cleaner.Work) async throws(ZooKeeperError) {
        try releaseKeepingNode()
        // The repair is registered first, so that a concurrent close also waits for the first attempt.
        let repair = client.repairs.begin(action, at: path).repair
        do throws(ZooKeeperError) {
            if client.lacksConnection { throw ZooKeeperError(.connectionLoss, path: path) }
            try await work(client)
            client.repairs.end(repair)
        } catch {
            guard error.code.isWorthReconnecting || error.code == .cancelled else {
                client.repairs.end(repair)
                throw error
            }
            client.cleaner.run(work, for: repair)
        }
    }

    /// Gives it up without waiting: for handles that are dropped.
    func abandon() {
        guard scopes.isLast(ownerLeaves: true), finish(.released, isRemoving: true) else { return }
        monitors.stop()
        removeInBackground()
    }

    private func nodeIsGone() { if !replacement.isInProgress { lose(.nodeRemoved) } }

    /// Sends the first try of a removal, if the hold stands in a queue.
    private func sendNotifyingDelete() async -> Pending<[OperationResult]>? {
        guard let notifier, !hasTriedRemoval.load(ordering: .acquiring) else { return nil }
        // A receipt would let the next candidate skip the listing, which tells it to raise its term.
        guard !replacement.mayRecreateNode else { return nil }
        // With a dependent the next holder of this session waits for the answer: nothing is to pass the check behind it.
        return await notifier.send(
            marker: marker, isLate: client.runtime.now.duration(since: start) >= Self.unwatchedTime,
            isQuiet: dependents.load(ordering: .sequentiallyConsistent) == 0, with: client)
    }

    /// As a release does.
    @Sendable
    private func remove(_ client: ZooKeeperClient) async throws(ZooKeeperError) {
        try await remove(after: await sendNotifyingDelete())
    }

    private func remove(after sent: Pending<[OperationResult]>?) async throws(ZooKeeperError) {
        let isFirst = !hasTriedRemoval.exchange(true, ordering: .acquiringAndReleasing)
        defer { notifier?.waiter?.leave(.unknown) }
        func noteRemoval() {
            // During a replacement the transaction may have been faster.
            guard isFirst, !replacement.isInProgress else { return }
            wasFoundRemoved.store(true, ordering: .releasing)
        }
        do throws(ZooKeeperError) {
            if try await sent?.value() != nil { return notifier?.waiter?.leave(.deleted) ?? () }
        } catch {
            if error.isOutcomeUnknown || error.code.isWorthReconnecting || error.isSessionOver { throw error }
            if error.code == .noNode, error.path != marker {
                noteRemoval()
                if marker == nil { return }
            }
        }
        let removal = HoldRemoval(nodes: nodes, rule: removal, token: token, marker: marker)
        if try await !removal.run(client) { noteRemoval() }
    }

    // MARK: - Fencing

    /// Sends operations that take effect only while the hold lives, in one transaction (S3).
    package func guarded(_ operations: [WriteOperation]) async throws(ZooKeeperError) -> [OperationResult] {
        addDependent()
        defer { dependents.subtract(1, ordering: .sequentiallyConsistent) }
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
            // If it was no later holder who wrote to the parent, the node is still there.
            if isOvertaken { discardNodes() }
            throw lostError()
        }
    }

    /// Counts something that is going to be checked against its node.
    func addDependent() { dependents.add(1, ordering: .sequentiallyConsistent) }

    /// Ends it if the hold window has closed. A process that has paused may come here before its look-out has woken.
    func noticeLapse() {
        if !client.isHolding { lose(client.state.isOver ? .sessionOver : .windowLapsed) }
    }

    /// Throws unless it is held now.
    func confirm() throws(ZooKeeperError) {
        noticeLapse()
        guard isLive else { throw lostError() }
    }

    /// What is thrown when the hold was needed and has ended.
    func lostError(underlying: (any Error)? = nil) -> ZooKeeperError {
        let reason = loss?.description ?? "it had been released"
        return ZooKeeperError(.holdLost, path: path, message: "the hold has ended: \(reason)", underlying: underlying)
    }
}

/// A node that stands for a hold, or for a part of it.
package struct HeldNode: Hashable, Sendable {
    /// The path of the recipe.
    let parent: String
    package let path: String
    /// Whether others may hold at the same path.
    let isShared: Bool
}
