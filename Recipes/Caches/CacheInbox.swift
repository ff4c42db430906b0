import ConclaveCore
import ConclaveSystem
import Synchronization

/// Collects a cache's watch events and disconnections until the driver takes them. Its size is bounded: each path is
/// stored once, and beyond the limit it only records that everything must be read again.
final class CacheInbox: Sendable {
    struct Delivery: Sendable {
        var noticed: [String] = []
        /// Whether everything must be read again, because the connection was lost or the inbox overflowed.
        var isInterrupted = false
        /// The error that ended the persistent watch, if it has ended.
        var watchEnd: ZooKeeperError?

        var isEmpty: Bool { noticed.isEmpty && !isInterrupted && watchEnd == nil }
    }

    /// Identifies a one-shot watch by its path and kind.
    struct WatchKey: Hashable, Sendable {
        let path: NodeName
        let isForChildren: Bool
    }

    private struct State {
        var delivery = Delivery()
        var known: Set<NodeName> = []
        var armed: Set<WatchKey> = []
        var wakeUp = OneShot<Void>()

        mutating func take() -> Delivery {
            defer {
                delivery = Delivery()
                known.removeAll(keepingCapacity: known.count < 1_024)
            }
            return delivery
        }
    }

    private let limit: Int
    private let state = Mutex(State())

    init(limit: Int) { self.limit = limit }

    func notice(_ path: String) {
        state.withLock { state -> OneShot<Void> in
            if state.known.count >= limit {
                state.delivery.isInterrupted = true
            } else if state.known.insert(NodeName(path)).inserted {
                state.delivery.noticed.append(path)
            }
            return state.wakeUp
        }.fire(())
    }

    func interrupt() {
        state.withLock { state -> OneShot<Void> in
            state.delivery.isInterrupted = true
            return state.wakeUp
        }.fire(())
    }

    func endWatch(_ error: ZooKeeperError) {
        state.withLock { state -> OneShot<Void> in
            state.delivery.watchEnd = error
            return state.wakeUp
        }.fire(())
    }

    /// Records a watch as set. Returns `true` if it was not set before, in which case the caller must set it.
    func arm(_ key: WatchKey) -> Bool { state.withLock { $0.armed.insert(key).inserted } }

    func disarm(_ key: WatchKey) { state.withLock { _ = $0.armed.remove(key) } }

    /// Removes and returns the collected events without waiting. The result may be empty.
    func take() -> Delivery { state.withLock { $0.take() } }

    /// Waits until there are events and returns them; returns `nil` if the task is cancelled.
    func next() async -> Delivery? {
        while true {
            let (delivery, wakeUp) = state.withLock { state -> (Delivery, OneShot<Void>) in
                let delivery = state.take()
                if delivery.isEmpty { state.wakeUp = OneShot<Void>() }
                return (delivery, state.wakeUp)
            }
            if !delivery.isEmpty { return delivery }
            // The wait throws only when the task is cancelled.
            guard (try? await wakeUp.wait()) != nil else { return nil }
        }
    }
}
