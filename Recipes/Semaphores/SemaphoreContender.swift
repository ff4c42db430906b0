import ConclaveClient
import ConclaveCore

/// One client's way to leases of a semaphore.
///
/// ```
/// path/locks/_c_<id>-lock-<n>      the queue; whoever is first may take leases
/// path/leases/_c_<id>-lease-<n>    one for each lease that is out; n is the number that its owner had in the queue
/// ```
///
/// The first in the queue looks how many leases are out. If there is room, one transaction takes its node out of the
/// queue and creates its leases; else it watches the leases, as the only one of all who wait, and the limit if that is
/// a node. So only the first client in the queue can take leases, and the number that it has counted cannot have grown
/// when its transaction takes effect.
final class SemaphoreContender {
    /// Leases that were got.
    struct Leases {
        let paths: [String]
        /// The transaction that created them: the fencing token.
        let czxid: Zxid
    }

    /// What there is of the attempt on the servers.
    private enum Standing {
        case nothing
        /// A write has been sent: whatever it makes bears the id.
        case unknown
        case queued(ContenderName)
        /// Nobody is before it, and that stays so while its node is there.
        case first(ContenderName)
        /// A try has given up.
        case left
    }

    private let attempt: Attempt
    private let plan: SemaphorePlan
    private let permits: Int
    private let report: PositionReport?
    private var id: AttemptID
    private var standing = Standing.nothing
    private var rounds = 0
    private let watcher: PredecessorWatcher
    private var leaseParents: ParentGuess
    /// Whether the servers have refused a receipt.
    private var hasBeenRefused = false
    /// The leases and the limit, if they have been asked for behind a listing of the queue.
    private var asked: SemaphoreState.Questions?

    /// - Parameter permits: how many leases it wants, all or none.
    init(_ attempt: Attempt, _ plan: SemaphorePlan, permits: Int, report: PositionReport?) {
        self.report = report
        self.attempt = attempt
        self.plan = plan
        self.permits = permits
        id = AttemptID(drawnBy: attempt.client).marked
        leaseParents = ParentGuess(plan.leases, of: attempt.client, acl: plan.acl)
        watcher = PredecessorWatcher(attempt, at: plan.locks, as: .lock, isShared: false, report: report)
    }

    private var client: ZooKeeperClient { attempt.client }

