import ConclaveCore
import ConclaveStorage
import ConclaveWire

/// Splits the byte stream of a connection between servers into packets.
///
/// ```
/// buffer   | handed out already | whole packet | packet, its end not yet th…
///                                ^ start                   ^ start + wanted
/// ```
///
/// Packets have no length prefix, so the decoder finds the end of a packet by scanning its length fields. If the packet
/// is incomplete, `wanted` records how many bytes the scan needs to make progress, so a packet that arrives in many
/// pieces is not rescanned for each piece. No memory is reserved before the bytes arrive.
///
/// A payload shares the decoder's buffer and should be released before the next `append`. Transactions are kept for
/// longer, so each run of consecutive transactions is copied into a separate buffer that they share.
///
/// A raw snapshot can follow a packet on the same stream. ``takeRest()`` returns the bytes received after the last
/// packet for that purpose.
package struct QuorumPacketDecoder: Sendable {
    /// The maximum size of a packet's data. The same limit applies separately to its identities.
    package let maximumBytes: Int
    private var buffer: [UInt8] = []
    private var start = 0
    /// The number of bytes from `start` that must be buffered before scanning the packet again can make progress.
    private var wanted = QuorumPacket.minimumBytes
    /// The position at which to resume scanning the identities of the incomplete packet at `start`.
    private var scanPosition: (offset: Int, textsLeft: Int)?
    /// The copy of the current run of transaction packets, and the number of its bytes already consumed.
    private var run: (bytes: [UInt8], taken: Int) = ([], 0)
    /// A cache of the last request's identities, both encoded and decoded. Consecutive requests often come from the
    /// same client.
    private var cached: (bytes: [UInt8], identities: [Identity]) = ([], [])

    /// Identity lists with a larger encoded size than this are not cached.
    private static let cachedBytesLimit = 1_024

    /// Creates a decoder that rejects packets whose data exceeds `maximumBytes`.
    package init(maximumBytes: Int = Limits.packet.value) { self.maximumBytes = maximumBytes }

    /// The number of bytes received but not yet returned in a packet.
    package var pendingBytes: Int { buffer.count - start }

    package mutating func append(_ bytes: Span<UInt8>) {
        compact()
        // SAFETY: The pointer does not leave the closure.
        unsafe bytes.withUnsafeBufferPointer { unsafe buffer.append(contentsOf: $0) }
    }

    /// Consumes the next complete packet, or returns `nil` if more bytes are needed.
    ///
    /// - Throws: if the bytes are not a valid packet. Every later call then throws again.
    package mutating func next() throws(QuorumPacketError) -> QuorumPacket? {
        guard pendingBytes >= wanted, let layout = try layout() else { return nil }
        var packet = QuorumPacket(layout.kind, zxid: layout.zxid)
        if layout.hasIdentities { packet.identities = identities(in: layout.identities) }
        if let data = layout.data {
            packet.payload =
                layout.kind == .proposal || layout.kind == .inform
                ? transaction(at: data, of: layout) : SharedBytes(restOf: ByteReader(buffer, in: data))
        }
        start = layout.identities.upperBound
        wanted = QuorumPacket.minimumBytes
        scanPosition = nil
        return packet
    }

    /// Removes and returns all bytes after the last decoded packet, for when a raw snapshot follows. Bytes that are
    /// appended later are decoded as packets again.
    package mutating func takeRest() -> [UInt8] {
        defer {
            buffer = []
            start = 0
            wanted = QuorumPacket.minimumBytes
            scanPosition = nil
            run = ([], 0)
        }
        return start == 0 ? buffer : Array(buffer[start...])
    }

    /// The positions of a complete packet's fields within the buffer.
    private struct Layout {
        let kind: QuorumPacket.Kind
        let zxid: Zxid
        let data: Range<Int>?
        let hasIdentities: Bool
        /// The range of the identity list, from its count to the end of the packet.
        let identities: Range<Int>
    }

    /// Scans the packet at `start`. If the packet is incomplete, this raises `wanted` and returns `nil`.
    private mutating func layout() throws(QuorumPacketError) -> Layout? {
        var position = start
        guard let kindNumber = int32(at: &position) else { return nil }
        guard let kind = QuorumPacket.Kind(rawValue: kindNumber) else { throw .unknownKind(kindNumber) }
        guard let upper = int32(at: &position), let lower = int32(at: &position) else { return nil }
        let zxid = Zxid(epoch: UInt32(bitPattern: upper), counter: UInt32(bitPattern: lower))
        guard let length = int32(at: &position) else { return nil }
        guard length >= -1, Int(length) <= maximumBytes else { throw .badLength(length) }
        var data: Range<Int>?
        if length >= 0 {
            data = position..<(position + Int(length))
            position += Int(length)
        }
        let identities = position
        guard let count = int32(at: &position) else { return nil }
        // Each identity has two length-prefixed strings, so it takes at least 8 bytes.
        guard count >= -1, 8 * Int(count) <= maximumBytes else { throw .badIdentities }
        var textsLeft = 2 * max(0, Int(count))
        if let scanPosition { (position, textsLeft) = (start + scanPosition.offset, scanPosition.textsLeft) }
        while textsLeft > 0 {
            scanPosition = (position - start, textsLeft)
            guard let length = int32(at: &position) else { return nil }
            guard length >= -1, Int(length) <= maximumBytes - (position - identities) else { throw .badIdentities }
            position += max(0, Int(length))
            textsLeft -= 1
        }
        guard position <= buffer.count else {
            wanted = position - start
            return nil
        }
        return Layout(
            kind: kind, zxid: zxid, data: data, hasIdentities: count >= 0, identities: identities..<position)
    }

    /// Reads an integer and advances `position`. If its bytes have not arrived, this raises `wanted` and returns `nil`.
    @inline(__always)
    private mutating func int32(at position: inout Int) -> Int32? {
        guard position + 4 <= buffer.count else {
            wanted = position + 4 - start
            return nil
        }
        defer { position += 4 }
        // SAFETY: The guard above keeps the four bytes inside the array.
        return Int32(bigEndian: unsafe buffer.span.bytes.unsafeLoadUnaligned(fromByteOffset: position, as: Int32.self))
    }

    /// Returns the payload of the transaction packet at `start`, as a slice of a buffer that is copied once for the
    /// whole run of such packets.
    private mutating func transaction(at data: Range<Int>, of layout: Layout) -> SharedBytes {
        guard !layout.hasIdentities else { return SharedBytes(Array(buffer[data])) }
        if run.bytes.isEmpty {
            // Copy explicitly, because `Array(slice)` can share the decoder's buffer and keep all its spare capacity
            // alive.
            var copy = ByteWriter()
            copy.writeSpan(buffer.span.extracting(start..<endOfRun(layout)))
            run.bytes = copy.bytes
        }
        let (bytes, shift) = (run.bytes, run.taken - start)
        run.taken += layout.identities.upperBound - start
        if run.taken == bytes.count { run = ([], 0) }
        return SharedBytes(restOf: ByteReader(bytes, in: data.lowerBound + shift..<data.upperBound + shift))
    }

    /// Returns the end offset of the run that starts with `first`: consecutive complete packets of the same kind, with
    /// data and without identities.
    private func endOfRun(_ first: Layout) -> Int {
        var end = first.identities.upperBound
        var reader = ByteReader(buffer, in: end..<max(end, min(buffer.count, start + ProposalEncoder.bufferBytes)))
        // An incomplete or invalid packet ends the run. Any error is reported later, when that packet is decoded.
        while (try? reader.readInt32()) == first.kind.rawValue, (try? reader.skip(8)) != nil,
            (try? reader.readRange()) != nil, (try? reader.readInt32()) == -1
        {
            end = reader.offset
        }
        return end
    }

    /// Decodes the identity list that `layout()` has scanned. Null strings are treated as empty.
    ///
    /// Invalid UTF-8 is replaced instead of rejected, as it is in the ACLs that the identities are compared with. One
    /// client's odd identity must not break a learner's connection to the leader.
    private mutating func identities(in range: Range<Int>) -> [Identity] {
        if buffer.span.extracting(range).hasSameBytes(as: cached.bytes.span) { return cached.identities }
        var reader = ByteReader(buffer, in: range.lowerBound + 4..<range.upperBound)
        var identities: [Identity] = []
        // `layout()` has validated the lengths, so these reads fail only at the end of the list.
        while let scheme = try? reader.readRange() ?? 0..<0, let id = try? reader.readRange() ?? 0..<0 {
            identities.append(
                Identity(
                    scheme: String(decoding: buffer[scheme], as: UTF8.self),
                    id: String(decoding: buffer[id], as: UTF8.self)))
        }
        if range.count <= Self.cachedBytesLimit { cached = (Array(buffer[range]), identities) }
        return identities
    }

    /// Discards consumed bytes, but only if they are at least as many as the bytes that must be moved. This keeps the
    /// total cost linear.
    private mutating func compact() {
        guard start > 0 else { return }
        if start == buffer.count {
            if buffer.capacity > FrameDecoder.retainedBytes {
                buffer = []
            } else {
                buffer.removeAll(keepingCapacity: true)
            }
        } else if start >= buffer.count - start {
            buffer.removeSubrange(0..<start)
        } else {
            return
        }
        start = 0
    }
}

/// The reason why received bytes are not a valid packet. The connection cannot recover and must be closed.
package enum QuorumPacketError: Error, Equatable, Sendable {
    case unknownKind(Int32)
    /// The length of the data is negative or above the decoder's limit.
    case badLength(Int32)
    /// The identity list has an invalid count or length, or exceeds the size limit.
    case badIdentities
}

extension QuorumPacketError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .unknownKind(let number): "\(number) is not a known quorum packet type"
        case .badLength(let length): "a quorum packet of \(length) bytes is not accepted"
        case .badIdentities: "the identities of a quorum packet cannot be read"
        }
    }
}
