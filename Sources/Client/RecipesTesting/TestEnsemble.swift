public import ConclaveClient
public import ConclaveCore
public import ConclaveServer
import Synchronization

/// An in-process ensemble for tests, which creates clients and injects faults on demand.
///
/// ```swift
/// import Recipes
/// import RecipesTesting
/// import Testing
///
/// @Test("A nightly run happens once, whatever happens to the servers", arguments: EnsembleFault.allCases)
/// func nightly(fault: EnsembleFault) async throws {
///     try await withTestEnsemble { ensemble in
///         let runs = NightlyRuns(try await ensemble.connect())
///         async let first: Void = runs.start()
///         try await ensemble.inflict(fault)
///         try await first
///         try await ensemble.recover()
///         #expect(try await runs.count() == 1)
///     }
/// }
/// ```
///
/// Starting an ensemble takes a few tenths of a second, so tests that inject no faults can share one and use separate
/// paths. Use ``quorum`` for finer control over individual servers, partitions and pauses.
public final class TestEnsemble: Sendable {
    /// The underlying servers, which can be controlled individually.
    public let quorum: LocalQuorum
    /// The clock shared by this ensemble's servers and clients. ``advance(by:)`` moves it forward.
    public let clock: EnsembleClock

    private struct Clients {
        var single: [ZooKeeperClient] = []
        var lasting: [EnsembleClient] = []
        var cutOff: [(session: ZooKeeperClient, connection: TestConnection)] = []
    }

    private let clients = Mutex(Clients())
    /// The pause points of the runs that are in progress.
    let runs = Mutex<[PausePoints]>([])

    /// Starts the servers and waits until all of them are serving. Use ``withTestEnsemble(servers:observers:_:)`` to
    /// stop them automatically.
    /// - Throws: the errors of `LocalQuorum.start`.
    public static func start(servers: Int = 3, observers: Int = 0) async throws(ZooKeeperError) -> TestEnsemble {
        try await start(servers: servers, observers: observers) { _ in }
    }

    /// Starts servers whose configuration `configure` has adjusted.
    package static func start(
        servers: Int = 3, observers: Int = 0, configure: @escaping @Sendable (inout ServerConfiguration) -> Void
    ) async throws(ZooKeeperError) -> TestEnsemble {
        let clock = EnsembleClock()
        let quorum = try await LocalQuorum.start(servers: servers, observers: observers) {
            configure(&$0)
            $0.timeOfDay = { clock.wallTime }
        }
        return TestEnsemble(quorum, clock)
    }

    private init(_ quorum: LocalQuorum, _ clock: EnsembleClock) {
        self.quorum = quorum
        self.clock = clock
    }

    /// The connect string for this ensemble's servers.
    public var connectString: String { quorum.connectString }

    /// Opens a new session, which ``stop()`` closes.
    ///
    /// - Parameter options: the client's options. The default has a five-second session timeout, so that the client
    ///   soon fails over from a paused server.
    /// - Throws: the errors of `ZooKeeperClient.connect`.
    public func connect(
        options: ZooKeeperClient.Options = .init(sessionTimeout: .seconds(5))
    ) async throws(ZooKeeperError) -> ZooKeeperClient {
        let runtime = try TestConnection(clock).makeRuntime()
        let client = try await ZooKeeperClient.connect(to: connectString, options: options, on: runtime)
        clients.withLock { $0.single.append(client) }
        return client
    }

    /// Returns a client that replaces expired sessions, as a long-running service would use. ``stop()`` closes it.
    ///
    /// - Throws: `.badArguments` if the options are invalid.
    public func ensembleClient(
        options: ZooKeeperClient.Options = .init(sessionTimeout: .seconds(5))
    ) throws(ZooKeeperError) -> EnsembleClient {
        let connection = try TestConnection(clock)
        let client = try EnsembleClient(connectingTo: connectString, options: options) { connection.makeRuntime() }
        clients.withLock { $0.lasting.append(client) }
        return client
    }

    /// Closes the sessions, stops the servers and discards their data. May be called repeatedly.
    public func stop() async {
        // Clear any faults first, because closing a session gracefully needs working servers. If a server
        // cannot restart, its sessions are discarded with the data below.
        try? await recover()
        let clients = clients.withLock { clients in
            defer { clients = Clients() }
            return clients
        }
        await withTaskGroup(of: Void.self) { group in
            for client in clients.single { group.addTask { await client.close() } }
            for client in clients.lasting { group.addTask { await client.close() } }
        }
        await quorum.stop()
    }

    /// Runs `body`, and then stops the ensemble, even if `body` throws.
    package func runAndStop<R>(_ body: (TestEnsemble) async throws -> R) async throws -> R {
        do {
            let result = try await body(self)
            await stop()
            return result
        } catch {
            await stop()
            throw error
        }
    }

    // MARK: Time

