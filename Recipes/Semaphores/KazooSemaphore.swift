import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Reads the state of a kazoo `Semaphore`. Conclave can inspect such a semaphore, but cannot acquire it.
package enum KazooSemaphore {
    /// Returns the holders of leases and then the waiters, or `nil` if `path` is not a kazoo semaphore.
    ///
    /// - Parameters:
    ///   - leases: the children of the path.
    ///   - limit: the maximum number of leases, and of waiters, to read.
    package static func contenders(
        at path: String, leases: [String], _ client: ZooKeeperClient, limit: Int
    ) async throws(ZooKeeperError) -> [Contender]? {
        let queue = path + LeaseMarks.kazooQueueSuffix
        guard try await client.exists(queue) != nil else { return nil }
        let paths = leases.prefix(limit).map { NodePath.text(of: $0, below: path) }
        let holders = zip(paths, try await client.dataOfMany(paths)).compactMap { path, node -> Contender? in
            guard let node, node.stat.isOfSession else { return nil }
            return Contender(holder: node, at: path)
        }
        let waiters = try await Contenders(client, at: queue).list(limit: limit)
        return (holders.sorted { $0.token < $1.token } + waiters).enumerated().map {
            $1.asLease(holds: $0 < holders.count, position: $0)
        }
    }
}
