import ConclaveCore

/// A client's create, delete, setData, setACL or check, read in place: path and data are ranges of the reader's bytes.
package struct WriteRequest: Sendable {
    package let operation: OperationCode
    /// It need not be valid.
    package let path: Range<Int>
    /// `nil` for null, and where the operation has none.
    package private(set) var data: Range<Int>?
    /// Of a create or a setACL.
    package private(set) var acl: [ACL]?
    /// The version that is expected; -1 for any.
    package private(set) var version: Int32 = -1
    /// Of a create; any number may come from a client.
    package private(set) var flags: Int32 = 0
    package private(set) var timeToLiveMilliseconds: Int64 = 0

    /// Accepts the same bytes as ``ClientRequest/decode(_:from:)``.
    package init(_ operation: OperationCode, from reader: inout ByteReader) throws(DecodingError) {
        self.operation = operation
        path = try reader.readPathRange()
        switch operation {
        case .setData: (data, version) = (try reader.readRange(), try reader.readInt32())
        case .delete, .check: version = try reader.readInt32()
        case .create, .create2, .createContainer, .createTTL:
            (data, acl, flags) = (try reader.readRange(), try reader.readACL(), try reader.readInt32())
            if operation == .createTTL { timeToLiveMilliseconds = try reader.readInt64() }
        case .setACL: (acl, version) = (try reader.readACL(), try reader.readInt32())
        default: throw .invalid("operation \(operation.rawValue)")
        }
    }

    package var createsEphemeral: Bool { flags == 1 || flags == 3 }

    /// Reads the parts of a multi, or the one part of another write.
    package static func forEach(
        in operation: OperationCode, _ reader: ByteReader, _ body: (WriteRequest) -> Void
    ) throws(DecodingError) {
        var reader = reader
        guard operation == .multi else { return body(try WriteRequest(operation, from: &reader)) }
        while case let header = try MultiHeader(from: &reader), !header.isDone {
            guard header.type.isPartOfMulti else { throw .invalid("operation \(header.type.rawValue) within a multi") }
            body(try WriteRequest(header.type, from: &reader))
        }
    }
}
