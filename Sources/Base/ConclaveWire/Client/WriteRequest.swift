import ConclaveCore

/// A create, delete, setData, setACL or check request that is decoded without copying. Its path and data are ranges
/// within the reader's bytes.
package struct WriteRequest: Sendable {
    package let operation: OperationCode
    /// The range of the path, which has not been validated.
    package let path: Range<Int>
    /// The range of the data, or `nil` if the data is null or the operation has no data.
    package private(set) var data: Range<Int>?
    /// The ACL of a create or setACL request, and `nil` for other operations.
    package private(set) var acl: [ACL]?
    /// The expected version, or -1 to accept any version.
    package private(set) var version: Int32 = -1
    /// The mode flags of a create request. They have not been validated, so they can be any number.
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

    /// Decodes a write request, and calls `body` for each operation of a multi, or once for any other write.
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
