import ConclaveCore

/// The complete records decoded from one chunk of a snapshot stream, in order.
package struct SnapshotBatch: Equatable, Sendable {
    /// One record of a snapshot. The paths and data of nodes stay in ``SnapshotBatch/bytes`` and are not copied.
    package enum Record: Equatable, Sendable {
        case session(SnapshotSession)
        case acl(SnapshotACL)
        /// A node, whose path and data ranges refer to ``SnapshotBatch/bytes``.
        case node(SnapshotNode)
    }

    /// The buffer that the nodes' ranges refer to. It may extend past the last record.
    package let bytes: [UInt8]
    /// The records in stream order: sessions, then access control lists, then nodes starting with the root.
    package let records: [Record]
}

/// Incrementally decodes the snapshot that follows a SNAP packet.
///
/// ```
/// int count | count × { long session, int timeout }
/// int count | count × { long key, vector<ACL> }
/// nodes, parents first; the root has the path ""
/// ustring "/" | ustring "BenWasHere"           what follows belongs to the packets behind the snapshot
/// ```
///
/// The stream has no length prefix, so even skipping it requires decoding it. The decoder buffers one incomplete
/// record, whose size is bounded, plus the bytes of the last ``append(_:)``. Each byte is scanned once and moved at
/// most twice.
package struct SnapshotStreamDecoder: Sendable {
    /// The string that Apache ZooKeeper requires at the end of the stream.
    package static let signature = Array("BenWasHere".utf8)
    /// The encoded size of a session's id and timeout.
    private static let sessionBytes = 12
    /// The minimum encoded size of an ACL entry: the permissions and two empty strings.
    private static let entryBytes = 12

    private enum Part: Equatable {
        case sessionCount
        case sessions(left: Int32)
        case aclCount
        /// The decoder is in the ACL table, with `left` lists to go. It has scanned `scanned` bytes of the current
        /// list, and `entries` entries of that list remain. `entries` is -1 until the list's count has been read.
        case acls(left: Int32, scanned: Int, entries: Int32)
        case root
        case nodes
        case signature
        case end
    }

    private var buffer: [UInt8] = []
    private var part = Part.sessionCount
    private let maximumFieldBytes: Int

    /// Creates a decoder that rejects any path, node data or access control list larger than `maximumFieldBytes`.
    package init(maximumFieldBytes: Int = Limits.entry.value) {
        self.maximumFieldBytes = maximumFieldBytes
    }

    /// Whether the whole snapshot has been decoded, including its final signature.
    package var isComplete: Bool { part == .end }

    /// Appends received bytes to the buffer.
    package mutating func append(_ bytes: Span<UInt8>) {
        // SAFETY: The pointer does not leave the closure.
        unsafe bytes.withUnsafeBufferPointer { unsafe buffer.append(contentsOf: $0) }
    }

    /// Consumes all complete records that have been received.
    ///
    /// - Returns: the records, or `nil` if there are none. ``isComplete`` tells whether more can follow.
    /// - Throws: if the bytes are not a valid snapshot. The decoder is unusable afterwards.
    package mutating func next() throws(DecodingError) -> SnapshotBatch? {
        var records: [SnapshotBatch.Record] = []
        var reader = ByteReader(buffer)
        var next = part
        var end = 0
        while next != .end, let following = try step(next, &reader, &records) {
            next = following
            // Keep a partly scanned ACL in the buffer, because it is decoded from its start once it is complete.
            if case .acls(_, let scanned, _) = next, scanned > 0 { continue }
            end = reader.offset
        }
        part = next
        guard end > 0 else { return nil }
        guard !records.isEmpty else {
            drop(end)
            return nil
        }
        let batch = SnapshotBatch(bytes: buffer, records: records)
        buffer = Array(buffer[end...])
        return batch
    }

    /// Removes and returns the bytes received after the snapshot. Call this only once ``isComplete`` is true.
    package mutating func takeRest() -> [UInt8] {
        defer { buffer = [] }
        return buffer
    }

    private mutating func drop(_ count: Int) {
        buffer.removeSubrange(0..<count)
    }
}

