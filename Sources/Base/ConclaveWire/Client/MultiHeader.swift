import ConclaveCore

/// The 9-byte header before each operation or result in a multi. One more header marks the end of the list.
///
/// ```
/// int type | bool done | int error
/// ```
package struct MultiHeader: Equatable, Sendable {
    /// The placeholder value of the error field in requests and in the end marker.
    package static let noError = ZooKeeperError.Code(rawValue: -1)
    /// The end marker that follows the last operation or result.
    package static let end = MultiHeader(type: .error, isDone: true, error: noError)

    package var type: OperationCode
    package var isDone: Bool
    package var error: ZooKeeperError.Code

    package init(type: OperationCode, isDone: Bool, error: ZooKeeperError.Code) {
        self.type = type
        self.isDone = isDone
        self.error = error
    }

    package init(from reader: inout ByteReader) throws(DecodingError) {
        type = OperationCode(rawValue: try reader.readInt32())
        isDone = try reader.readBool()
        error = ZooKeeperError.Code(rawValue: try reader.readInt32())
    }

    package func encode(into writer: inout ByteWriter) {
        writer.writeWords((type.rawValue.word, UInt8(isDone ? 1 : 0)))
        writer.writeInt32(error.rawValue)
    }
}
