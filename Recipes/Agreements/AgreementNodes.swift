import ConclaveClient
import ConclaveCore
import RecipeLayouts

/// Where the nodes of an agreement are.
struct AgreementNodes: Sendable {
    static let recipe = "agreement"

    let path: String
    /// How many changes stay.
    let history: Int
    let acl: [ACL]

    var changes: String { AgreementChild.changes.path(below: path) }
    var inboxes: String { AgreementChild.inboxes.path(below: path) }

    func change(_ id: String) -> String { NodePath.text(of: id, below: changes) }
    func vote(of name: String, on id: String) -> String { NodePath.text(of: name, below: change(id)) }
    func inbox(_ name: String) -> String { NodePath.text(of: name, below: inboxes) }
    /// Has the change itself, and is there until the participant has carried the decision out.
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

    /// Who has not carried out which change, by its id.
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

/// The node of a change. Its version is 0 while participants are asked, and grows by one with each phase.
package struct ChangeRecord: NodeRecord {
    package let participants: [String]
    /// In milliseconds.
    let timeout: Int64
    /// CRC-32 of the change: tells a repeated proposal from another one with the same id.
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
