import ConclaveClient
import ConclaveCore
import Synchronization

/// Tracks whether the servers accept a replica's client, and makes the client log in even if the application is idle.
final class ClientLogin: Sendable {
    private let accepted = Atomic(false)

    /// Whether the client's most recent login has succeeded. A lost connection does not change the value.
    var isAccepted: Bool {
        get { accepted.load(ordering: .relaxed) }
        set { accepted.store(newValue, ordering: .relaxed) }
    }

    /// Opens a session whenever the client is not logged in, with backoff, until the task is cancelled.
    func retryUntilCancelled(_ client: EnsembleClient) async {
        var failures = 0
        repeat {
            // The client reports each failure as an event.
            if !isAccepted { try? await client.ready() }
            // Sleeping throws only when the task is cancelled.
        } while (try? await Task.sleep(for: EmbeddedServer.pause(afterRunningFor: .zero, &failures))) != nil
    }

    /// Returns why the client is not logged in, or `nil` if it is.
    func explanation(_ client: EnsembleClient) -> ServerEvent? {
        guard !isAccepted, let outage = client.latest?.outage(patience: .zero) else { return nil }
        let text = "this replica is not ready, because its client needs a quorum and the right secret to log in"
        return ServerEvent(.warning, "\(text): \(outage.message)")
    }
}
