import ConclaveClient
import ConclaveCore
import Synchronization

/// Spares a new session the full listing of a long queue. A client sends hints only to a server that confirms pings,
/// which it learns after its first write or ping.
final class HintDiscovery: SessionLocal {
    private let hasRun = Atomic(false)

    /// Sends a write without an effect if this is the session's first listing of a queue, and the queue is long.
    func run(before path: String, _ client: ZooKeeperClient) async throws(ZooKeeperError) {
        guard !hasRun.exchange(true, ordering: .relaxed), !client.confirmsPings,
            let queue = try await client.exists(path), queue.numChildren > RecipeLimits.longListing.value
        else { return }
        // Even a refused write makes the client ask, and the answer arrives before that of the next request.
        _ = try? await client.transaction([.check(path)])
        if !client.confirmsPings { _ = try await client.exists(path) }
    }
}
