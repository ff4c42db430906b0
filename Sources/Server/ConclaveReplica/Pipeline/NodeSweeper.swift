import ConclaveCore
import ConclaveTree

/// Deletes empty containers and expired TTL nodes, in slices between the requests of clients.
///
/// A sweep begins once per check interval, and lasts until it has visited every candidate. Each slice waits until the
/// previous one is committed, so a client's write never queues behind more than one slice. A slice grows with the
/// number of transactions that clients have made since the previous one, so that it keeps up on slow disks too.
///
/// An operator's limit spreads the deletions evenly over time, however short the check interval is.
/// Source: ClientProtocol.md, section 11.3, and Apache ZooKeeper's `ContainerManager`.
struct NodeSweeper: Sendable {
    /// The least and the greatest number of deletions that a slice may make without an operator's limit.
    static let sliceDeletions = 128...2_048
    /// The greatest number of nodes that a slice looks at.
    static let sliceVisits = 4_096
    /// Under an operator's limit, a slice makes the deletions of a tenth of a second, and at least one.
    private static let slicesPerMinute = 600

    private let checkMilliseconds: Int64
    private let neverUsedMilliseconds: Int64
    private let deletesPerMinute: Int
    private var nextCheck: Instant
    /// The sweep in progress.
    private var scan: ExpiredNodeScan?
    /// The newest transaction that had been prepared when the previous slice ended.
    private var sliceEnd = Zxid(rawValue: .min)
    /// When the operator's limit allows the next slice.
    private var pausedUntil = Instant(nanoseconds: .min)

    init(_ options: ServerOptions, now: Instant) {
        checkMilliseconds = options.containerCheckMilliseconds
        neverUsedMilliseconds = options.containerNeverUsedMilliseconds
        deletesPerMinute = max(1, options.containerDeletesPerMinute)
        nextCheck = now.advanced(byMilliseconds: checkMilliseconds)
    }

    /// When the next slice is due, which may be in the past.
    /// - Parameter applied: the last transaction in the tree.
    func nextDeadline(applied: Zxid) -> Instant {
        guard scan != nil else { return max(nextCheck, pausedUntil) }
        return applied >= sliceEnd ? pausedUntil : .distantFuture
    }

    /// Prepares the deletions of one slice, if one is due.
    /// - Parameter prepared: called after each deletion that `preparer` has turned into a transaction.
    mutating func sweep(_ tree: DataTree, _ preparer: inout Preparer, now: Instant, prepared: (inout Preparer) -> Void)
    {
        guard now >= nextDeadline(applied: tree.lastProcessed) else { return }
        if self.scan == nil {
            (nextCheck, sliceEnd) = (now.advanced(byMilliseconds: checkMilliseconds), preparer.lastZxid)
        }
        var scan = self.scan ?? ExpiredNodeScan(of: tree, neverUsedMilliseconds: neverUsedMilliseconds)
        let limit = deletionLimit(transactionsOfOthers: Int(clamping: preparer.lastZxid.rawValue &- sliceEnd.rawValue))
        var (visits, deletions) = (0, 0)
        while !scan.isFinished, visits < Self.sliceVisits, deletions < limit {
            visits += 1
            guard let path = scan.step(in: tree, now: preparer.wall),
                preparer.deleteContainer(path, foundBy: scan, tree)
            else { continue }
            deletions += 1
            prepared(&preparer)
        }
        self.scan = scan.isFinished ? nil : scan
        sliceEnd = preparer.lastZxid
        pausedUntil = now.advanced(by: .seconds(60 * deletions) / deletesPerMinute)
    }

    private func deletionLimit(transactionsOfOthers: Int) -> Int {
        let wanted = min(max(transactionsOfOthers, Self.sliceDeletions.lowerBound), Self.sliceDeletions.upperBound)
        return min(wanted, max(1, deletesPerMinute / Self.slicesPerMinute))
    }
}
