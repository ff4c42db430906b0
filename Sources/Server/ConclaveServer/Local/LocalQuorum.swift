import ConclaveConsensus
public import ConclaveCore
import ConclaveReplica
import ConclaveSystem

/// An in-process ensemble with fault injection, for tests and development. Each server has its own threads, loopback
/// sockets and data directory.
///
/// ```swift
/// let quorum = try await LocalQuorum.start(servers: 3)
/// let client = try await ZooKeeperClient.connect(to: quorum.connectString)
///
/// let leader = try await quorum.untilLeader()
/// try await quorum.kill(leader)                       // the client goes on with the same session
/// try await quorum.restart(leader)
/// try await quorum.untilServing()
///
/// await client.close()
/// await quorum.stop()
/// ```
///
/// Voters have the ids 1, 2, 3 and so on, followed by the observers. Elections, the protocol between servers, logs and
/// snapshots work as they do in separate processes. A tick is 100 ms, a silent server is considered dead after two
/// seconds, and session timeouts range from 200 ms to one minute.
///
/// Inject faults with methods such as ``kill(_:)``, ``restart(_:)``, ``pause(_:)`` and
/// ``partition(_:from:)``, which may be called concurrently. A quorum that is released without ``stop()`` keeps
/// running.
public final class LocalQuorum: Sendable {
    /// The maximum number of servers in a local quorum, including observers.
    package static let maximumServers = 99

    let shared: LocalQuorumState
    private let ensemble: EnsembleConfiguration
    private let modes: Modes
    private let configure: @Sendable (inout ServerConfiguration) -> Void
    private let temporary: TemporaryDirectory?

    /// Starts an ensemble and waits until all of its servers serve clients.
    ///
    /// - Parameters:
    ///   - servers: the number of voters, from 1 to 99. A single voter also runs as an ensemble, with
    ///     an election.
    ///   - observers: the number of servers that follow without a vote.
    ///   - modes: the optional features to enable.
    ///   - dataDirectory: a directory in which server N keeps its data in the subfolder `N`. With `nil`, a temporary
    ///     directory is used, which ``stop()`` removes. Its files are never flushed to the drive.
    ///   - configure: adjusts each server's configuration. The ports, address and membership are overwritten
    ///     afterwards. All servers can share one ``ServerConfiguration/onEvent``, because each event names its server.
    /// - Throws: `.badArguments` for an invalid number of servers, `.cancelled`, or an error of
    ///   ``ZooKeeperServer/start(_:)``. No server is left running then.
    public static func start(
        servers: Int = 3, observers: Int = 0, modes: Modes = [], dataDirectory: String? = nil,
        configure: @escaping @Sendable (inout ServerConfiguration) -> Void = { _ in }
    ) async throws(ZooKeeperError) -> LocalQuorum {
        guard servers >= 1, observers >= 0, servers <= maximumServers, servers + observers <= maximumServers else {
            throw ZooKeeperError(
                .badArguments,
                message: "a local quorum has 1 to \(maximumServers) servers, not \(servers) and \(observers) observers")
        }
        let temporary: TemporaryDirectory?
        do throws(SystemError) {
            temporary = dataDirectory == nil ? try TemporaryDirectory(prefix: "conclave-quorum") : nil
        } catch {
            throw ZooKeeperError(.storageFailure, message: "cannot make a temporary directory: \(error)")
        }
        // Either `dataDirectory` or `temporary` is set, so the empty fallback path below is never used.
        let quorum: LocalQuorum
        do throws(ZooKeeperError) {
            let directory = dataDirectory ?? temporary?.path ?? ""
            quorum = try LocalQuorum(servers, observers, modes, in: directory, temporary, configure)
        } catch {
            temporary?.remove()
            throw error
        }
        do throws(ZooKeeperError) {
            try await quorum.restartAll()
            try await quorum.untilServing()
            return quorum
        } catch {
            await quorum.stop()
            throw error
        }
    }

