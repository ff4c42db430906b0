import ConclaveCore

/// Provides sessions to recipes. A ``ZooKeeperClient`` provides its single session, and an ``EnsembleClient`` replaces
/// each session that expires.
public protocol SessionSource: Sendable {
    /// The session to use now. This returns immediately, even if the session is still connecting.
    ///
    /// After a session has expired, a source that can replace it returns the new session, and recipes continue there
    /// where possible.
    var session: ZooKeeperClient { get }
}

extension ZooKeeperClient: SessionSource {
    /// This client itself, because it has only one session.
    public var session: ZooKeeperClient { self }
}

extension SessionSource {
    /// Returns the session that replaces `lost`, after a call on `lost` has thrown `error`. An error that names a
    /// path is reported, because the caller does not throw it.
    ///
    /// - Parameter whileUnreachable: whether to continue even if no server was reachable for a whole `connectTimeout`.
    /// - Throws: `error`, if a new session would not help, the task is cancelled, or the source has no other session.
    package func successor(
        of lost: ZooKeeperClient, after error: ZooKeeperError, whileUnreachable: Bool = true
    ) throws(ZooKeeperError) -> ZooKeeperClient {
        guard error.code.isWorthNewSession, whileUnreachable || error.code != .unreachable, !Task.isCancelled else {
            throw error
        }
        let next = session
        guard next !== lost else { throw error }
        if let path = error.path { lost.report(error, of: .unnamed, at: path, "it continues in a new session") }
        return next
    }

    /// Returns the session that replaces an ended session.
    ///
    /// - Parameter path: the recipe that continues in the new session. If it is given, the change is reported.
    /// - Throws: the error that ended the session, if a new session would not help or the source has no other session.
    package func successor(ofEnded client: ZooKeeperClient, for path: String? = nil) throws(ZooKeeperError)
        -> ZooKeeperClient
    {
        try successor(of: client, after: client.driver.overError(attempted: "reconnect", path: path))
    }

    /// Returns the session that replaces `client`, or `nil` if `client` is still alive or cannot be replaced.
    package func successor(of client: ZooKeeperClient, for path: String? = nil) -> ZooKeeperClient? {
        // The error only repeats why the session has ended, which its last event has reported.
        client.state.isOver ? try? successor(ofEnded: client, for: path) : nil
    }

    /// Runs an idempotent operation, and retries it if the connection or the session is lost.
    ///
    /// Retries after lost connections stop once `connectTimeout` has passed since the first loss.
    ///
    /// - Parameter isRepeatable: pass `false` for a write that must not be resent after a lost connection, because it
    ///   may have been executed.
    package func ask<R>(
        isRepeatable: Bool = true, _ operation: (ZooKeeperClient) async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R {
        var client = session
        var deadline: Instant?
        var mayHaveWritten = false
        while true {
            do throws(ZooKeeperError) {
                return try await operation(client)
            } catch {
                let error = error.afterWrite(if: mayHaveWritten)
                mayHaveWritten = error.mayHaveWritten
                guard isRepeatable, error.code == .connectionLoss else {
                    client = try successor(of: client, after: error, whileUnreachable: false)
                    continue
                }
                // No backoff is needed, because the retried request waits for the next connection.
                let now = client.runtime.now
                if let deadline, now >= deadline { throw error }
                deadline = deadline ?? now.advanced(by: client.driver.connectTimeout)
            }
        }
    }
}

extension SessionSource {
    /// The runtime (clocks, tasks and network) of the current session.
    package var runtime: any ClientRuntime { session.runtime }
}
