import ConclaveCore

extension LogFormat {
    /// No transaction is shorter than its header.
    static let minimumTransactionBytes = TransactionCodec.headerBytes
    /// The number of bytes that a disk writes atomically.
    static let sectorBytes = 512
    /// The most bytes that are written between two syncs. If data follows a bad entry at a greater distance, that entry
    /// must have been synced.
    static let maximumUnsyncedBytes = 4 << 20

    package static let header: [UInt8] = {
        var writer = ByteWriter(capacity: headerBytes)
        writeHeader(into: &writer)
        return writer.bytes
    }()
}

extension Transaction {
    /// Returns whether this is an error entry that reuses a zxid. `last` is the preceding transaction.
    ///
    /// Apache's server 3.9 logs a write that it cannot decode under the zxid that it assigned last, which belongs to
    /// the preceding transaction or to the start of the epoch. Such an entry changes nothing and is not part of the
    /// history.
    func isUnnumbered(behind last: Zxid?) -> Bool {
        guard case .error = change else { return false }
        return header.zxid == last || header.zxid.counter == 0
    }

    /// Returns whether this entry adds nothing to the history that ends with `last`, because it reuses a zxid or is a
    /// duplicate. Recovery has already verified that duplicates are identical (``RecentEntries``).
    func isNoPart(ofHistoryThrough last: Zxid?) -> Bool {
        if let last, header.zxid <= last { return true }
        return isUnnumbered(behind: last)
    }
}
