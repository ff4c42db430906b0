public import ConclaveCore
import ConclaveSession
import ConclaveSystem
import Synchronization

/// A long-lived client that opens a session on demand and replaces a session that has expired. Creating the client does
/// not wait for a server.
///
/// ```swift
/// try await withEnsembleClient(connectingTo: "zk1:2181,zk2:2181,zk3:2181/shop") { ensemble in
///     let orders = DistributedLock(ensemble, at: "/locks/orders")     // every recipe takes it
///     let motd = try await ensemble.session.data(at: "/motd")         // single requests
/// }
/// ```
///
/// - **Recipes** continue in the next session where their guarantees allow it: waiters keep waiting, caches and
///   observers keep updating, and registrations are recreated. A **hold** (a lock, a lease or a leadership term) is
///   lost with its session, and its grant reports that once. A call that may have changed data when the session expired
///   throws `sessionExpired`, and the next call uses a new session.
/// - **While no server can be reached**, single requests throw `unreachable` after `connectTimeout`. Recipes wait until
///   their own timeouts. A session that the client gives up meanwhile is closed once the next session is connected and
///   the old session's closures have ended, so that its nodes block nobody.
/// - **Identities** come from the `credentials` option. An identity added with `authenticate` lasts for only one
///   session.
/// - **In a service**, call ``run(until:)`` to keep a session open at all times and close it on shutdown. Otherwise,
///   sessions are opened on demand.
public final class EnsembleClient: SessionSource {
    private struct State {
        var session: ZooKeeperClient?
        var options: ZooKeeperClient.Options
        /// The last session that was given up without a word from a server.
        var abandoned: AbandonedSession?
        var isClosed = false
    }

    private let servers: String
    private let runtime: @Sendable () -> any ClientRuntime
    /// The session file, which stays locked across all sessions of this client.
    private let sessionFile: SessionFile?
    private let waiterLimit: WaiterLimit?
    private let state: Mutex<State>

    /// Creates a client without waiting. It does not contact the servers yet, except to close a session that a dead
    /// process has left in the options' `sessionFile`.
    ///
    /// Prefer this initialiser to `withEnsembleClient` if a framework manages the client's lifetime. Call `close()`
    /// when you are done, or call `run()`, which closes the client when its task is cancelled.
    ///
    /// - Parameters:
    ///   - servers: a connect string, see ``ZooKeeperClient/connect(to:options:)``.
    ///   - options: the options for each session.
    /// - Throws: `badArguments` if the connect string or the options are invalid, or if the session file is in use.
    public convenience init(
        connectingTo servers: String, options: ZooKeeperClient.Options = .init()
    ) throws(ZooKeeperError) {
        try self.init(connectingTo: servers, options: options, on: AmbientRuntime.current().make)
    }

    /// Creates a client with a custom runtime, such as a simulator's. The closure is called once for each session.
    package init(
        connectingTo servers: String, options: ZooKeeperClient.Options,
        on runtime: @escaping @Sendable () -> any ClientRuntime
    ) throws(ZooKeeperError) {
        (_, _) = (try options.sessionOptions(), try ConnectString(servers))
        var options = options
        let source = try options.tls?.load()
        options.tls?.loaded = source
        self.servers = servers
        self.runtime = runtime
        waiterLimit = WaiterLimit(options)
        sessionFile = try options.sessionFile.map { path throws(ZooKeeperError) in
            // An embedded ensemble stays the same ensemble when a deployment changes its members.
            try SessionFile(path, servers: options.replica == nil ? servers : "embedded")
        }
        sessionFile?.endPredecessor(through: SessionAccess(servers: servers, options: options), resumed: options.resume)
        state = Mutex(State(options: options))
    }

    /// The current session, or a new session if the previous one has ended. This returns immediately, and requests wait
    /// until the session is established.
    ///
    /// Use the returned client for one unit of work only, because it stops working when its session expires.
    public var session: ZooKeeperClient {
        state.withLock { state in
            if let session = state.session, !session.state.isOver || state.isClosed { return session }
            let session: ZooKeeperClient
            do throws(ZooKeeperError) {
                session = try ZooKeeperClient(
                    connectingTo: servers, options: state.options, on: runtime(),
                    isInOutage: state.session?.driver.endedInRecentOutage ?? false, sharedFile: sessionFile,
                    sharedLimit: waiterLimit)
            } catch {
                preconditionFailure("the connect string and options were already validated: \(error)")
            }
            // Only the first session may resume an existing session.
            state.options.resume = nil
            // A session that awaits the first quorum does not end until a server has answered or the client is closed.
            state.options.awaitsFirstQuorum = false
            state.abandoned = state.session.flatMap(AbandonedSession.init) ?? state.abandoned
            state.abandoned?.close(beside: session)
            state.session = session
            if state.isClosed { session.driver.closeInBackground() }
            return session
        }
    }

