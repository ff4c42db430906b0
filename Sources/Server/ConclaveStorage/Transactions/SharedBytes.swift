import ConclaveCore

/// A part of a buffer that other values may share, so that passing it on allocates nothing.
///
/// The slice keeps the whole buffer alive, and forces a copy if the buffer's owner modifies it. Use ``detached`` to
/// keep the bytes beyond the current iteration of the event loop.
package struct SharedBytes: Equatable, Sendable {
    package let buffer: [UInt8]
    package let range: Range<Int>

    package init(_ bytes: [UInt8]) { (buffer, range) = (bytes, bytes.indices) }

    /// Creates a slice of the reader's unread bytes.
    package init(restOf reader: ByteReader) { (buffer, range) = (reader.bytes, reader.offset..<reader.end) }

    package var count: Int { range.count }
    package var reader: ByteReader { ByteReader(buffer, in: range) }
    /// The slice as an array. This copies the bytes, unless the slice covers the whole buffer.
    package var bytes: [UInt8] { range == buffer.indices ? buffer : Array(buffer[range]) }
    package var detached: SharedBytes { SharedBytes(bytes) }

    package static func == (one: SharedBytes, other: SharedBytes) -> Bool {
        one.buffer[one.range] == other.buffer[other.range]
    }
}
