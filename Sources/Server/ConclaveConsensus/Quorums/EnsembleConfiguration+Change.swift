import ConclaveCore

/// What a committed change of the configuration means for those who live through it.
///
/// Source: QuorumProtocol.md, section 11; Leader.getDesignatedLeader, QuorumPeer.processReconfig.
extension EnsembleConfiguration {
    /// What a server is in this ensemble: one that is not listed goes on as a participant without a vote.
    package func role(of id: ServerID) -> EnsembleMember.Role { member(id)?.role ?? .participant }

    /// Whether a leader may stay after a change: it votes in both, and other servers still reach it where they did.
    package func keepsLeader(_ leader: ServerID, after old: EnsembleConfiguration) -> Bool {
        guard isVoter(leader), old.isVoter(leader), let now = member(leader), let before = old.member(leader) else {
            return false
        }
        return now.hasSameQuorumAddresses(as: before)
    }

    /// Who leads after a change.
    ///
    /// - Parameters:
    ///   - leader: who leads now, and stays if it can.
    ///   - acknowledged: who has acknowledged the change itself, then each later proposal in order. The more of these a
    ///     new leader has, the fewer of them are lost.
    /// - Returns: the present leader when nobody else could be chosen.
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
        // Sorted, so that every run chooses the same one.
        return acknowledged.first.flatMap { first in candidates.first(where: first.contains) } ?? leader
    }
}

extension EnsembleMember {
    /// Whether leaders of both are reached by their learners in the same places.
    fileprivate func hasSameQuorumAddresses(as other: EnsembleMember) -> Bool {
        addresses.map(\.host) == other.addresses.map(\.host)
            && addresses.map(\.quorumPort) == other.addresses.map(\.quorumPort)
    }
}
