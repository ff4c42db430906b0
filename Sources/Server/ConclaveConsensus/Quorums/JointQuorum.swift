import ConclaveCore
import ConclaveStorage

/// A configuration that is proposed and not in force yet.
package struct PendingConfiguration: Equatable, Sendable {
    package let configuration: EnsembleConfiguration
    /// The zxid of the reconfig transaction. From this zxid on, commits need quorums of both configurations.
    package let zxid: Zxid
}

/// A leader's quorum rule. It uses the configuration in force and, during a reconfiguration, also the pending one.
struct JointQuorum: Sendable {
    private let leader: ServerID
    private(set) var configuration: EnsembleConfiguration
    private(set) var pending: PendingConfiguration?

    init(_ configuration: EnsembleConfiguration, leader: ServerID) {
        (self.configuration, self.leader) = (configuration, leader)
    }

    mutating func propose(_ coming: EnsembleConfiguration, at zxid: Zxid) {
        pending = PendingConfiguration(configuration: coming, zxid: zxid)
    }

    mutating func install(_ coming: EnsembleConfiguration) { (configuration, pending) = (coming, nil) }

    /// Whether the servers for which `has` returns `true` form a quorum of the current and of any pending
    /// configuration.
    func decides(_ has: (ServerID) -> Bool) -> Bool {
        configuration.isQuorum(has) && (pending?.configuration.isQuorum(has) ?? true)
    }

    func decidesWithLeader(_ has: (ServerID) -> Bool) -> Bool { decides { $0 == leader || has($0) } }

    func isVoter(_ server: ServerID) -> Bool {
        configuration.isVoter(server) || pending?.configuration.isVoter(server) == true
    }

    func isMember(_ server: ServerID) -> Bool {
        configuration.member(server) != nil || pending?.configuration.member(server) != nil
    }

    /// Chooses the leader for the pending configuration. This leader stays if it remains a voter at the same address.
    /// Otherwise the voter with the longest log leads, so that the fewest proposals are lost.
    func designatedLeader(among servers: [ServerID], logged: (ServerID) -> Zxid) -> ServerID {
        guard let coming = pending?.configuration else { return leader }
        if coming.isVoter(leader), addresses(in: coming) == addresses(in: configuration) { return leader }
        return servers.filter { coming.isVoter($0) && $0 != leader }.max { (logged($0), $1) < (logged($1), $0) }
            ?? leader
    }

    private func addresses(in configuration: EnsembleConfiguration) -> [String] {
        (configuration.member(leader)?.addresses ?? []).map { "\($0.host):\($0.quorumPort)" }
    }
}