    /// Moves the clock forward immediately, so that recipe timeouts and delays elapse and scheduled jobs become due.
    ///
    /// Sessions stay alive, as if they had kept pinging. A session that is cut off (``cutOff(_:)``) counts as silent
    /// for the whole duration: it loses its locks, and expires once its timeout has passed. The servers' own timers,
    /// such as election timeouts, follow real time.
    ///
    /// Only waits that have already started are shortened; see ``EnsembleClock/untilWaiting(longerThan:tasks:)``.
    ///
    /// - Throws: `.badArguments` for a duration that is negative or longer than a hundred years; `.cancelled` if the
    ///   task is cancelled.
    public func advance(by duration: Duration) async throws(ZooKeeperError) {
        guard (.zero ... .seconds(100 * 366 * 86_400)).contains(duration) else {
            throw ZooKeeperError(.badArguments, message: "the clock can advance by 0 to 100 years, not \(duration)")
        }
        let cutOff = clients.withLock(\.cutOff)
        var expired: [SessionID] = []
        // Advance the cut-off clients first, so that they notice the loss of their locks before other clients can
        // acquire them.
        for (client, connection) in cutOff {
            let (session, timeout) = (client.sessionID, client.sessionTimeout)
            if await connection.staySilent(for: duration) >= timeout { expired.append(session) }
        }
        clock.advance(by: duration)
        for session in expired {
            do {
                try await quorum.expire(session)
            } catch {
                guard error.code == .sessionExpired else { throw error }
            }
        }
    }

    // MARK: Faults

    /// Cuts a client off from all servers until ``recover()``. If the session belongs to an `EnsembleClient`, the
    /// sessions that replace it are cut off too.
    ///
    /// - Throws: `.badArguments` for a client that this ensemble has not made.
    public func cutOff(_ client: ZooKeeperClient) async throws(ZooKeeperError) {
        guard let connection = (client.runtime as? TestRuntime)?.connection, connection.clock === clock else {
            throw ZooKeeperError(.badArguments, message: "only a client that this ensemble has made can be cut off")
        }
        if await connection.cutOff() { clients.withLock { $0.cutOff.append((client, connection)) } }
    }

    /// Injects a fault. Leader faults affect the current leader. This returns as soon as the fault is in place, without
    /// waiting for the ensemble to react.
    /// - Throws: `.cancelled`; `.badArguments` for ``EnsembleFault/followerKilled`` with a single server.
    public func inflict(_ fault: EnsembleFault) async throws(ZooKeeperError) {
        switch fault {
        case .leaderKilled: try await quorum.kill(try await quorum.untilLeader())
        case .leaderPaused: try await quorum.pause(try await quorum.untilLeader())
        case .leaderDiskStopped: try quorum.stopDisk(of: try await quorum.untilLeader())
        case .leaderCutOff: try await quorum.partition([try await quorum.untilLeader()])
        case .followerKilled:
            let leader = try await quorum.untilLeader()
            guard let follower = quorum.running.first(where: { $0 != leader }) else {
                throw ZooKeeperError(.badArguments, message: "no follower is running")
            }
            try await quorum.kill(follower)
        case .connectionsCut: try await quorum.cutClients()
        case .everybodyKilled:
            await quorum.killAll()
            try await quorum.restartAll()
        }
    }

    /// Clears all faults: it heals partitions, resumes paused servers and disks, and restarts stopped servers. Returns
    /// when all servers are serving.
    /// - Throws: `.cancelled`, and the errors of `LocalQuorum.restart`.
    public func recover() async throws(ZooKeeperError) {
        clients.withLock { clients in
            for (_, connection) in clients.cutOff { connection.heal() }
            clients.cutOff = []
        }
        await quorum.heal()
        for id in quorum.servers {
            try quorum.resume(id)
            try quorum.resumeDisk(of: id)
        }
        try await quorum.restartAll()
        try await quorum.untilServing()
    }

    /// Expires a client's session on the servers, as if it had timed out. The client loses its locks and ephemeral
    /// nodes.
    ///
    /// The client notices on its next request or ping.
    /// - Throws: `.sessionExpired` if the session has already ended, or `.cancelled`.
    public func expire(_ client: ZooKeeperClient) async throws(ZooKeeperError) {
        try await quorum.expire(client.sessionID)
    }
}

/// Starts an ensemble, runs `body`, and stops the ensemble afterwards, even if `body` throws or is cancelled.
///
/// - Parameters:
///   - servers: the number of voting servers.
///   - observers: the number of non-voting servers.
///   - body: the test, which receives the running ensemble.
public func withTestEnsemble<R>(
    servers: Int = 3, observers: Int = 0, _ body: (TestEnsemble) async throws -> R
) async throws -> R {
    try await TestEnsemble.start(servers: servers, observers: observers).runAndStop(body)
}
