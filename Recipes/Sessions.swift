public import ConclaveClient
import ConclaveCore

/// Runs the body with a session, and runs it again with a new session whenever the session is lost.
///
/// Prefer this function to `withEnsembleClient` only if your work should start again from the beginning with each new
/// session.
///
/// ```swift
/// try await withSessions(connectedTo: "zk1:2181,zk2:2181,zk3:2181") { client in
///     let jobs = DistributedQueue<Job>(client, at: "/queues/jobs")
///     try await jobs.consume { delivery in try await run(delivery.item) }
/// }
/// ```
///
/// Registrations, subscribers, consumers and memberships end with their session. Running the body again restores them
/// as soon as a server can be reached, however long that takes.
///
/// - Parameters:
///   - servers: a connect string, see `ZooKeeperClient.connect(to:options:)`.
///   - options: the options of each session.
///   - restarts: the backoff and the number of attempts while no server can be reached.
///   - body: runs again if it throws any error after its session was lost or while there is no connection.
/// - Returns: what the body returns.
/// - Throws: an error that the body throws while its session is alive; the connection error, if it is permanent or
///   ``RestartPolicy/attempts`` attempts in a row have failed; `CancellationError` if the task was cancelled and the
///   body has not returned.
public func withSessions<R>(
    connectedTo servers: String, options: ZooKeeperClient.Options = .init(), restarts: RestartPolicy = .init(),
    _ body: (ZooKeeperClient) async throws -> R
) async throws -> R {
    var failures = 0
    return try await SessionLoop.own(servers: servers, options).run { client -> R? in
        failures = 0
        return .some(try await body(client))
    } backoff: { failure in
        try Task.checkCancellation()
        if failure.stage == .disconnected { return .zero }
        failures += 1
        guard failure.stage == .connecting, (failure.error as? ZooKeeperError)?.code == .unreachable,
            let pause = restarts.pause(after: failures)
        else { throw failure.error }
        return pause
    }
}
