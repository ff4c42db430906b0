import ConclaveCore

/// Buffers received bytes and splits them into length-prefixed frames without copying.
///
/// ```
/// buffer   | handed out already | int length | payload | int length | pay…
///                                ^ next
/// ```
///
/// Frames are returned as ranges of `buffer`. `append` discards consumed bytes only when they are at least as many as
/// the pending bytes that must be moved, so on average each byte is moved at most once.
///
/// The buffer holds at most twice the pending bytes. No space is reserved for a frame before its bytes arrive, so a
/// large length prefix alone costs no memory. The caller bounds the pending bytes by taking all frames before appending
/// more.
@usableFromInline
package struct FrameDecoder: Sendable {
    /// The received bytes. Release any ``ByteReader`` over them before the next `append`, or copy-on-write duplicates
    /// the whole buffer.
    @usableFromInline package private(set) var buffer: [UInt8]
    /// The largest payload that is accepted. May be changed between two frames.
    @usableFromInline package var maximumBytes: Int
    /// The offset of the first unconsumed byte.
    @usableFromInline var next: Int
    /// The number of bytes of a skipped frame that have yet to arrive. They are discarded on arrival.
    package private(set) var skippedBytes = 0

    /// An empty buffer with a larger capacity than this is freed instead of being reused.
    package static let retainedBytes = 131_072
    /// The capacity above which ``releaseLongBuffer()`` frees the buffer.
    package static let longBytes = 1 << 20

    package init(maximumBytes: Int = FrameLimit.defaultMaximumBytes) {
        buffer = []
        self.maximumBytes = maximumBytes
        next = 0
    }

    /// The number of bytes received but not yet returned in a frame.
    @inlinable
    package var pendingBytes: Int { buffer.count - next }

    /// Whether a whole frame has arrived and has not been taken yet.
    package var hasFrame: Bool {
        var reader = ByteReader(buffer, in: next..<buffer.count)
        guard let length = try? reader.readInt32() else { return false }
        return Int(length) <= reader.remaining
    }

    /// Appends received bytes. This invalidates all previously returned ranges.
    package mutating func append(_ bytes: Span<UInt8>) {
        compact()
        var bytes = bytes
        if skippedBytes > 0 {
            let dropped = min(skippedBytes, bytes.count)
            skippedBytes -= dropped
            bytes = bytes.extracting(dropped...)
        }
        // SAFETY: The pointer does not leave the closure.
        unsafe bytes.withUnsafeBufferPointer { unsafe buffer.append(contentsOf: $0) }
    }

    /// Skips the frame that ``nextFrame()`` rejected as too long, so that decoding can continue after it. The rest of
    /// the skipped frame is never buffered.
    ///
    /// - Parameter headBytes: the number of leading payload bytes to return, at most ``maximumBytes``.
    /// - Returns: the range of those bytes in ``buffer``, valid until the next `append`. It is `nil` if they have not
    ///   all arrived, or if the next frame is not too long.
    package mutating func skipFrame(keeping headBytes: Int) -> Range<Int>? {
        var reader = ByteReader(buffer, in: next..<buffer.count)
        guard let length = try? reader.readInt32(), Int(length) > maximumBytes, headBytes <= maximumBytes,
            reader.remaining >= headBytes
        else { return nil }
        let start = next + 4
        let present = min(Int(length), buffer.count - start)
        next = start + present
        skippedBytes = Int(length) - present
        return start..<(start + headBytes)
    }

    /// Consumes the next complete frame.
    ///
    /// - Returns: the range of its payload in `buffer`, valid until the next `append`, or `nil` if more bytes are
    ///   needed.
    /// - Throws: if the length is negative or too large. The frame is not consumed, so later calls throw again.
    @inlinable
    package mutating func nextFrame() throws(FramingError) -> Range<Int>? {
        guard buffer.count - next >= 4 else { return nil }
        // SAFETY: The guard above keeps the four bytes inside the array.
        let length = Int32(
            bigEndian: unsafe buffer.span.bytes.unsafeLoadUnaligned(fromByteOffset: next, as: Int32.self))
        guard length >= 0 else { throw .negativeLength(length) }
        guard Int(length) <= maximumBytes else { throw .tooLong(length) }
        let start = next + 4
        guard Int(length) <= buffer.count - start else { return nil }
        next = start + Int(length)
        return start..<next
    }

    /// Undoes the last ``nextFrame()``, so that the next call returns the same frame again.
    package mutating func putBack(_ frame: Range<Int>) { next = frame.lowerBound - 4 }

    /// Frees the memory of a large frame after that frame has been consumed. This invalidates all previously returned
    /// ranges.
    ///
    /// Call this if frames occasionally have many megabytes, because ``append(_:)`` keeps the capacity as long as
    /// frames arrive back to back.
    package mutating func releaseLongBuffer() {
        guard buffer.capacity > Self.longBytes, pendingBytes <= Self.retainedBytes else { return }
        buffer = Array(buffer[next...])
        next = 0
    }

    private mutating func compact() {
        guard next > 0 else { return }
        if next == buffer.count {
            if buffer.capacity > Self.retainedBytes {
                buffer = []
            } else {
                buffer.removeAll(keepingCapacity: true)
            }
        } else if next >= buffer.count - next {
            buffer.removeSubrange(0..<next)
        } else {
            return
        }
        next = 0
    }
}