    private init(
        _ servers: Int, _ observers: Int, _ modes: Modes, in directory: String, _ temporary: TemporaryDirectory?,
        _ configure: @escaping @Sendable (inout ServerConfiguration) -> Void
    ) throws(ZooKeeperError) {
        var members: [LocalMember] = []
        for number in 1...servers + observers {
            do throws(SystemError) {
                members.append(
                    LocalMember(
                        id: ServerID(rawValue: Int64(number)), kind: number <= servers ? .participant : .observer,
                        ports: try LocalMember.Ports(), directory: "\(directory)/\(number)"))
            } catch {
                throw ZooKeeperError(.systemError, message: "cannot reserve a loopback port", underlying: error)
            }
        }
        do throws(EnsembleConfigurationError) {
            ensemble = try EnsembleConfiguration(members: members.map(\.line))
        } catch {
            throw ZooKeeperError(.badConfiguration, message: "\(error)")
        }
        shared = LocalQuorumState(members)
        self.modes = modes
        self.configure = configure
        self.temporary = temporary
    }

    /// The directory of the servers' data, if the quorum has made it itself.
    package var temporaryDirectory: String? { temporary?.path }

    // MARK: Members and roles

    /// The connect string of all servers, whether they run or not.
    public var connectString: String { shared.now.members.map(\.connectString).joined(separator: ",") }

    /// The connect string of one server.
    /// - Throws: `.badArguments` if there is no such server.
    public func connectString(of id: ServerID) throws(ZooKeeperError) -> String { try member(id).connectString }

    /// The ids of all servers, observers last.
    public var servers: [ServerID] { shared.now.members.map(\.id) }

    /// The ids of the running servers, including paused ones.
    public var running: [ServerID] { shared.now.members.filter { $0.server != nil }.map(\.id) }

    /// Whether a server serves clients at the moment.
    /// - Throws: `.badArguments` if there is no such server.
    public func isServing(_ id: ServerID) throws(ZooKeeperError) -> Bool {
        try member(id).serves
    }

    /// The current leader, or `nil` if there is none.
    ///
    /// A leader that is paused or partitioned can still be reported until another server has been elected.
    public var leader: ServerID? { shared.now.leader }

    /// Waits until there is a leader, and returns its id.
    ///
    /// - Parameter former: a leader to ignore, for example because it has just been paused.
    /// - Throws: `.cancelled`.
    public func untilLeader(otherThan former: ServerID? = nil) async throws(ZooKeeperError) -> ServerID {
        try await shared.until { state in
            guard let leader = state.leader, leader != former else { return nil }
            return leader
        }
    }

    /// Waits until all running, unpaused servers serve clients under the same leader. Without a quorum it waits
    /// indefinitely.
    ///
    /// - Throws: `.cancelled`; the error that terminated a server, as in ``ZooKeeperServer/untilStopped()``; or
    ///   `.storageFailure` if too many servers have lost data for the ensemble to recover.
    public func untilServing() async throws(ZooKeeperError) {
        while true {
            let seen = try await shared.until { state throws(ZooKeeperError) -> LocalQuorumState.State? in
                if let call = state.recoveryFailure { throw ZooKeeperError(.storageFailure, message: call.description) }
                let running = state.members.filter(\.isRunning)
                let isReady = running.allSatisfy(\.serves) && running.count(where: \.leads) == 1
                return isReady || running.isEmpty || running.contains { $0.role == nil } ? state : nil
            }
            var epochs: Set<Int64> = []
            for member in seen.members {
                guard case .running(let server) = member.phase else { continue }
                // A server without a role has terminated. This throws its error, unless it was stopped on request.
                if member.role == nil { try await server.untilStopped() }
                if let epoch = await server.epoch() { epochs.insert(epoch) }
            }
            if epochs.count < 2 { return }
            // A server is still in an older epoch. Wait for it to notice the new leader.
            _ = try await shared.until { $0.serial != seen.serial ? true : nil }
        }
    }

    /// Returns when a server serves no clients, because it is down, looks for a leader or catches up with one.
    ///
    /// - Throws: `.badArguments` if there is no such server, `.cancelled`.
    package func untilNotServing(_ id: ServerID) async throws(ZooKeeperError) {
        _ = try member(id)
        _ = try await shared.until { state -> Bool? in
            state.members.contains { $0.id == id && $0.serves } ? nil : true
        }
    }

