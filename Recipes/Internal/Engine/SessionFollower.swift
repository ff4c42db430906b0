import ConclaveClient
import ConclaveCore

/// Holds the session from which an async sequence reads, and switches to the next session when that one is lost.
struct SessionFollower: Sendable {
    private let sessions: any SessionSource
    private(set) var client: ZooKeeperClient

    init(_ sessions: any SessionSource) {
        self.sessions = sessions
        client = sessions.session
    }

    /// Recovers from an error by waiting for a connection or by switching to the next session.
    ///
    /// - Returns: `true` if the caller should read again, or `false` if the task was cancelled.
    /// - Throws: `error` if it is not recoverable, or the reason why the session ended if there is no next session.
    mutating func goesOn(after error: ZooKeeperError, at path: String) async throws(ZooKeeperError) -> Bool {
        var error = error
        if error.code.isWorthReconnecting {
            do throws(ZooKeeperError) {
                try await client.awaitConnection(for: path, readsSuffice: true)
                return true
            } catch let end {
                error = end
            }
        }
        if error.code == .cancelled || Task.isCancelled { return false }
        client = try sessions.successor(of: client, after: error)
        return true
    }
}
