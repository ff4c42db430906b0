import ConclaveCore

/// Counts the revisions that a subscriber has missed, by comparing the `Stat` of successive reads.
///
/// A node's version grows by one with each write, so the gap between two reads is exact. A recreated node starts at
/// version 0 with a new `czxid`, and writes to the old node after the last read are unknown. A restored or rebuilt
/// ensemble may reuse zxids, which the timestamps reveal.
package struct RevisionTracker: Sendable {
    /// How a read of the node compares with the previous read.
    package enum Comparison: Hashable, Sendable {
        /// The node still holds the same revision.
        case unchanged
        /// The node holds a new revision, and `skipped` revisions in between were never read.
        case new(skipped: Int, recreated: Bool)
    }

    private var last: Stat?

    package init() {}

    /// Records the `Stat` of a new read, and compares it with the previous one.
    package mutating func observe(_ stat: Stat) -> Comparison {
        defer { last = stat }
        guard let last else { return .new(skipped: 0, recreated: false) }
        let isRewritten = last.mzxid == stat.mzxid && last.mtime != stat.mtime
        guard last.czxid == stat.czxid, last.ctime == stat.ctime, !isRewritten else {
            return .new(skipped: Int(UInt32(bitPattern: stat.version)), recreated: true)
        }
        guard last.mzxid != stat.mzxid else { return .unchanged }
        // The version is a 32-bit counter that wraps, so the subtraction wraps too. After a restore the difference can
        // be negative.
        return .new(skipped: max(0, Int(stat.version &- last.version) - 1), recreated: false)
    }
}
