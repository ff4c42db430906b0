/// A growable byte buffer to which values are appended in big-endian order.
@usableFromInline
package struct ByteWriter: Sendable {
    @usableFromInline package var bytes: [UInt8]

    @inlinable
    package init() { bytes = [] }

    @inlinable
    package init(capacity: Int) {
        bytes = []
        bytes.reserveCapacity(capacity)
    }

    @inlinable
    package var count: Int { bytes.count }

    @inlinable
    package mutating func writeByte(_ value: UInt8) { bytes.append(value) }

    @inlinable
    package mutating func writeBool(_ value: Bool) { bytes.append(value ? 1 : 0) }

    @inlinable
    package mutating func writeInt32(_ value: Int32) { writeWords(value.bigEndian) }

    @inlinable
    package mutating func writeInt64(_ value: Int64) { writeWords(value.bigEndian) }

    /// Appends the raw memory of an integer, or of a tuple of integers without padding, with a single capacity check.
    @inlinable
    package mutating func writeWords<Words: BitwiseCopyable>(_ words: Words) {
        // SAFETY: The buffer has exactly the size of the words, which fill it.
        unsafe bytes.append(atMost: MemoryLayout<Words>.size) { buffer in
            // SAFETY: The words fit, and the store needs no alignment.
            unsafe buffer.storeBytes(of: words, as: Words.self)
            return MemoryLayout<Words>.size
        }
    }

    /// Appends the raw memory of `words` followed by `tail`, with a single capacity check.
    @inlinable
    package mutating func writeWords<Words: BitwiseCopyable>(_ words: Words, then tail: Span<UInt8>) {
        let size = MemoryLayout<Words>.size
        // SAFETY: The buffer has exactly the size of the words and the tail, which fill it.
        unsafe bytes.append(atMost: size + tail.count) { buffer in
            // SAFETY: The words fit, and the store needs no alignment.
            unsafe buffer.storeBytes(of: words, as: Words.self)
            // SAFETY: The pointer does not leave the closure.
            unsafe tail.withUnsafeBufferPointer {
                // SAFETY: The part of the buffer that follows the words is as long as the tail.
                _ = unsafe buffer.assumingMemoryBound(to: UInt8.self).extracting(size...).initialize(fromContentsOf: $0)
            }
            return size + tail.count
        }
    }

    /// Appends bytes without a length prefix.
    @inlinable
    package mutating func writeRaw(_ value: some Sequence<UInt8>) { bytes.append(contentsOf: value) }

    /// Appends a length-prefixed buffer. `nil` is written as the length -1.
    @inlinable
    package mutating func writeBuffer(_ value: [UInt8]?) {
        guard let value else { return writeInt32(-1) }
        writeWords(Int32(value.count).bigEndian, then: value.span)
    }

    @inlinable
    package mutating func writeBuffer(_ value: ArraySlice<UInt8>) {
        writeWords(Int32(value.count).bigEndian, then: value.span)
    }

    @inlinable
    package mutating func writeString(_ value: String) {
        writeInt32(Int32(value.utf8.count))
        bytes.append(contentsOf: value.utf8)
    }

    @inlinable
    package mutating func writePath(_ value: NodePath) {
        writeWords(Int32(value.utf8.count).bigEndian, then: value.utf8.span)
    }

    /// Appends a placeholder for a length prefix, and returns the offset to pass to ``closeLength(at:)``.
    @inlinable
    package mutating func openLength() -> Int {
        writeInt32(0)
        return bytes.count
    }

    /// Fills in the length of everything written since ``openLength()`` returned `start`.
    @inlinable
    package mutating func closeLength(at start: Int) {
        precondition(start >= 4 && start <= bytes.count, "no length was opened there")
        let length = UInt32(bytes.count - start).bigEndian
        // SAFETY: The pointer does not leave the closure.
        unsafe bytes.withUnsafeMutableBytes {
            // SAFETY: The precondition keeps the four bytes inside the array.
            unsafe $0.storeBytes(of: length, toByteOffset: start - 4, as: UInt32.self)
        }
    }

    /// Drops everything written after `count` bytes.
    @inlinable
    package mutating func truncate(to count: Int) { bytes.removeSubrange(count...) }
}
