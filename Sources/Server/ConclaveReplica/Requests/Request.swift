import ConclaveCore
import ConclaveTree
import ConclaveWire

/// The metadata of a client request that are needed to send its reply.
struct Request: Sendable {
    /// The connection's index in the ``ConnectionTable``. Another connection may have reused it by the time a write
    /// commits.
    let slot: Int
    let connection: ConnectionID
    let session: SessionID
    let xid: Int32
    let operation: OperationCode
    let received: Instant

    /// Decodes the body, copying its paths and values; `nil` if it is malformed.
    func decode(_ body: ByteReader) -> ClientRequest? {
        var body = body
        return try? ClientRequest.decode(operation, from: &body)
    }

    /// Estimates the cost of parsing the request, for the ``TurnBudget``.
    @inline(__always)
    func cost(frameBytes: Int) -> Int {
        switch operation {
        case .multi, .multiRead, .setWatches, .setWatches2: TurnBudget.request + frameBytes * TurnBudget.parsedByte
        default: TurnBudget.request + frameBytes * TurnBudget.copiedByte
        }
    }

    /// Estimates the cost of answering the request from the sizes of the nodes involved.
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
            // Do not decode a long multiRead here, because its parsing cost alone marks it as expensive.
            guard body.remaining < 8_192, case .multiRead(let parts)? = decode(body) else { return 0 }
            return parts.reduce(0) { $0 + cost($1.readPath.flatMap(tree.find), $1.operation) }
        case .getEphemerals, .closeSession: return tree.ephemeralCount(of: session) * TurnBudget.ephemeral
        default: return 0
        }
    }
}

/// The error with which a request is refused.
struct Refusal: Error {
    let code: ZooKeeperError.Code

    init(_ code: ZooKeeperError.Code) { self.code = code }
}

extension ClientRequest {
    /// The path of a getData or getChildren operation in a multiRead.
    var readPath: NodePath? {
        switch self {
        case .getData(let path, _), .getChildren(let path, _): path
        default: nil
        }
    }
}

extension OperationCode {
    /// Whether the operation is a client request that becomes a transaction.
    var isWrite: Bool {
        switch self {
        case .create, .create2, .createContainer, .createTTL, .delete, .setData, .setACL, .multi, .reconfig,
            .closeSession:
            true
        default: false
        }
    }

    /// Whether the operation needs a quorum, so that a read-only server refuses it.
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
