import ConclaveClient
import ConclaveCore

/// The queue, the leases and the limit of a semaphore, read in this order.
struct SemaphoreState {
    /// Where somebody in the queue stands.
    enum Place: Equatable {
        /// First, and enough leases are left; with the version of the limit's node, if it is in one.
        case free(limitVersion: Int32?)
        /// Somebody comes before, this one directly.
        case behind(ContenderName)
        /// First, but too few leases are left.
        case full
        /// The same, and it stays so if everybody else gives theirs back: the own task has the others.
        case blocked
        case gone
    }

    /// The requests for the leases and, if it is a node, the limit.
    struct Questions {
        private let plan: SemaphorePlan
        private let leases: Pending<Children>
        private var limit: Pending<NodeData>?

        init(_ plan: SemaphorePlan, in pipeline: inout Pipeline) {
            self.plan = plan
            leases = pipeline.names(below: plan.leases)
            if case .shared(let path, _) = plan.limit { limit = pipeline.data(at: path) }
        }

        /// See ``SemaphoreState/init(queue:leases:limit:of:)``.
        func picture(with queue: [String]) async throws(ZooKeeperError) -> SemaphoreState? {
            // Servers remove the parents of the queue and of the leases when they are empty.
            try SemaphoreState(
                queue: queue, leases: try await leases.valueIfPresent()?.names ?? [],
                limit: try await limit?.valueIfPresent(), of: plan)
        }
    }

    private let queue: [String]
    private let leases: [String]
    private let limit: Int
    private let limitVersion: Int32?

    /// `nil` if the limit is in a node that is missing, or is only a parent so far.
    init?(queue: [String], leases: [String], limit node: NodeData?, of plan: SemaphorePlan) throws(ZooKeeperError) {
        self.queue = queue
        self.leases = leases
        switch plan.limit {
        case .fixed(let number): (limit, limitVersion) = (number, nil)
        case .shared(let path, _):
            guard let node, !node.stat.isOnlyParent else { return nil }
            (limit, limitVersion) = (try SharedLimit.decode(node.bytes, at: path), node.stat.version)
        }
    }

    /// Whether nobody waits, and so many leases are left.
    func isFree(for permits: Int) -> Bool {
        limit - leases.count >= permits && !queue.contains { ContenderName($0) != nil }
    }

    /// The place of a node in the queue.
    ///
    /// - Parameter ownHolds: names of nodes that the task tree holds.
    func place(of own: ContenderName, wanting permits: Int, ownHolds: Set<NodeName>) -> Place {
        guard let place = QueuePlace(of: own, isShared: false, among: queue) else { return .gone }
        if let predecessor = place.predecessor { return .behind(predecessor) }
        if limit - leases.count >= permits { return .free(limitVersion: limitVersion) }
        // A limit in a node may be raised.
        let isBlocked = limitVersion == nil && limit - leases.count { ownHolds.contains($0) } < permits
        return isBlocked ? .blocked : .full
    }

    /// Ahead are those who wait before it, and the leases that it lacks.
    func position(of own: ContenderName, wanting permits: Int) -> QueuePosition? {
        QueuePlace(of: own, isShared: false, among: queue).map {
            QueuePosition(ahead: $0.ahead + max(0, leases.count + permits - limit), total: leases.count + queue.count)
        }
    }

    /// What bears the id of an attempt: leases, and nodes in the queue.
    func nodes(of id: AttemptID) -> (leases: [ContenderName], queued: [ContenderName]) {
        let mark = id.text
        func marked(_ names: [String]) -> [ContenderName] {
            names.filter { $0.contains(mark) }.compactMap(ContenderName.init)
        }
        return (marked(leases), marked(queue))
    }
}
