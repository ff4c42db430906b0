import ConclaveCore
import ConclaveWire

/// The log record for a change to one node, or for an error, decoded without copying. Its path and data are ranges
/// within the encoded bytes. The ACL is passed separately, so that a record holds no references and is cheap to copy.
///
/// ```
/// create, create2      path | data | acl | bool ephemeral | int parent's counter
/// createContainer      path | data | acl | int parent's counter
/// createTTL            path | data | acl | int parent's counter | long time to live
/// setData, reconfig    path | data | int version
/// setACL               path | acl | int version
/// check                path | int version
/// delete               path
/// error                int code
/// ```
package struct ChangeRecord: Sendable {
    package var operation: OperationCode
    package var path = 0..<0
    /// The range of the data, or `nil` if the data is null or the operation has no data.
    package var data: Range<Int>?
    /// The record's integer field: ``CreateChange/parentChildCreates`` for a create, the code for an error, and
    /// otherwise the new version.
    package var number: Int32
    package var isEphemeral = false
    package var timeToLiveMilliseconds: Int64 = 0

    package init(_ operation: OperationCode, data: Range<Int>? = nil, number: Int32 = 0) {
        self.operation = operation
        self.data = data
        self.number = number
    }

    /// Decodes a record, and stores its ACL, if any, in `acl`. `isPart` says whether the record is inside a multi.
    @inline(__always)
    init(_ operation: OperationCode, isPart: Bool, acl: inout [ACL]?, from reader: inout ByteReader)
        throws(DecodingError)
    {
        self.init(operation)
        guard operation.isPartOfMultiRecord || operation == .reconfig && !isPart else {
            throw .invalid("transaction type \(operation.rawValue)")
        }
        if operation != .error { path = try reader.readPathRange() }
        switch operation {
        case .setData, .reconfig: (data, number) = (try reader.readRange(), try reader.readInt32())
        case .delete, .deleteContainer: break
        case .check, .error: number = try reader.readInt32()
        case .setACL: (acl, number) = (try reader.readACL(.repaired), try reader.readInt32())
        default:
            (data, acl) = (try reader.readRange(), try reader.readACL(.repaired))
            if operation == .create || operation == .create2 { isEphemeral = try reader.readBool() }
            // In old logs, a create record ends here without the parent's child counter.
            number = operation == .create && !isPart && reader.isAtEnd ? -1 : try reader.readInt32()
            if operation == .createTTL { timeToLiveMilliseconds = try reader.readInt64() }
        }
    }

    /// Decodes a transaction's body, and calls `body` for each record of a multi, or once for any other transaction.
    @inline(__always)
    static func forEach(
        in operation: OperationCode, _ reader: inout ByteReader, _ body: (ChangeRecord, [ACL]?) -> Void
    ) throws(DecodingError) {
        var acl: [ACL]?
        guard operation == .multi else {
            return body(try ChangeRecord(operation, isPart: false, acl: &acl, from: &reader), acl)
        }
        for _ in 0..<(try reader.readCount(minimumElementBytes: 8)) {
            let type = OperationCode(rawValue: try reader.readInt32())
            guard let range = try reader.readRange() else { throw .null("record of a multi") }
            var part = ByteReader(reader.bytes, in: range)
            body(try ChangeRecord(type, isPart: true, acl: &acl, from: &part), acl.take())
        }
    }

    /// Encodes the record. Its ``data`` range refers to `bytes`.
    package func encode(path: Span<UInt8>, _ bytes: Span<UInt8>, _ acl: [ACL]?, into writer: inout ByteWriter) {
        guard operation != .error else { return writer.writeInt32(number) }
        writer.writeBuffer(path)
        switch operation {
        case .delete, .deleteContainer: return
        case .check, .setACL: break
        default: if let data { writer.writeBuffer(bytes.extracting(data)) } else { writer.writeInt32(-1) }
        }
        if let acl { writer.writeACL(acl) }
        if operation == .create || operation == .create2 { writer.writeBool(isEphemeral) }
        writer.writeInt32(number)
        if operation == .createTTL { writer.writeInt64(timeToLiveMilliseconds) }
    }
}

extension Change {
    /// Creates a change from a record, copying the path and data out of `bytes`.
    @inline(__always)
    init(_ record: ChangeRecord, _ acl: [ACL]?, in bytes: [UInt8]) {
        let (path, data) = (NodePath(utf8: Array(bytes[record.path])), record.data.map { Array(bytes[$0]) })
        func create(_ form: CreateChange.Form) -> Change {
            .create(
                CreateChange(
                    form: form, path: path, data: data, acl: acl ?? [], isEphemeral: record.isEphemeral,
                    parentChildCreates: record.number, timeToLiveMilliseconds: record.timeToLiveMilliseconds))
        }
        self =
            switch record.operation {
            case .setData: .setData(path: path, data: data, version: record.number)
            case .create: create(.create)
            case .create2: create(.create2)
            case .createContainer: create(.container)
            case .createTTL: create(.timeToLive)
            case .delete: .delete(path: path)
            case .deleteContainer: .deleteContainer(path: path)
            case .reconfig: .reconfigure(path: path, data: data, version: record.number)
            case .setACL: .setACL(path: path, acl: acl ?? [], version: record.number)
            case .check: .check(path: path, version: record.number)
            default: .error(code: record.number)
            }
    }

    /// Calls `body` with this change as a record, together with its path, the bytes that its data range refers to, and
    /// its ACL. Does nothing for a multi, createSession or closeSession.
    package func withRecord(_ body: (ChangeRecord, _ path: Span<UInt8>, _ bytes: Span<UInt8>, [ACL]?) -> Void) {
        @inline(__always)
        func lend(_ path: NodePath, _ data: [UInt8]?, _ number: Int32, _ acl: [ACL]? = nil) {
            var record = ChangeRecord(operation, data: data?.indices, number: number)
            if case .create(let create) = self {
                (record.isEphemeral, record.timeToLiveMilliseconds) = (
                    create.isEphemeral, create.timeToLiveMilliseconds
                )
            }
            if let data {
                body(record, path.utf8.span, data.span, acl)
            } else {
                body(record, path.utf8.span, Span(), acl)
            }
        }
        switch self {
        case .create(let create): lend(create.path, create.data, create.parentChildCreates, create.acl)
        case .delete(let path), .deleteContainer(let path): lend(path, nil, 0)
        case .setData(let path, let data, let version), .reconfigure(let path, let data, let version):
            lend(path, data, version)
        case .setACL(let path, let acl, let version): lend(path, nil, version, acl)
        case .check(let path, let version): lend(path, nil, version)
        case .error(let code): lend(.root, nil, code)
        case .multi, .createSession, .closeSession: break
        }
    }
}
