import ConclaveClient
import ConclaveCore

/// The session on which a sequence follows something, and the next when it is lost.
struct Following: Sendable {
    private let sessions: any SessionSource
    private(set) var client: ZooKeeperClient

    init(_ sessions: any SessionSource) {
        self.sessions = sessions
        client = sessions.session
    }

    /// Whether to look again after an error: when there is a connection again, or another session. `false` when the task
    /// was cancelled.
    ///
    /// - Throws: the error, or why the session is over, if nothing more can be seen.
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
