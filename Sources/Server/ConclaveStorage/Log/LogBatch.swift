import ConclaveCore

/// Consecutive transactions, encoded as log entries and ready to be written.
package struct LogBatch: Sendable {
    private var writer = ByteWriter()
    package private(set) var count = 0
    /// The zxid of the first transaction, or `.zero` if the batch is empty.
    package private(set) var firstZxid = Zxid.zero
    /// The zxid of the last transaction, or `.zero` if the batch is empty.
    package private(set) var lastZxid = Zxid.zero
    /// The range of the last transaction in ``bytes``, without framing. A leader proposes the same bytes to its
    /// followers.
    package private(set) var lastTransaction = 0..<0
    /// The longest transaction in bytes.
    private var longest = 0
    /// The first zxid that did not directly follow its predecessor. The store rejects a batch with such a gap.
    private var firstGap: Zxid?
    /// The epoch changes between transactions of this batch.
    private(set) var epochBoundaries: [EpochBoundaries.Boundary] = []

    package init() {}

    package init(_ proposals: [Proposal]) {
        writer = ByteWriter(capacity: proposals.reduce(0) { $0 + LogFormat.entryHeaderBytes + $1.byteCount + 1 })
        for proposal in proposals {
            append(encoded: proposal.buffer.span.extracting(proposal.range), zxid: proposal.zxid)
        }
    }

    package var isEmpty: Bool { count == 0 }
    package var bytes: [UInt8] { writer.bytes }
    package var byteCount: Int { writer.count }

    /// Adds a transaction, which must follow the last one.
    package mutating func append(_ transaction: Transaction) {
        let start = writer.count
        LogFormat.writeEntry(transaction, into: &writer)
        added(transaction.header.zxid, from: start)
    }

    /// Adds a transaction that is already encoded, as it came from a leader.
    package mutating func append(encoded: Span<UInt8>, zxid: Zxid) {
        let start = writer.count
        LogFormat.writeEntry(encoded, into: &writer)
        added(zxid, from: start)
    }

    /// Empties the batch so that it can be reused.
    package mutating func removeAll(keepingCapacity: Bool = false) {
        var kept = ByteWriter()
        if keepingCapacity {
            swap(&kept, &writer)
            kept.bytes.removeAll(keepingCapacity: true)
        }
        self = LogBatch()
        writer = kept
    }

    /// - Throws: `.misuse` if the batch does not follow `last`, has a gap, or has a transaction too large to be read
    ///   back.
    func check(after last: Zxid, maximumEntryBytes limit: Int) throws(StorageError) {
        guard !isEmpty else { return }
        guard last.isFollowed(by: firstZxid) else {
            throw StorageError(.misuse, "transaction \(firstZxid) does not follow \(last)")
        }
        if let firstGap { throw StorageError(.misuse, "a batch has a gap before transaction \(firstGap)") }
        guard longest <= limit else {
            throw StorageError(.misuse, "a transaction of \(longest) bytes, more than \(limit), could not be read back")
        }
    }

    private mutating func added(_ zxid: Zxid, from start: Int) {
        lastTransaction = (start + LogFormat.entryHeaderBytes)..<(writer.count - 1)
        longest = max(longest, lastTransaction.count)
        if count == 0 {
            firstZxid = zxid
        } else if firstGap == nil, !lastZxid.isFollowed(by: zxid) {
            firstGap = zxid
        } else if zxid.counter == 1, firstGap == nil {
            epochBoundaries.append(.init(epoch: zxid.epoch, before: lastZxid))
        }
        lastZxid = zxid
        count += 1
    }
}
