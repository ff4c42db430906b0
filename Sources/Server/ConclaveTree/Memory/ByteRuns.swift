/// Copies and compares byte ranges with one bounds check for each range instead of one for each byte.
enum ByteRuns {
    /// Whether `count` bytes of two runs are equal.
    @inline(__always)
    static func areEqual(
        _ left: Span<UInt8>, at leftStart: Int, _ right: Span<UInt8>, at rightStart: Int, count: Int
    ) -> Bool {
        guard count >= 0, leftStart >= 0, rightStart >= 0, left.count - leftStart >= count,
            right.count - rightStart >= count
        else { return false }
        var index = 0
        while count - index >= 8 {
            // SAFETY: The guard keeps all `count` bytes inside `left`, and eight of them remain.
            let first = unsafe left.bytes.unsafeLoadUnaligned(fromByteOffset: leftStart + index, as: UInt64.self)
            // SAFETY: The guard keeps all `count` bytes inside `right`, and eight of them remain.
            let second = unsafe right.bytes.unsafeLoadUnaligned(fromByteOffset: rightStart + index, as: UInt64.self)
            if first != second { return false }
            index += 8
        }
        while index < count {
            // SAFETY: The guard keeps all `count` bytes inside both spans, and `index` is in 0..<count.
            if unsafe left[unchecked: leftStart + index] != right[unchecked: rightStart + index] { return false }
            index += 1
        }
        return true
    }

    /// Overwrites `target` with `source`, starting at `start`. The target must already be long enough.
    @inline(__always)
    static func copy(_ source: Span<UInt8>, into target: inout [UInt8], at start: Int) {
        precondition(start >= 0 && target.count - start >= source.count, "the copy exceeds the target's bounds")
        guard !source.isEmpty else { return }
        // SAFETY: `destination` does not leave the closure.
        unsafe target.withUnsafeMutableBytes { destination in
            // SAFETY: `bytes` does not leave the closure.
            unsafe source.withUnsafeBytes { bytes in
                // SAFETY: The precondition leaves room for all of `bytes` from `start` on.
                unsafe UnsafeMutableRawBufferPointer(rebasing: destination[start...]).copyMemory(from: bytes)
            }
        }
    }
}
