import ConclaveClient
import TestFixtures
import TestLanes
import Testing

/// Returns a client that keeps trying to connect, and the recorder of its failures.
func retryingClient(_ server: String, _ tls: ZooKeeperClient.TLS?) throws -> (EnsembleClient, ClientRecorder) {
    let failures = ClientRecorder()
    let client = try EnsembleClient(
        connectingTo: server, options: .init(tls: tls, connectTimeout: .seconds(150), instruments: failures))
    _ = client.session
    return (client, failures)
}

extension ClientRecorder {
    /// Waits until the client has told its user this reason.
    func until(saying text: String) async { await events.until { $0.contains { "\($0)".contains(text) } } }
}
