import ConclaveCore

/// When the predecessor of an ephemeral sequential node was deleted. For the holder of a lock that is the time of its grant,
/// which no stat tells.
///
/// For display only: it is in no snapshot and no digest. It has at most one entry for each ephemeral node.
package struct DepartureTimes: Sendable {
    /// Other nodes that may lie between two contenders, such as the marker of a lock delay.
    private static let gapLimit = 4
    private static let digitCount = 10

    private var times: [UInt32: Int64] = [:]
    /// The tree was loaded at this zxid, so earlier deletions are unknown.
    package let knownAfter: Zxid

    init(knownAfter: Zxid = .zero) { self.knownAfter = knownAfter }

    /// Milliseconds since 1970 by the leader's clock; `nil` if no predecessor is known to have gone.
    package func time(before node: NodeIndex) -> Int64? { times[node.rawValue] }

    mutating func deleted(_ slot: UInt32, before successor: UInt32?, at milliseconds: Int64) {
        if !times.isEmpty { times[slot] = nil }
        if let successor { times[successor] = milliseconds }
    }

    /// The sibling with the next higher number. It follows the node, or is the oldest if the node has taken over an old number.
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
