import ConclaveCore

/// Records when the predecessor of each ephemeral sequential node was deleted. For a lock holder, that is when the lock
/// was granted, which its stat does not show.
///
/// The times are only for display and are not part of snapshots or digests. There is at most one entry for each
/// ephemeral node.
package struct DepartureTimes: Sendable {
    /// The maximum number of unrelated nodes, such as a lock-delay marker, that are skipped between two contenders.
    private static let gapLimit = 4
    private static let digitCount = 10

    private var times: [UInt32: Int64] = [:]
    /// The tree was loaded at this zxid, so earlier deletions are unknown.
    private let knownAfter: Zxid

    init(knownAfter: Zxid = .zero) { self.knownAfter = knownAfter }

    /// Returns when the node's predecessor was deleted, in milliseconds since 1970 by the leader's clock. The result is
    /// 0 if no predecessor was deleted, and `nil` if that is unknown.
    package func time(before node: NodeIndex, in tree: borrowing DataTree) -> Int64? {
        times[node.rawValue] ?? (tree.stat(of: node).czxid > knownAfter ? 0 : nil)
    }

    /// Writes the count and the entries that `ListingHint.departures` asks for.
    ///
    /// - Returns: the number of children that were visited.
    package func write(
        oldest limit: Int, childrenOf node: NodeIndex, in tree: borrowing DataTree, into writer: inout ByteWriter
    ) -> Int {
        var (child, visited) = (tree.firstChild(of: node.rawValue), 0)
        var entries: [[UInt8]] = []
        while child != NodeRecord.none, visited < limit {
            if let time = time(before: NodeIndex(rawValue: child), in: tree) {
                entries.append(tree.nameSlice(of: child) + Array("/\(time)".utf8))
            }
            (child, visited) = (tree.nodes[child].next, visited + 1)
        }
        writer.writeInt32(Int32(truncatingIfNeeded: entries.count))
        for entry in entries { writer.writeBuffer(entry[...]) }
        return visited
    }

    mutating func deleted(_ slot: UInt32, before successor: UInt32?, at milliseconds: Int64) {
        if !times.isEmpty { times[slot] = nil }
        if let successor { times[successor] = milliseconds }
    }

    /// Returns the sibling with the next higher sequence number. That is normally the next child in creation order, but
    /// it is the oldest child if this node was created with an earlier node's number.
    static func successor(of slot: UInt32, in tree: borrowing DataTree) -> UInt32? {
        let (oldest, next) = (tree.firstChild(of: tree.nodes[slot].parent), tree.nodes[slot].next)
        guard oldest != slot || next != NodeRecord.none, let own = number(of: slot, in: tree) else { return nil }
        return first(from: oldest, above: own, in: tree) ?? first(from: next, above: own, in: tree)
    }

    private static func first(from start: UInt32, above own: Int, in tree: borrowing DataTree) -> UInt32? {
        var slot = start
        for _ in 0...gapLimit where slot != NodeRecord.none {
            if let number = number(of: slot, in: tree) { return number > own ? slot : nil }
            slot = tree.nodes[slot].next
        }
        return nil
    }

    private static func number(of slot: UInt32, in tree: borrowing DataTree) -> Int? {
        guard case .ephemeral = tree.owners.kind(tree.nodes[slot].owner) else { return nil }
        let digits = tree.nameSlice(of: slot).suffix(digitCount)
        guard digits.count == digitCount, digits.allSatisfy({ $0 &- UInt8(ascii: "0") < 10 }) else { return nil }
        return digits.reduce(0) { $0 * 10 + Int($1 - UInt8(ascii: "0")) }
    }
}
