import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// The thread-safe content and status of a cache, and the subscribers to its changes.
final class CacheCore: Sendable {
    private struct Follower {
        var changes = ChangeBuffer()
        var bell = OneShot<Void>()

        mutating func take(_ news: [CacheChange], into bells: inout [OneShot<Void>]) {
            for change in news { changes.add(change) }
            bells.append(bell)
        }
    }

    private struct State {
        var nodes: [NodeName: CachedNode] = [:]
        var status = CacheStatus.filling
        var followers: [UInt64: Follower] = [:]
        var nextFollower: UInt64 = 0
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
        state.withLock { $0.nodes }.sorted { $0.key < $1.key }.map(\.value)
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
                throw ZooKeeperError(expiry.isSet ? .deadlineExceeded : .cancelled, path: self.path)
            }
        }
        if case .ended(let error) = status { throw error ?? ZooKeeperError(.closed, path: path) }
    }

    // MARK: - Writing

    /// Applies changes from the ``CacheMachine`` to the content, and passes them to all subscribers.
    func apply(_ changes: [CacheChange]) {
        guard !changes.isEmpty else { return }
        let bells = state.withLock { state -> [OneShot<Void>] in
            if case .ended = state.status { return [] }
            for change in changes {
                switch change {
                case .added(let node), .changed(let node): state.nodes[NodeName(node.path)] = node
                case .removed(let node): state.nodes[NodeName(node.path)] = nil
                case .status(let status): state.status = status
                }
            }
            var bells: [OneShot<Void>] = []
            bells.reserveCapacity(state.followers.count)
            for key in state.followers.keys.sorted() {
                state.followers[key]?.take(changes, into: &bells)
            }
            return bells
        }
        for bell in bells { bell.fire(()) }
        switch status {
        case .current, .ended: filled.fire(status)
        case .filling, .stale: break
        }
    }

    // MARK: - Subscribers

    /// Registers a subscriber and returns its id. The subscriber first receives the current content and status.
    func follow() -> UInt64 {
        state.withLock { state in
            var follower = Follower()
            for (_, node) in state.nodes.sorted(by: { $0.key < $1.key }) {
                follower.changes.add(.added(node))
            }
            follower.changes.add(.status(state.status))
            state.nextFollower += 1
            state.followers[state.nextFollower] = follower
            return state.nextFollower
        }
    }

    func leave(_ follower: UInt64) { state.withLock { _ = $0.followers.removeValue(forKey: follower) } }

    /// Waits for a subscriber's next change; returns `nil` if the task is cancelled.
    func next(for follower: UInt64) async -> CacheChange? {
        while true {
            let (change, bell) = state.withLock { state -> (CacheChange?, OneShot<Void>?) in
                guard let change = state.followers[follower]?.changes.take() else {
                    let bell = OneShot<Void>()
                    state.followers[follower]?.bell = bell
                    return (nil, bell)
                }
                return (change, nil)
            }
            guard let bell else { return change }
            // The wait throws only when the task is cancelled.
            guard (try? await bell.wait()) != nil else { return nil }
        }
    }
}