    /// Whether the current session is connected; see ``ZooKeeperClient/isConnected``. Use it for a readiness probe.
    ///
    /// It never waits. Like ``session``, it starts a new session if there is none, so a service that has made no call
    /// yet becomes ready too.
    public var isConnected: Bool { !state.withLock { $0.isClosed } && session.isConnected }

    /// The most recent session, if any. Unlike ``session``, this never opens a new one.
    package var latest: ZooKeeperClient? { state.withLock { $0.session } }

    /// The option of the same name, which only an embedded ensemble sets.
    package var replica: ReplicaHooks? { state.withLock { $0.options.replica } }

    /// Waits until a session is established.
    ///
    /// - Throws: `unreachable` if no server granted a session within the options' `connectTimeout`;
    ///   `authenticationFailed`, `closed` or `cancelled`.
    public func ready() async throws(ZooKeeperError) {
        try await ask { session throws(ZooKeeperError) in try await session.waitUntilConnected("connect to \(servers)")
        }
    }

    /// Keeps a session open until the calling task is cancelled, `end` returns or ``close()`` is called, and returns
    /// once the client is closed.
    ///
    /// The session is closed only after the bodies of its locks, leadership terms and other scopes have ended; see
    /// ``ZooKeeperClient/close()``.
    ///
    /// - Parameter end: waits for the shutdown request of a service group, which should stop this client last. Throwing
    ///   counts as returning. The closure is cancelled if the client is closed first.
    /// - Throws: a permanent failure, which is `authenticationFailed`. An unreachable ensemble is retried indefinitely.
    public func run(until end: (@Sendable () async throws -> Void)? = nil) async throws(ZooKeeperError) {
        let error = await withTaskGroup(of: ZooKeeperError?.self) { group in
            group.addTask { await self.keepSessionOpen() }
            if let end {
                group.addTask {
                    // An error from `end` requests the shutdown just as a normal return does.
                    try? await end()
                    return nil
                }
            }
            let first = await group.next() ?? nil
            group.cancelAll()
            return await group.reduce(first) { $0 ?? $1 }
        }
        if let error { throw error }
    }

    /// Returns the permanent failure that has ended the sessions, if there was one.
    private func keepSessionOpen() async -> ZooKeeperError? {
        var failure: ZooKeeperError?
        // The loop throws only if the task is cancelled or the client is closed between two sessions.
        try? await SessionLoop.given(self).run { session -> Void? in
            // This loop ends when the session ends or the task is cancelled.
            for await _ in session.states {}
            if Task.isCancelled || state.withLock({ $0.isClosed }) { return () }
            let error = session.driver.overError(attempted: "connect to \(servers)", path: nil)
            if error.code.isWorthNewSession { return nil }
            failure = error
            return ()
        } backoff: {
            throw $0.error
        }
        await close()
        return failure
    }

    /// Closes the current session gracefully and opens no more sessions. Later calls throw `closed`. See
    /// ``ZooKeeperClient/close()``.
    public func close() async {
        let session = state.withLock { state in
            state.isClosed = true
            return state.session
        }
        await session?.close()
        sessionFile?.release()
        // Forget a session that never connected, or later calls would throw `unreachable` instead of `closed`.
        if session?.driver.overError(attempted: "close", path: nil).code == .unreachable {
            state.withLock { $0.session = nil }
        }
    }
}

/// Runs `body` with an ``EnsembleClient``, and closes the client afterwards, even if `body` throws or is cancelled.
///
/// This is the usual way to connect. Create one client for your process, and pass it to every recipe.
///
/// ```swift
/// try await withEnsembleClient(connectingTo: "zk1:2181,zk2:2181,zk3:2181") { ensemble in
///     try await DistributedLock(ensemble, at: "/locks/report").withLock { _ in try await writeReport() }
/// }
/// ```
///
/// This function does not wait for a server, so a service can start during an outage. Call ``EnsembleClient/ready()``
/// to wait.
///
/// - Parameters:
///   - servers: a connect string, see ``ZooKeeperClient/connect(to:options:)``.
///   - options: the options for each session.
///   - body: the work to do, which runs with the caller's actor isolation.
/// - Throws: any error from `body`, or `badArguments` if the connect string or the options are invalid.
public func withEnsembleClient<R>(
    connectingTo servers: String, options: ZooKeeperClient.Options = .init(),
    _ body: (EnsembleClient) async throws -> R
) async throws -> R {
    let client = try EnsembleClient(connectingTo: servers, options: options)
    do {
        let result = try await body(client)
        await client.close()
        return result
    } catch {
        await client.close()
        throw error
    }
}
