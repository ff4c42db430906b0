import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree

/// A read-only view of a server for admin commands, the console and metrics.
///
/// The view and its tree share copy-on-write storage with the machine. Release both before the machine handles another
/// event, or it will copy whatever it changes. The view is not `Sendable`, so it cannot leave the event loop.
package struct ServerInspector {
    /// Sessions by the moment at which they expire, sorted.
    package typealias Expiries = [(deadline: Instant, sessions: [SessionID])]

    package enum SnapshotState { case idle, underWay, lacksRoom }

    fileprivate let replica: ReplicaMachine

    private var server: ServerMachine { _read { yield replica.member.server } }

    package var role: ServingRole { server.role }
    package var options: ServerOptions { server.options }
    package var tree: DataTree { server.tree }
    /// The clients' watches. A watcher's id is the raw value of a ``ConnectionID``.
    package var watches: WatchTable { server.connections.watches }
    package var statistics: ServerStatistics { server.connections.statistics }
    package var metrics: ServerMetrics { server.metrics }

    /// Unanswered requests of this server's clients, and the share of connect requests that the throttle refuses.
    package var load: (outstanding: Int, localSessions: Int, dropChance: Double) {
        let outstanding = statistics.unanswered + server.forwarder.pingCount
        return (outstanding, server.sessions.local.count, server.handshake.throttle.dropChance)
    }

    /// The server's status in its ensemble; `nil` for a standalone server.
    package var ensemble: ReplicaReport? {
        // A debug build copies the whole machine for each use of the property `replica`.
        let replica = replica
        guard replica.phase != .alone else { return nil }
        let (member, role) = (replica.member, replica.role)
        let leading = role.leading?.value
        return ReplicaReport(
            myID: member.options.myID, role: member.elector.machine.role, phase: replica.phase,
            leader: replica.leaderID, configuration: member.membership.configuration, options: member.options,
            leading: leading?.hub.machine.report,
            syncedObservers: role.learning?.value.relay?.machine.report.syncedObservers,
            proposalSizes: leading?.proposalSizes ?? ProposalSizes())
    }

    /// Since when the oldest write waits for its sync; `nil` if none does.
    package var diskWaitsSince: Instant? { replica.member.diskWaitsSince }
    /// Whether the server's data are missing or corrupt, and must be fetched from other servers.
    package var needsData: Bool { replica.isHealing || !role.hasQuorum && replica.member.history.isTreeCorrupt }

    /// The followers and observers that replicate from this server.
    package var learners: [LearnerReport] {
        (replica.role.leading?.value.hub ?? replica.role.learning?.value.relay)?.machine.learnerReports ?? []
    }

    /// The id of the history, if it has one.
    package var history: String? { replica.clusterID?.description }
    package var snapshot: SnapshotState {
        let snapshots = replica.member.snapshots
        return snapshots.notBefore > replica.member.now
            ? .lacksRoom : snapshots.isRunning || snapshots.isDue ? .underWay : .idle
    }

    /// Possible reasons why the server does not serve: a pending disk write, lost data, and unreachable voters.
    package var obstacles: (writeSince: Instant?, isHealing: Bool, absentVoters: [ServerID]) {
        (replica.member.storage.writesSince, needsData, replica.member.elector.machine.absentVoters)
    }

    /// Every open connection, oldest first.
    package func connections() -> [ConnectionReport] {
        let table = server.connections
        return table.openSlots.map { slot in
            let connection = table[slot]
            return ConnectionReport(
                id: connection.id, peer: connection.peer, session: connection.isLoggingIn ? nil : connection.session,
                sessionTimeoutMilliseconds: connection.sessionTimeoutMilliseconds, established: connection.established,
                outstanding: connection.order.outstanding, statistics: connection.statistics,
                interest: connection.isReadingPaused ? 0 : 1, isEncrypted: connection.credentials.isEncrypted)
        }
    }

    package func expiries() -> SessionDeadlines {
        let sessions = server.sessions
        return SessionDeadlines(
            open: Array(tree.sessions.keys), ofGlobal: sessions.expiry,
            ofLocal: sessions.makesLocalSessions ? sessions.local.expiry : nil)
    }

    /// Returns up to `limit` sessions in hash order. The selection is arbitrary, so use it only for display.
    package func sessions(limit: Int) -> [SessionID] {
        let global = tree.sessions
        let local = server.sessions.local.count == 0 ? [] : connectedSessions(limit: limit).filter { global[$0] == nil }
        return local + global.keys.prefix(limit - local.count)
    }

    /// Returns up to `limit` of the sessions that are connected to this server, in no particular order.
    package func connectedSessions(limit: Int) -> [SessionID] { Array(server.connections.sessions.prefix(limit)) }

    /// Some of the paths that a session watches at this server, in no order.
    package func watchedPaths(of session: SessionID, limit: Int) -> [NodePath] {
        guard let slot = server.connections.slot(of: session) else { return [] }
        return watches.watchedPaths(of: server.connections[slot].id.rawValue, limit: limit)
    }

    /// Describes a session; `nil` if it does not exist.
    package func report(of session: SessionID) -> SessionReport? {
        let here = server.connections.slot(of: session).map { server.connections[$0] }
        guard let timeout = tree.sessions[session] ?? here?.sessionTimeoutMilliseconds else { return nil }
        return SessionReport(
            timeoutMilliseconds: timeout,
            connection: here.map {
                (
                    $0.peer, $0.established, $0.statistics, $0.credentials.identities,
                    watches.watchCount(of: $0.id.rawValue)
                )
            })
    }
}