/// The decoding steps. Each step returns the decoder's next state, or `nil` if it needs more bytes.
extension SnapshotStreamDecoder {
    private func step(
        _ part: Part, _ reader: inout ByteReader, _ records: inout [SnapshotBatch.Record]
    ) throws(DecodingError) -> Part? {
        switch part {
        case .sessionCount:
            guard let count = try Self.count(&reader) else { return nil }
            return count == 0 ? .aclCount : .sessions(left: count)
        case .sessions(let left):
            guard reader.remaining >= Self.sessionBytes else { return nil }
            records.append(.session(try SnapshotCodec.readSession(from: &reader)))
            return left == 1 ? .aclCount : .sessions(left: left - 1)
        case .aclCount:
            guard let count = try Self.count(&reader) else { return nil }
            return count == 0 ? .root : .acls(left: count, scanned: 0, entries: -1)
        case .acls(let left, let scanned, let entries):
            return try acl(left, scanned, entries, &reader, &records)
        case .root, .nodes: return try node(isRoot: part == .root, &reader, &records)
        case .signature:
            guard reader.remaining >= 4 + Self.signature.count else { return nil }
            let text = try reader.readBuffer()
            guard text == Self.signature else { throw .invalid("signature of a snapshot") }
            return .end
        case .end: return nil
        }
    }

    private static func count(_ reader: inout ByteReader) throws(DecodingError) -> Int32? {
        guard reader.remaining >= 4 else { return nil }
        let count = try reader.readInt32()
        guard count >= -1 else { throw .badLength(count) }
        return max(0, count)
    }

    /// Continues scanning for the end of the next ACL, and decodes the ACL once it is complete.
    ///
    /// The scan position is saved, so that an ACL which arrives in small pieces is not rescanned from its start each
    /// time.
    private func acl(
        _ left: Int32, _ scanned: Int, _ entries: Int32, _ reader: inout ByteReader,
        _ records: inout [SnapshotBatch.Record]
    ) throws(DecodingError) -> Part? {
        let start = reader.offset
        var scan = reader
        try scan.skip(scanned)
        if entries < 0 {
            guard scan.remaining >= 12 else { return nil }
            try scan.skip(8)
            let count = max(0, try Self.count(&scan) ?? 0)
            guard Int(count) * Self.entryBytes <= maximumFieldBytes else { throw .badLength(count) }
            return count == 0
                ? try finish(left, &reader, &records) : .acls(left: left, scanned: scan.offset - start, entries: count)
        }
        guard scan.remaining >= Self.entryBytes else { return nil }
        try scan.skip(4)
        for _ in 0..<2 {
            guard scan.remaining >= 4 else { return nil }
            let length = try scan.readInt32()
            guard length >= 0, Int(length) <= maximumFieldBytes - (scan.offset - start) else {
                throw .badLength(length)
            }
            guard scan.remaining >= Int(length) else { return nil }
            try scan.skip(Int(length))
        }
        return entries == 1
            ? try finish(left, &reader, &records)
            : .acls(left: left, scanned: scan.offset - start, entries: entries - 1)
    }

    private func finish(
        _ left: Int32, _ reader: inout ByteReader, _ records: inout [SnapshotBatch.Record]
    ) throws(DecodingError) -> Part {
        records.append(.acl(try SnapshotCodec.readACLEntry(from: &reader)))
        return left == 1 ? .root : .acls(left: left - 1, scanned: 0, entries: -1)
    }

    private func node(
        isRoot: Bool, _ reader: inout ByteReader, _ records: inout [SnapshotBatch.Record]
    ) throws(DecodingError) -> Part? {
        guard let length = try SnapshotCodec.nodeByteCount(reader, maximumFieldBytes: maximumFieldBytes),
            length <= reader.remaining
        else { return nil }
        guard let node = try SnapshotCodec.readNode(from: &reader) else {
            guard !isRoot else { throw .invalid("snapshot without a root") }
            return .signature
        }
        guard node.path.isEmpty == isRoot, isRoot || reader.bytes[node.path.lowerBound] == UInt8(ascii: "/") else {
            throw .invalid("path in a snapshot")
        }
        records.append(.node(node))
        return .nodes
    }
}
