import ConclaveCore
import Synchronization

/// Allows an action, such as a warning, once for each path in each interval.
final class OncePerInterval: Sendable {
    private let interval: Duration
    /// The paths that have had their turn in the current interval.
    private let served = Mutex((paths: Set<NodeName>(), until: Instant.start))

    init(_ interval: Duration) { self.interval = interval }

    /// Returns whether the action is due for `path`, in which case the caller must perform it.
    func take(at path: NodeName, now: Instant) -> Bool {
        served.withLock { served in
            if now >= served.until { served = ([], now.advanced(by: interval)) }
            return served.paths.insert(path).inserted
        }
    }
}
