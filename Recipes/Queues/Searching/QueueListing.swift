import ConclaveClient
import ConclaveCore
import Synchronization

/// Provides the current names of a queue's items.
///
/// In a priority or delay queue any new item may come first, so each take needs all current names. A long queue is
/// listed once and cached in a ``QueueIndex``. A persistent watch delivers the changes, and the parent's `Stat` proves
/// that no change is missing.
final class QueueListing: Sendable {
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

    private let path: String
    private let ordering: QueueOrdering
    private let state = Mutex(State())

    init(at path: String, ordering: QueueOrdering) {
        self.path = path
        self.ordering = ordering
    }

    /// Whether the queue is long enough for its names to come from the cached index.
    var isLong: Bool { state.withLock { $0.isLong } }

    /// Returns the current item names, which are empty if the queue does not exist.
    ///
    /// - Parameter all: whether to return every name of a long queue instead of only its head.
    func names(all: Bool, with client: ZooKeeperClient) async throws(ZooKeeperError) -> QueueHead {
        let limit = all ? .max : 2 * RecipeLimits.spread.value
        if state.withLock({ $0.cached != nil }), let parent = try await client.exists(path),
            let head = cachedHead(upTo: limit, parent, client.connectionNumber)
        {
            return head
        }
        let connection = client.connectionNumber
        let wantsWatch = isLong
        let watch = wantsWatch ? try await OptionalWatches(of: client).watchRecursively(path) : nil
        var pipeline = Pipeline(client)
        let answer = pipeline.names(below: path)
        await pipeline.send()
        guard let children = try await answer.valueIfPresent() else {
            forget()
            return QueueHead(names: [])
        }
        guard let watch else {
            guard wantsWatch else { return listed(children.names, with: client) }
            // Without the watch, a waiter has to treat the queue as a short one and watch its children.
            forget()
            return QueueHead(children.names, ordering: ordering)
        }
        // If the watch has ended, the next call notices that and sets a new one.
        let early = (try? changes(of: watch)) ?? []
        var index = QueueIndex(children.names, of: children.stat, ordering: ordering)
        index.catchUp(early)
        // Return the old value from the closure, so that it is released outside the lock.
        _ = state.withLock {
            exchange(&$0.cached, with: CachedIndex(watch: watch, connection: connection, index: index))
        }
        return index.head(upTo: limit)
    }

    /// Parses a plain listing of the children, and decides from its length whether later calls use the index.
    func listed(_ children: [String], with client: ZooKeeperClient) -> QueueHead {
        let isLong =
            ordering != .arrival && children.count > RecipeLimits.longListing.value
            && OptionalWatches(of: client).areAvailable
        state.withLock { $0.isLong = isLong }
        return QueueHead(children, ordering: ordering)
    }

    /// Calls the observer, on any thread, once the items may have changed since the last ``names(all:with:)``.
    func whenChanged(_ observer: @escaping @Sendable () -> Void) {
        guard let watch = state.withLock({ $0.cached?.watch }) else { return observer() }
        watch.whenUnread(observer)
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
