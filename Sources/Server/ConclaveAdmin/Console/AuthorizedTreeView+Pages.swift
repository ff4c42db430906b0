import ConclaveCore
import ConclaveReplica
import ConclaveTree

/// What the console shows of nodes. Zxids and sessions are texts: browsers have no integers of 64 bits.
extension AuthorizedTreeView {
    /// Children, entries of a list, or entries of one recipe in one answer.
    static let rowLimit = 100
    /// Recipes or sessions in one answer, and the entries of each.
    static let cardLimit = 24
    static let cardRowLimit = 6

    /// The name belongs to the parent, which the caller has checked. All else needs the right to read the node itself.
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
    /// What has been proven, without hashes.
    var publicNames: [String] {
        filter { ![.ip, .superUser].contains(Scheme(rawValue: $0.scheme)) }
            .map { "\($0.scheme):\(AccessControl.publicName(of: $0))" }
    }
}
