import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// The thread-safe content and status of a cache, and the subscribers to its changes.
final class CacheCore: Sendable {
    private struct Subscriber {
        var changes = ChangeBuffer()
        var wakeUp = OneShot<Void>()

        mutating func take(_ news: [CacheChange], into wakeUps: inout [OneShot<Void>]) {
            for change in news { changes.add(change) }
            wakeUps.append(wakeUp)
        }
    }

    private struct State {
        var nodes: [NodeName: CachedNode] = [:]
        /// The nodes in the order of their paths, if they have been asked for since the last change.
        var sorted: [CachedNode]?
        /// Counts the batches of changes.
        var revision: UInt64 = 0
        var status = CacheStatus.filling
        var hasBeenCurrent = false
        var subscribers: [UInt64: Subscriber] = [:]
        var nextSubscriber: UInt64 = 0
    }

    let path: String
    private let state = Mutex(State())
    /// Fires with the status when the initial load completes, or when the cache ends before that.
    private let filled = OneShot<CacheStatus>()

    private let sessions: any SessionSource

    init(path: String, of sessions: any SessionSource) {
        self.path = path
        self.sessions = sessions
    }

    // MARK: - Reading

    var status: CacheStatus { state.withLock { $0.status } }

    var count: Int { state.withLock { $0.nodes.count } }

    func node(at path: String) -> CachedNode? { state.withLock { $0.nodes[NodeName(path)] } }

    var nodes: [CachedNode] {
        if let sorted = state.withLock({ $0.sorted }) { return sorted }
        // Sort outside the mutex, so that other readers do not wait.
        let (nodes, revision) = state.withLock { ($0.nodes, $0.revision) }
        let sorted = nodes.sorted { $0.key < $1.key }.map(\.value)
        state.withLock { if $0.revision == revision { $0.sorted = sorted } }
        return sorted
    }

    /// Waits for the initial load. A timeout of zero still waits for the load, but not for a connection.
    func waitUntilFilled(timeout: Duration?) async throws(ZooKeeperError) {
        var deadline = Deadline(after: timeout, on: sessions.runtime)
        if deadline.isImmediate, filled.value == nil {
            deadline = Deadline(whileConnected: sessions.session, path: path)
        }
        let status = try await deadline.limit {
            (expiry: Expiry) async throws(ZooKeeperError) in
            do {
                return try await self.filled.wait()
            } catch {
                throw expiry.error(at: self.path, on: self.sessions)
            }
        }
        guard case .ended(let error) = status, !state.withLock({ $0.hasBeenCurrent }) else { return }
        throw error ?? ZooKeeperError(.closed, path: path)
    }

    // MARK: - Writing

    /// Makes ``waitUntilFilled(timeout:)`` throw until the initial load completes, without ending the cache.
    func failWaiters(_ error: ZooKeeperError) { filled.fire(.ended(error)) }

    /// Gives all present and future subscribers a change without content, for an owner that stores the content itself.
    func signalChange() {
        let stat = Stat(
            czxid: .zero, mzxid: .zero, ctime: 0, mtime: 0, version: 0, cversion: 0, aversion: 0,
            ephemeralOwner: .none, dataLength: 0, numChildren: 0, pzxid: .zero)
        apply([.changed(CachedNode(path: path, bytes: [], stat: stat))])
    }

    /// Applies changes from the ``CacheMachine`` to the content, and passes them to all subscribers.
    func apply(_ changes: [CacheChange]) {
        guard !changes.isEmpty else { return }
        let wakeUps = state.withLock { state -> [OneShot<Void>] in
            if case .ended = state.status { return [] }
            (state.sorted, state.revision) = (nil, state.revision + 1)
            for change in changes {
                switch change {
                case .added(let node), .changed(let node): state.nodes[NodeName(node.path)] = node
                case .removed(let node): state.nodes[NodeName(node.path)] = nil
                case .status(let status):
                    state.status = status
                    if status == .current { state.hasBeenCurrent = true }
                }
            }
            var wakeUps: [OneShot<Void>] = []
            wakeUps.reserveCapacity(state.subscribers.count)
            for key in state.subscribers.keys.sorted() {
                state.subscribers[key]?.take(changes, into: &wakeUps)
            }
            return wakeUps
        }
        for wakeUp in wakeUps { wakeUp.fire(()) }
        switch status {
        case .current, .ended: filled.fire(status)
        case .filling, .stale: break
        }
    }

    // MARK: - Subscribers

    /// Registers a subscriber and returns its id. The subscriber first receives the current content and status.
    func subscribe() -> UInt64 {
        state.withLock { state in
            var subscriber = Subscriber()
            for (_, node) in state.nodes.sorted(by: { $0.key < $1.key }) {
                subscriber.changes.add(.added(node))
            }
            subscriber.changes.add(.status(state.status))
            state.nextSubscriber += 1
            state.subscribers[state.nextSubscriber] = subscriber
            return state.nextSubscriber
        }
    }

    /// Whether every subscriber has taken all changes of nodes.
    var isDelivered: Bool { state.withLock { $0.subscribers.values.allSatisfy { $0.changes.count == 0 } } }

    func unsubscribe(_ subscriber: UInt64) { state.withLock { _ = $0.subscribers.removeValue(forKey: subscriber) } }

    /// Returns a subscriber's next change without waiting; `nil` if there is none.
    func take(for subscriber: UInt64) -> CacheChange? { state.withLock { $0.subscribers[subscriber]?.changes.take() } }

    /// Waits for a subscriber's next change; returns `nil` if the task is cancelled.
    func next(for subscriber: UInt64) async -> CacheChange? {
        while true {
            let (change, wakeUp) = state.withLock { state -> (CacheChange?, OneShot<Void>?) in
                guard let change = state.subscribers[subscriber]?.changes.take() else {
                    let wakeUp = OneShot<Void>()
                    state.subscribers[subscriber]?.wakeUp = wakeUp
                    return (nil, wakeUp)
                }
                return (change, nil)
            }
            guard let wakeUp else { return change }
            // The wait throws only when the task is cancelled.
            guard (try? await wakeUp.wait()) != nil else { return nil }
        }
    }
}
