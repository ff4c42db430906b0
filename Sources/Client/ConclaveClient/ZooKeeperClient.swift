public import ConclaveCore
import ConclaveSession
import ConclaveSystem

/// One session with a ZooKeeper ensemble. It offers every operation of the protocol, including watches, and reports how
/// long the session is certain to be alive.
///
/// ```swift
/// let client = try await ZooKeeperClient.connect(to: "127.0.0.1:2181/shop")
/// let node = try await client.create("/orders", Array("open".utf8))
/// let (data, change) = try await client.watchData(at: "/orders")
/// let event = try await change.fired()
/// await client.close()
/// ```
///
/// The client reconnects automatically, but it never replaces an expired **session**. A new session needs a new client.
/// For a long-running service, prefer `EnsembleClient`, which replaces expired sessions.
///
/// - Requests are sent in call order. Requests in flight when the connection is lost throw `connectionLoss`, and their
///   outcome is **unknown**. Calls made while disconnected wait for the next connection.
/// - Cancelling the calling task ends the wait with `cancelled`. A request that was already sent may still take effect.
/// - A client that is released without ``close()`` closes its session in the background.
/// - All clients in a process share one I/O thread, which runs no user code.
public final class ZooKeeperClient: Sendable {
    package let driver: SessionDriver

    /// The clocks, tasks and network that this session uses.
    package var runtime: any ClientRuntime { driver.runtime }

    /// Counts the background tasks that clean up after cancelled or failed calls.
    package let cleanups = CleanupCounter()

    /// The repairs of persistent nodes that ``close()`` waits for.
    package let repairs = PendingRepairs()

    /// The running bodies of `withLock` and similar methods, which ``close()`` waits for.
    package let scopes = OpenScopes()

    /// Per-session storage for recipes.
    package let locals = SessionLocals()

    /// The limit for the calls that wait at a lock or a semaphore, if the options set one.
    package let waiterLimit: WaiterLimit?

    /// The servers and options that another client needs in order to connect to this session.
    package let access: SessionAccess

    /// The session file that this client must release. It is `nil` if there is none or an ``EnsembleClient`` owns the
    /// file.
    private let ownFile: SessionFile?

    private let closeRetry = CloseRetry()

    /// Starts connecting without waiting. Requests are queued until the session is established.
    ///
    /// - Parameters:
    ///   - isInOutage: whether the servers are already known to be unreachable.
    ///   - sharedFile: the session file, if the caller keeps it locked across successive sessions.
    ///   - sharedLimit: the count of waiting calls, if those calls continue across successive sessions.
    package init(
        connectingTo servers: String, options: Options, on runtime: any ClientRuntime, isInOutage: Bool = false,
        sharedFile: SessionFile? = nil, sharedLimit: WaiterLimit? = nil
    ) throws(ZooKeeperError) {
        var ownFile: SessionFile?
        if sharedFile == nil, let path = options.sessionFile { ownFile = try SessionFile(path, servers: servers) }
        driver = try SessionDriver(options, servers: servers, runtime: runtime, sessionFile: sharedFile ?? ownFile)
        self.ownFile = ownFile
        waiterLimit = sharedLimit ?? WaiterLimit(options)
        access = SessionAccess(servers: servers, options: options)
        ownFile?.endPredecessor(through: access, resumed: options.resume)
        if isInOutage { driver.beginOutage() }
        driver.start()
    }

    deinit {
        driver.closeInBackground()
        if let ownFile { driver.isOver.observe { ownFile.release() } }
    }

    /// Connects and waits for the session.
    ///
    /// Prefer this method to `withEnsembleClient` only if you need a single session that outlives a closure. Call
    /// `close()` when you are done.
    ///
    /// - Parameters:
    ///   - servers: a connect string, `host:port,host:port/chroot`. Ports default to 2181, IPv6 addresses go in
    ///     brackets, and host names are resolved again for every attempt. If a lookup fails, the client tries the
    ///     addresses that the name had before.
    ///   - options: the session's timeouts, credentials and limits.
    /// - Throws: `unreachable` if no server granted a session in time, `sessionExpired` if the session to resume has
    ///   expired, `authenticationFailed`, `badArguments` or `cancelled`. A failed call needs no cleanup.
    public static func connect(
        to servers: String, options: Options = Options()
    ) async throws(ZooKeeperError) -> ZooKeeperClient {
        try await connect(to: servers, options: options, on: try AmbientRuntime.current().make())
    }

    /// Connects with a custom runtime, such as a simulator's.
    package static func connect(
        to servers: String, options: Options, on runtime: any ClientRuntime
    ) async throws(ZooKeeperError) -> ZooKeeperClient {
        let client = try ZooKeeperClient(connectingTo: servers, options: options, on: runtime)
        do {
            try await client.waitUntilConnected("connect to \(servers)")
        } catch {
            // Unlock the file now, because the caller may retry immediately. This is safe because the session was never
            // used.
            client.ownFile?.release()
            throw error
        }
        return client
    }

