import ConclaveCore
import ConclaveWire

/// What a server has ordered to be logged and its disk has not synced yet, in any role.
///
/// A disk may stall for as long as it likes: this says how much memory that takes, and since when it lasts.
package struct DiskBacklog: Sendable {
    private struct Entry: Sendable {
        let zxid: Zxid
        let bytes: Int
        let ordered: Instant
    }

    private var entries = RingBuffer<Entry>()
    /// What all of it takes in memory, about.
    package private(set) var bytes = 0

    package init() {}

    /// Since when the oldest transaction waits for the disk; `nil` if none does.
    package var waitsSince: Instant? { entries.first?.ordered }

    package mutating func append(_ proposal: Proposal, now: Instant) {
        let entry = Entry(zxid: proposal.zxid, bytes: Self.memoryBytes(of: proposal), ordered: now)
        entries.append(entry)
        bytes += entry.bytes
    }

    /// Everything up to a transaction has been synced.
    package mutating func synced(through zxid: Zxid) {
        while let entry = entries.popFirst(where: { $0.zxid <= zxid }) { bytes -= entry.bytes }
    }

    /// What a transaction takes while it waits: its bytes, its parts, and its places in the queues of machine and storage.
    package static func memoryBytes(of proposal: Proposal) -> Int { 2 * proposal.byteCount + overheadBytes }

    package static let overheadBytes = 1_024
}
