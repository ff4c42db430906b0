import ConclaveCore

/// Every transaction that any server ever logged, each stored as a child of the transaction that it followed there.
///
/// In a correct run, each zxid is proposed once, by one leader, after one particular history. All histories together
/// then form a tree. A server's history is a place in that tree, so comparing two histories means comparing two places.
///
/// ```
/// root ─ 1.1 ─ 1.2 ─ 1.3           a tail that was never committed
///               └─── 2.1 ─ 2.2     what the next leader made of it
/// ```
package struct HistoryTree: Sendable {
    package typealias Place = Int32

    struct Node: Sendable {
        var entry: LogEntry
        var parent: Place
        /// The number of transactions from the root to this node.
        var depth: Int32
        var digest: UInt64?
    }

    static let root: Place = 0

    private(set) var nodes: [Node] = [
        Node(entry: LogEntry(zxid: .zero, kind: .other, fingerprint: 0), parent: 0, depth: 0, digest: nil)
    ]
    private var places: [Int64: Place] = [0: 0]
    /// The place at which each epoch began. The first zxid of an epoch, with counter 0, belongs to no transaction.
    private var bases: [Int64: Place] = [:]

    subscript(place: Place) -> LogEntry { nodes[Int(place)].entry }

    func parent(of place: Place) -> Place { nodes[Int(place)].parent }
    func depth(of place: Place) -> Int32 { nodes[Int(place)].depth }

    /// Returns the place of a zxid. The first zxid of an epoch maps to the last transaction before that epoch.
    func place(of zxid: Zxid) -> Place? {
        if let place = places[zxid.rawValue] { return place }
        return zxid.counter == 0 ? bases[Int64(zxid.epoch)] : nil
    }

    /// Returns the last transaction in the history `tip` whose zxid is at most `zxid`.
    func place(of zxid: Zxid, below tip: Place) -> Place {
        var place = tip
        while place != Self.root, nodes[Int(place)].entry.zxid > zxid { place = nodes[Int(place)].parent }
        return place
    }

    /// Whether everything up to `place` is also in the history `tip`.
    func contains(_ place: Place, in tip: Place) -> Bool {
        let depth = nodes[Int(place)].depth
        var at = tip
        while nodes[Int(at)].depth > depth { at = nodes[Int(at)].parent }
        return at == place
    }

    /// Returns the place of a transaction, and adds it after `tip` if its zxid is new.
    mutating func add(_ entry: LogEntry, behind tip: Place) -> Place {
        let next = Place(nodes.count)
        if let known = places.updateValue(next, forKey: entry.zxid.rawValue) {
            places[entry.zxid.rawValue] = known
            return known
        }
        nodes.append(Node(entry: entry, parent: tip, depth: nodes[Int(tip)].depth + 1, digest: nil))
        return next
    }

    /// Forgets the zxids after `zxid`. No server has those transactions any more, so their zxids may be used again.
    mutating func forget(after zxid: Zxid) { places = places.filter { $0.key <= zxid.rawValue } }

    mutating func begin(epoch: Int64, at place: Place) {
        if bases[epoch] == nil { bases[epoch] = place }
    }

    /// Records the digest of the state after a transaction.
    /// - Returns: the digest that another server reported at that place, if it differs.
    mutating func compare(_ digest: UInt64, at place: Place) -> UInt64? {
        guard let known = nodes[Int(place)].digest else {
            nodes[Int(place)].digest = digest
            return nil
        }
        return known == digest ? nil : known
    }
}
