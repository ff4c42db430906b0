import ConclaveClient
import ConclaveCore

/// One attempt to acquire leases of a semaphore.
///
/// ```
/// path/locks/_c_<id>-lock-<n>              the queue; only its first contender may take leases
/// path/leases/_c_<id>-<limit>-lease-<n>    one node for each lease; n is the number that its owner had in the queue
/// ```
///
/// The first contender counts the existing leases. If enough are free, one transaction deletes its queue node and
/// creates its leases. Otherwise it watches the leases, and the limit if that is stored in a node. Only the first
/// contender can take leases, so their number cannot grow between the count and the transaction.
final class SemaphoreContender {
    /// The leases that the attempt has acquired.
    struct Leases {
        let paths: [String]
        /// The zxid of the transaction that created the leases, which is the fencing token.
        let czxid: Zxid
    }

    /// Which nodes the attempt has on the servers.
    private enum Phase {
        case nothing
        /// A write has been sent without a reply so far. Any nodes that it created have the attempt's id.
        case unknown
        case queued(ContenderName)
        /// The attempt's node is first in the queue, and stays first for as long as it exists.
        case first(ContenderName)
        /// A non-blocking attempt has given up and deleted its node.
        case left
    }

    private let attempt: Attempt
    private let plan: SemaphorePlan
    private let permits: Int
    private let identity: [UInt8]
    private let report: PositionReport?
    private var id: AttemptID
    private var phase = Phase.nothing
    private var rounds = 0
    private let watcher: PredecessorWatcher
    private var leaseParents: ParentCreator
    /// Whether the servers have rejected a receipt for the next waiter, so that later transactions omit it.
    private var isReceiptRefused = false
    private var hasReportedOtherLimit = false
    /// The pending reads of the leases and the limit, if they were sent together with the first listing of the queue.
    private var pending: SemaphoreState.PendingReads?

    /// - Parameter permits: how many leases to acquire, all or none.
    init(_ attempt: Attempt, _ plan: SemaphorePlan, permits: Int, report: PositionReport?) {
        self.report = report
        self.attempt = attempt
        self.plan = plan
        self.permits = permits
        identity = attempt.client.nodeData(forIdentity: plan.identity)
        id = AttemptID(drawnBy: attempt.client).marked
        leaseParents = ParentCreator(plan.leases, of: attempt.client, acl: plan.acl)
        watcher = PredecessorWatcher(attempt, at: plan.locks, as: .lock, isShared: false, report: report)
    }

    private var client: ZooKeeperClient { attempt.client }

    /// Waits for the leases. Whatever the outcome, the attempt leaves no other node behind.
    ///
    /// - Returns: `nil` if a non-blocking attempt found another contender in the queue, or too few free leases.
    func run() async throws(ZooKeeperError) -> Leases? {
        try await watcher.awaitCleanup()
        do throws(ZooKeeperError) {
            // A non-blocking attempt reads first, so that it writes nothing while the semaphore is busy.
            if attempt.isTry, try await !readState().isFree(for: permits) { return nil }
            while true {
                do throws(ZooKeeperError) {
                    switch phase {
                    case .nothing: try await queue()
                    case .unknown: if let leases = try await find(), try await attempt.isWindowOpen() { return leases }
                    case .queued(let own), .first(let own): if let leases = try await advance(own) { return leases }
                    case .left: return nil
                    }
                } catch {
                    try await attempt.recover(from: error)
                }
            }
        } catch {
            if !error.isSessionOver { withdraw() }
            throw error
        }
    }

    private func node(_ name: ContenderName) -> String { NodePath.text(of: name.text, below: plan.locks) }

    /// Reads the semaphore's state once, and then takes the leases, waits or gives up. Returns any leases that it got.
    private func advance(_ own: ContenderName) async throws(ZooKeeperError) -> Leases? {
        // Evaluate the listings immediately, so that a waiter does not keep long lists in memory.
        switch try await readState(from: own).place(of: own, wanting: permits, ownHolds: TaskHolds.names) {
        case .free(let limit, let version):
            guard try await attempt.isWindowOpen(), let leases = try await take(own, limit, version) else { return nil }
            return try await attempt.isWindowOpen() ? leases : nil
        case .behind where attempt.isTry, .full where attempt.isTry, .blocked where attempt.isTry: try await leave(own)
        case .behind(let other): try await wait(own, behind: other)
        case .full:
            if report == nil { phase = .first(own) }
            try await waitForLeases(own)
        case .blocked:
            try await leave(own)
            throw ZooKeeperError(.selfDeadlock, path: plan.path)
        case .gone: try restart()
        }
        return nil
    }

    // MARK: - Reading the state

