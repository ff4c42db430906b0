import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// The queue, the leases and the limit of a semaphore, read in this order.
struct SemaphoreState {
    /// The situation of one contender in the semaphore's queue.
    enum Place: Equatable {
        /// The contender is first, and enough leases are free. The values are this client's limit, and the version of
        /// the limit's node, if any.
        case free(LeaseLimit, version: Int32?)
        /// The contender must wait for this direct predecessor.
        case behind(ContenderName)
        /// The contender is first, but too few leases are free.
        case full
        /// The contender is first, but its own task holds so many leases that enough can never become free.
        case blocked
        case gone
    }

    /// The pending reads of the leases, and of the limit if it is stored in a node.
    struct PendingReads {
        private let plan: SemaphorePlan
        private let leases: Pending<Children>
        private var limit: Pending<NodeData>?

        init(_ plan: SemaphorePlan, in pipeline: inout Pipeline) {
            self.plan = plan
            leases = pipeline.names(below: plan.leases)
            if case .shared(let path, _) = plan.limit { limit = pipeline.data(at: path) }
        }

        /// Waits for the replies and combines them with the queue. Returns `nil` if the limit's node has no value yet.
        func state(with queue: [String]) async throws(ZooKeeperError) -> SemaphoreState? {
            // Servers remove the parents of the queue and of the leases when they are empty.
            try SemaphoreState(
                queue: queue, leases: try await leases.valueIfPresent()?.names ?? [],
                limit: try await limit?.valueIfPresent(), of: plan)
        }
    }

    private let queue: [String]
    private let leases: [String]
    private let ownLimit: LeaseLimit
    private let limitVersion: Int32?

    /// The lowest of this client's limit and the holders' limits.
    private var limit: Int { ownLimit.lowest(with: leases) }

    /// Returns `nil` if the limit's node is missing, or exists only as an empty parent of other nodes.
    init?(queue: [String], leases: [String], limit node: NodeData?, of plan: SemaphorePlan) throws(ZooKeeperError) {
        self.queue = queue
        self.leases = leases
        switch plan.limit {
        case .fixed(let number): (ownLimit, limitVersion) = (LeaseLimit(number: number, isStored: false), nil)
        case .shared(let path, _):
            guard let node, !node.stat.isOnlyParent else { return nil }
            ownLimit = LeaseLimit(number: try SharedLimit.decode(node.bytes, at: path), isStored: true)
            limitVersion = node.stat.version
        }
    }

    /// Whether the queue is empty and at least `permits` leases are free.
    func isFree(for permits: Int) -> Bool {
        limit - leases.count >= permits && !queue.contains { ContenderName($0) != nil }
    }

    /// The number of granted leases and the lowest fixed limit of a holder, if the leases exceed that limit. Only a
    /// client that does not read the limits in the leases' names can cause this.
    var excess: (leases: Int, limit: Int)? {
        let limit = LeaseLimit.highest.lowest(with: leases)
        guard leases.count > limit else { return nil }
        // Curator's first waiter creates its lease before it is granted.
        let granted = leases.count - (leases.allSatisfy { LeaseMarks.isGranted(Array($0.utf8)[...]) } ? 0 : 1)
        return granted > limit ? (granted, limit) : nil
    }

    /// The place of a node in the queue.
    ///
    /// - Parameter ownHolds: names of nodes that the task tree holds.
    func place(of own: ContenderName, wanting permits: Int, ownHolds: Set<NodeName>) -> Place {
        guard let place = ContenderPlace(of: own, isShared: false, among: queue) else { return .gone }
        if let predecessor = place.predecessor { return .behind(predecessor) }
        if limit - leases.count >= permits { return .free(ownLimit, version: limitVersion) }
        // Only a fixed limit can cause a self-deadlock, because a limit in a node may still be raised.
        let held = leases.filter { ownHolds.contains($0) }
        return (ownLimit.isStored ? .highest : ownLimit).lowest(with: held) - held.count < permits ? .blocked : .full
    }

    /// Returns the position of `own`. The number ahead counts the earlier waiters plus the leases that must be returned
    /// first.
    func position(of own: ContenderName, wanting permits: Int) -> QueuePosition? {
        ContenderPlace(of: own, isShared: false, among: queue).map {
            QueuePosition(ahead: $0.ahead + max(0, leases.count + permits - limit), total: leases.count + queue.count)
        }
    }

    /// Returns the leases and the queue nodes that have an attempt's id in their names.
    func nodes(of id: AttemptID) -> (leases: [ContenderName], queued: [ContenderName]) {
        let mark = id.text
        func marked(_ names: [String]) -> [ContenderName] {
            names.filter { $0.contains(mark) }.compactMap(ContenderName.init)
        }
        return (marked(leases), marked(queue))
    }
}
