import ConclaveCore
import ConclaveWire

/// Log entries of consecutive transactions, to be written as they stand.
package struct LogBatch: Sendable {
    private var writer = ByteWriter()
    package private(set) var count = 0
    /// `.zero` while empty.
    package private(set) var firstZxid = Zxid.zero
    /// `.zero` while empty.
    package private(set) var lastZxid = Zxid.zero
    /// Where the bytes of the last transaction stand in ``bytes``: what a leader proposes to its followers.
    package private(set) var lastTransaction = 0..<0
    /// The longest transaction in bytes.
    private var longest = 0
    /// The first transaction that did not follow the one before; the store refuses such a batch.
    private var firstGap: Zxid?
    /// Where epochs begin behind the first transaction.
    private(set) var joints: [EpochJoints.Joint] = []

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

    /// Empties the batch for the next turn.
    package mutating func removeAll(keepingCapacity: Bool = false) {
        var kept = ByteWriter()
        if keepingCapacity {
            swap(&kept, &writer)
            kept.bytes.removeAll(keepingCapacity: true)
        }
        self = LogBatch()
        writer = kept
    }

    /// - Throws: `.misuse` unless it goes on from the last transaction of the log without a gap, and could be read back.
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
            joints.append(.init(epoch: zxid.epoch, before: lastZxid))
        }
        lastZxid = zxid
        count += 1
    }
}
