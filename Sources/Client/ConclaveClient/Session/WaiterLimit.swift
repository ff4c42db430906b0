import ConclaveCore
import Synchronization

/// Counts a client's calls that wait at each path, and refuses those beyond
/// ``ZooKeeperClient/Options/maximumWaitersPerPath``.
///
/// All sessions of an ``EnsembleClient`` share one instance, because a call goes on waiting in the next session.
package final class WaiterLimit: Sendable {
    private let limit: Int
    private let counts = Mutex<[NodeName: Int]>([:])

    /// Returns `nil` if the options set no limit.
    init?(_ options: ZooKeeperClient.Options) {
        guard let limit = options.maximumWaitersPerPath else { return nil }
        self.limit = limit
    }

    /// Counts one call at each of the paths. The call must ``leave(_:)`` them when its wait ends.
    ///
    /// - Throws: `throttled` if one of the paths is at the limit. The call is then counted nowhere.
    package func enter(_ paths: [String]) throws(ZooKeeperError) {
        let full = counts.withLock { counts -> String? in
            if let full = paths.first(where: { counts[NodeName($0), default: 0] >= limit }) { return full }
            for path in paths { counts[NodeName(path), default: 0] += 1 }
            return nil
        }
        guard let full else { return }
        throw ZooKeeperError(
            .throttled, path: full,
            message: "this client already has as many waiting calls as maximumWaitersPerPath allows (\(limit))")
    }

    package func leave(_ paths: [String]) {
        counts.withLock { counts in
            for path in paths {
                let key = NodeName(path)
                counts[key] = counts[key].flatMap { $0 > 1 ? $0 - 1 : nil }
            }
        }
    }
}
