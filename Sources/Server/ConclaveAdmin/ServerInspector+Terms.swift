import ConclaveCore
import ConclaveReplica
import ConclaveTree

/// Expresses a server's state in the terms that Apache ZooKeeper's admin commands use.
extension ServerInspector {
    var mode: ServerStatus.Mode {
        switch role {
        case .standalone: .standalone
        case .leader: .leader
        case .follower: .follower
        case .observer: .observer
        case .readOnly: .readOnly
        case .none: .looking
        }
    }

    /// The current ZAB phase. Negotiating the epoch (discovery) is reported as part of synchronisation.
    var zabState: String { role.hasQuorum ? "broadcast" : ensemble?.leader == nil ? "election" : "synchronization" }

    /// The node count plus one, to match Apache ZooKeeper, which stores the root under two names and counts both.
    var reportedNodeCount: Int { tree.nodeCount + 1 }

    /// Maps watcher (connection) ids to session ids, because Apache ZooKeeper's commands list watches by session.
    func sessionsOfWatchers() -> [UInt64: SessionID] {
        connections().reduce(into: [:]) { $0[$1.id.rawValue] = $1.session }
    }
}
