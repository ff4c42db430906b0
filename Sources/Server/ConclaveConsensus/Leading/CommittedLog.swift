import ConclaveCore
import ConclaveStorage

/// The newest committed transactions, kept in memory to bring reconnecting learners up to date.
///
/// ```
/// floor | first … … … last
///       every transaction after the floor is here, without a gap
/// ```
///
/// Followers keep this log too, because any of them may lead next. It is bounded by count and by bytes, and evicting a
/// transaction raises the floor. A gap in the zxids also raises the floor, so the log is always contiguous.
package struct CommittedLog: Sendable {
    /// The zxid just before the first entry. It is part of the history, but its transaction is not held here.
    package private(set) var floor: Zxid
    /// The newest transaction of the history; the floor while the log is empty.
    package private(set) var last: Zxid
    package let countLimit: Int
    package let byteLimit: Int
    /// The total size of the stored transactions.
    package private(set) var byteCount = 0
    private var entries = RingBuffer<Proposal>()

    /// Creates an empty log that starts after `floor`, the newest transaction of the history.
    package init(after floor: Zxid, countLimit: Int, byteLimit: Int) {
        (self.floor, last) = (floor, floor)
        self.countLimit = max(1, countLimit)
        self.byteLimit = max(1, byteLimit)
    }

    package init(after floor: Zxid, options: EnsembleOptions) {
        self.init(after: floor, countLimit: options.commitLogLimit.count, byteLimit: options.commitLogLimit.bytes)
    }

    package var count: Int { entries.count }
    package var isEmpty: Bool { entries.isEmpty }

    /// The transaction at `offset`, counted from the oldest. The offset must be less than ``count``.
    package subscript(offset: Int) -> Proposal { entries[offset] }

    /// Appends the next transaction. A duplicate is ignored. A transaction after a gap empties the log and becomes its
    /// floor.
    package mutating func append(_ proposal: Proposal) {
        guard proposal.zxid > last else { return }
        guard last.isFollowed(by: proposal.zxid) else { return removeAll(after: proposal.zxid) }
        last = proposal.zxid
        entries.append(proposal)
        byteCount += proposal.byteCount
        while entries.count > countLimit || byteCount > byteLimit, let oldest = entries.popFirst() {
            byteCount -= oldest.byteCount
            floor = oldest.zxid
        }
    }

    /// Removes the transactions after `zxid`, because the history was truncated there.
    package mutating func truncate(to zxid: Zxid) {
        if zxid < floor {
            removeAll(after: zxid)
        } else {
            while let newest = entries.last, newest.zxid > zxid, let dropped = entries.popLast() {
                byteCount -= dropped.byteCount
            }
            last = entries.last?.zxid ?? floor
            // The history now ends at `zxid`. If the remaining entries end earlier, restart the log there.
            if last < zxid { removeAll(after: zxid) }
        }
    }

    /// Empties the log, because the history was replaced by one that ends at `zxid`.
    package mutating func removeAll(after zxid: Zxid) {
        entries.removeAll()
        byteCount = 0
        (floor, last) = (zxid, zxid)
    }

    /// Returns the offset of the first transaction after `zxid`; ``count`` if there is none. Cost: O(log n).
    package func offset(behind zxid: Zxid) -> Int {
        var low = 0
        var high = entries.count
        while low < high {
            let middle = (low + high) / 2
            if entries[middle].zxid <= zxid { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
