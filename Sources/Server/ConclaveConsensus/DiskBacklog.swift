import ConclaveCore
import ConclaveStorage

/// Tracks the transactions that a server has queued for its log and that the disk has not synced yet.
///
/// A disk can stall indefinitely. The backlog tells how much memory the stall costs and how long it has lasted.
package struct DiskBacklog: Sendable {
    private struct Entry: Sendable {
        let zxid: Zxid
        let bytes: Int
        let ordered: Instant
    }

    private var entries = RingBuffer<Entry>()
    /// The approximate memory use of all unsynced transactions.
    package private(set) var bytes = 0

    package init() {}

    /// When the oldest unsynced transaction was queued; `nil` if the backlog is empty.
    package var waitsSince: Instant? { entries.first?.ordered }

    package mutating func append(_ proposal: Proposal, now: Instant) {
        let entry = Entry(zxid: proposal.zxid, bytes: Self.memoryBytes(of: proposal), ordered: now)
        entries.append(entry)
        bytes += entry.bytes
    }

    /// Removes the transactions up to `zxid`, which the disk has synced.
    package mutating func synced(through zxid: Zxid) {
        while let entry = entries.popFirst(where: { $0.zxid <= zxid }) { bytes -= entry.bytes }
    }

    /// Estimates the memory of a waiting transaction, including its entries in the queues of the machine and of
    /// storage.
    package static func memoryBytes(of proposal: Proposal) -> Int { 2 * proposal.byteCount + overheadBytes }

    package static let overheadBytes = 1_024
}
