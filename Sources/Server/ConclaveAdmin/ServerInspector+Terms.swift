import ConclaveCore
import ConclaveReplica
import ConclaveTree

/// A server's state in the terms of Apache's answers.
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

    /// The agreement on an epoch counts as a part of the synchronisation.
    var zabState: String { role.hasQuorum ? "broadcast" : ensemble?.leader == nil ? "election" : "synchronization" }

    /// The reference keeps the root under two names and counts both.
    var reportedNodeCount: Int { tree.nodeCount + 1 }

    /// The reference lists watches by session.
    func sessionsOfWatchers() -> [UInt64: SessionID] {
        connections().reduce(into: [:]) { $0[$1.id.rawValue] = $1.session }
    }
}
