import ConclaveCore
import ConclaveStorage

/// Determines the roles and the leader after a committed reconfiguration.
///
/// Source: QuorumProtocol.md, section 11; Leader.getDesignatedLeader, QuorumPeer.processReconfig.
extension EnsembleConfiguration {
    /// Returns a server's role. An unlisted server continues as a non-voting participant.
    package func role(of id: ServerID) -> EnsembleMember.Role { member(id)?.role ?? .participant }

    /// Whether the leader can stay after a reconfiguration, because it is a voter with the same quorum addresses in
    /// both configurations.
    package func keepsLeader(_ leader: ServerID, after old: EnsembleConfiguration) -> Bool {
        guard isVoter(leader), old.isVoter(leader), let now = member(leader), let before = old.member(leader) else {
            return false
        }
        return now.hasSameQuorumAddresses(as: before)
    }

    /// Chooses the server that leads after a reconfiguration.
    ///
    /// - Parameters:
    ///   - leader: the current leader, which stays if it can.
    ///   - acknowledged: the servers that acknowledged the reconfiguration, then those for each later proposal in
    ///     order. The more proposals the new leader has, the fewer are lost.
    /// - Returns: the current leader if no other server qualifies.
    package func designatedLeader(
        after old: EnsembleConfiguration, leader: ServerID, acknowledged: [[ServerID]]
    ) -> ServerID {
        if keepsLeader(leader, after: old) { return leader }
        var candidates = voters.filter { $0 != leader }
        for servers in acknowledged {
            let rest = candidates.filter(servers.contains)
            if rest.isEmpty { break }
            candidates = rest
        }
        // The candidates are sorted, so the choice is deterministic.
        return acknowledged.first.flatMap { first in candidates.first(where: first.contains) } ?? leader
    }
}

extension EnsembleMember {
    /// Whether both members have the same hosts and quorum ports.
    fileprivate func hasSameQuorumAddresses(as other: EnsembleMember) -> Bool {
        addresses.map(\.host) == other.addresses.map(\.host)
            && addresses.map(\.quorumPort) == other.addresses.map(\.quorumPort)
    }
}