    /// Waits until the session is established, or throws the reason why it could not be.
    func waitUntilConnected(_ attempted: String) async throws(ZooKeeperError) {
        for await state in states {
            switch state {
            case .connected, .reconnected, .readOnly: return
            case .connecting, .suspended: continue
            case .expired, .closed, .authenticationFailed:
                await driver.waitUntilDelivered()
                throw driver.overError(attempted: attempted, path: nil)
            }
        }
        // The sequence ends without a final state only if the task is cancelled.
        throw ZooKeeperError(.cancelled, message: attempted + ": the task was cancelled")
    }

    /// Closes the session gracefully. Requests that were already sent are answered first, and the session's ephemeral
    /// nodes are deleted by the time this returns.
    ///
    /// The client first cancels the bodies of scopes such as `withLock` and waits for them, for at most the session
    /// timeout, so that no other client acquires a resource that is still in use. It does not wait for a body that
    /// calls `close()` itself, directly or in a child task.
    ///
    /// Then the client finishes its repairs of persistent nodes, such as putting back the item of a cancelled `take`,
    /// again for at most the session's timeout. It reports each unfinished one as a `failed` ``RecipeEvent``.
    ///
    /// If the connection is lost before the session has ended, or answers nothing for a second, the client tries for up
    /// to two seconds to reconnect and end it. It does not wait if no server accepts connections, or if the session may
    /// already have expired. Unanswered requests extend that second by their upload time at 1 Mbit/s. If the connect
    /// string names only one server, the client keeps a connection that has unanswered requests.
    ///
    /// Unsent calls fail with `closed`. If the server does not reply within three seconds, the method returns and the
    /// session is left to time out. On return, ``Options/instruments`` have received all events. This method may be
    /// called repeatedly and concurrently, and it ignores cancellation.
    public func close() async {
        await scopes.drain(within: sessionTimeout, on: runtime)
        await cleaner.finishRepairs(within: sessionTimeout)
        await CloseRetry.close(driver, through: access)
        if driver.isCloseUnconfirmed, await !closeRetry.endSession(of: driver, through: access) {
            driver.sessionFile?.keepRecord()
        }
        ownFile?.release()
    }

    /// The session's id. It changes only when a client that started on a read-only server reaches a server with a
    /// quorum.
    public var sessionID: SessionID { driver.identity.session }

    /// The id and password with which another client can resume this session.
    public var ticket: SessionTicket { driver.ticket }

    /// The session timeout that the servers have granted. They expire the session if they hear nothing for this long.
    public var sessionTimeout: Duration { .milliseconds(driver.timeoutMilliseconds) }

    /// The path that this client treats as its root, or `/` if it sees the whole tree.
    public var chroot: String { driver.chroot.path.text }

    /// The current state of the session.
    public var state: SessionState { driver.sessionState }

    /// Whether the client is connected to a server that has a quorum, and is not being closed. It sends no request.
    ///
    /// A server that freezes counts as connected until the client gives it up, which takes at most two thirds of the
    /// session timeout.
    public var isConnected: Bool {
        let state = state
        return (state == .connected || state == .reconnected) && !scopes.isClosing
    }

    /// A sequence of the session's states. It starts with the current state and ends after the final state.
    ///
    /// Any number of tasks may iterate, and each sees every change. A reader that falls more than 64 changes behind
    /// loses the oldest changes.
    public var states: some AsyncSequence<SessionState, Never> & Sendable { SessionStates(driver: driver) }
}

/// Printing or dumping a client never reveals a password or credential.
extension ZooKeeperClient: CustomStringConvertible, CustomReflectable {
    /// The session's id and state.
    public var description: String { "ZooKeeperClient(\(sessionID), \(state))" }

    /// A mirror that exposes only the session id, the state and the chroot.
    public var customMirror: Mirror {
        Mirror(self, children: ["sessionID": sessionID, "state": state, "chroot": chroot])
    }
}

/// Connects, runs `body`, and closes the client afterwards, even if `body` throws or is cancelled.
///
/// Prefer this function to `withEnsembleClient` for a short task that should use one session, and fail if that session
/// is lost.
public func withZooKeeperClient<R>(
    connectedTo servers: String, options: ZooKeeperClient.Options = .init(),
    _ body: (ZooKeeperClient) async throws -> R
) async throws -> R {
    let client = try await ZooKeeperClient.connect(to: servers, options: options)
    do {
        let result = try await body(client)
        await client.close()
        return result
    } catch {
        await client.close()
        throw error
    }
}