@available(*, unavailable)
extension ServerInspector: Sendable {}

/// The sessions' expiry times. They are sorted only on access, which can happen outside the event loop.
package struct SessionDeadlines: Sendable {
    fileprivate let open: [SessionID]
    fileprivate let ofGlobal: SessionExpiry
    fileprivate let ofLocal: SessionExpiry?

    package var global: ServerInspector.Expiries { Self.group(open.sorted(), by: ofGlobal) }
    /// The expiry times of local sessions; `nil` if the server creates none.
    package var local: ServerInspector.Expiries? { ofLocal.map { Self.group($0.sessions, by: $0) } }

    private static func group(_ sessions: [SessionID], by expiry: SessionExpiry) -> ServerInspector.Expiries {
        Dictionary(grouping: sessions, by: expiry.end(of:)).compactMap { end, ending in end.map { ($0, ending) } }
            .sorted { $0.deadline < $1.deadline }
    }
}

/// The status of one client connection, for monitoring.
package struct ConnectionReport: Sendable {
    package let id: ConnectionID
    /// The client's address and port.
    package let peer: String
    /// The connection's session; `nil` before it has one.
    package let session: SessionID?
    package let sessionTimeoutMilliseconds: Int32
    package let established: WallTime
    package let outstanding: Int
    package let statistics: ConnectionStatistics
    /// The socket events that the connection waits for, as a bit mask: 1 for reading, 4 for writing.
    package let interest: Int
    package let isEncrypted: Bool
}

/// What the console is told about a session.
package struct SessionReport: Sendable {
    package let timeoutMilliseconds: Int32
    /// The session's connection; `nil` if the session is not connected to this server.
    package let connection:
        (peer: String, since: WallTime, statistics: ConnectionStatistics, identities: [Identity], watches: Int)?
}

/// Read-only state for the drivers and for the simulator's invariant checks.
extension ReplicaMachine {
    package var inspector: ServerInspector { ServerInspector(replica: self) }

    package var options: EnsembleOptions { member.options }
    package var phase: Phase { role.phase }
    package var servingRole: ServingRole { member.server.role }
    /// The deadlines of the global sessions, which only a leader or a standalone server has.
    package var sessionExpiry: SessionExpiry { member.server.sessions.expiry }
    package var tree: DataTree { _read { yield member.server.tree } }
    package var lastApplied: Zxid { member.server.pipeline.tree.lastProcessed }
    package var currentEpoch: Int64 { member.log.currentEpoch }
    /// Who leads, as far as this server knows.
    package var leaderID: ServerID? { phase == .leading ? options.myID : role.learning?.value.machine.leader }
    /// The cluster id; `nil` until a quorum has agreed on one.
    package var clusterID: ClusterID? { member.history.claim.settledID }
    package var isHealing: Bool { member.isHealing }

    /// See ``Membership``.
    package var configuration: EnsembleConfiguration { member.membership.configuration }
    /// The servers that may connect. In an embedded ensemble they include the newcomers.
    package var listedMembers: [EnsembleMember] {
        member.membership.members + (keeper?.unlisted(beside: member.membership) ?? [])
    }
    package var isJoining: Bool { member.membership.isJoining }

    /// The last applied zxid when the server last began to serve clients, and when it last stopped.
    package var served: (from: Zxid, through: Zxid) { member.server.served }
    /// All work for clients so far, as a ``TurnBudget`` estimates it.
    package var workNanoseconds: Int { member.server.connections.budget.total }
    /// The memory that unsynced transactions use.
    package var backlogBytes: Int { member.storage.backlog.bytes }
    /// The number of storage steps that are queued and not yet dispatched.
    package var waitingStepCount: Int {
        // The getter is mutating only so that a debug build does not copy the whole machine after every event.
        mutating get { member.storage.waitingCount }
    }

    package func waitingStep(_ index: Int) -> StorageStep { member.storage.waitingStep(index) }
}

extension ReplicaReport {
    /// The role's name in the output of `mntr`; `nil` while the server has no leader.
    package var activity: String? {
        switch phase {
        case .alone, .settling, .looking, .stopped: nil
        case .leading: "leading"
        case .learning: role == .observer ? "observing" : "following"
        }
    }
}
