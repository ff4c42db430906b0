import ConclaveCore
import ConclaveWire

extension LogFormat {
    /// No transaction is shorter than its header.
    static let minimumTransactionBytes = TransactionCodec.headerBytes
    /// What a disk writes at once, or not at all.
    static let sectorBytes = 512
    /// The most that is ever written between two syncs. Whatever stands further behind a damaged entry was written after a
    /// sync of that entry.
    static let maximumUnsyncedBytes = 4 << 20

    package static let header: [UInt8] = {
        var writer = ByteWriter(capacity: headerBytes)
        writeHeader(into: &writer)
        return writer.bytes
    }()
}

extension Transaction {
    /// Whether an entry stands under a number that is not its own, behind the transaction that ends the history so far.
    ///
    /// Apache's server 3.9 logs a write that it could not decode under the number that it gave out last: that of the
    /// transaction before, or of the begin of its epoch. Such an entry changes nothing and is no part of the history.
    func isUnnumbered(behind last: Zxid?) -> Bool {
        guard case .error = change else { return false }
        return header.zxid == last || header.zxid.counter == 0
    }

    /// Whether an entry adds nothing to the history so far: it has no number of its own, or stands there once more, which was
    /// found to be the same when the store was opened (``RecentEntries``).
    func isNoPart(ofHistoryThrough last: Zxid?) -> Bool {
        if let last, header.zxid <= last { return true }
        return isUnnumbered(behind: last)
    }
}