    /// Reads the queue, the leases and the limit, and creates the limit's node if it is missing.
    ///
    /// - Parameter first: the attempt's node if it is known to be first, in which case the queue is not listed.
    private func readState(first: ContenderName? = nil) async throws(ZooKeeperError) -> SemaphoreState {
        while true {
            var pipeline = Pipeline(client)
            let reads: SemaphoreState.PendingReads
            if let pending = pending.take(), watcher.hasPendingListing {
                reads = pending
            } else {
                if first == nil, !watcher.hasPendingListing { watcher.requestListing(in: &pipeline) }
                reads = SemaphoreState.PendingReads(plan, in: &pipeline)
                await pipeline.send()
            }
            let queue = if let first { [first.text] } else { try await queueNames() }
            if let state = try await reads.state(with: queue) {
                reportOtherLimit(in: state)
                return state
            }
            try await makeLimit()
        }
    }

    /// Warns once for each attempt if more leases are held than the fixed limit of one of their holders allows.
    private func reportOtherLimit(in state: SemaphoreState) {
        guard !hasReportedOtherLimit, let (count, limit) = state.excess else { return }
        hasReportedOtherLimit = true
        let reason =
            "\(count) leases are held although a holder's limit is \(limit), so a client of Curator or of an earlier "
            + "release has a higher limit"
        client.tell(RecipeEvent(.failed, of: .semaphore, at: plan.path, reason: reason))
    }

    private func queueNames() async throws(ZooKeeperError) -> [String] {
        do {
            return try await watcher.list()
        } catch let error where error.code == .noNode {
            return []
        }
    }

    /// Reads the semaphore's state, and reports the position of `own` to the caller.
    private func readState(from own: ContenderName) async throws(ZooKeeperError) -> SemaphoreState {
        let state = if case .first = phase { try await readState(first: own) } else { try await readState() }
        if let report, let position = state.position(of: own, wanting: permits) { report.tell(position) }
        return state
    }

    private func makeLimit() async throws(ZooKeeperError) {
        guard case .shared(let path, let value) = plan.limit else { return }
        try countRound(path)
        let (node, bytes) = (LastingNode(client, at: path, acl: plan.acl), SharedLimit.encode(value))
        do throws(ZooKeeperError) {
            guard let found = try await client.exists(path) else {
                _ = try await node.create(bytes)
                return
            }
            // Write the initial limit only if the node is an empty parent, created for the queue or for another recipe.
            guard found.isOnlyParent else { return }
            try await node.keep(found)
            _ = try await node.write(bytes, version: 0)
        } catch let error where [.nodeExists, .badVersion, .noNode].contains(error.code) {
            // Another client wrote the limit first, or the servers deleted the empty container. The caller reads again.
        }
    }

    // MARK: - Queueing and taking

    private func queue() async throws(ZooKeeperError) {
        phase = .unknown
        let made: ZooKeeperClient.CreatedNode
        do throws(ZooKeeperError) {
            made = try await watcher.create(plan.queueNode(of: id), identity) {
                pending = SemaphoreState.PendingReads(plan, in: &$0)
            }
        } catch {
            if !error.isOutcomeUnknown { phase = .nothing }
            throw error
        }
        // Discard reads that have no matching listing. The count of leases is valid only if it is read after the queue.
        if !watcher.hasPendingListing { pending = nil }
        guard let name = ContenderName(NodeName(ofNodeAt: made.path).text) else {
            throw ZooKeeperError(.protocolViolation, path: made.path)
        }
        try accept(name, made.stat)
        if case .queued = phase, !watcher.hasPendingListing { try await wait(name, behind: nil) }
    }

    /// Adopts a queue node if this session owns it. Otherwise the attempt starts again under a new id.
    private func accept(_ name: ContenderName, _ stat: Stat?) throws(ZooKeeperError) {
        guard stat?.ephemeralOwner == client.sessionID else { return try restart() }
        guard name.isInRange else {
            throw ZooKeeperError(
                .sequenceExhausted, path: plan.locks, message: "the sequence numbers of the queue are used up")
        }
        SequenceWarning.check(name.sequence, below: plan.locks, of: .semaphore, client)
        phase = .queued(name)
    }

