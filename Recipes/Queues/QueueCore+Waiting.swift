import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Synchronization

/// The listing that ended a consumer's wait. The following search reuses it to save a round trip.
struct QueueSighting: Sendable {
    /// The items that are not claimed.
    let free: QueueHead
    /// An item whose name was predicted, so that its data was read in the same round trip as the listing.
    let first: (name: String, node: NodeData)?
    /// Whether more than one item can be taken now.
    let hasSeveral: Bool
    /// The number of calls of `QueueCore.draw` that had begun before the listing was requested.
    let draws: Int
}

/// Waiting for an item, or for room for one. Only the head of a line looks, so one client is woken per item.
extension QueueCore {
    /// Joins a first-in, first-out line of waiters, and returns on reaching its head. Only the head watches the queue,
    /// so a change wakes one client.
    func standInLine(_ line: Contenders) async throws(ZooKeeperError) -> Hold {
        guard let hold = try await line.acquire(.lock, patience: .wait, deadline: .never, as: nil) else {
            preconditionFailure("whoever waits without limit gets a place or an error")
        }
        return hold
    }

    /// Waits until the queue has room for `count` items.
    func waitForRoom(for count: Int) async throws(ZooKeeperError) {
        let attempt = makeAttempt()
        while true {
            do throws(ZooKeeperError) {
                if let limit = settings.limit, limit > RecipeLimits.longListing.value,
                    let watch = try await OptionalWatches(of: client).watchRecursively(nodes.items)
                {
                    return try await wait(untilAtMost: limit - count, watch, attempt)
                }
                let names = try await attempt.watchChildren(of: nodes.items).names
                let present = names.count { $0 != LastingNode.pinName }
                // Remember the pin, so that the next admission check also leaves it out of the item count.
                if present < names.count { state.withLock { $0.hasSeenPin = true } }
                if present + count <= settings.limit ?? .max { return }
                _ = try await attempt.wait()
            } catch {
                if error.code == .noNode { return }
                try await attempt.recover(from: error)
            }
        }
    }

    /// Waits until the queue holds at most `most` items. Uses a persistent watch and the child count, because setting a
    /// one-shot child watch would transfer every name.
    private func wait(
        untilAtMost most: Int, _ watch: PersistentWatch, _ attempt: Attempt
    ) async throws(ZooKeeperError) {
        // If the watch has ended, return; the next call of `waitForRoom` sets a new one.
        while (try? watch.takeUnread()) != nil, try await count() > most {
            watch.whenUnread(attempt.bell)
            _ = try await attempt.wait(upTo: QueueListing.recheck)
        }
    }

    /// Waits until an item is due and unclaimed, ignoring items that this client cannot read or has skipped.
    ///
    /// - Returns: the listing that shows the item; `nil` if the caller has to search beyond the head of a long queue.
    func waitForItem() async throws(ZooKeeperError) -> QueueSighting? {
        let attempt = makeAttempt()
        var foreseen: String?
        while true {
            do throws(ZooKeeperError) {
                let draws = state.withLock { $0.draws }
                let isLong = listing.isLong
                let look = isLong ? try await lookAtLongQueue(attempt) : try await look(foreseen, attempt)
                let ignored = state.withLock { $0.incarnation?.isCurrent == true ? $0.window.ignored : [] }
                var free = look.items
                free.names.removeAll { look.claimed.contains($0.text) }
                let useful = ignored.isEmpty ? free.names : free.names.filter { !ignored.contains($0.text) }
                let now = client.runtime.wallTime.milliseconds
                let due = settings.ordering == .due ? useful.prefix { $0.rank <= now }.count : useful.count
                if due > 0 { return QueueSighting(free: free, first: look.first, hasSeveral: due > 1, draws: draws) }
                foreseen = look.nextName
                try await renewIncarnation()
                // Sleep for at most a minute, because the wall clock may be adjusted meanwhile.
                let untilNext = useful.first.map { Duration.milliseconds(min($0.rank - now, 60_000)) }
                let limit = isLong ? min(untilNext ?? QueueListing.recheck, QueueListing.recheck) : untilNext
                _ = try await attempt.wait(upTo: limit)
                // The listed head of the queue has no usable item, but more items follow it.
                if free.isCut, useful.isEmpty { return nil }
            } catch {
                try await attempt.recover(from: error)
            }
        }
    }

    /// The items and claims that a waiting consumer has listed. Watches on them wake the consumer when they change.
    private struct Look {
        let items: QueueHead
        let claimed: Set<NodeName>
        var first: (name: String, node: NodeData)?
        /// The name that the next item will get if its producer uses this client's layout.
        var nextName: String?
    }

    /// Lists and watches the items and the claims in one round trip.
    ///
    /// - Parameter foreseen: the predicted name of a new item, whose data is read in the same round trip.
    private func look(_ foreseen: String?, _ attempt: Attempt) async throws(ZooKeeperError) -> Look {
        while true {
            var pipeline = Pipeline(client)
            let items = pipeline.watchNames(below: nodes.items)
            let claims = pipeline.watchNames(below: nodes.claims)
            let first = foreseen.map { ($0, pipeline.data(at: NodePath.text(of: $0, below: nodes.items))) }
            await pipeline.send()
            guard let (children, change) = try await items.valueIfPresent() else {
                // The node is persistent, because an empty container would be removed and its sequence numbers would
                // restart.
                try await attempt.makeParents(nodes.items, .persistent)
                continue
            }
            attempt.arm(change, .children)
            var look = Look(
                items: listing.listed(children.names, with: client), claimed: try await claimed(claims, attempt))
            // This read is speculative. If it fails, the search reads the item again and handles the error.
            if let (name, answer) = first, let node = try? await answer.value() { look.first = (name, node) }
            if settings.ordering == .arrival, let prefix = settings.layout.prefix(for: .atTheEnd) {
                look.nextName = prefix + ContenderName.digits(of: SequentialName.nextNumber(below: children.stat))
            }
            return look
        }
    }

    private func lookAtLongQueue(_ attempt: Attempt) async throws(ZooKeeperError) -> Look {
        var pipeline = Pipeline(client)
        let claims = pipeline.watchNames(below: nodes.claims)
        await pipeline.send()
        let items = try await listing.names(all: false, with: client)
        listing.whenChanged(attempt.bell)
        return Look(items: items, claimed: try await claimed(claims, attempt))
    }

    /// Returns the names of the claimed items. Keeps the watch only if there are claims, since only the release of a
    /// claim can free an item.
    private func claimed(
        _ answer: Pending<(children: Children, change: Watch)>, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Set<NodeName> {
        guard let (children, change) = try await answer.valueIfPresent() else { return [] }
        if !children.names.isEmpty { attempt.arm(change, .children) }
        return Set(names: children.names)
    }

    /// Refreshes an outdated ``QueueIncarnation`` while the consumer is idle, so that the request does not delay the
    /// next take.
    private func renewIncarnation() async throws(ZooKeeperError) {
        guard state.withLock({ $0.search == nil && $0.incarnation?.isCurrent == false }) else { return }
        let new = try await QueueIncarnation(at: nodes.items, client)
        state.withLock { state in
            guard state.search == nil, state.incarnation?.isCurrent == false else { return }
            state.incarnation = new
            state.window.reset()
        }
    }
}
