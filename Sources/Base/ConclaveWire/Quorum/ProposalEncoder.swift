import ConclaveCore

/// Encodes consecutive transactions into one buffer, which their ``Proposal``s then share.
///
/// A transaction is appended whole, or written as it is validated: `begin`, `add` for each change, then `end` or `discard`.
package struct ProposalEncoder: Sendable {
    /// A proposal keeps its whole buffer alive. So a buffer ends with the transaction that takes it past this size.
    package static let bufferBytes = 32 << 10

    private var writer = ByteWriter()
    private var entries: [(zxid: Zxid, end: Int)] = []
    /// Of the transaction that has begun.
    private var header = TransactionHeader(session: .none, cxid: 0, zxid: .zero, timeMilliseconds: 0)
    private var operation = OperationCode.error

    package init() {}

    package var isEmpty: Bool { entries.isEmpty }
    package var isFull: Bool { writer.count >= Self.bufferBytes }

    package mutating func append(_ transaction: Transaction) {
        TransactionCodec.encode(transaction, into: &writer)
        entries.append((transaction.header.zxid, writer.count))
    }

    /// - Parameter parts: of a multi; `nil` for a single change.
    package mutating func begin(_ header: TransactionHeader, parts: Int?) {
        self.header = header
        guard let parts else { return operation = .error }
        operation = .multi
        TransactionCodec.encode(header, type: .multi, into: &writer)
        writer.writeInt32(Int32(parts))
    }

    /// - Parameter bytes: what the record's data is a range of.
    package mutating func add(_ record: ChangeRecord, path: Span<UInt8>, _ bytes: Span<UInt8>, _ acl: [ACL]? = nil) {
        let start = open(record.operation, then: Span())
        record.encode(path: path, bytes, acl, into: &writer)
        if operation == .multi { writer.closeLength(at: start) }
    }

    /// The same for a setData, whose path and value stand in the request's bytes as they do in the record.
    package mutating func add(set: WriteRequest, version: Int32, _ bytes: Span<UInt8>) {
        let fields = (set.path.lowerBound - 4)..<(set.data?.upperBound ?? set.path.upperBound + 4)
        let start = open(.setData, then: bytes.extracting(fields))
        writer.writeInt32(version)
        if operation == .multi { writer.closeLength(at: start) }
    }

    /// Writes what stands before a record, and its first bytes.
    /// - Returns: where the record begins.
    @inline(__always)
    private mutating func open(_ type: OperationCode, then bytes: Span<UInt8>) -> Int {
        if operation == .multi {
            // When the reference replays a multi with a create2 in it, it silently leaves the node out (observed).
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

    /// Drops the transaction that has begun.
    package mutating func discard() { writer.truncate(to: entries.last?.end ?? 0) }

    /// Ends the buffer and appends its transactions to a queue. Cost: one allocation.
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
