import ConclaveCore

/// Collects received bytes and cuts them into frames, in place.
///
/// ```
/// buffer   | handed out already | int length | payload | int length | pay…
///                                ^ next
/// ```
///
/// Frames are ranges of `buffer`; nothing is copied out of it. Bytes that were handed out are dropped by `append`, and
/// only when at least as many of them lie in front as would have to be moved, so each byte is moved once at the most on
/// average.
///
/// Memory: what is pending plus at most as much again; a frame is never given room before its bytes are there, so a
/// length alone costs nothing. The caller bounds what is pending by taking out all frames before it appends more.
@usableFromInline
package struct FrameDecoder: Sendable {
    /// Received bytes. A ``ByteReader`` over it must be gone before the next `append`, or that copies the whole buffer.
    @usableFromInline package private(set) var buffer: [UInt8]
    /// The largest payload that is accepted. May be changed between two frames.
    @usableFromInline package var maximumBytes: Int
    /// The first byte not handed out.
    @usableFromInline var next: Int
    /// How much of a frame that was passed over is still to come, and is dropped when it does.
    package private(set) var skippedBytes = 0

    /// An empty buffer that has grown beyond this is given back rather than kept for the next frame.
    package static let retainedBytes = 131_072
    /// A buffer that a single frame has made longer than this is given back at once; see ``releaseLongBuffer()``.
    package static let longBytes = 1 << 20

    package init(maximumBytes: Int = FrameLimit.defaultMaximumBytes) {
        buffer = []
        self.maximumBytes = maximumBytes
        next = 0
    }

    /// Received, not yet handed out.
    @inlinable
    package var pendingBytes: Int { buffer.count - next }

    /// Takes received bytes. Ranges handed out before are void afterwards.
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

    /// Passes over the frame that ``nextFrame()`` has refused as too long. What follows it can be read again; the frame itself
    /// costs no memory, however long it is.
    ///
    /// - Parameter headBytes: how many of its first bytes are wanted; not more than ``maximumBytes``.
    /// - Returns: where they lie in ``buffer``, valid until the next `append`; `nil` if they have not all come yet, or if
    ///   the next frame is not too long.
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

    /// Takes the next whole frame.
    ///
    /// - Returns: where its payload lies in `buffer`, valid until the next `append`; `nil` if more bytes are needed.
    /// - Throws: for a length that no frame may have; it throws again on every later call.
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

    /// Takes back the frame that ``nextFrame()`` has just handed out: it is the next one again.
    package mutating func putBack(_ frame: Range<Int>) { next = frame.lowerBound - 4 }

    /// Gives the space of a long frame back as soon as the frame has been handed out and read. Ranges handed out before are
    /// void afterwards.
    ///
    /// For whoever takes frames of many megabytes now and then: ``append(_:)`` keeps the space as long as frames follow each
    /// other closely.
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
