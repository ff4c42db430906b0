import ConclaveClient
import ConclaveCore
import RecipeLayouts
import Synchronization

/// What a waiter has seen when it was woken.
struct QueueSighting: Sendable {
    /// The items that are not claimed.
    let free: QueueHead
    /// An item whose name was foreseen, and that was read together with the listing.
    let first: (name: String, node: NodeData)?
    /// Whether more than one may be taken now.
    let hasSeveral: Bool
    /// See ``QueueCore/State/draws``; before the listing.
    let draws: Int
}

/// Waiting for an item, or for room for one. Only the head of a line looks, so one client is woken per item.
extension QueueCore {
    /// A place at the head of a line, taken in the order of arrival.
    func standInLine(_ line: Contenders) async throws(ZooKeeperError) -> Hold {
        guard let hold = try await line.acquire(.lock, patience: .wait, deadline: .never, as: nil) else {
            preconditionFailure("whoever waits without limit gets a place or an error")
        }
        return hold
    }

    /// Waits until there is room for so many items.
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
                // The next count must come to the same result.
                if present < names.count { state.withLock { $0.hasSeenPin = true } }
                if present + count <= settings.limit ?? .max { return }
                _ = try await attempt.wait()
            } catch {
                if error.code == .noNode { return }
                try await attempt.recover(from: error)
            }
        }
    }

    /// The same by counting: a one-shot watch on the children comes only with all their names.
    private func wait(
        untilAtMost most: Int, _ watch: PersistentWatch, _ attempt: Attempt
    ) async throws(ZooKeeperError) {
        // A watch that has ended is made anew by the next call.
        while (try? watch.takeUnread()) != nil, try await count() > most {
            watch.whenUnread(attempt.bell)
            _ = try await attempt.wait(upTo: QueueListing.recheck)
        }
    }

    /// Waits until an item is due and not claimed, other than those of no use to this client.
    ///
    /// - Returns: `nil` if only a search can tell.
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
                // Not longer than a minute: wall clocks are set now and then.
                let untilNext = useful.first.map { Duration.milliseconds(min($0.rank - now, 60_000)) }
                let limit = isLong ? min(untilNext ?? QueueListing.recheck, QueueListing.recheck) : untilNext
                _ = try await attempt.wait(upTo: limit)
                // All of the head is taken, and more follows.
                if free.isCut, useful.isEmpty { return nil }
            } catch {
                try await attempt.recover(from: error)
            }
        }
    }

    /// What one round trip has shown. Watches see it change.
    private struct Look {
        let items: QueueHead
        let claimed: Set<NodeName>
        var first: (name: String, node: NodeData)?
        /// What the next item is called if it is put in this client's layout.
        var nextName: String?
    }

    /// - Parameter foreseen: the name of an item that may have come, which is read at once.
    private func look(_ foreseen: String?, _ attempt: Attempt) async throws(ZooKeeperError) -> Look {
        while true {
            var pipeline = Pipeline(client)
            let items = pipeline.watchNames(below: nodes.items)
            let claims = pipeline.watchNames(below: nodes.claims)
            let first = foreseen.map { ($0, pipeline.data(at: NodePath.text(of: $0, below: nodes.items))) }
            await pipeline.send()
            guard let (children, change) = try await items.valueIfPresent() else {
                // Persistent: an empty container would be removed, and numbers would start anew.
                try await attempt.makeParents(nodes.items, .persistent)
                continue
            }
            attempt.arm(change, .children)
            var look = Look(
                items: listing.listed(children.names, with: client), claimed: try await claimed(claims, attempt))
            // Whatever is wrong with it, the search finds out.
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

    /// Without their parent there are no claims, and no item is passed over whose return would have to be seen.
    private func claimed(
        _ answer: Pending<(children: Children, change: Watch)>, _ attempt: Attempt
    ) async throws(ZooKeeperError) -> Set<NodeName> {
        guard let (children, change) = try await answer.valueIfPresent() else { return [] }
        if !children.names.isEmpty { attempt.arm(change, .children) }
        return Set(names: children.names)
    }

    /// While there is time for it, and not between the item and its take.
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
