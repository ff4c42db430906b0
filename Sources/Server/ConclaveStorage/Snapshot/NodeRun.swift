import ConclaveCore

/// Decodes the snapshot nodes that are completely contained in a buffer.
///
/// Startup spends most of its time in this loop. It is separate from ``SnapshotReader`` and not generic over the disk,
/// so that the compiler can optimise it well.
enum NodeRun {
    /// Why a run ended.
    enum End {
        /// The terminator after the last node has been read.
        case allRead
        /// The next node is incomplete. At least this many bytes, counted from its start, are needed.
        case needs(Int)
        /// The target rejected the next node, because it has no parent or is a duplicate.
        case unplaced(path: Range<Int>)
        case malformed(DecodingError)
        /// `limitBytes` bytes have been read.
        case limit
    }

    /// - Parameters:
    ///   - start: where in the buffer the first node begins.
    ///   - limitBytes: the run ends once it has consumed this many bytes.
    static func read(
        _ buffer: [UInt8], from start: Int, limitBytes: Int, maximumFieldBytes: Int,
        into target: inout some RecoveryTarget
    ) -> (bytes: Int, nodes: Int, end: End) {
        let span = buffer.span
        var reader = ByteReader(buffer, in: start..<buffer.count)
        var nodes = 0
        while reader.offset - start < limitBytes {
            let place = reader.offset
            do throws(DecodingError) {
                guard let length = try SnapshotCodec.nodeByteCount(reader, maximumFieldBytes: maximumFieldBytes) else {
                    return (place - start, nodes, .needs(reader.remaining + 1))
                }
                guard length <= reader.remaining else { return (place - start, nodes, .needs(length)) }
                guard let node = try SnapshotCodec.readNode(from: &reader) else {
                    return (place - start + length, nodes, .allRead)
                }
                let data: Span<UInt8>? = if let range = node.data { span.extracting(range) } else { nil }
                let isPlaced = target.node(
                    path: span.extracting(node.path), data: data, aclKey: node.aclKey, stat: node.stat)
                guard isPlaced else { return (place - start, nodes, .unplaced(path: node.path)) }
                nodes += 1
            } catch {
                return (place - start, nodes, .malformed(error))
            }
        }
        return (reader.offset - start, nodes, .limit)
    }
}