    /// Waits for the leases. Nothing else stays behind, whatever comes of it.
    ///
    /// - Returns: `nil` if a try has found somebody in the queue, or too few leases.
    func run() async throws(ZooKeeperError) -> Leases? {
        do throws(ZooKeeperError) {
            // A try looks before it writes.
            if attempt.isTry, try await !look().isFree(for: permits) { return nil }
            while true {
                do throws(ZooKeeperError) {
                    switch standing {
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

    /// Looks once, and does what that asks for.
    private func advance(_ own: ContenderName) async throws(ZooKeeperError) -> Leases? {
        // Judged at once: the lists can be long, and are not kept by those who wait.
        switch try await look(from: own).place(of: own, wanting: permits, ownHolds: TaskHolds.names) {
        case .free(let limitVersion):
            guard try await attempt.isWindowOpen(), let leases = try await take(own, limitVersion) else { return nil }
            return try await attempt.isWindowOpen() ? leases : nil
        case .behind where attempt.isTry, .full where attempt.isTry, .blocked where attempt.isTry: try await leave(own)
        case .behind(let other): try await wait(own, behind: other)
        case .full:
            if report == nil { standing = .first(own) }
            try await waitForLeases(own)
        case .blocked:
            try await leave(own)
            throw ZooKeeperError(.selfDeadlock, path: plan.path)
        case .gone: try beginAnew()
        }
        return nil
    }

    // MARK: - Looking

    /// - Parameter first: the own node if it is known to be the first: then the queue is not listed.
    private func look(first: ContenderName? = nil) async throws(ZooKeeperError) -> SemaphoreState {
        while true {
            var pipeline = Pipeline(client)
            let questions: SemaphoreState.Questions
            if let asked = asked.take(), watcher.hasPendingListing {
                questions = asked
            } else {
                if first == nil, !watcher.hasPendingListing { watcher.requestListing(in: &pipeline) }
                questions = SemaphoreState.Questions(plan, in: &pipeline)
                await pipeline.send()
            }
            let queue = if let first { [first.text] } else { try await queueNames() }
            if let picture = try await questions.picture(with: queue) { return picture }
            try await makeLimit()
        }
    }

    private func queueNames() async throws(ZooKeeperError) -> [String] {
        do {
            return try await watcher.list()
        } catch let error where error.code == .noNode {
            return []
        }
    }

    /// The same, and tells the position.
    private func look(from own: ContenderName) async throws(ZooKeeperError) -> SemaphoreState {
        let picture = if case .first = standing { try await look(first: own) } else { try await look() }
        if let report, let position = picture.position(of: own, wanting: permits) { report.tell(position) }
        return picture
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
            // The queue has made it, or another recipe below it.
            guard found.isOnlyParent else { return }
            try await node.keep(found)
            _ = try await node.write(bytes, version: 0)
        } catch let error where [.nodeExists, .badVersion, .noNode].contains(error.code) {
            // Somebody else was faster, or a container has gone.
        }
    }

    // MARK: - Queueing and taking

    private func queue() async throws(ZooKeeperError) {
        standing = .unknown
        let made: CreatedNode
        do throws(ZooKeeperError) {
            made = try await watcher.create(plan.queueNode(of: id), plan.identity) {
                asked = SemaphoreState.Questions(plan, in: &$0)
            }
        } catch {
            if !error.isOutcomeUnknown { standing = .nothing }
            throw error
        }
        // Those of a create that has missed its parent: leases count only if they were read behind the queue.
        if !watcher.hasPendingListing { asked = nil }
        guard let name = ContenderName(NodeName(ofNodeAt: made.path).text) else {
            throw ZooKeeperError(.protocolViolation, path: made.path)
        }
        try accept(name, made.stat)
        if case .queued = standing, !watcher.hasPendingListing { try await wait(name, behind: nil) }
    }

    /// Takes a node in the queue as ours if this session owns it (S6).
    private func accept(_ name: ContenderName, _ stat: Stat?) throws(ZooKeeperError) {
        guard stat?.ephemeralOwner == client.sessionID else { return try beginAnew() }
        guard name.isInRange else {
            throw ZooKeeperError(
                .sequenceExhausted, path: plan.locks, message: "the sequence numbers of the queue are used up")
        }
        standing = .queued(name)
    }

    /// One transaction: out of the queue, into the leases, and only if the limit is still what was seen.
    ///
    /// - Returns: `nil` if the servers have refused it, for a reason that a new look shows.
    private func take(_ own: ContenderName, _ limitVersion: Int32?) async throws(ZooKeeperError) -> Leases? {
        let leases = plan.leaseNodes(permits, of: id, number: own.sequence)
        let notifier = watcher.shortcuts?.granted(node(own), isFirst: true)
        let receipt = hasBeenRefused ? [] : notifier?.receipt(isLate: false) ?? []
        var operations = receipt + [.delete(node(own))]
        operations += leases.map { .create($0, plan.identity, mode: .ephemeral, acl: plan.acl) }
        // Tells the facts of the first lease, which the create in a transaction does not.
        operations.append(.setData(leases[0], plan.identity))
        if let limitVersion, case .shared(let path, _) = plan.limit {
            operations.append(.check(path, version: limitVersion))
        }
        standing = .unknown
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
            standing = .queued(own)
            switch error.code {
            case .badVersion: break
            case .noNode where error.path == node(own) || error.path == receipt.first?.path: break
            case .noNode: try await leaseParents.missed(attempt)
            case _ where error.path == receipt.first?.path && !receipt.isEmpty: hasBeenRefused = true
            default: throw error
            }
            return nil
        }
        throw ZooKeeperError(.protocolViolation, path: plan.leases)
    }

    /// Finds out what a write has done whose answer was lost.
    private func find() async throws(ZooKeeperError) -> Leases? {
        let (leases, queued) = try await look().nodes(of: id)
        if let lease = leases.first {
            let paths = plan.leaseNodes(permits, of: id, number: lease.sequence)
            if leases.count == permits, let stat = try await client.exists(paths[0]),
                stat.ephemeralOwner == client.sessionID
            {
                return Leases(paths: paths, czxid: stat.czxid)
            }
            // The transaction creates all of them or none: somebody has removed some.
            withdraw()
            try beginAnew()
        } else if let own = queued.min() {
            for twin in queued where twin != own { attempt.remove(node(twin)) }
            try accept(own, try await client.exists(node(own)))
        } else {
            standing = .nothing
        }
        return nil
    }

    // MARK: - Waiting

    /// Waits until the one in the way has gone, or something has happened to the own node.
    private func wait(_ own: ContenderName, behind other: ContenderName?) async throws(ZooKeeperError) {
        // A look that fails is left out.
        let isFirst = try await watcher.wait(own, behind: other) { _ = try? await look(from: own) }
        if isFirst { standing = .first(own) }
    }

    /// Waits until leases are given back or the limit is raised.
    private func waitForLeases(_ own: ContenderName) async throws(ZooKeeperError) {
        do throws(ZooKeeperError) {
            let taken = try await attempt.watchChildren(of: plan.leases).names.count
            let limit =
                switch plan.limit {
                case .fixed(let limit): limit
                case .shared(let path, _):
                    try SharedLimit.decode(try await attempt.watchData(at: path).bytes, at: path)
                }
            if limit - taken < permits { try await wait(own) }
        } catch {
            guard error.code == .noNode else { throw error }
            // What is missing cannot be watched. The next look makes the limit, if it is that.
            try await attempt.makeParents(plan.leases)
        }
    }

    /// Waits until a watch fires; the own node is watched too.
    private func wait(_ own: ContenderName) async throws(ZooKeeperError) {
        guard try await watcher.watchOwnNode(node(own)) else { return standing = .queued(own) }
        while try await attempt.wait(upTo: report?.interval) == nil { _ = try await look(from: own) }
    }

    // MARK: - Leaving

    /// The own node has gone while the session lives: queues again, under a new id.
    private func beginAnew() throws(ZooKeeperError) {
        (standing, id) = (.nothing, id.next)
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
        standing = .left
    }

    /// Removes in the background what there is, or may be, of the attempt (S7).
    private func withdraw() {
        switch standing {
        case .nothing, .left: break
        case .queued(let own), .first(let own): watcher.abandon(node(own))
        case .unknown:
            for parent in [plan.locks, plan.leases] { attempt.removeNodes(of: id, below: parent) }
        }
    }
}
