import ConclaveClient
import ConclaveCore

/// Lets the consumers of an empty queue wait in a ``QueueLine``, whose head watches the queue.
struct QueueWaiter: QueuePart {
    let reader: QueueReader

    var client: ZooKeeperClient { reader.client }
    var settings: QueueSettings { reader.settings }

    /// Calls `getNow` until it returns a value, waiting in the line of consumers between attempts. If `waits` is false,
    /// tries only once.
    func get<Value: Sendable>(
        waits: Bool, _ getNow: (QueueSnapshot?) async throws(ZooKeeperError) -> Value?
    ) async throws(ZooKeeperError) -> Value? {
        // The session may be giving back the item of an interrupted claim, which then keeps its place in the order.
        if waits { try await client.awaitCleanup(at: nodes.state) }
        if let got = try await getNow(nil) { return got }
        guard waits else { return nil }
        let line = QueueLine(at: nodes.takers, of: self, note: settings.identity)
        defer { line.leave() }
        while true {
            let found = try await line.waitForHead { () throws(ZooKeeperError) in
                try await mayHaveItem() ? try await getNow(nil) : nil
            }
            if let found { return found }
            let snapshot = try await waitForItem()
            // There is an item for the next waiter too, so let that waiter proceed in parallel.
            if snapshot?.hasSeveral == true { line.giveUpHead() }
            if let got = try await getNow(snapshot) { return got }
        }
    }

    /// Returns whether a search is worth its requests. Unlike a search, this does not read the ignored items again.
    private func mayHaveItem() async throws(ZooKeeperError) -> Bool {
        var search = QueueSearch(size: 1, excluded: reader.ignored, ordering: settings.ordering)
        search.wanted = QueueWindow.spreadLimit + search.excluded.count
        try await makeAttempt().repeating { () throws(ZooKeeperError) in
            search.list(try await reader.source.list(for: search))
        }
        if search.names.isEmpty { return !search.hasListedAll }
        return !search.next(now: client.runtime.wallTime.milliseconds).isEmpty
    }

    /// Waits until an item is due and unclaimed, ignoring items that this client cannot read or has skipped.
    ///
    /// - Returns: the listing that shows the item; `nil` if the caller has to search beyond the head of a long queue.
    private func waitForItem() async throws(ZooKeeperError) -> QueueSnapshot? {
        let attempt = makeAttempt()
        var predicted: String?
        while true {
            do throws(ZooKeeperError) {
                let draws = reader.draws
                var ignored = reader.ignored
                let free = try await reader.source.watch(ignored: ignored.count, predicted: predicted, attempt)
                // The queue's node may have been recreated meanwhile, and an ignored name given to a new item.
                ignored.formIntersection(reader.ignored)
                let useful = ignored.isEmpty ? free.names : free.names.filter { !ignored.contains($0.text) }
                let now = client.runtime.wallTime.milliseconds
                let due = settings.ordering == .due ? useful.prefix { $0.rank <= now }.count : useful.count
                if due > 0 { return QueueSnapshot(free: free, hasSeveral: due > 1, draws: draws) }
                predicted = free.nextName
                try await reader.renewIncarnation()
                // Sleep for at most a minute, because the wall clock may be adjusted meanwhile.
                let untilNext = useful.first.map { Duration.milliseconds(min($0.rank - now, 60_000)) }
                _ = try await attempt.wait(upTo: [untilNext, free.recheck].compactMap { $0 }.min())
                // The listed head of the queue has no usable item, but more items follow it.
                if free.isTruncated, useful.isEmpty { return nil }
            } catch {
                try await attempt.recover(from: error)
            }
        }
    }
}

/// The listing that ended a consumer's wait. The following search reuses it to save a round trip.
struct QueueSnapshot: Sendable {
    /// The items that are not claimed.
    let free: QueueHead
    /// Whether more than one item can be taken now.
    let hasSeveral: Bool
    /// The number of calls of `QueueReader.draw` that had begun before the listing was requested.
    let draws: Int
}
