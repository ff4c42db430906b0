import ConclaveClient
import ConclaveCore
import Synchronization

/// Keeps one session's ``PausedItem``s until their pauses are over, and drives the ``RetryBackoff`` of each queue.
final class RetryTimers: SessionLocal {
    private struct Queue {
        var backoff = RetryBackoff<PausedItem>()
        /// The items without a claim, which searches must leave out.
        var hidden: Set<NodeName> = []
        var onReveal: (@Sendable () -> Void)?
        var alarm: (at: Instant, alarm: Alarm)?
        /// Watches for the removal of the items that were retried last, because any consumer may get them.
        var retried: [Watch] = []

        var isIdle: Bool { !backoff.isFailing && backoff.deadline == nil && hidden.isEmpty }
    }

    private struct State {
        var queues: [NodeName: Queue] = [:]
        /// The alarms for the ends of the pauses.
        var alarms: [Int: Alarm] = [:]
        var lastAlarm = 0
        var claimBytes = 0
    }

    /// How many retries are watched. A retry that succeeds after this many later ones have begun goes unnoticed.
    private static let watchedRetries = 16

    private let state = Mutex(State())

    deinit { state.withLock { for alarm in $0.alarms.values { alarm.cancel() } } }

    // MARK: - Questions

    /// Returns how many more claims with this path's length the session may keep for paused items.
    func room(forClaimsLike path: String, of client: ZooKeeperClient) -> Int {
        let free = RecipeLimits.pausedClaimBytes.value - state.withLock { $0.claimBytes }
        return max(0, free / (client.chroot.utf8.count + path.utf8.count))
    }

    func isFailing(_ queue: QueueNodes) -> Bool {
        state.withLock { $0.queues[NodeName(queue.items)]?.backoff.isFailing ?? false }
    }

    func hidden(in queue: QueueNodes) -> Set<NodeName> {
        state.withLock { $0.queues[NodeName(queue.items)]?.hidden ?? [] }
    }

    /// Calls `action` when hidden items are next released, which no watch reports. It replaces an earlier action.
    func whenRevealed(in queue: QueueNodes, _ action: @escaping @Sendable () -> Void) {
        state.withLock { $0.queues[NodeName(queue.items)]?.onReveal = action }
    }

    // MARK: - Events

    func failed(in queue: QueueNodes, _ pauses: RetryPauses, _ client: ZooKeeperClient) {
        change(queue, client) { $0.backoff.failed(pauses) }
    }

    func succeeded(in queue: QueueNodes, _ client: ZooKeeperClient) {
        guard isFailing(queue) else { return }
        var watches: [Watch] = []
        change(queue, client) { queue in
            queue.backoff.succeeded()
            // The watches are released outside the lock.
            watches = exchange(&queue.retried, with: [])
        }
        withExtendedLifetime(watches) {}
    }

    /// Takes charge of an item until `end`.
    ///
    /// - Parameter backsOff: whether the item has failed, so that the ``RetryBackoff`` can hold it back for longer.
    func keep(_ item: PausedItem, until end: Instant, backsOff: Bool, _ client: ZooKeeperClient) {
        if item.claim == nil { change(item.nodes, client) { $0.hidden.insert(NodeName(item.name.text)) } }
        state.withLock { state in
            state.claimBytes += item.claimBytes(of: client)
            state.lastAlarm += 1
            let number = state.lastAlarm
            state.alarms[number] = client.runtime.alarm(at: end) { [weak self, weak client] in
                guard let self, let client else { return }
                self.state.withLock { $0.alarms[number] = nil }
                guard backsOff else { return release([item], isWatched: false, client) }
                change(item.nodes, client) { $0.backoff.pauseEnded(of: item) }
            }
        }
    }

    // MARK: - Releasing

    /// Passes an event to a queue's state, and then releases the items that its backoff lets go.
    private func change(_ nodes: QueueNodes, _ client: ZooKeeperClient, _ event: (inout Queue) -> Void) {
        guard !client.state.isOver else { return }
        let (key, runtime) = (NodeName(nodes.items), client.runtime)
        let (items, isFailing) = state.withLock { state in
            var queue = state.queues.removeValue(forKey: key) ?? Queue()
            defer { if !queue.isIdle { state.queues[key] = queue } }
            event(&queue)
            let items = queue.backoff.release(now: runtime.now)
            if queue.backoff.deadline != queue.alarm?.at {
                queue.alarm?.alarm.cancel()
                queue.alarm = queue.backoff.deadline.map { moment in
                    let alarm = runtime.alarm(at: moment) { [weak self, weak client] in
                        if let client { self?.change(nodes, client) { $0.alarm = nil } }
                    }
                    return (moment, alarm)
                }
            }
            return (items, queue.backoff.isFailing)
        }
        if !items.isEmpty { release(items, isWatched: isFailing, client) }
    }

    /// Releases items of one queue in the background.
    ///
    /// - Parameter isWatched: whether the removal of the first item counts as a success.
    private func release(_ items: [PausedItem], isWatched: Bool, _ client: ZooKeeperClient) {
        client.cleaner.start { [self] client throws(ZooKeeperError) in
            // After its last delivery, an item also leaves the queue if it fails.
            if isWatched, !items[0].isLastChance { try await watch(items[0], client) }
            do throws(ZooKeeperError) {
                try await PausedItem.release(items, with: client)
            } catch {
                if !Cleaner.retries(after: error) { forget(items, client) }
                throw error
            }
            forget(items, client)
        }
    }

    private func forget(_ items: [PausedItem], _ client: ZooKeeperClient) {
        let bytes = items.reduce(0) { $0 + $1.claimBytes(of: client) }
        state.withLock { $0.claimBytes -= bytes }
        let hidden = items.filter { $0.claim == nil }.map { NodeName($0.name.text) }
        guard !hidden.isEmpty else { return }
        var onReveal: (@Sendable () -> Void)?
        change(items[0].nodes, client) { queue in
            queue.hidden.subtract(hidden)
            onReveal = queue.onReveal.take()
        }
        onReveal?()
    }

    private func watch(_ item: PausedItem, _ client: ZooKeeperClient) async throws(ZooKeeperError) {
        let watch: Watch
        do {
            // A watch on the children does not fire when a claim rewrites the item.
            watch = try await client.watchChildren(of: item.nodes.item(item.name)).change
        } catch {
            // Without the watch, only this session's own deliveries end the backoff.
            if Cleaner.retries(after: error) { throw error }
            return
        }
        var dropped: [Watch] = []
        change(item.nodes, client) { queue in
            queue.retried.append(watch)
            if queue.retried.count > Self.watchedRetries { dropped.append(queue.retried.removeFirst()) }
        }
        withExtendedLifetime(dropped) {}
        watch.whenSettled { [weak self, weak client, weak watch, nodes = item.nodes] in
            if let client, watch?.event?.kind == .deleted { self?.succeeded(in: nodes, client) }
        }
    }
}
