import ConclaveClient
import ConclaveCore

extension SessionSource {
    /// A session that has a connection, however many are lost or never come to be until then: for a call that has sent nothing
    /// yet, and cannot change its session once it has.
    ///
    /// - Parameter path: of the recipe, for the error.
    /// - Throws: `deadlineExceeded`, `cancelled`, or why there is no other session.
    func connectedSession(by deadline: Deadline, for path: String) async throws(ZooKeeperError) -> ZooKeeperClient {
        let present = session
        switch present.state {
        case .connected, .reconnected, .readOnly: return present
        case .connecting, .suspended, .expired, .closed, .authenticationFailed: break
        }
        return try await Attempt.run(self, at: path, by: deadline, afterLoss: .beginsAnew) {
            attempt throws(ZooKeeperError) in
            try await attempt.client.awaitConnection(for: path, readsSuffice: true)
            return attempt.client
        }
    }
}
