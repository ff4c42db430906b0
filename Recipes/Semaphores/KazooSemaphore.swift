import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Reads kazoo's `Semaphore`, in which Conclave does not compete.
package enum KazooSemaphore {
    /// Who has leases, then who waits; `nil` if the path is no such semaphore.
    ///
    /// - Parameters:
    ///   - leases: the children of the path.
    ///   - limit: how many of each kind to read.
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
