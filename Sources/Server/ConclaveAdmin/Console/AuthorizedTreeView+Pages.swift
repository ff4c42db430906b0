import ConclaveCore
import ConclaveReplica
import ConclaveTree

/// Formats nodes for the console. Zxids and session ids are sent as strings, because JavaScript numbers cannot hold
/// 64-bit integers.
extension AuthorizedTreeView {
    /// The maximum number of children, list entries or entries of a single recipe in one response.
    static let rowLimit = 100
    /// The maximum number of cards (recipes or sessions) in one response, and of rows on each card.
    static let cardLimit = 24
    static let cardRowLimit = 6

    /// Describes a node. The name is always included, because the calling code has checked that the parent may be
    /// listed. All other fields require permission to read the node itself.
    func row(_ node: NodeIndex, dataBytes: Int) -> JSONObject {
        let name: JSONObject = ["name": String(bytes: tree.name(of: node).prefix(HTTPLimits.path.value))]
        guard let stat = stat(of: node), let data = data(of: node, limitBytes: dataBytes) else {
            return name.adding(["closed": true])
        }
        return name.adding([
            "data": Base64.encode(data), "size": stat.dataLength, "children": stat.numChildren, "version": stat.version,
            "created": stat.ctime, "changed": stat.mtime, "czxid": stat.czxid.description,
            "session": stat.ephemeralOwner == .none ? nil : stat.ephemeralOwner.description,
        ])
    }
}

extension [Identity] {
    /// The authenticated identities as `scheme:name`, without password hashes.
    var publicNames: [String] {
        filter { ![.ip, .superUser].contains(Scheme(rawValue: $0.scheme)) }
            .map { "\($0.scheme):\(AccessControl.publicName(of: $0))" }
    }
}
