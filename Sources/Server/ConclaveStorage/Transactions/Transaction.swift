import ConclaveCore

/// One entry of the replicated log: the requesting session, the zxid, and the change to apply.
///
/// A request is validated before it becomes a transaction, so applying a transaction cannot fail.
package struct Transaction: Equatable, Sendable {
    package var header: TransactionHeader
    package var change: Change
    /// The digest of the whole tree after this transaction; `nil` where none was recorded.
    package var digest: TreeDigest?

    package init(header: TransactionHeader, change: Change, digest: TreeDigest? = nil) {
        self.header = header
        self.change = change
        self.digest = digest
    }
}

/// The origin, zxid and time of a transaction. It is encoded in 32 bytes, including the opcode of the change that
/// follows it.
package struct TransactionHeader: Equatable, Sendable {
    /// The session that sent the request, or 0 for cleanup that the server started.
    package var session: SessionID
    /// The xid that the client gave to the request.
    package var cxid: Int32
    package var zxid: Zxid
    /// The leader's wall clock, milliseconds since 1970.
    package var timeMilliseconds: Int64

    package init(session: SessionID, cxid: Int32, zxid: Zxid, timeMilliseconds: Int64) {
        self.session = session
        self.cxid = cxid
        self.zxid = zxid
        self.timeMilliseconds = timeMilliseconds
    }
}

/// The digest of a data tree, with the version of the algorithm that computed it.
package struct TreeDigest: Equatable, Sendable {
    package static let currentVersion: Int32 = 2

    package var version: Int32
    package var value: Int64

    package init(version: Int32 = TreeDigest.currentVersion, value: Int64) {
        self.version = version
        self.value = value
    }
}

/// The change that a transaction makes.
///
/// The cases and fields mirror the log's record types. Each version is the **new** version, after the change.
/// `parentChildCreates` ("parentCVersion" in the log format) is the parent's child counter after the create.
package enum Change: Equatable, Sendable {
    case create(CreateChange)
    case delete(path: NodePath)
    case deleteContainer(path: NodePath)
    case setData(path: NodePath, data: [UInt8]?, version: Int32)
    case reconfigure(path: NodePath, data: [UInt8]?, version: Int32)
    case setACL(path: NodePath, acl: [ACL], version: Int32)
    case createSession(timeoutMilliseconds: Int32)
    /// Closes a session. `paths` lists its ephemeral nodes, and is `nil` in logs from before Apache ZooKeeper 3.6.
    case closeSession(paths: [NodePath]?)
    /// The request failed validation. The transaction consumes a zxid but changes nothing.
    case error(code: Int32)
    /// An atomic group of changes. If any of them is an error, none is applied.
    case multi([Change])
    /// A version check, which occurs only inside a multi and changes nothing.
    case check(path: NodePath, version: Int32)
}

/// The creation of a node.
package struct CreateChange: Equatable, Sendable {
    /// The record type under which the create is stored in the log.
    package enum Form: Equatable, Sendable { case create, create2, container, timeToLive }

    package var form: Form
    package var path: NodePath
    package var data: [UInt8]?
    package var acl: [ACL]
    /// Whether the node is ephemeral, in which case the session in the transaction's header owns it.
    package var isEphemeral: Bool
    /// The parent's child counter after this create. Old logs have -1, which means that the current counter is
    /// incremented.
    package var parentChildCreates: Int32
    /// The node's time to live, which is used only if `form` is `.timeToLive`.
    package var timeToLiveMilliseconds: Int64

    package init(
        form: Form, path: NodePath, data: [UInt8]?, acl: [ACL], isEphemeral: Bool, parentChildCreates: Int32,
        timeToLiveMilliseconds: Int64 = 0
    ) {
        self.form = form
        self.path = path
        self.data = data
        self.acl = acl
        self.isEphemeral = isEphemeral
        self.parentChildCreates = parentChildCreates
        self.timeToLiveMilliseconds = timeToLiveMilliseconds
    }
}

extension Change {
    package var isError: Bool {
        if case .error = self { true } else { false }
    }

    /// The operation code that the change is stored under.
    package var operation: OperationCode {
        switch self {
        case .create(let create):
            switch create.form {
            case .create: .create
            case .create2: .create2
            case .container: .createContainer
            case .timeToLive: .createTTL
            }
        case .delete: .delete
        case .deleteContainer: .deleteContainer
        case .setData: .setData
        case .reconfigure: .reconfig
        case .setACL: .setACL
        case .createSession: .createSession
        case .closeSession: .closeSession
        case .error: .error
        case .multi: .multi
        case .check: .check
        }
    }
}
