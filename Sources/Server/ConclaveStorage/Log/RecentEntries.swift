import ConclaveCore

/// The newest entries of a history that is read, such that one that stands there again is known.
///
/// Apache's server 3.8 that catches up under load can log a range of transactions twice (ZOOKEEPER-4643), and starts with such a
/// log. What it has not yet flushed then is far less than what is remembered here.
struct RecentEntries {
    private static let capacity = 100_000

    private var entries: [(zxid: Zxid, checksum: UInt32)] = []

    /// Transactions have to be told in their order.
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
