import ConclaveCore

/// A request of the client protocol, which owns copies of its paths and data.
///
/// For the most frequent reads, servers use ``PathAndFlag`` instead, which copies nothing.
package enum ClientRequest: Equatable, Sendable {
    /// Any of the four create operations, selected by ``CreateRequest/operation``.
    case create(CreateRequest)
    case delete(path: NodePath, version: Int32)
    case exists(path: NodePath, watch: Bool)
    /// An `exists` whose watch also fires when a server announces an ``EarlyRelease``.
    case watchEarly(path: NodePath)
    case getData(path: NodePath, watch: Bool)
    case setData(path: NodePath, data: [UInt8]?, version: Int32)
    case getACL(path: NodePath)
    case setACL(path: NodePath, acl: [ACL], version: Int32)
    case getChildren(path: NodePath, watch: Bool)
    /// A hint allows the server to omit some of the children.
    case getChildren2(path: NodePath, watch: Bool, hint: ListingHint? = nil)
    case sync(path: NodePath)
    case ping
    /// A version check, which servers allow only inside a multi.
    case check(path: NodePath, version: Int32)
    /// An atomic batch of create, delete, setData and check operations.
    case multi([ClientRequest])
    /// A batch of getData and getChildren operations, which succeed or fail independently.
    case multiRead([ClientRequest])
    case reconfig(joining: String?, leaving: String?, newMembers: String?, version: Int64)
    /// `type` selects the watches to check: 1 for children, 2 for data, and 3 for any.
    case checkWatches(path: NodePath, type: Int32)
    /// `type` selects the watches to remove: 1 for children, 2 for data, and 3 for any.
    case removeWatches(path: NodePath, type: Int32)
    case auth(scheme: String, credential: [UInt8])
    case sasl(token: [UInt8])
    /// Restores watches after a reconnect. ``SetWatches/operation`` chooses between setWatches and setWatches2.
    case setWatches(SetWatches)
    /// Lists the session's ephemeral nodes with this prefix, or all of them if `prefix` is `nil`.
    case getEphemerals(prefix: NodePath?)
    case getAllChildrenNumber(path: NodePath)
    /// `mode` is 0 for a persistent watch and 1 for a persistent recursive watch.
    case addWatch(path: NodePath, mode: Int32)
    case whoAmI
    case closeSession

    /// The opcode for the request header.
    package var operation: OperationCode {
        switch self {
        case .create(let request): request.operation
        case .delete: .delete
        case .exists, .watchEarly: .exists
        case .getData: .getData
        case .setData: .setData
        case .getACL: .getACL
        case .setACL: .setACL
        case .getChildren: .getChildren
        case .getChildren2: .getChildren2
        case .sync: .sync
        case .ping: .ping
        case .check: .check
        case .multi: .multi
        case .multiRead: .multiRead
        case .reconfig: .reconfig
        case .checkWatches: .checkWatches
        case .removeWatches: .removeWatches
        case .auth: .auth
        case .sasl: .sasl
        case .setWatches(let watches): watches.operation
        case .getEphemerals: .getEphemerals
        case .getAllChildrenNumber: .getAllChildrenNumber
        case .addWatch: .addWatch
        case .whoAmI: .whoAmI
        case .closeSession: .closeSession
        }
    }
}
