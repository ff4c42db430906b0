import ConclaveCore

/// Remembers the most recently replayed log entries in order to recognise duplicates.
///
/// Apache's server 3.8 can log a range of transactions twice when it catches up under load (ZOOKEEPER-4643), and it
/// accepts such a log at startup. The range consists of transactions that it had not yet flushed, which are far fewer
/// than `capacity`.
struct RecentEntries {
    private static let capacity = 100_000

    private var entries: [(zxid: Zxid, checksum: UInt32)] = []

    /// Remembers an entry. Entries must be appended in zxid order.
    mutating func append(_ zxid: Zxid, checksum: UInt32) {
        if entries.count == 2 * Self.capacity { entries.removeFirst(Self.capacity) }
        entries.append((zxid, checksum))
    }

    func contains(_ zxid: Zxid, checksum: UInt32) -> Bool {
        guard let last = entries.last, zxid <= last.zxid else { return false }
        var (low, high) = (0, entries.count)
        while low < high {
            let middle = (low + high) / 2
            if entries[middle].zxid < zxid { low = middle + 1 } else { high = middle }
        }
        return entries[low].zxid == zxid && entries[low].checksum == checksum
    }
}
