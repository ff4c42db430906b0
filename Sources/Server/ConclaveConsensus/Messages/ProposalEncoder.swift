import ConclaveCore
import ConclaveStorage
import ConclaveWire

/// Encodes consecutive transactions into one buffer, which their ``Proposal``s then share.
///
/// Either pass a complete transaction to `append`, or build it during validation: call `begin`, then `add` for each
/// change, then `end` or `discard`.
package struct ProposalEncoder: Sendable {
    /// A buffer counts as full once it reaches this size. The size is limited because each proposal keeps its whole
    /// buffer alive.
    package static let bufferBytes = 32 << 10

    private var writer = ByteWriter()
    private var entries: [(zxid: Zxid, end: Int)] = []
    /// The header of the transaction that is being built.
    private var header = TransactionHeader(session: .none, cxid: 0, zxid: .zero, timeMilliseconds: 0)
    private var operation = OperationCode.error

    package init() {}

    package var isEmpty: Bool { entries.isEmpty }
    package var isFull: Bool { writer.count >= Self.bufferBytes }

    package mutating func append(_ transaction: Transaction) {
        TransactionCodec.encode(transaction, into: &writer)
        entries.append((transaction.header.zxid, writer.count))
    }

    /// Starts a transaction. `parts` is the number of operations in a multi, or `nil` for a single change.
    package mutating func begin(_ header: TransactionHeader, parts: Int?) {
        self.header = header
        guard let parts else { return operation = .error }
        operation = .multi
        TransactionCodec.encode(header, type: .multi, into: &writer)
        writer.writeInt32(Int32(parts))
    }

    /// Adds a change to the current transaction. The record's data range refers to `bytes`.
    package mutating func add(_ record: ChangeRecord, path: Span<UInt8>, _ bytes: Span<UInt8>, _ acl: [ACL]? = nil) {
        let start = open(record.operation, then: Span())
        record.encode(path: path, bytes, acl, into: &writer)
        if operation == .multi { writer.closeLength(at: start) }
    }

    /// Adds a setData change by copying its path and data straight from the request's bytes, which have the same layout
    /// as the record.
    package mutating func add(set: WriteRequest, version: Int32, _ bytes: Span<UInt8>) {
        let fields = (set.path.lowerBound - 4)..<(set.data?.upperBound ?? set.path.upperBound + 4)
        let start = open(.setData, then: bytes.extracting(fields))
        writer.writeInt32(version)
        if operation == .multi { writer.closeLength(at: start) }
    }

    /// Writes the header that precedes a record, followed by `bytes` as the start of that record.
    /// - Returns: the offset at which the record begins.
    @inline(__always)
    private mutating func open(_ type: OperationCode, then bytes: Span<UInt8>) -> Int {
        if operation == .multi {
            // Store create2 as create. Apache ZooKeeper was observed to drop the node silently when it replays a multi
            // that contains a create2.
            writer.writeWords(((type == .create2 ? .create : type).rawValue.word, UInt32(0)), then: bytes)
        } else {
            operation = type
            TransactionCodec.encode(header, type: type, then: bytes, into: &writer)
        }
        return writer.count - bytes.count
    }

    package mutating func end(digest: TreeDigest?) {
        if let digest { TransactionCodec.encode(digest, into: &writer) }
        entries.append((header.zxid, writer.count))
    }

    /// Discards the transaction that is being built.
    package mutating func discard() { writer.truncate(to: entries.last?.end ?? 0) }

    /// Appends the finished transactions to `proposals`, and starts a new buffer. Cost: one allocation.
    package mutating func seal(into proposals: inout RingBuffer<Proposal>) {
        guard !isEmpty else { return }
        var sealed = ByteWriter()
        if writer.count > 4 * Self.bufferBytes {
            swap(&sealed, &writer)
        } else {
            sealed.writeRaw(writer.bytes)
            writer.bytes.removeAll(keepingCapacity: true)
        }
        var start = 0
        for entry in entries {
            proposals.append(Proposal(entry.zxid, at: start..<entry.end, of: sealed.bytes))
            start = entry.end
        }
        entries.removeAll(keepingCapacity: true)
    }
}

extension Proposal {
    /// Appends a PROPOSAL or INFORM packet that carries this transaction.
    package func encode(as kind: QuorumPacket.Kind, into writer: inout ByteWriter) {
        writer.writeWords(
            (kind.rawValue.word, zxid.rawValue.upperWord, zxid.rawValue.lowerWord, Int32(byteCount).word),
            then: buffer.span.extracting(range))
        writer.writeInt32(-1)
    }
}
