import ConclaveCore

extension ClientRequest {
    /// Decodes the body that follows a request header. Trailing bytes are ignored, as in Apache ZooKeeper.
    ///
    /// - Throws: `.invalid` for an operation that clients do not send.
    package static func decode(
        _ operation: OperationCode, from reader: inout ByteReader
    ) throws(DecodingError) -> ClientRequest {
        switch operation {
        case .create, .create2, .createContainer, .createTTL: .create(try CreateRequest(operation, from: &reader))
        case .delete: .delete(path: try reader.readPath(), version: try reader.readInt32())
        case .exists: try decodeExists(from: &reader)
        case .getData: .getData(path: try reader.readPath(), watch: try reader.readBool())
        case .setData:
            .setData(path: try reader.readPath(), data: try reader.readBuffer(), version: try reader.readInt32())
        case .getACL: .getACL(path: try reader.readPath())
        case .setACL: .setACL(path: try reader.readPath(), acl: try reader.readACL(), version: try reader.readInt32())
        case .getChildren: .getChildren(path: try reader.readPath(), watch: try reader.readBool())
        case .getChildren2:
            .getChildren2(
                path: try reader.readPath(), watch: try reader.readBool(), hint: ListingHint.read(from: &reader))
        case .sync: .sync(path: try reader.readPath())
        case .ping: .ping
        case .check: .check(path: try reader.readPath(), version: try reader.readInt32())
        case .multi: .multi(try decodeMulti(from: &reader, accepting: \.isPartOfMulti))
        case .multiRead: .multiRead(try decodeMulti(from: &reader, accepting: \.isPartOfMultiRead))
        case .reconfig:
            .reconfig(
                joining: try reader.readString(), leaving: try reader.readString(), newMembers: try reader.readString(),
                version: try reader.readInt64())
        case .checkWatches: .checkWatches(path: try reader.readPath(), type: try reader.readInt32())
        case .removeWatches: .removeWatches(path: try reader.readPath(), type: try reader.readInt32())
        case .auth: try decodeAuth(from: &reader)
        case .sasl: .sasl(token: try reader.readBuffer() ?? [])
        case .setWatches, .setWatches2: .setWatches(try SetWatches(operation, from: &reader))
        case .getEphemerals: .getEphemerals(prefix: try reader.readBuffer().map(NodePath.init(utf8:)))
        case .getAllChildrenNumber: .getAllChildrenNumber(path: try reader.readPath())
        case .addWatch: .addWatch(path: try reader.readPath(), mode: try reader.readInt32())
        case .whoAmI: .whoAmI
        case .closeSession: .closeSession
        default: throw .invalid("operation \(operation.rawValue)")
        }
    }

    private static func decodeExists(from reader: inout ByteReader) throws(DecodingError) -> ClientRequest {
        let (path, watch) = (try reader.readPath(), try reader.readBool())
        return watch && EarlyRelease.readWatchMark(from: &reader)
            ? .watchEarly(path: path) : .exists(path: path, watch: watch)
    }

    private static func decodeAuth(from reader: inout ByteReader) throws(DecodingError) -> ClientRequest {
        _ = try reader.readInt32()
        let scheme = try reader.readText("scheme")
        return .auth(scheme: scheme, credential: try reader.readBuffer() ?? [])
    }

    /// Decodes the operations of a multi up to its end marker. Disallowed operations are rejected, including a nested
    /// multi, so the recursion is at most two levels deep.
    private static func decodeMulti(
        from reader: inout ByteReader, accepting isPart: (OperationCode) -> Bool
    ) throws(DecodingError) -> [ClientRequest] {
        var operations: [ClientRequest] = []
        while true {
            let header = try MultiHeader(from: &reader)
            guard !header.isDone else { return operations }
            guard isPart(header.type) else { throw .invalid("operation \(header.type.rawValue) within a multi") }
            operations.append(try decode(header.type, from: &reader))
        }
    }
}

extension OperationCode {
    /// Whether this operation is allowed inside a multi.
    package var isPartOfMulti: Bool {
        switch self {
        case .create, .create2, .createContainer, .createTTL, .delete, .setData, .check: true
        default: false
        }
    }

    /// Whether this operation is allowed inside a multiRead.
    package var isPartOfMultiRead: Bool { self == .getData || self == .getChildren }
}
