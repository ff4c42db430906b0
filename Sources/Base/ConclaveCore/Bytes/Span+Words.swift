extension Span<UInt8> {
    /// Compares two spans eight bytes at a time. It starts at the end, because paths usually share a prefix.
    package func hasSameBytes(as other: Span<UInt8>) -> Bool {
        guard count == other.count else { return false }
        guard count >= 8 else {
            for index in indices where self[index] != other[index] { return false }
            return true
        }
        var index = count - 8
        while index > 0 {
            guard word(at: index) == other.word(at: index) else { return false }
            index -= 8
        }
        return word(at: 0) == other.word(at: 0)
    }

    /// Loads the eight bytes at `index` as a little-endian integer.
    @inline(__always)
    func word(at index: Int) -> UInt64 {
        precondition(index >= 0 && index <= count &- 8, "the word is out of bounds")
        // SAFETY: The precondition has checked the bounds, and every bit pattern is a valid `UInt64`.
        return UInt64(littleEndian: unsafe bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: index, as: UInt64.self))
    }
}
