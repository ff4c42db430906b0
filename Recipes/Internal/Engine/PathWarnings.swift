import ConclaveCore
import Synchronization

/// Allows one warning about each path in each interval.
final class PathWarnings: Sendable {
    private let interval: Duration
    /// The paths that have had their warning in the current interval.
    private let warned = Mutex((paths: Set<NodeName>(), until: Instant.start))

    init(every interval: Duration) { self.interval = interval }

    /// Returns whether a warning about `path` is due, which the caller must then give.
    func take(about path: NodeName, now: Instant) -> Bool {
        warned.withLock { warned in
            if now >= warned.until { warned = ([], now.advanced(by: interval)) }
            return warned.paths.insert(path).inserted
        }
    }
}
