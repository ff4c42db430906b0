import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// Which servers make the ensemble: the configuration in force, and one that is proposed.
struct Membership: Sendable {
    private(set) var configuration: EnsembleConfiguration
    private(set) var pending: EnsembleConfiguration?
    /// No configuration in force has listed this server yet. It must keep the list that a person has written: it could not start
    /// from one without itself.
    private(set) var isJoining: Bool
    /// Whether a single voter runs standalone, which an ensemble must not shrink to.
    let standaloneEnabled: Bool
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

    /// Of both configurations.
    var members: [EnsembleMember] { configuration.members + (pending?.members ?? []) }
    var otherVoters: [ServerID] { (configuration.voters + (pending?.voters ?? [])).filter { $0 != myID } }

    mutating func adopt(_ next: EnsembleConfiguration) {
        configuration = next
        if next.member(myID) != nil { isJoining = false }
        if let version = pending?.version, version <= next.version { pending = nil }
    }

    /// Notes the change that is under way; there is none if it is the configuration in force.
    mutating func expect(_ next: EnsembleConfiguration) { pending = next.version > configuration.version ? next : nil }
}
