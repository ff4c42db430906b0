import ConclaveCore

/// A configuration that is proposed and not in force yet.
package struct PendingConfiguration: Equatable, Sendable {
    package let configuration: EnsembleConfiguration
    /// The transaction that proposes it, and from which on both configurations have a say.
    package let zxid: Zxid
}

/// Whose word counts for a leader: the configuration in force and, while a change is under way, the coming one too.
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

    /// Whether the servers for which `has` says yes decide, under every configuration that has a say.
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

    /// Who leads under the coming configuration: this leader, if it stays a voter under the same address; else the voter that
    /// has logged the most, so that the fewest proposals are lost.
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
