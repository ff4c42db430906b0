public import ConclaveClient
public import ConclaveCore
public import ConclaveServer
import Synchronization

/// Servers inside the test's process, clients for them, and faults on demand.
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
/// Starting takes a few tenths of a second; tests that only need a server share an ensemble and use paths of their own. What the
/// faults below do not offer, ``quorum`` does: single servers, partitions, pauses.
public final class TestEnsemble: Sendable {
    /// The servers.
    public let quorum: LocalQuorum
    /// The clock of the servers and of the clients that are made here; ``advance(by:)`` moves it.
    public let clock: EnsembleClock

    private struct Clients {
        var single: [ZooKeeperClient] = []
        var lasting: [EnsembleClient] = []
        var cutOff: [(client: ZooKeeperClient, runtime: TestRuntime)] = []
    }

    private let clients = Mutex(Clients())

    /// Starts servers; returns when all of them serve. ``withTestEnsemble(servers:observers:_:)`` also ends them.
    /// - Throws: as `LocalQuorum.start`.
    public static func start(servers: Int = 3, observers: Int = 0) async throws(ZooKeeperError) -> TestEnsemble {
        let clock = EnsembleClock()
        let quorum = try await LocalQuorum.start(servers: servers, observers: observers) {
            $0.timeOfDay = { clock.wallTime }
        }
        return TestEnsemble(quorum, clock)
    }

    private init(_ quorum: LocalQuorum, _ clock: EnsembleClock) {
        self.quorum = quorum
        self.clock = clock
    }

    /// What clients connect to.
    public var connectString: String { quorum.connectString }

    /// A new session, which ``stop()`` closes.
    ///
    /// - Parameter options: unless given, with a session timeout of five seconds, so that a server that is paused is
    ///   left soon.
    /// - Throws: as `ZooKeeperClient.connect`.
    public func connect(
        options: ZooKeeperClient.Options = .init(sessionTimeout: .seconds(5))
    ) async throws(ZooKeeperError) -> ZooKeeperClient {
        let runtime = TestRuntime(try SystemRuntime(), clock)
        let client = try await ZooKeeperClient.connect(to: connectString, options: options, on: runtime)
        clients.withLock { $0.single.append(client) }
        return client
    }

    /// A client that replaces lost sessions, as a service has one; ``stop()`` closes it.
    ///
    /// - Throws: `.badArguments` for options that make no sense.
    public func ensembleClient(
        options: ZooKeeperClient.Options = .init(sessionTimeout: .seconds(5))
    ) throws(ZooKeeperError) -> EnsembleClient {
        let system = try SystemRuntime()
        let client = try EnsembleClient(connectingTo: connectString, options: options) { [clock] in
            TestRuntime(system.sibling(), clock)
        }
        clients.withLock { $0.lasting.append(client) }
        return client
    }

    /// Closes the sessions and stops the servers; their data is gone. May be called repeatedly.
    public func stop() async {
        // Whoever is to close a session in order needs servers.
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

    // MARK: Time

    /// Lets time pass at once: timeouts of recipes end, delays are over, jobs become due.
    ///
    /// Sessions live on, as their pings would have kept them. A session that is cut off (``cutOff(_:)``) was silent all that
    /// time: its hold window closes, and it expires when its timeout has passed. The servers' own timers, such as those of
    /// elections, go by real time.
    ///
    /// Only a wait that has begun is shortened; see ``EnsembleClock/untilWaiting(longerThan:tasks:)``.
    ///
    /// - Throws: `.badArguments` for a negative time or more than a hundred years, `.cancelled`.
    public func advance(by duration: Duration) async throws(ZooKeeperError) {
        guard (.zero ... .seconds(100 * 366 * 86_400)).contains(duration) else {
            throw ZooKeeperError(.badArguments, message: "a clock goes forward, by 100 years at most: not \(duration)")
        }
        let cutOff = clients.withLock(\.cutOff)
        var expired: [SessionID] = []
        // Holders learn of their loss before anybody else can hold.
        for (client, runtime) in cutOff {
            let (session, timeout) = (client.sessionID, client.sessionTimeout)
            if await runtime.staySilent(for: duration, client.driver) >= timeout { expired.append(session) }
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

    /// Cuts one session off from all servers until ``recover()``.
    ///
    /// - Throws: `.badArguments` for a client that this ensemble has not made.
    public func cutOff(_ client: ZooKeeperClient) async throws(ZooKeeperError) {
        guard let runtime = client.runtime as? TestRuntime, runtime.clock === clock else {
            throw ZooKeeperError(.badArguments, message: "only a client that this ensemble has made can be cut off")
        }
        if await runtime.cutOff(client.driver) { clients.withLock { $0.cutOff.append((client, runtime)) } }
    }

    /// Causes a fault, at the present leader if it concerns a leader. Returns when it has happened; the ensemble has
    /// yet to deal with it.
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
                throw ZooKeeperError(.badArguments, message: "no server follows")
            }
            try await quorum.kill(follower)
        case .connectionsCut: try await quorum.cutClients()
        case .everybodyKilled:
            await quorum.killAll()
            try await quorum.restartAll()
        }
    }

    /// Ends every fault: partitions heal, servers and disks that are paused go on, who is down starts again. Returns when all servers serve.
    /// - Throws: `.cancelled`, and as `LocalQuorum.restart`.
    public func recover() async throws(ZooKeeperError) {
        clients.withLock { clients in
            for (_, runtime) in clients.cutOff { runtime.heal() }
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

    /// Ends a client's session behind its back, as if its timeout had passed: what it holds is lost.
    ///
    /// The client notices with its next request or ping.
    /// - Throws: `.sessionExpired` if it is over already, `.cancelled`.
    public func expire(_ client: ZooKeeperClient) async throws(ZooKeeperError) {
        try await quorum.expire(client.sessionID)
    }
}

/// Starts an ensemble, runs a body and ends the ensemble, whatever happens.
///
/// - Parameters:
///   - servers: how many servers vote.
///   - observers: how many follow without a vote.
///   - body: is given the ensemble.
public func withTestEnsemble<R>(
    servers: Int = 3, observers: Int = 0, _ body: (TestEnsemble) async throws -> R
) async throws -> R {
    let ensemble = try await TestEnsemble.start(servers: servers, observers: observers)
    do {
        let result = try await body(ensemble)
        await ensemble.stop()
        return result
    } catch {
        await ensemble.stop()
        throw error
    }
}
