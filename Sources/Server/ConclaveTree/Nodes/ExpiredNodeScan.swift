import ConclaveCore

/// One pass over a tree's childless container and TTL nodes, which finds the expired ones while the tree changes.
///
/// The pass walks each member list of the ``OwnerTable`` from its end. A removal moves only the list's last member, to
/// an earlier place, so the pass misses no node that stays in the list. It may visit a node twice. Its cost is linear
/// in the number of childless container and TTL nodes, plus the number of sessions that own nodes.
///
/// Source: ClientProtocol.md, section 11.3.
package struct ExpiredNodeScan: Sendable {
    /// The last transaction that was applied when the pass began.
    private let began: Zxid
    private let neverUsedMilliseconds: Int64
    private let ownerCount: Int
    /// The owner whose members are being visited, and how many of them are left.
    private var owner = 0
    private var remaining = Int.max

    /// - Parameter neverUsedMilliseconds: the age at which a container that never had a child expires, or 0 for never.
    package init(of tree: borrowing DataTree, neverUsedMilliseconds: Int64) {
        began = tree.lastProcessed
        ownerCount = tree.owners.slotCount
        self.neverUsedMilliseconds = neverUsedMilliseconds
    }

    package var isFinished: Bool { owner >= ownerCount }

    /// Visits one node or owner, and returns the node's path if the node has expired. Cost: O(1), plus the path.
    package mutating func step(in tree: borrowing DataTree, now: WallTime) -> NodePath? {
        remaining = min(remaining, tree.owners.expiringCount(owner))
        guard remaining > 0 else {
            (owner, remaining) = (owner + 1, .max)
            return nil
        }
        remaining -= 1
        let node = NodeIndex(rawValue: tree.owners.member(at: remaining, of: owner))
        return isExpired(tree.storedStat(of: node), tree.owners.kind(UInt32(owner)), now: now)
            ? tree.path(of: node) : nil
    }

    /// Whether this pass may delete a childless node.
    ///
    /// A node that was created or lost a child after the pass began is left to the next pass. A container is therefore
    /// deleted at most once per pass, however long the pass takes, and a client that keeps using it rarely misses it.
    package func isExpired(_ stat: StoredStat, _ kind: NodeOwner, now: WallTime) -> Bool {
        guard stat.pzxid <= began else { return false }
        return switch kind {
        case .container:
            stat.childCreates > 0
                || (neverUsedMilliseconds > 0 && Self.isOlder(stat.mtime, than: neverUsedMilliseconds, now))
        case .timeToLive(let milliseconds): Self.isOlder(stat.mtime, than: milliseconds, now)
        case .persistent, .ephemeral: false
        }
    }

    private static func isOlder(_ time: Int64, than milliseconds: Int64, _ now: WallTime) -> Bool {
        let (age, overflow) = now.milliseconds.subtractingReportingOverflow(time)
        return overflow ? now.milliseconds > time : age > milliseconds
    }
}
