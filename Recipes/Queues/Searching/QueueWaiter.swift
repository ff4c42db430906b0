import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Lets the consumers of an empty queue wait in a line, whose head watches the queue.
struct QueueWaiter: QueuePart {
    let reader: QueueReader

    var client: ZooKeeperClient { reader.client }
    var settings: QueueSettings { reader.settings }
    private var listing: QueueListing { reader.listing }

    /// Calls `getNow` until it returns a value, waiting in the line of consumers between attempts. If `waits` is false,
    /// tries only once.
    func get<Value: Sendable>(
        waits: Bool, _ getNow: (QueueSnapshot?) async throws(ZooKeeperError) -> Value?
    ) async throws(ZooKeeperError) -> Value? {
        var place: Hold?
        var snapshot: QueueSnapshot?
        defer { place?.abandon() }
        while true {
            if let got = try await getNow(snapshot.take()) { return got }
            guard waits else { return nil }
            if place?.isLive != true { place = try await waitForTurn(at: nodes.takers) }
            snapshot = try await waitForItem()
            // There is an item for the next waiter too, so leave the line now and let that waiter proceed in parallel.
            if snapshot?.hasSeveral == true {
                place?.abandon()
                place = nil
            }
        }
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
                let isLong = listing.isLong
                var ignored = reader.ignored
                let look =
                    isLong
                    ? try await watchLongQueue(attempt)
                    : try await watchQueue(predicted, all: !ignored.isEmpty, attempt)
                // The queue's node may have been recreated meanwhile, and an ignored name given to a new item.
                ignored.formIntersection(reader.ignored)
                var free = look.items
                free.names.removeAll { look.claimed.contains($0.text) }
                let useful = ignored.isEmpty ? free.names : free.names.filter { !ignored.contains($0.text) }
                let now = client.runtime.wallTime.milliseconds
                let due = settings.ordering == .due ? useful.prefix { $0.rank <= now }.count : useful.count
                if due > 0 { return QueueSnapshot(free: free, first: look.first, hasSeveral: due > 1, draws: draws) }
                predicted = look.nextName
                try await reader.renewIncarnation()
                // Sleep for at most a minute, because the wall clock may be adjusted meanwhile.
                let untilNext = useful.first.map { Duration.milliseconds(min($0.rank - now, 60_000)) }
                let limit = isLong ? min(untilNext ?? QueueListing.recheck, QueueListing.recheck) : untilNext
                _ = try await attempt.wait(upTo: limit)
                // The listed head of the queue has no usable item, but more items follow it.
                if free.isTruncated, useful.isEmpty { return nil }
            } catch {
                try await attempt.recover(from: error)
            }
        }
    }

    /// The items and claims that a waiting consumer has listed. Watches on them wake the consumer when they change.
    private struct WatchedQueue {
        let items: QueueHead
        let claimed: Set<NodeName>
        var first: (name: String, node: NodeData)?
        /// The name that the next item will get if its producer uses this client's layout.
        var nextName: String?
    }

    /// Lists and watches the items and the claims in one round trip.
    ///
    /// - Parameters:
    ///   - predicted: the predicted name of a new item, whose data is read in the same round trip.
    ///   - all: whether a short listing of the first free items would not be enough.
    private func watchQueue(_ predicted: String?, all: Bool, _ attempt: Attempt) async throws(ZooKeeperError)
        -> WatchedQueue
    {
        let few = QueueWindow.chunkLimit
        var isShort = settings.ordering == .arrival && !all
        while true {
            var pipeline = Pipeline(client)
            // The claims come first, so that the watch covers the release of every item that a short listing omits.
            let claims = pipeline.watchNames(below: nodes.claims, isShort ? .newest(Int32(few)) : nil)
            let items = pipeline.watchNames(below: nodes.items, isShort ? nodes.free(few) : nil)
            let first = predicted.map { ($0, pipeline.data(at: NodePath.text(of: $0, below: nodes.items))) }
            await pipeline.send()
            guard let (children, change) = try await items.valueIfPresent() else {
                // The node is persistent, because an empty container would be removed and its sequence numbers would
                // restart.
                try await attempt.makeParents(nodes.items, .persistent)
                continue
            }
            attempt.arm(change, .children)
            let head = isShort ? QueueHead(children, free: few) : listing.listed(children.names, with: client)
            let listed = try await claims.valueIfPresent()
            // A server of an earlier release shortens only the list of claims, which is then needed in full.
            let lacksClaims =
                !head.isOnlyFree && listed.map { $0.children.names.count < $0.children.stat.numChildren } == true
            // A short listing without items justifies waiting only if the claims are watched, and if no foreign
            // children have crowded out the items.
            let mayHideItems = head.isOnlyFree && head.names.isEmpty && (listed == nil || head.isTruncated)
            if isShort, lacksClaims || mayHideItems {
                isShort = false
                continue
            }
            if head.isOnlyFree, let listed { attempt.arm(listed.change, .children) }
            var look = WatchedQueue(items: head, claimed: head.isOnlyFree ? [] : claimed(listed, attempt))
            // This read is speculative. If it fails, the search reads the item again and handles the error.
            if let (name, answer) = first, let node = try? await answer.value() { look.first = (name, node) }
            if settings.ordering == .arrival, let prefix = settings.layout.prefix(for: .atTheEnd) {
                look.nextName = prefix + ContenderName.digits(of: SequentialName.nextNumber(below: children.stat))
            }
            return look
        }
    }

    private func watchLongQueue(_ attempt: Attempt) async throws(ZooKeeperError) -> WatchedQueue {
        var pipeline = Pipeline(client)
        let claims = pipeline.watchNames(below: nodes.claims)
        await pipeline.send()
        let items = try await listing.names(all: false, with: client)
        listing.whenChanged(attempt.waker)
        return WatchedQueue(items: items, claimed: claimed(try await claims.valueIfPresent(), attempt))
    }

    /// Returns the names of the claimed items. Keeps the watch only if there are claims, since only the release of a
    /// claim can free an item.
    private func claimed(
        _ answer: (children: Children, change: Watch)?, _ attempt: Attempt
    ) -> Set<NodeName> {
        guard let (children, change) = answer else { return [] }
        if !children.names.isEmpty { attempt.arm(change, .children) }
        return Set(names: children.names)
    }
}

/// The listing that ended a consumer's wait. The following search reuses it to save a round trip.
struct QueueSnapshot: Sendable {
    /// The items that are not claimed.
    let free: QueueHead
    /// An item whose name was predicted, so that its data was read in the same round trip as the listing.
    let first: (name: String, node: NodeData)?
    /// Whether more than one item can be taken now.
    let hasSeveral: Bool
    /// The number of calls of `QueueReader.draw` that had begun before the listing was requested.
    let draws: Int
}