    /// Deletes the queue node and creates the leases in one transaction, provided that the limit has not changed.
    ///
    /// - Returns: `nil` if the servers rejected the transaction and the caller should read the state again.
    private func take(_ own: ContenderName, _ limit: LeaseLimit, _ limitVersion: Int32?) async throws(ZooKeeperError)
        -> Leases?
    {
        let leases = plan.leaseNodes(permits, of: id, number: own.sequence, under: limit)
        let notifier = watcher.shortcuts?.granted(node(own), isFirst: true)
        let receipt = isReceiptRefused ? [] : notifier?.receipt(isLate: false) ?? []
        var operations = receipt + [.delete(node(own))]
        operations += leases.map { .create($0, identity, mode: .ephemeral, acl: plan.acl) }
        // This write returns the first lease's `Stat`, which a create inside a transaction does not.
        operations.append(.setData(leases[0], identity))
        if let limitVersion, case .shared(let path, _) = plan.limit {
            operations.append(.check(path, version: limitVersion))
        }
        phase = .unknown
        do throws(ZooKeeperError) {
            var pipeline = Pipeline(client)
            // Servers remove the parent of the leases when it is empty.
            leaseParents.provide(in: &pipeline)
            let taking = pipeline.transaction(operations)
            await pipeline.send()
            for case .dataSet(let stat) in try await taking.value() {
                leaseParents.found()
                notifier?.waiter?.leave(.deleted)
                return Leases(paths: leases, czxid: stat.czxid)
            }
        } catch {
            if error.isOutcomeUnknown { throw error }
            phase = .queued(own)
            switch error.code {
            case .badVersion: break
            case .noNode where error.path == node(own) || error.path == receipt.first?.path: break
            case .noNode: try await leaseParents.missed(attempt)
            case _ where error.path == receipt.first?.path && !receipt.isEmpty: isReceiptRefused = true
            default: throw error
            }
            return nil
        }
        throw ZooKeeperError(.protocolViolation, path: plan.leases)
    }

    /// Looks for nodes with the attempt's id after a lost reply. Returns the leases if they were created.
    private func find() async throws(ZooKeeperError) -> Leases? {
        let (leases, queued) = try await readState().nodes(of: id)
        if let lease = leases.first, let limit = LeaseLimit(lease: lease.text) {
            let paths = plan.leaseNodes(permits, of: id, number: lease.sequence, under: limit)
            if leases.count == permits, let stat = try await client.exists(paths[0]),
                stat.ephemeralOwner == client.sessionID
            {
                return Leases(paths: paths, czxid: stat.czxid)
            }
            // The transaction creates all leases or none, so another client has deleted some of them.
            withdraw()
            try restart()
        } else if let own = queued.min() {
            for twin in queued where twin != own { attempt.remove(node(twin)) }
            try accept(own, try await client.exists(node(own)))
        } else {
            phase = .nothing
        }
        return nil
    }

    // MARK: - Waiting

    /// Waits for an event on the predecessor or on the attempt's own node.
    private func wait(_ own: ContenderName, behind other: ContenderName?) async throws(ZooKeeperError) {
        let isFirst = try await watcher.wait(own, behind: other) {
            do throws(ZooKeeperError) {
                _ = try await readState(from: own)
            } catch {
                guard !error.isInterruption else { return }
                attempt.client.report(
                    error, of: .semaphore, at: attempt.path, "the waiter's position is not refreshed")
            }
        }
        if isFirst { phase = .first(own) }
    }

    /// Waits until leases are given back or the limit is raised.
    private func waitForLeases(_ own: ContenderName) async throws(ZooKeeperError) {
        do throws(ZooKeeperError) {
            let taken = try await attempt.watchChildren(of: plan.leases).names
            let limit =
                switch plan.limit {
                case .fixed(let limit): LeaseLimit(number: limit, isStored: false)
                case .shared(let path, _):
                    LeaseLimit(
                        number: try SharedLimit.decode(try await attempt.watchData(at: path).bytes, at: path),
                        isStored: true)
                }
            if limit.lowest(with: taken) - taken.count < permits { try await wait(own) }
        } catch {
            guard error.code == .noNode else { throw error }
            // A missing node cannot be watched this way, so create the leases' parent. The next read creates a missing
            // limit.
            try await attempt.makeParents(plan.leases)
        }
    }

    /// Watches the attempt's own node as well, and waits until any of the attempt's watches fires.
    private func wait(_ own: ContenderName) async throws(ZooKeeperError) {
        guard try await watcher.watchOwnNode(node(own)) else { return phase = .queued(own) }
        while try await attempt.wait(recheckingAfter: report?.interval) == nil { _ = try await readState(from: own) }
    }

    // MARK: - Leaving

    /// Prepares to queue again under a new id, after another client has deleted the attempt's node.
    private func restart() throws(ZooKeeperError) {
        (phase, id) = (.nothing, id.next)
        try countRound(plan.locks)
    }

    private func countRound(_ path: String) throws(ZooKeeperError) {
        rounds += 1
        guard rounds <= RecipeLimits.attempts.value else {
            throw ZooKeeperError(.noNode, path: path, message: "the node was deleted repeatedly")
        }
    }

    private func leave(_ own: ContenderName) async throws(ZooKeeperError) {
        try await client.deleteIfPresent(node(own))
        phase = .left
    }

    /// Deletes in the background all nodes that the attempt has created or may have created.
    private func withdraw() {
        switch phase {
        case .nothing, .left: break
        case .queued(let own), .first(let own): watcher.abandon(node(own))
        case .unknown: watcher.abandon(id, below: [plan.locks, plan.leases])
        }
    }
}
