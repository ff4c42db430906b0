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
        /// The item that the backoff has released last for this session to retry.
        var turn: NodeName?
        /// The alarm for the next reading of the queue's departures. It stays set while that reading runs.
        var reading: Alarm?

        var isIdle: Bool { !backoff.isFailing && backoff.deadline == nil && hidden.isEmpty }
    }

    private struct State {
        var queues: [NodeName: Queue] = [:]
        /// The alarms for the ends of the pauses.
        var alarms: [Int: Alarm] = [:]
        var lastAlarm = 0
        var claimBytes = 0
    }

    private static let readingInterval = Duration.seconds(1)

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

    /// Returns the free items that this session must not deliver yet, because they have failed while its own deliveries did.
    func heldBack(of candidates: [QueueCandidate], in queue: QueueNodes) -> [QueueCandidate] {
        let delivered = candidates.filter { $0.version != 0 }
        guard !delivered.isEmpty else { return [] }
        return state.withLock { state in
            guard let queue = state.queues[NodeName(queue.items)] else { return [] }
            return delivered.filter {
                queue.backoff.holdsBack(deliveredAt: $0.modified) && NodeName($0.name.text) != queue.turn
            }
        }
    }

    func hidden(in queue: QueueNodes) -> Set<NodeName> {
        state.withLock { $0.queues[NodeName(queue.items)]?.hidden ?? [] }
    }

    /// Calls `action` when hidden items are next released, which no watch reports. It replaces an earlier action.
    func whenRevealed(in queue: QueueNodes, _ action: @escaping @Sendable () -> Void) {
        state.withLock { $0.queues[NodeName(queue.items)]?.onReveal = action }
    }

    // MARK: - Events

    func failed(in queue: QueueNodes, _ pauses: RetryPauses, deliveredAt zxid: Zxid, _ client: ZooKeeperClient) {
        change(queue, client) { $0.backoff.failed(pauses, deliveredAt: zxid) }
    }

    func succeeded(in queue: QueueNodes, _ client: ZooKeeperClient) {
        if isFailing(queue) { change(queue, client) { $0.backoff.succeeded() } }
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
                guard backsOff else { return release([item], client) }
                change(item.nodes, client) { $0.backoff.pauseEnded(of: item, isClaimed: item.claim != nil) }
            }
        }
    }

    // MARK: - Releasing

    /// Passes an event to a queue's state, and then releases the items that its backoff lets go.
    private func change(_ nodes: QueueNodes, _ client: ZooKeeperClient, _ event: (inout Queue) -> Void) {
        guard !client.state.isOver else { return }
        let (key, runtime) = (NodeName(nodes.items), client.runtime)
        let released = state.withLock { state in
            var queue = state.queues.removeValue(forKey: key) ?? Queue()
            defer { if !queue.isIdle { state.queues[key] = queue } }
            event(&queue)
            let released = queue.backoff.release(now: runtime.now)
            if let turn = released.turn { queue.turn = released.mayRetry ? NodeName(turn.name.text) : nil }
            if queue.backoff.deadline != nil, queue.reading == nil {
                queue.reading = runtime.alarm(at: runtime.now.advanced(by: Self.readingInterval)) {
                    [weak self, weak client] in
                    if let client { self?.readDepartures(of: nodes, client) }
                }
            }
            if queue.backoff.deadline != queue.alarm?.at {
                queue.alarm?.alarm.cancel()
                queue.alarm = queue.backoff.deadline.map { moment in
                    let alarm = runtime.alarm(at: moment) { [weak self, weak client] in
                        if let client { self?.change(nodes, client) { $0.alarm = nil } }
                    }
                    return (moment, alarm)
                }
            }
            return released
        }
        if let turn = released.turn { release([turn], isTurn: true, client) }
        if !released.others.isEmpty { release(released.others, client) }
    }

    private func readDepartures(of nodes: QueueNodes, _ client: ZooKeeperClient) {
        client.cleaner.start { [self] client throws(ZooKeeperError) in
            // A reading that fails is left out, because the next one follows soon.
            let stat = try? await client.exists(nodes.items)
            change(nodes, client) { queue in
                queue.reading = nil
                if let stat { queue.backoff.sawDepartures(stat.childDeletions) }
            }
        }
    }

    /// Releases items of one queue in the background.
    private func release(_ items: [PausedItem], isTurn: Bool = false, _ client: ZooKeeperClient) {
        client.cleaner.start { [self] client throws(ZooKeeperError) in
            var isVoid = false
            do throws(ZooKeeperError) {
                if isTurn { isVoid = try await !items[0].isUnchanged(client) }
                try await PausedItem.release(items, with: client)
            } catch {
                if !Cleaner.retries(after: error) { forget(items, client) }
                throw error
            }
            forget(items, client)
            if isVoid { change(items[0].nodes, client) { $0.backoff.turnWasVoid() } }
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
}
