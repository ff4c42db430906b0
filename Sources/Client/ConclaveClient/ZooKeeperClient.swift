public import ConclaveCore
import ConclaveSession
import ConclaveSystem

/// One session with a ZooKeeper ensemble: every operation of the protocol, watches, and how long to believe in the
/// session.
///
/// ```swift
/// let client = try await ZooKeeperClient.connect(to: "127.0.0.1:2181/shop")
/// let node = try await client.create("/orders", Array("open".utf8))
/// let (data, change) = try await client.watchData(at: "/orders")
/// let event = try await change.fired()
/// await client.close()
/// ```
///
/// The connection is kept and replaced by itself; a lost **session** is final: a new one is a new client, never silent.
///
/// - Calls go out in call order. Those that were on their way when a connection was lost throw `connectionLoss`: their
///   outcome is **unknown**. Calls made while there is no connection wait for the next one.
/// - Cancelling the calling task ends the wait with `cancelled`; if the request was sent it may still take effect.
/// - A client that is dropped without ``close()`` ends its session by itself.
/// - All clients of a process share one thread for their connections; it runs no user code.
public final class ZooKeeperClient: Sendable {
    package let driver: SessionDriver

    /// What this session runs on; see ``ClientRuntime``.
    package var runtime: any ClientRuntime { driver.runtime }

    /// What is being removed for those who have given it up.
    package let cleanups = CleanupCounter()

    /// The repairs of persistent nodes that ``close()`` waits for.
    package let repairs = PendingRepairs()

    /// The bodies that ``close()`` waits for.
    package let scopes = OpenScopes()

    /// What recipes remember for as long as the session lasts.
    package let locals = SessionLocals()

    /// How another client reaches this session.
    package let access: SessionAccess

    /// The session file, unless that belongs to an ``EnsembleClient``.
    private let ownFile: SessionFile?

    /// Begins to connect; requests wait until there is a session.
    ///
    /// - Parameters:
    ///   - isInOutage: whether the servers are known to be away.
    ///   - sharedFile: the options' session file, if the caller keeps it locked for one session after the other.
    package init(
        connectingTo servers: String, options: Options, on runtime: any ClientRuntime, isInOutage: Bool = false,
        sharedFile: SessionFile? = nil
    ) throws(ZooKeeperError) {
        var ownFile: SessionFile?
        if sharedFile == nil, let path = options.sessionFile { ownFile = try SessionFile(path, servers: servers) }
        driver = try SessionDriver(options, servers: servers, runtime: runtime, sessionFile: sharedFile ?? ownFile)
        self.ownFile = ownFile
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
    /// - Parameters:
    ///   - servers: `host:port,host:port/chroot`; ports default to 2181, IPv6 numbers stand in brackets, names are
    ///     resolved anew for every attempt.
    ///   - options: timeouts, credentials and limits of the session.
    /// - Throws: `unreachable` if no server gave a session in time, `authenticationFailed`, `sessionExpired` for a
    ///   resumed session that is gone, `badArguments`, `cancelled`. Nothing is left behind then.
    public static func connect(
        to servers: String, options: Options = Options()
    ) async throws(ZooKeeperError) -> ZooKeeperClient {
        try await connect(to: servers, options: options, on: try SystemRuntime())
    }

    /// Connects on another runtime than the system's.
    package static func connect(
        to servers: String, options: Options, on runtime: any ClientRuntime
    ) async throws(ZooKeeperError) -> ZooKeeperClient {
        let client = try ZooKeeperClient(connectingTo: servers, options: options, on: runtime)
        do {
            try await client.waitUntilConnected("connect to \(servers)")
        } catch {
            // The caller may try again at once, and nobody has used this session.
            client.ownFile?.release()
            throw error
        }
        return client
    }

    /// Returns when there is a session; throws why there is none.
    func waitUntilConnected(_ attempted: String) async throws(ZooKeeperError) {
        for await state in states {
            switch state {
            case .connected, .reconnected, .readOnly: return
            case .connecting, .suspended: continue
            case .expired, .closed, .authenticationFailed:
                await driver.untilHeard()
                throw driver.overError(attempted: attempted, path: nil)
            }
        }
        // The states end early only when the task is cancelled.
        throw ZooKeeperError(.cancelled, message: attempted + ": the task was cancelled")
    }

    /// Ends the session in order: calls sent before are answered first, the session's ephemeral nodes are gone when it
    /// returns.
    ///
    /// First the bodies of scopes such as `withLock` are cancelled and waited for, at most for the session's timeout, so that
    /// nobody else is granted what they still work with. A body that calls this, also in a child task, is not waited for.
    ///
    /// Then the client finishes its repairs of persistent nodes, such as putting back the item of a cancelled `take`,
    /// again for at most the session's timeout. It reports each unfinished one as a `failed` ``RecipeEvent``.
    ///
    /// Calls that were not sent yet fail with `closed`. Waits at most three seconds for a server that does not answer;
    /// the session then ends by its timeout. ``Options/instruments`` have heard everything then. May be called repeatedly and from
    /// several tasks; does not end early on cancellation.
    public func close() async {
        await scopes.drain(within: sessionTimeout, on: runtime)
        await cleaner.finishRepairs(within: sessionTimeout)
        await driver.close()
        ownFile?.release()
    }

    /// The session. Changes only for a client that began at a read-only server, when it finds one with a quorum.
    public var sessionID: SessionID { driver.identity.session }

    /// What another client needs to go on with this session.
    public var ticket: SessionTicket { driver.ticket }

    /// The servers end the session after this much silence: the value that they have chosen.
    public var sessionTimeout: Duration { .milliseconds(driver.timeoutMilliseconds) }

    /// The part of the tree that this client sees as the whole; `/` if that is everything.
    public var chroot: String { driver.chroot.path.text }

    /// Where the session stands.
    public var state: SessionState { driver.sessionState }

    /// The states from now on, the present one first.
    public var states: SessionStates { SessionStates(driver: driver) }
}

/// What is printed of a client never contains a password or a credential.
extension ZooKeeperClient: CustomStringConvertible, CustomReflectable {
    /// The session and where it stands.
    public var description: String { "ZooKeeperClient(\(sessionID), \(state))" }

    /// Shows no more than the session, its state and the chroot.
    public var customMirror: Mirror {
        Mirror(self, children: ["sessionID": sessionID, "state": state, "chroot": chroot])
    }
}

/// Connects, runs `body` and closes the client, whatever happens.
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
