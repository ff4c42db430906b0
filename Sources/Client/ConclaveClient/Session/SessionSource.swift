import ConclaveCore

/// What recipes are made with: a ``ZooKeeperClient``, which is one session, or an ``EnsembleClient``, which has a new one
/// whenever one was lost.
public protocol SessionSource: Sendable {
    /// The session to use now; returns at once, also if it is only coming to be.
    ///
    /// When a session was lost, a source that has another one returns that, and recipes go on with it where they can.
    var session: ZooKeeperClient { get }
}

extension ZooKeeperClient: SessionSource {
    /// This client: its session is the only one it has.
    public var session: ZooKeeperClient { self }
}

extension SessionSource {
    /// The session after one that was lost.
    ///
    /// - Parameter whileUnreachable: whether to go on although no server could be reached for a whole `connectTimeout`.
    /// - Throws: the error, if it says something else, or if there is no other session.
    package func successor(
        of lost: ZooKeeperClient, after error: ZooKeeperError, whileUnreachable: Bool = true
    ) throws(ZooKeeperError) -> ZooKeeperClient {
        guard error.code.isWorthNewSession, whileUnreachable || error.code != .unreachable, !Task.isCancelled else {
            throw error
        }
        let next = session
        guard next !== lost else { throw error }
        return next
    }

    /// The session after one that is over.
    ///
    /// - Throws: why it is over, if that is no reason to go on, or if there is no other session.
    package func successor(ofEnded client: ZooKeeperClient) throws(ZooKeeperError) -> ZooKeeperClient {
        try successor(of: client, after: client.driver.overError(attempted: "go on", path: nil))
    }

    /// The session after one with which work of several calls was done; `nil` if that is not lost, or there is no other.
    package func successor(of client: ZooKeeperClient) -> ZooKeeperClient? {
        client.state.isOver ? try? successor(ofEnded: client) : nil
    }

    /// Asks for something that may be asked twice, and again if the connection or the session is lost meanwhile.
    ///
    /// Its deadline is `connectTimeout` after the first lost connection: a question is not sent again after that.
    ///
    /// - Parameter isRepeatable: `false` for a write that must not be sent again if it may have been performed.
    package func ask<R>(
        isRepeatable: Bool = true, _ question: (ZooKeeperClient) async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R {
        var client = session
        var deadline: Instant?
        while true {
            do throws(ZooKeeperError) {
                return try await question(client)
            } catch {
                guard isRepeatable, error.code == .connectionLoss else {
                    client = try successor(of: client, after: error, whileUnreachable: false)
                    continue
                }
                // No pause is needed: the next request waits for the next connection.
                let now = client.runtime.now
                if let deadline, now >= deadline { throw error }
                deadline = deadline ?? now.advanced(by: client.driver.connectTimeout)
            }
        }
    }
}

extension SessionSource {
    /// What its sessions run on.
    package var runtime: any ClientRuntime { session.runtime }
}
