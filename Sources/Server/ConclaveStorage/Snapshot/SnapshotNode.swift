import ConclaveCore
import ConclaveWire

/// A node record of a snapshot, decoded without copying its path or data.
package struct SnapshotNode: Equatable, Sendable {
    /// The range of the path within the reader's bytes. It is empty for the root.
    package let path: Range<Int>
    /// The range of the data within the reader's bytes, or `nil` for null data.
    package let data: Range<Int>?
    /// The key of the node's access control list in the table, or ``SnapshotCodec/openACLKey``.
    package let aclKey: Int64
    package let stat: StoredStat
}

extension SnapshotCodec {
    /// The size of the fixed fields after the path and data: the ACL key and the metadata.
    private static let nodeTailBytes = 68

    /// Appends the record of a node; the root's path must be given as "".
    package static func writeNode(
        path: Span<UInt8>, data: [UInt8]?, aclKey: Int64, stat: StoredStat, into writer: inout ByteWriter
    ) {
        writer.writeBuffer(path)
        writer.writeBuffer(data)
        writer.writeInt64(aclKey)
        writer.writeStoredStat(stat)
    }

    /// Reads the next node; `nil` when the terminator was read instead.
    package static func readNode(from reader: inout ByteReader) throws(DecodingError) -> SnapshotNode? {
        let path = try reader.readPathRange()
        if path.count == 1, reader.bytes[path.lowerBound] == UInt8(ascii: "/") { return nil }
        let data = try reader.readRange()
        let aclKey = try reader.readInt64()
        return SnapshotNode(path: path, data: data, aclKey: aclKey, stat: try reader.readStoredStat())
    }

    /// Returns the encoded size of the node or terminator at the reader's position, for callers that read a file in
    /// chunks.
    ///
    /// - Returns: the size, which may exceed the available bytes, or `nil` if too few bytes are available to determine
    ///   it.
    /// - Throws: if a length is invalid or exceeds `maximumFieldBytes`.
    package static func nodeByteCount(
        _ reader: ByteReader, maximumFieldBytes: Int = Limits.entry.value
    ) throws(DecodingError) -> Int? {
        var reader = reader
        guard reader.remaining >= 4 else { return nil }
        let path = try fieldLength(&reader, maximumFieldBytes)
        guard path >= 0 else { throw .null("path") }
        guard reader.remaining >= path else { return nil }
        if path == 1, reader.bytes[reader.offset] == UInt8(ascii: "/") { return terminator.count }
        try reader.skip(path)
        guard reader.remaining >= 4 else { return nil }
        let data = try fieldLength(&reader, maximumFieldBytes)
        return 4 + path + 4 + max(data, 0) + nodeTailBytes
    }

    private static func fieldLength(_ reader: inout ByteReader, _ maximum: Int) throws(DecodingError) -> Int {
        let length = try reader.readInt32()
        guard length >= -1, Int(length) <= maximum else { throw .badLength(length) }
        return Int(length)
    }
}
