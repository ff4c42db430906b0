import ConclaveClient
import ConclaveCore
import Synchronization

/// Lists all items of a queue, and leaves out those that are claimed.
///
/// In a priority or delay queue any new item may come first, so each take needs all current names. A long queue is
/// listed once and cached in a ``QueueIndex``. A persistent watch delivers the changes, and the parent's `Stat` proves
/// that no change is missing.
final class FullListing: QueueSource {
    private struct CachedIndex {
        let watch: PersistentWatch
        let connection: UInt32
        var index: QueueIndex
    }

    private struct State {
        var isLong = false
        var cached: CachedIndex?
    }

    /// The interval at which a waiter checks whether its persistent watch has missed an event; see
    /// ``QueueIndex/covers(_:)``.
    static let recheck = Duration.seconds(1)

    /// A listing is costly, so its names are used until none is left.
    static let tuning = QueueWindow.Tuning(widening: 2, smallestChunk: 2, keepsNamesUpToSpread: .max, itemsPerRace: 1)

    let client: ZooKeeperClient
    let settings: QueueSettings
    private let state = Mutex(State())

    init(_ client: ZooKeeperClient, _ settings: QueueSettings) { (self.client, self.settings) = (client, settings) }

    private var path: String { settings.path }
    private var isLong: Bool { state.withLock { $0.isLong } }

    func list(for search: QueueSearch) async throws(ZooKeeperError) -> QueueHead {
        let limit = search.hasListed ? Int(Int32.max) : 2 * QueueWindow.spreadLimit + search.excluded.count
        let results = try await client.read([isLong ? .data(path) : .children(path), .children(nodes.claims)])
        // If the claims cannot be read, the search finds that out when it needs them.
        var claims: [String]?
        if case .children(let names) = results[1] { claims = names }
        var head: QueueHead
        switch results[0] {
        case .children(let names): head = listed(names)
        case .data(let parent): head = try await indexed(upTo: limit + (claims?.count ?? 0), parent.stat)
        case .failed(let error):
            guard error.code == .noNode else { throw error }
            forget()
            return QueueHead(names: [])
        }
        if let claims { head.exclude(claims: claims) }
        return head
    }

    func watch(ignored: Int, predicted: String?, _ attempt: Attempt) async throws(ZooKeeperError) -> QueueHead {
        guard isLong else {
            return try await watchChildren(nil, predicted, attempt) { listed($0.names) }.head
        }
        var pipeline = Pipeline(client)
        let (claims, parent) = (pipeline.watchNames(below: nodes.claims), pipeline.exists(path))
        await pipeline.send()
        let claimed = try await claims.valueIfPresent()
        let hidden = ignored + (claimed?.children.names.count ?? 0)
        let stat = try await parent.value()
        var head = try await indexed(upTo: 2 * QueueWindow.spreadLimit + hidden, stat)
        if let watch = state.withLock({ $0.cached?.watch }) { watch.whenUnread(attempt.waker) } else { attempt.waker() }
        exclude(claimed, from: &head, attempt)
        head.indexedUntil = stat?.pzxid ?? .zero
        return head
    }

    /// Parses a plain listing of the children, and decides from its length whether later calls use the index.
    private func listed(_ children: [String]) -> QueueHead {
        let isLong =
            settings.ordering != .arrival && children.count > RecipeLimits.longListing.value
            && OptionalWatches(of: client).areAvailable
        state.withLock { $0.isLong = isLong }
        return QueueHead(children, ordering: settings.ordering)
    }

    // MARK: - The index of a long queue

    /// Drops the index of a client that waits behind others, so that the servers stop sending it every change.
    ///
    /// - Parameter wasUseful: whether the client has got items from this queue. It then keeps the index until its unread
    ///   events have cost as much as a new listing would. An event has about twice the bytes of a name.
    /// - Returns: whether an index was dropped.
    func rest(beside queue: Stat, wasUseful: Bool) -> Bool {
        state.withLock { state -> CachedIndex? in
            guard let index = state.cached?.index, !wasUseful || 2 * index.lag(behind: queue) > index.count else {
                return nil
            }
            return state.cached.take()
        } != nil
    }

    private func indexed(upTo limit: Int, _ parent: Stat?) async throws(ZooKeeperError) -> QueueHead {
        if let parent, let head = cachedHead(upTo: limit, parent, client.connectionNumber) { return head }
        let connection = client.connectionNumber
        let watch = try await OptionalWatches(of: client).watchRecursively(path)
        var pipeline = Pipeline(client)
        let answer = pipeline.names(below: path)
        await pipeline.send()
        let children = try await answer.valueIfPresent()
        guard let watch, let children else {
            // Without the watch, a waiter has to treat the queue as a short one and watch its children.
            forget()
            return QueueHead(children?.names ?? [], ordering: settings.ordering)
        }
        var index = QueueIndex(children.names, of: children.stat, ordering: settings.ordering)
        // If the watch has ended, the next call notices that and sets a new one.
        index.catchUp((try? changes(of: watch)) ?? [])
        // Return the old value from the closure, so that it is released outside the lock.
        _ = state.withLock {
            exchange(&$0.cached, with: CachedIndex(watch: watch, connection: connection, index: index))
        }
        return index.head(upTo: limit)
    }

    private func cachedHead(upTo limit: Int, _ parent: Stat, _ connection: UInt32) -> QueueHead? {
        let (head, _) = state.withLock { state -> (QueueHead?, CachedIndex?) in
            guard var cached = state.cached.take() else { return (nil, nil) }
            // Drop the index if the connection has changed or the watch has ended. The caller then rebuilds index and
            // watch.
            guard cached.connection == connection, let events = try? changes(of: cached.watch) else {
                return (nil, cached)
            }
            for event in events { cached.index.learn(event.child, exists: event.exists) }
            guard cached.index.covers(parent) else { return (nil, cached) }
            state.isLong = cached.index.count > RecipeLimits.longListing.value / 2
            if state.isLong { state.cached = cached }
            return (cached.index.head(upTo: limit), cached)
        }
        return head
    }

    /// Returns the creations and deletions of children that the watch has reported since the last call.
    private func changes(of watch: PersistentWatch) throws(ZooKeeperError) -> [(child: String, exists: Bool)] {
        try watch.takeUnread().filter {
            [.created, .deleted].contains($0.kind) && NodePath($0.path).parent == NodePath(path)
        }
        .map { (NodeName(ofNodeAt: $0.path).text, $0.kind == .created) }
    }

    private func forget() { _ = state.withLock { exchange(&$0, with: State()) } }
}
