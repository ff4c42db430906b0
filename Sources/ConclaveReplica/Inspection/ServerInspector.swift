import ConclaveConsensus
import ConclaveCore
import ConclaveTree
import ConclaveWire

/// All that admin commands, console and metrics may read of a server.
///
/// It shares the machine's memory, and so does its tree. Drop both before the machine goes on, or the machine copies what it
/// changes. It is not `Sendable`, so it cannot leave the loop.
package struct ServerInspector {
    /// Sessions by the moment at which they expire, sorted.
    package typealias Expiries = [(deadline: Instant, sessions: [SessionID])]

    package enum SnapshotState { case idle, underWay, lacksRoom }

    fileprivate let replica: ReplicaMachine

    package var role: ServingRole { replica.server.role }
    package var options: ServerOptions { replica.server.options }
    package var tree: DataTree { replica.server.tree }
    /// A watcher is the raw value of a ``ConnectionID``.
    package var watches: WatchTable { replica.server.watches }
    package var statistics: ServerStatistics { replica.server.statistics }
    package var metrics: ServerMetrics { replica.server.metrics }

    /// Requests that wait for their commit, and the share of connect requests that the throttle refuses.
    package var load: (outstanding: Int, localSessions: Int, endedConnections: Int, dropChance: Double) {
        let server = replica.server
        return (server.outstandingRequests, server.localSessionCount, server.endedConnections, server.dropChance)
    }

    /// `nil` for a standalone server.
    package var ensemble: ReplicaReport? { replica.report }
    package var learners: [LearnerReport] { replica.learnerReports }
    /// The id of the history, if it has one.
    package var history: String? { replica.historyID?.description }
    package var snapshot: SnapshotState {
        replica.lacksRoom ? .lacksRoom : replica.hasSnapshotUnderWay ? .underWay : .idle
    }

    /// Every open connection, oldest first.
    package func connections() -> [ConnectionReport] { replica.server.connectionReports() }

    /// `local` is `nil` on a server that makes no local sessions.
    package func expiries() -> (global: Expiries, local: Expiries?) {
        let server = replica.server
        return (server.sessionExpiries(), server.makesLocalSessions ? server.localSessionExpiries() : nil)
    }

    /// At most `limit` sessions, sorted. For display only: which ones they are depends on hashes.
    package func sessions(limit: Int) -> ArraySlice<SessionID> {
        replica.server.someSessions(limit: limit).prefix(limit)
    }

    /// `nil` if there is no such session.
    package func report(of session: SessionID) -> SessionReport? { replica.server.report(of: session) }
}

@available(*, unavailable)
extension ServerInspector: Sendable {}

extension ReplicaMachine {
    package var inspector: ServerInspector { ServerInspector(replica: self) }
}

extension ReplicaReport {
    /// As `mntr` calls it; `nil` while the server has no leader.
    package var activity: String? {
        switch phase {
        case .alone, .settling, .looking, .stopped: nil
        case .leading: "leading"
        case .learning: role == .observer ? "observing" : "following"
        }
    }
}
