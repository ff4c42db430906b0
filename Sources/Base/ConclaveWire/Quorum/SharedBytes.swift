import ConclaveCore

/// A part of a buffer that other values may share, so that passing it on allocates nothing.
///
/// It keeps the whole buffer alive, and the buffer's owner has to copy that before it can change it. Whoever keeps the bytes beyond
/// the turn takes ``detached``.
package struct SharedBytes: Equatable, Sendable {
    package let buffer: [UInt8]
    package let range: Range<Int>

    package init(_ bytes: [UInt8]) { (buffer, range) = (bytes, bytes.indices) }

    /// What a reader has not read yet.
    package init(restOf reader: ByteReader) { (buffer, range) = (reader.bytes, reader.offset..<reader.end) }

    package var count: Int { range.count }
    package var reader: ByteReader { ByteReader(buffer, in: range) }
    /// Cost: a copy, unless they are the whole buffer.
    package var bytes: [UInt8] { range == buffer.indices ? buffer : Array(buffer[range]) }
    package var detached: SharedBytes { SharedBytes(bytes) }

    package static func == (one: SharedBytes, other: SharedBytes) -> Bool {
        one.buffer[one.range] == other.buffer[other.range]
    }
}
