import ConclaveCore
import ConclaveTree
import ConclaveWire

/// A request of an established session, as far as its reply needs it.
struct Request: Sendable {
    /// In the ``ConnectionTable``. Another connection may have it by the time a write is committed.
    let slot: Int
    let connection: ConnectionID
    let session: SessionID
    let xid: Int32
    let operation: OperationCode
    let received: Instant

    /// With copies of its paths and values; `nil` if it is malformed.
    func decode(_ body: ByteReader) -> ClientRequest? {
        var body = body
        return try? ClientRequest.decode(operation, from: &body)
    }

    /// What it costs a ``TurnBudget`` to read it.
    @inline(__always)
    func cost(frameBytes: Int) -> Int {
        switch operation {
        case .multi, .multiRead, .setWatches, .setWatches2: TurnBudget.request + frameBytes * TurnBudget.parsedByte
        default: TurnBudget.request + frameBytes * TurnBudget.copiedByte
        }
    }

    /// What the tree adds to that, as far as it can be told without doing it.
    func costOfReply(_ body: ByteReader, in tree: DataTree) -> Int {
        func cost(_ node: NodeIndex?, _ operation: OperationCode) -> Int {
            guard let node else { return 0 }
            return operation == .getData
                ? tree.dataLength(of: node) * TurnBudget.copiedByte : tree.childCount(of: node) * TurnBudget.child
        }
        switch operation {
        case .getData, .getChildren, .getChildren2:
            var rest = body
            guard let asked = try? PathAndFlag(from: &rest) else { return 0 }
            return cost(tree.find(body.bytes.span.extracting(asked.path)), operation)
        case .multiRead:
            // A long one is heavy by its length alone.
            guard body.remaining < 8_192, case .multiRead(let parts)? = decode(body) else { return 0 }
            return parts.reduce(0) { $0 + cost($1.readPath.flatMap(tree.find), $1.operation) }
        case .getEphemerals, .closeSession: return tree.ephemeralCount(of: session) * TurnBudget.ephemeral
        default: return 0
        }
    }
}

/// Why a request is not done.
struct Refusal: Error {
    let code: ZooKeeperError.Code

    init(_ code: ZooKeeperError.Code) { self.code = code }
}

extension ClientRequest {
    /// Of a part of a multiRead.
    var readPath: NodePath? {
        switch self {
        case .getData(let path, _), .getChildren(let path, _): path
        default: nil
        }
    }
}

extension OperationCode {
    /// What a client may send to get a transaction.
    var isWrite: Bool {
        switch self {
        case .create, .create2, .createContainer, .createTTL, .delete, .setData, .setACL, .multi, .reconfig,
            .closeSession:
            true
        default: false
        }
    }

    /// What a read-only server refuses.
    var needsQuorum: Bool {
        isWrite ? self != .closeSession : self == .sync || self == .check || self == .deleteContainer
    }

    /// The four letters by which `cons` names the operation.
    var shortName: String {
        switch self {
        case .notification: "NOTI"
        case .create, .create2, .createContainer, .createTTL: "CREA"
        case .delete, .deleteContainer: "DELE"
        case .exists: "EXIS"
        case .getData: "GETD"
        case .setData: "SETD"
        case .getACL: "GETA"
        case .setACL: "SETA"
        case .getChildren, .getChildren2: "GETC"
        case .sync: "SYNC"
        case .ping: "PING"
        case .check: "CHEC"
        case .multi: "MULT"
        case .multiRead: "MLTR"
        case .reconfig: "RECO"
        case .checkWatches: "CHKW"
        case .removeWatches: "REMW"
        case .setWatches: "SETW"
        case .setWatches2: "STW2"
        case .addWatch: "ADDW"
        case .getEphemerals: "GETE"
        case .getAllChildrenNumber: "GETACN"
        case .whoAmI: "HOMI"
        case .createSession: "SESS"
        case .closeSession: "CLOS"
        default: "NA"
        }
    }
}
