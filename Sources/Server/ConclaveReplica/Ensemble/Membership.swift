import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree

/// Which servers make the ensemble: the configuration in force, and one that is proposed.
struct Membership: Sendable {
    private(set) var configuration: EnsembleConfiguration
    private(set) var pending: EnsembleConfiguration?
    /// Whether no committed configuration has listed this server yet. It must then keep the operator's server list on
    /// disk, because it could not restart from a list without itself.
    private(set) var isJoining: Bool
    /// Whether a single voter runs standalone. If so, a reconfiguration must leave at least two voters.
    let standaloneEnabled: Bool
    /// Whether this server has led or followed under these lists since it started.
    var isConfirmed = false
    /// The entry at which an embedded server listens.
    var ownEntry: PeerAddress?
    private let myID: ServerID

    init(
        of server: ServerID, _ configuration: EnsembleConfiguration, pending: EnsembleConfiguration?,
        standaloneEnabled: Bool
    ) {
        self.configuration = configuration
        self.pending = pending
        self.standaloneEnabled = standaloneEnabled
        (myID, isJoining) = (server, configuration.version == 0)
    }

    /// The members of the current and the pending configuration.
    var members: [EnsembleMember] { configuration.members + (pending?.members ?? []) }
    var otherVoters: [ServerID] { (configuration.voters + (pending?.voters ?? [])).filter { $0 != myID } }

    /// Whether this server is a newcomer whose id `next` gives to another replica. Newcomers choose their ids, so those
    /// of two different rollouts can have the same one. A newcomer that has stored the proposal was not displaced then,
    /// and has only been renamed since.
    func isDisplaced(by next: EnsembleConfiguration) -> Bool {
        guard let ownEntry, configuration.member(myID) == nil, let listed = next.member(myID) else { return false }
        return listed.entry != ownEntry && pending?.member(myID) != listed
    }

    mutating func adopt(_ next: EnsembleConfiguration) {
        configuration = next
        if next.member(myID) != nil { isJoining = false }
        if let version = pending?.version, version <= next.version { pending = nil }
    }

    /// Records a proposed configuration. Passing the current configuration clears the pending one.
    mutating func expect(_ next: EnsembleConfiguration) { pending = next.version > configuration.version ? next : nil }
}
