import ConclaveConsensus
import ConclaveCore
import ConclaveStorage

/// What operators are told about a server's part in its ensemble.
package struct ReplicaReport: Sendable {
    package var myID: ServerID
    package var role: EnsembleMember.Role
    package var phase: ReplicaMachine.Phase
    package var leader: ServerID?
    package var configuration: EnsembleConfiguration
    package var options: EnsembleOptions
    /// The leader's status; `nil` unless this server leads.
    package var leading: LeaderReport?
    /// The number of up-to-date observers, if this server is a follower that serves observers.
    package var syncedObservers: Int?
    package var proposalSizes: ProposalSizes
}

/// The sizes of a leader's proposals in bytes; -1 before the first proposal.
package struct ProposalSizes: Equatable, Sendable {
    package private(set) var last = -1
    package private(set) var minimum = -1
    package private(set) var maximum = -1

    mutating func record(_ bytes: Int) {
        last = bytes
        minimum = minimum < 0 ? bytes : min(minimum, bytes)
        maximum = max(maximum, bytes)
    }
}
