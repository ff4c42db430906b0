/// A bounds-checked cursor that reads big-endian values from a byte array without copying the array.
///
/// Reading past the end or finding an invalid length throws. The lengths of strings, buffers and vectors are checked
/// against the remaining bytes before any memory is allocated for them.
@usableFromInline
package struct ByteReader: Sendable {
    @usableFromInline package let bytes: [UInt8]
    /// The next byte to read.
    @usableFromInline package private(set) var offset: Int
    /// One past the last byte that may be read.
    @usableFromInline package let end: Int

    @inlinable
    package init(_ bytes: [UInt8]) {
        self.init(bytes, in: 0..<bytes.count)
    }

    /// Reads a part of `bytes`; the range must lie within it.
    @inlinable
    package init(_ bytes: [UInt8], in range: Range<Int>) {
        precondition(range.lowerBound >= 0 && range.upperBound <= bytes.count, "range \(range) of \(bytes.count) bytes")
        self.bytes = bytes
        offset = range.lowerBound
        end = range.upperBound
    }

    @inlinable
    package var remaining: Int { end &- offset }

    @inlinable
    package var isAtEnd: Bool { offset == end }

    @inlinable
    package mutating func readByte() throws(DecodingError) -> UInt8 {
        guard remaining >= 1 else { throw .truncated }
        defer { offset += 1 }
        return bytes[offset]
    }

    /// Reads one byte as a Boolean, where any value other than 0 is true.
    @inlinable
    package mutating func readBool() throws(DecodingError) -> Bool { try readByte() != 0 }

    @inlinable @inline(__always)
    package mutating func readInt32() throws(DecodingError) -> Int32 {
        guard remaining >= 4 else { throw .truncated }
        defer { offset &+= 4 }
        // SAFETY: The guard above and the initialiser's check keep the four bytes inside the array.
        return Int32(
            bigEndian: unsafe bytes.span.bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: offset, as: Int32.self))
    }

    @inlinable
    package mutating func readInt64() throws(DecodingError) -> Int64 {
        guard remaining >= 8 else { throw .truncated }
        defer { offset &+= 8 }
        // SAFETY: The guard above and the initialiser's check keep the eight bytes inside the array.
        return Int64(
            bigEndian: unsafe bytes.span.bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: offset, as: Int64.self))
    }

    @inlinable
    package mutating func skip(_ count: Int) throws(DecodingError) {
        guard count >= 0, remaining >= count else { throw .truncated }
        offset += count
    }

    /// Reads a length-prefixed buffer or string, and returns its range within `bytes`, or `nil` for null (length -1).
    @inlinable @inline(__always)
    package mutating func readRange() throws(DecodingError) -> Range<Int>? {
        let length = try readInt32()
        guard length >= 0 else {
            guard length == -1 else { throw .badLength(length) }
            return nil
        }
        guard Int(length) <= remaining else { throw .badLength(length) }
        let range = offset..<(offset + Int(length))
        offset = range.upperBound
        return range
    }

    /// Reads a length-prefixed buffer and returns a copy, or `nil` for null.
    @inlinable
    package mutating func readBuffer() throws(DecodingError) -> [UInt8]? {
        guard let range = try readRange() else { return nil }
        return Array(bytes[range])
    }

    /// Reads a length-prefixed string, or `nil` for null. Throws if the bytes are not valid UTF-8.
    package mutating func readString() throws(DecodingError) -> String? {
        guard let range = try readRange() else { return nil }
        // Skip the standard library's slow, generic UTF-8 validation for pure ASCII.
        if isASCII(range) { return String(decoding: bytes[range], as: UTF8.self) }
        guard let text = String(validating: bytes[range], as: UTF8.self) else { throw .notUTF8 }
        return text
    }

    private func isASCII(_ range: Range<Int>) -> Bool {
        var all: UInt8 = 0
        for index in range { all |= bytes[index] }
        return all < 0x80
    }

    /// Reads the element count of a vector. A null vector counts as empty.
    ///
    /// - Parameter minimumElementBytes: the smallest encoded size of one element. It is used to reject an impossible
    ///   count before anything is allocated.
    @inlinable
    package mutating func readCount(minimumElementBytes: Int) throws(DecodingError) -> Int {
        let count = try readInt32()
        guard count >= 0 else {
            guard count == -1 else { throw .badLength(count) }
            return 0
        }
        guard Int(count) * minimumElementBytes <= remaining else { throw .badLength(count) }
        return Int(count)
    }
}

/// Why bytes could not be decoded.
@usableFromInline
package enum DecodingError: Error, Equatable, Sendable {
    /// The bytes end in the middle of a value.
    case truncated
    /// A length or count is negative or exceeds the remaining bytes.
    case badLength(Int32)
    case notUTF8
    /// The named field is required but null.
    case null(String)
    /// A field has a value that is not allowed.
    case invalid(String)
}
