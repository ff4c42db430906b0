import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveTree

/// How a server is configured to start, and which data does not fit that configuration.
package struct StartPlan: Sendable {
    /// A server's place in its ensemble.
    package struct Member: Sendable {
        let id: ServerID
        let configuration: EnsembleConfiguration
        let pending: EnsembleConfiguration?

        package init(_ id: ServerID, of configuration: EnsembleConfiguration, pending: EnsembleConfiguration? = nil) {
            self.id = id
            self.configuration = configuration
            self.pending = pending
        }
    }

    /// The server's place in its ensemble, or `nil` for a standalone server.
    let member: Member?
    let time: WallTime
    /// The paths of the files that list the members of the ensemble.
    package var storedLists: [String] = []
    /// Whether a member without data may start with an empty tree ("db.autocreate").
    package var createsDatabase = true
    /// See ``StoredHistory/isTemporary``.
    package var isTemporary = false

    package init(member: Member?, at time: WallTime) {
        self.member = member
        self.time = time
    }

    var hasOtherVoters: Bool {
        guard let member else { return false }
        return (member.configuration.voters + (member.pending?.voters ?? [])).contains { $0 != member.id }
    }

    /// Whether a member's data comes from running standalone without ever storing a user's node, so that it can be set
    /// aside. Otherwise servers that were each tried out alone would have conflicting histories and could not form an
    /// ensemble.
    func discards(_ found: MemberData, _ tree: DataTree) -> Bool {
        guard let member, member.configuration.voters.count > 1 else { return false }
        guard found.soundness == .whole || found.isFounder else { return false }
        let wasAlone =
            found.history.record.map {
                $0.deployment == .alone && $0.ancestors.isEmpty && found.epochs.current <= $0.epoch
            }
            ?? (tree.lastProcessed > .zero && tree.lastProcessed.epoch == 0 && found.epochs.current == 0)
        return wasAlone && tree.isUnused
    }

    /// Throws for load problems that would lose data if the server continued.
    static func refuse(_ problems: [LoadProblem]) throws(StorageError) {
        for problem in problems {
            switch problem {
            case .timeToLiveNodesWithoutExtendedTypes:
                throw StorageError(.unsupported, problem.description + "; start with extendedTypesEnabled=true")
            case .unknownACLKey, .missingBuiltInNode, .unplacedNodes, .digestMismatch: break
            }
        }
    }

    /// Returns whether the member's list matches the configuration that the ensemble committed. The version alone is
    /// not enough, because it stays the same when an operator edits the file.
    func wasAgreedOn(in tree: DataTree) -> Bool {
        guard let list = member?.configuration, list.version != 0, let node = tree.find("/zookeeper/config"),
            // A node that holds no valid list proves no agreement.
            let agreed = try? EnsembleConfiguration(text: String(decoding: tree.data(of: node) ?? [], as: UTF8.self))
        else { return false }
        return agreed.version == list.version && agreed.voters == list.voters
    }
}
