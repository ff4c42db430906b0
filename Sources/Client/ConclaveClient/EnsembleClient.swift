public import ConclaveCore
import ConclaveSession
import ConclaveSystem
import Synchronization

/// A client for the life of a process: made without waiting, it has a session whenever one is needed, and a new one when
/// that was lost.
///
/// ```swift
/// try await withEnsembleClient(connectingTo: "zk1:2181,zk2:2181,zk3:2181/shop") { ensemble in
///     let orders = DistributedLock(ensemble, at: "/locks/orders")     // every recipe takes it
///     let motd = try await ensemble.session.data(at: "/motd")         // single requests
/// }
/// ```
///
/// - **Recipes** go on over lost sessions where their promise allows it: who waits waits on with the next session, who
///   follows something goes on to follow it, a registration comes back. A **hold** (a lock, a lease, a term) is lost with its
///   session, once, as its grant tells. A call that may have changed something when the session was lost throws
///   `sessionExpired`; the next call uses the next session.
/// - **While no server can be reached** single requests throw `unreachable` after `connectTimeout`; recipes wait for as long
///   as they were asked to.
/// - **Identities** come from the options' `credentials`: one that is added with `authenticate` is that of one session.
/// - **In a service** ``run()`` keeps a session at all times and closes it in the end. Without it sessions are made when
///   they are needed.
public final class EnsembleClient: SessionSource {
    private struct State {
        var session: ZooKeeperClient?
        var options: ZooKeeperClient.Options
        var isClosed = false
    }

    private let servers: String
    private let runtime: @Sendable () -> any ClientRuntime
    /// Locked once for all sessions.
    private let sessionFile: SessionFile?
    private let state: Mutex<State>

    /// A client of these servers. Does not wait, and does not look for them yet, except to end the session that a dead process
    /// has left in the options' `sessionFile`.
    ///
    /// - Parameters:
    ///   - servers: a connect string, see ``ZooKeeperClient/connect(to:options:)``.
    ///   - options: those of each session.
    /// - Throws: `badArguments` for what cannot be a connect string or options, and for a session file that is in use.
    public convenience init(
        connectingTo servers: String, options: ZooKeeperClient.Options = .init()
    ) throws(ZooKeeperError) {
        let loop = try ClientLoop.shared()
        try self.init(connectingTo: servers, options: options) { SystemRuntime(loop: loop) }
    }

    /// On other runtimes than the system's: one for each session.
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
        sessionFile = try options.sessionFile.map { path throws(ZooKeeperError) in
            try SessionFile(path, servers: servers)
        }
        sessionFile?.endPredecessor(through: SessionAccess(servers: servers, options: options), resumed: options.resume)
        state = Mutex(State(options: options))
    }

    /// The present session; a new one if the last was lost. Returns at once: requests wait until it has come to be.
    ///
    /// Do not keep it for longer than a piece of work takes.
    public var session: ZooKeeperClient {
        state.withLock { state in
            if let session = state.session, !session.state.isOver || state.isClosed { return session }
            let session: ZooKeeperClient
            do throws(ZooKeeperError) {
                session = try ZooKeeperClient(
                    connectingTo: servers, options: state.options, on: runtime(),
                    isInOutage: state.session?.driver.hasJustGivenUp ?? false, sharedFile: sessionFile)
            } catch {
                preconditionFailure("connect string and options were good before: \(error)")
            }
            // Only the first one can go on with what was before.
            state.options.resume = nil
            state.session = session
            if state.isClosed { session.driver.closeInBackground() }
            return session
        }
    }

    /// The last session that was made, if there is one; makes none.
    package var latest: ZooKeeperClient? { state.withLock { $0.session } }

    /// Returns when there is a session.
    ///
    /// - Throws: `unreachable` if no server gave one within the options' `connectTimeout`, `authenticationFailed`,
    ///   `closed`, `cancelled`.
    public func ready() async throws(ZooKeeperError) {
        try await ask { session throws(ZooKeeperError) in try await session.waitUntilConnected("connect to \(servers)")
        }
    }

    /// Keeps a session until the calling task is cancelled or ``close()`` is called, and returns when it is closed.
    ///
    /// The session is closed after the bodies of its locks, terms and other scopes have ended; see ``ZooKeeperClient/close()``.
    ///
    /// - Throws: why no session can be had, if that stays so: `authenticationFailed`. An ensemble that cannot be reached is
    ///   looked for until it can.
    public func run() async throws(ZooKeeperError) {
        var failure: ZooKeeperError?
        // The loop throws only if the task is cancelled or the client is closed between two sessions.
        try? await SessionLoop.given(self).run { session -> Void? in
            // Ends with the session, or when the task is cancelled.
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
        if let failure { throw failure }
    }

    /// The same, and also returns when something else has: for groups of services, which ask theirs to end instead of
    /// cancelling them. Such a group should end this one last.
    ///
    /// - Parameter end: is waited for; what it throws only means that it has ended. It is cancelled when the client was closed.
    /// - Throws: as ``run()``.
    public func run(until end: @escaping @Sendable () async throws -> Void) async throws(ZooKeeperError) {
        let error = await withTaskGroup(of: ZooKeeperError?.self) { group in
            group.addTask {
                do throws(ZooKeeperError) {
                    try await self.run()
                    return nil
                } catch {
                    return error
                }
            }
            group.addTask {
                // However it ends, it has ended.
                try? await end()
                return nil
            }
            let first = await group.next() ?? nil
            group.cancelAll()
            return await group.reduce(first) { $0 ?? $1 }
        }
        if let error { throw error }
    }

    /// Ends the session in order, and there is no other: calls throw `closed`. See ``ZooKeeperClient/close()``.
    public func close() async {
        let session = state.withLock { state in
            state.isClosed = true
            return state.session
        }
        await session?.close()
        sessionFile?.release()
        // One that had given up before would go on saying that nobody can be reached.
        if session?.driver.overError(attempted: "close", path: nil).code == .unreachable {
            state.withLock { $0.session = nil }
        }
    }
}

/// Runs a body with a client for all of its sessions, and closes the client last, whatever happens.
///
/// ```swift
/// try await withEnsembleClient(connectingTo: "zk1:2181,zk2:2181,zk3:2181") { ensemble in
///     try await DistributedLock(ensemble, at: "/locks/report").withLock { _ in try await writeReport() }
/// }
/// ```
///
/// It does not wait for a server, so a service starts during an outage. ``EnsembleClient/ready()`` does.
///
/// - Parameters:
///   - servers: a connect string, see ``ZooKeeperClient/connect(to:options:)``.
///   - options: those of each session.
///   - body: keeps the caller's isolation.
/// - Throws: what the body throws; `badArguments` for what cannot be a connect string or options.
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