    /// Stops all servers in an orderly way, also those that are paused, and removes a temporary directory. May be
    /// called repeatedly. Not affected by cancellation.
    public func stop() async {
        shared.change { $0.isStopped = true }
        await withTaskGroup(of: Void.self) { group in
            for member in shared.now.members {
                guard let server = member.server else { continue }
                group.addTask {
                    server.resume()
                    server.resumeDisk()
                    await server.stop()
                    self.shared.change { state in state.setDown(member.id) }
                }
            }
        }
        // Wait for servers that are still starting, which will see `isStopped` and stop. A separate task shields the
        // wait from cancellation.
        await Task { [shared] in
            _ = try? await shared.until { state -> Bool? in
                for case .starting in state.members.map(\.phase) { return nil }
                return true
            }
        }.value
        temporary?.remove()
    }

    // MARK: Starting

    /// Starts a server that is down.
    func launch(_ id: ServerID) async throws(ZooKeeperError) {
        let (member, severed) = try shared.change { state throws(ZooKeeperError) in
            guard let index = state.index(of: id) else { throw LocalQuorum.unknown(id) }
            guard case .down = state.members[index].phase, !state.isStopped else {
                throw ZooKeeperError(
                    .badArguments, message: "server \(id) is already running, or the quorum was stopped")
            }
            state.members[index].phase = .starting
            state.recoveryFailure = nil
            state.members[index].role = ServingRole.none
            return (state.members[index], state.severedPorts(of: id))
        }
        do throws(ZooKeeperError) {
            var hooks = Starter.Hooks()
            hooks.sockets = try Self.sockets(member)
            hooks.onRole = { [shared] role in shared.set(role, of: id) }
            hooks.severed = severed
            let configuration = configuration(member)
            // `configure` may have moved the data to a directory that outlasts the quorum.
            hooks.isDataTemporary =
                temporary != nil && configuration.dataDirectory == member.directory
                && configuration.logDirectory == member.directory
            let server = try await ZooKeeperServer.start(configuration, hooks)
            let isLate = shared.change { state in
                state.change(id) { $0.phase = .running(server) }
                return state.isStopped
            }
            if isLate {
                await server.stop()
                shared.change { $0.setDown(id) }
                throw ZooKeeperError(.cancelled, message: "the quorum was stopped")
            }
            // The partitions may have changed while the server was starting.
            await server.sever(from: shared.now.severedPorts(of: id))
        } catch {
            shared.change { $0.setDown(id) }
            throw error
        }
    }

    private static func sockets(_ member: LocalMember) throws(ZooKeeperError) -> Sockets {
        do throws(SystemError) {
            return try member.ports.listen()
        } catch {
            throw ZooKeeperError(.systemError, message: "server \(member.id) cannot listen", underlying: error)
        }
    }

    private func configuration(_ member: LocalMember) -> ServerConfiguration {
        var configuration = ServerConfiguration.temporary(dataDirectory: member.directory)
        // Tests write little, so a large preallocation would only waste disk I/O.
        configuration.preallocateBytes = 64 << 10
        var settings = EnsembleSettings(configuration: ensemble, myID: member.id)
        settings.initLimitTicks = 100
        settings.syncLimitTicks = 20
        settings.consensus.leaderTimeoutMilliseconds = 0
        // A leader whose supporting voter has since died must give up quickly, so that the others can elect again.
        settings.consensus.maximumWaitForEpochMilliseconds = 500
        modes.apply(to: &settings)
        configuration.ensemble = settings
        configure(&configuration)
        configuration.onEvent = { [shared, listener = configuration.onEvent] event in
            listener?(event)
            shared.record(event)
        }
        configuration.clientAddress = ServerConfiguration.loopback
        configuration.clientPort = Int(member.ports.clients.number)
        configuration.ensemble?.configuration = ensemble
        configuration.ensemble?.myID = member.id
        return configuration
    }

    func member(_ id: ServerID) throws(ZooKeeperError) -> LocalMember {
        let state = shared.now
        guard let index = state.index(of: id) else { throw Self.unknown(id) }
        return state.members[index]
    }

    static func unknown(_ id: ServerID) -> ZooKeeperError {
        ZooKeeperError(.badArguments, message: "there is no server \(id)")
    }
}

extension LocalQuorumState.State {
    mutating func change(_ id: ServerID, _ body: (inout LocalMember) -> Void) {
        if let index = index(of: id) { body(&members[index]) }
    }

    mutating func setDown(_ id: ServerID) {
        change(id) { member in
            member.phase = .down
            member.role = nil
        }
    }
}
