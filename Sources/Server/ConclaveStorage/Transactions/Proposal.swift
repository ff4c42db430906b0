import ConclaveCore
import ConclaveWire

/// An encoded transaction, in the form that is logged, proposed and applied: a header, a record and an optional digest.
///
/// The bytes are encoded once and shared by the log, the tree and all followers, including those that catch up later.
/// They are always well-formed.
package struct Proposal: Equatable, Sendable {
    package let zxid: Zxid
    /// The buffer that contains this transaction. It may hold other transactions too; see ``ProposalEncoder`` and
    /// ``QuorumPacketDecoder``.
    package let buffer: [UInt8]
    /// The range of this transaction within `buffer`.
    package let range: Range<Int>

    package init(_ zxid: Zxid, at range: Range<Int>, of buffer: [UInt8]) {
        self.zxid = zxid
        self.range = range
        self.buffer = buffer
    }

    package init(_ transaction: Transaction) {
        var writer = ByteWriter(capacity: TransactionCodec.usualBytes(transaction.change))
        TransactionCodec.encode(transaction, into: &writer)
        self.init(transaction.header.zxid, at: 0..<writer.count, of: writer.bytes)
    }

    package init(body: [UInt8]?) throws(DecodingError) { try self.init(sharing: body.map(SharedBytes.init)) }

    /// Validates the payload of a PROPOSAL or INFORM packet, and wraps it without copying.
    package init(sharing body: SharedBytes?) throws(DecodingError) {
        guard let body else { throw .null("proposal") }
        var reader = body.reader
        let (header, operation) = try TransactionCodec.decodeHeader(&reader)
        self.init(header.zxid, at: body.range, of: body.buffer)
        if changesSession {
            _ = try TransactionCodec.decodeChange(operation, from: &reader)
        } else {
            try ChangeRecord.forEach(in: operation, &reader) { _, _ in }
        }
        if !reader.isAtEnd { _ = try TransactionCodec.decodeDigest(from: &reader) }
    }

    package var header: TransactionHeader {
        TransactionHeader(
            session: SessionID(rawValue: field(at: 0)), cxid: field(at: 8), zxid: zxid, timeMilliseconds: field(at: 20))
    }

    package var operation: OperationCode { OperationCode(rawValue: field(at: 28)) }
    package var byteCount: Int { range.count }
    /// A copy of the encoded transaction, in the format of ``TransactionCodec``.
    package var body: [UInt8] { Array(buffer[range]) }
    /// Whether this transaction creates or closes a session. All other transactions consist of ``ChangeRecord``s.
    package var changesSession: Bool { operation == .createSession || operation == .closeSession }

    /// The decoded transaction. Each access decodes it again and copies every path and value.
    package var transaction: Transaction {
        var reader = ByteReader(buffer, in: range)
        do { return try TransactionCodec.decode(&reader) } catch { malformed(error) }
    }

    /// Whether this is a multi in which an operation failed, so that none of its operations is applied.
    package var isFailedMulti: Bool {
        guard operation == .multi else { return false }
        var reader = records
        do {
            for _ in 0..<(try reader.readCount(minimumElementBytes: 8)) {
                if try reader.readInt32() == OperationCode.error.rawValue { return true }
                _ = try reader.readRange()
            }
        } catch { malformed(error) }
        return false
    }

    /// Calls `body` for each change record, whose ranges refer to ``buffer``. This must not be called if
    /// ``changesSession`` is true.
    /// - Returns: the tree digest that follows the records, if any.
    @discardableResult
    package func forEachRecord(_ body: (ChangeRecord, [ACL]?) -> Void) -> TreeDigest? {
        var reader = records
        do {
            try ChangeRecord.forEach(in: operation, &reader, body)
            return reader.isAtEnd ? nil : try TransactionCodec.decodeDigest(from: &reader)
        } catch { malformed(error) }
    }

    package static func == (one: Proposal, other: Proposal) -> Bool {
        one.buffer[one.range] == other.buffer[other.range]
    }

    @inline(__always)
    private func field<Number: FixedWidthInteger & BitwiseCopyable>(at offset: Int) -> Number {
        // SAFETY: Every proposal begins with a complete header, and callers pass only the offsets of header fields.
        Number(
            bigEndian: unsafe buffer.span.bytes.unsafeLoadUnaligned(
                fromUncheckedByteOffset: range.lowerBound &+ offset, as: Number.self))
    }

    package var records: ByteReader {
        ByteReader(buffer, in: (range.lowerBound + TransactionCodec.headerBytes)..<range.upperBound)
    }

    private func malformed(_ error: DecodingError) -> Never {
        preconditionFailure("transaction \(zxid) was encoded or checked here, and cannot be read: \(error)")
    }
}
