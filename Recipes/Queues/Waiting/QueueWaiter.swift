import ConclaveClient
import ConclaveCore

/// Lets the consumers of an empty queue wait in a ``QueueLine``, whose head watches the queue.
struct QueueWaiter: QueuePart {
    private typealias DueTimes = (lastChange: Zxid, milliseconds: [Int64])

    private static var pauseAfterThrottling: Duration { .milliseconds(250) }

    let reader: QueueReader
    let dueItems: DueItems

    var client: ZooKeeperClient { reader.client }
    var settings: QueueSettings { reader.settings }

    /// Calls `getNow` until it returns a value, waiting in the line of consumers between attempts. If `waits` is false,
    /// tries only once. A call that waits is not ended by a throttled request.
    func get<Value: Sendable>(
        waits: Bool, _ getNow: (QueueSnapshot?) async throws(ZooKeeperError) -> Value?
    ) async throws(ZooKeeperError) -> Value? {
        guard waits else { return try await getNow(nil) }
        while true {
            do throws(ZooKeeperError) {
                return try await wait(getNow)
            } catch let error where error.code == .throttled && !error.isOutcomeUnknown {
                report(error, "the consumer tries again")
                // If the sleep is cancelled, the next request throws `cancelled`.
                try? await client.runtime.sleep(for: Self.pauseAfterThrottling)
            }
        }
    }

    private func wait<Value: Sendable>(
        _ getNow: (QueueSnapshot?) async throws(ZooKeeperError) -> Value?
    ) async throws(ZooKeeperError) -> Value {
        // The session may be giving back the item of an interrupted claim, which then keeps its place in the order.
        try await client.awaitCleanup(at: nodes.state)
        if let got = try await getNow(nil) { return got }
        let line = QueueLine(at: nodes.takers, of: self, note: settings.identity, dueItems: dueItems)
        defer { line.leave() }
        var dueTimes: DueTimes?
        while true {
            let found = try await line.waitForHead { reading throws(ZooKeeperError) in
                try await offer(in: reading, &dueTimes)
            } search: { () throws(ZooKeeperError) in
                try await getNow(nil)
            }
            if let found { return found }
            let snapshot = try await waitForItem()
            // There is an item for the next waiter too, so let that waiter proceed in parallel.
            if snapshot?.hasSeveral == true { line.giveUpHead() }
            if let got = try await getNow(snapshot) { return got }
        }
    }

    /// Returns how many items a poll shows to be free. In a long delay queue it shows none, because only a listing
    /// could tell which items are due.
    ///
    /// - Parameter dueTimes: the last listing of a short delay queue, which is renewed if the queue has changed.
    private func offer(
        in reading: QueuePolls.Reading, _ dueTimes: inout DueTimes?
    ) async throws(ZooKeeperError) -> QueueOffer {
        // The head of the line would have returned these items on time if it were alive.
        let returned = try await dueItems.returnToLine()
        if returned > 0 { return QueueOffer(count: returned, counters: [], isOverdue: true) }
        guard let items = reading.items else { return QueueOffer(count: 0, counters: []) }
        reader.rest(beside: items)
        var count = Int(items.numChildren)
        let claimed = Int(reading.claims?.numChildren ?? 0)
        if settings.ordering == .due, count > claimed {
            guard count <= RecipeLimits.polledNames.value else { return QueueOffer(count: 0, counters: []) }
            if dueTimes?.lastChange != items.pzxid {
                let head = QueueHead(try await client.childrenIfPresent(of: nodes.items), ordering: .due)
                dueTimes = (items.pzxid, head.names.map(\.rank))
            }
            let now = client.runtime.wallTime.milliseconds
            count = dueTimes?.milliseconds.count { $0 <= now } ?? 0
        }
        return QueueOffer(
            count: count - claimed, counters: [items.childCreations, reading.claims?.childCreations ?? 0])
    }

    /// Waits until an item is due and unclaimed, ignoring items that this client cannot read or has skipped.
    ///
    /// - Returns: the listing that shows the item; `nil` if the caller has to search beyond the head of a long queue.
    private func waitForItem() async throws(ZooKeeperError) -> QueueSnapshot? {
        let attempt = makeAttempt()
        var predicted: String?
        if reader.hasFoundQueue {
            try await attempt.repeating { () throws(ZooKeeperError) in try await reader.renewIncarnation() }
        }
        while true {
            do throws(ZooKeeperError) {
                dueItems.whenChanged(attempt.waker)
                try await dueItems.returnToLine()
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
                let untilNext = useful.first.map { client.runtime.wallTime.wait(until: $0.rank) }
                try await wait(upTo: [untilNext, dueItems.timeUntilDue].compactMap(\.self).min(), for: free, attempt)
                // The listed head of the queue has no usable item, but more items follow it.
                if free.isTruncated, useful.isEmpty { return nil }
            } catch {
                try await attempt.recover(from: error)
            }
        }
    }

    /// Waits until a watch fires, `limit` passes, or the queue has changed without a notification.
    private func wait(upTo limit: Duration?, for head: QueueHead, _ attempt: Attempt) async throws(ZooKeeperError) {
        guard let known = head.indexedUntil else {
            _ = try await attempt.wait(upTo: limit)
            return
        }
        let end = limit.map(client.runtime.now.advanced(by:)) ?? .distantFuture
        while end.duration(since: client.runtime.now) > FullListing.recheck {
            guard try await attempt.wait(recheckingAfter: FullListing.recheck) == nil,
                try await client.exists(nodes.items)?.pzxid == known
            else { return }
        }
        _ = try await attempt.wait(upTo: max(.zero, end.duration(since: client.runtime.now)))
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
