import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// The paths and settings of an agreement's nodes.
struct AgreementNodes: Sendable {
    let path: String
    /// The number of recent changes that pruning keeps.
    let history: Int
    let acl: [ACL]

    var changes: String { AgreementChild.changes.path(below: path) }
    var inboxes: String { AgreementChild.inboxes.path(below: path) }

    func change(_ id: String) -> String { NodePath.text(of: id, below: changes) }
    func vote(of name: String, on id: String) -> String { NodePath.text(of: name, below: change(id)) }
    func inbox(_ name: String) -> String { NodePath.text(of: name, below: inboxes) }
    /// Returns the path of a change's entry in a participant's inbox. The entry holds the payload, and exists until the
    /// participant has carried out the decision.
    func entry(of name: String, for id: String) -> String { NodePath.text(of: id, below: inbox(name)) }
    func lock(_ name: String) -> String {
        NodePath.text(of: name, below: AgreementChild.participants.path(below: path))
    }

    static func isName(_ name: String) -> Bool { NodeName(name).isPossible && NodePath("/" + name).violation == nil }

    func check(_ name: String, _ what: String) throws(ZooKeeperError) {
        guard !Self.isName(name) else { return }
        throw ZooKeeperError(
            .badArguments, path: path,
            message: "\(what) must be the name of a node, without /: not \"\(name.visible())\"")
    }

    /// Returns, for each change id, the participants that have not carried out that change's decision.
    func unfinished(_ client: ZooKeeperClient) async throws(ZooKeeperError) -> [NodeName: [String]] {
        var names: [NodeName: [String]] = [:]
        for name in try await client.childrenIfPresent(of: inboxes) {
            for id in try await client.childrenIfPresent(of: inbox(name)) {
                names[NodeName(id), default: []].append(name)
            }
        }
        return names
    }
}

/// The data of a change's node. The node's version is 0 in the `asking` phase, and grows by one with each phase.
package struct ChangeRecord: NodeRecord {
    package let participants: [String]
    /// The time allowed for reaching a decision, in milliseconds.
    let timeout: Int64
    /// The CRC-32 of the payload, which distinguishes a repeated proposal from a different one with the same id.
    let checksum: UInt32
    package var phase = AgreementStatus.Phase.asking
    var reason: String?

    var isSound: Bool { timeout > 0 && !participants.isEmpty && participants.allSatisfy(AgreementNodes.isName) }

    var decision: AgreementDecision? {
        switch phase {
        case .asking, .preparing: nil
        case .committed: .committed
        case .aborted: .aborted(reason: reason ?? "")
        }
    }
}
