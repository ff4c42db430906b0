import ConclaveClient
import ConclaveCore

extension SessionSource {
    /// Waits for a connected session, skipping sessions that expire or never connect. A call that cannot switch
    /// sessions after its first request uses this before it starts.
    ///
    /// - Parameter path: the recipe's path, which errors name.
    /// - Throws: `deadlineExceeded`, `cancelled`, or the error that ended the last session if there is no next one.
    func connectedSession(by deadline: Deadline, for path: String) async throws(ZooKeeperError) -> ZooKeeperClient {
        let present = session
        switch present.state {
        case .connected, .reconnected, .readOnly: return present
        case .connecting, .suspended, .expired, .closed, .authenticationFailed: break
        }
        return try await Attempt.run(self, at: path, by: deadline, afterLoss: .restarts) {
            attempt throws(ZooKeeperError) in
            try await attempt.client.awaitConnection(for: path, readsSuffice: true)
            return attempt.client
        }
    }
}
