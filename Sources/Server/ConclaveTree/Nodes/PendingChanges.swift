import ConclaveCore
import ConclaveWire

/// An overlay on the tree that holds the effects of transactions that are proposed but not yet applied.
///
/// Requests are validated against this overlay first and then against the tree. It is a hash table with open
/// addressing. All paths share one buffer, so a record needs no allocation of its own.
package struct PendingChanges: Sendable {
    /// The state that a node will have once all pending transactions are applied.
    package struct Node: Sendable {
        package var stat: StoredStat
        package var childCount = 0
        package fileprivate(set) var dataBytes = 0
        fileprivate var contentChecksum: UInt32 = 0
        /// An index into `acls`, or -1 for the open ACL. Storing an index lets a node be copied without reference
        /// counting.
        fileprivate var acl: Int32 = -1

        /// Creates a node with the open ACL, no data and no children.
        package init(stat: StoredStat) { self.stat = stat }
    }

    /// A handle to a path's record, which is valid until the next ``applied(through:)``.
    package struct Place: Sendable { fileprivate let index: Int }

    private struct Record: Sendable {
        let hash: UInt32
        var path: Range<Int>
        /// Whether the node is part of the tree's digest.
        let isInDigest: Bool
        /// The last transaction that changed the record. Once it has been applied, the record is stale.
        var zxid = Zxid(rawValue: .min)
        var node: Node?
        var digest: UInt32 = 0
    }

    /// The tree's digest after everything in flight.
    package private(set) var digest: Int64
    private let hash: PathHash
    private let keepsDigest: Bool
    private var records: [Record] = []
    private var acls: [[ACL]] = []
    private var paths = ByteWriter()
    /// The hash buckets, which hold record indices or -1. Their number is a power of two, and at most half are in use.
    private var buckets = [Int32](repeating: -1, count: 16)
    private var applied = Zxid(rawValue: .min)
    private var newest = Zxid(rawValue: .min)
    /// The estimated memory of the records. Stale records are dropped when it exceeds `sweepBytes`.
    private var heldBytes = 0
    private var sweepBytes = Self.leastSweepBytes
    /// The records that the current multi has overwritten, newest last, for rolling it back.
    private var undo: [(index: Int, record: Record)] = []
    private var digestBeforeMulti: Int64?

    private static let recordBytes = 256
    private static let leastSweepBytes = 1 << 20

    package init(on tree: borrowing DataTree) {
        (digest, hash, keepsDigest) = (tree.digest, tree.hash, tree.options.digestEnabled)
    }

    /// The number of records, including stale ones.
    package var count: Int { records.count }

    /// Returns the handle for a path, and creates its record if necessary. Cost: one hash of the path, plus a tree
    /// lookup if the node has no pending change.
    package mutating func place(of path: Span<UInt8>, in tree: borrowing DataTree) -> Place {
        let hash = UInt32(truncatingIfNeeded: hash(path))
        return knownPlace(of: path, hash, in: tree) ?? Place(index: insert(path, hash))
    }

    /// Returns the handle for a path, or `nil` if neither the tree nor this table has it. Requests for missing nodes
    /// therefore add no records.
    package mutating func knownPlace(of path: Span<UInt8>, in tree: borrowing DataTree) -> Place? {
        knownPlace(of: path, UInt32(truncatingIfNeeded: hash(path)), in: tree)
    }

    /// The node as it will be; `nil` if it will not exist.
    package subscript(place: Place) -> Node? { records[place.index].node }

    /// Returns the node's ACL, or `nil` for the open ACL.
    package func acl(of node: Node) -> [ACL]? { node.acl < 0 ? nil : acls[Int(node.acl)] }

    /// Sets the ACL of `node`. The change takes effect when the node is passed to `record`.
    package mutating func setACL(_ acl: [ACL], of node: inout Node) {
        guard acl != .open else { return node.acl = -1 }
        node.acl = Int32(acls.count)
        acls.append(acl)
        heldBytes += acl.reduce(8) { $0 + 64 + $1.identity.id.utf8.count }
    }

    /// Sets the data length and checksum of `node`. The change takes effect when the node is passed to `record`.
    package func setData(_ data: Span<UInt8>, of node: inout Node, at path: Span<UInt8>) {
        node.dataBytes = data.count
        guard keepsDigest else { return }
        node.contentChecksum = DataTree.contentChecksum(
            path: path.extracting(last: path.count == 1 ? 0 : path.count), data: data)
    }

    /// Records a node's state after the transaction `zxid`, and updates the digest.
    /// - Parameter node: the new state, or `nil` if the node is deleted.
    package mutating func record(_ node: Node?, at place: Place, by zxid: Zxid) {
        if digestBeforeMulti != nil { undo.append((place.index, records[place.index])) }
        digest &+= Self.replace(&records[place.index], with: node, by: zxid)
        newest = zxid
    }

    /// Notes that the tree has applied all transactions through `zxid`. Their records become stale, and are dropped in
    /// bulk when nothing is pending or they use too much memory.
    package mutating func applied(through zxid: Zxid) {
        applied = zxid
        if heldBytes > 0, zxid >= newest || heldBytes > sweepBytes { sweep() }
    }

    package mutating func beginMulti() { digestBeforeMulti = digest }

    package mutating func keepMulti() {
        undo.removeAll(keepingCapacity: undo.count <= 1_024)
        digestBeforeMulti = nil
    }

    /// Restores exactly the records from before ``beginMulti()`` (ZOOKEEPER-1624).
    package mutating func rollBackMulti() {
        for (index, record) in undo.reversed() { records[index] = record }
        digest = digestBeforeMulti ?? digest
        keepMulti()
    }

    /// The ephemeral nodes that a session will own, sorted.
    package func ephemerals(of session: SessionID, in tree: borrowing DataTree) -> [NodePath] {
        var owned = tree.ephemerals(of: session).filter { path in
            let bytes = path.utf8.span
            return find(bytes, UInt32(truncatingIfNeeded: hash(bytes))).map { records[$0].zxid <= applied } ?? true
        }
        // Exclude the session id 0, because it is also the owner value of persistent nodes.
        for record in records
        where session != .none && record.zxid > applied && record.node?.stat.owner == session.rawValue {
            owned.append(NodePath(copying: paths.bytes.span.extracting(record.path)))
        }
        return owned.sorted()
    }

    // MARK: Records

    @inline(__always)
    private mutating func knownPlace(of path: Span<UInt8>, _ hash: UInt32, in tree: borrowing DataTree) -> Place? {
        let found = find(path, hash)
        if let found, records[found].zxid > applied { return Place(index: found) }
        let slot = path.count <= 1 ? tree.find(path)?.rawValue : tree.lookUp(path, hash)
        guard found != nil || slot != nil else { return nil }
        let index = found ?? insert(path, hash)
        let node: Node? = if let slot { load(slot, of: tree) } else { nil }
        _ = Self.replace(&records[index], with: node, by: applied)
        return Place(index: index)
    }

    private mutating func load(_ slot: UInt32, of tree: borrowing DataTree) -> Node {
        let index = NodeIndex(rawValue: slot)
        var node = Node(stat: tree.storedStat(of: index))
        (node.childCount, node.dataBytes) = (tree.childCount(of: index), tree.dataLength(of: index))
        node.contentChecksum = tree.nodes[slot].contentChecksum
        if let acl = tree.closedACL(of: slot) { setACL(acl, of: &node) }
        return node
    }

    /// Replaces a record's node, and returns the resulting change of the tree's digest.
    private static func replace(_ record: inout Record, with node: Node?, by zxid: Zxid) -> Int64 {
        (record.node, record.zxid) = (node, zxid)
        guard record.isInDigest else { return 0 }
        let digest = record.node.map { DataTree.nodeDigest(content: $0.contentChecksum, $0.stat) } ?? 0
        return Int64(digest) - Int64(exchange(&record.digest, with: digest))
    }

    // MARK: The table

    private func find(_ path: Span<UInt8>, _ hash: UInt32) -> Int? {
        var bucket = Int(hash) & (buckets.count - 1)
        while case let index = Int(buckets[bucket]), index >= 0 {
            if records[index].hash == hash, paths.bytes.span.extracting(records[index].path).hasSameBytes(as: path) {
                return index
            }
            bucket = (bucket + 1) & (buckets.count - 1)
        }
        return nil
    }

    private mutating func insert(_ path: Span<UInt8>, _ hash: UInt32) -> Int {
        let range = paths.count..<(paths.count + path.count)
        paths.writeSpan(path)
        records.append(Record(hash: hash, path: range, isInDigest: keepsDigest && DataTree.isInDigest(path)))
        heldBytes += Self.recordBytes + path.count
        if 2 * records.count > buckets.count {
            rebuild(bucketCount: 4 * buckets.count)
        } else {
            list(records.count - 1)
        }
        return records.count - 1
    }

    private mutating func list(_ index: Int) {
        var bucket = Int(records[index].hash) & (buckets.count - 1)
        while buckets[bucket] >= 0 { bucket = (bucket + 1) & (buckets.count - 1) }
        buckets[bucket] = Int32(index)
    }

    private mutating func rebuild(bucketCount: Int) {
        buckets.removeAll(keepingCapacity: buckets.capacity <= 1 << 16)
        buckets.append(contentsOf: repeatElement(-1, count: bucketCount))
        for index in records.indices { list(index) }
    }

    /// Drops the stale records. This visits all records, but the cost is amortised, because at least half were added
    /// since the previous sweep.
    private mutating func sweep() {
        if applied >= newest {
            let keepsMemory = heldBytes <= Self.leastSweepBytes
            records.removeAll(keepingCapacity: keepsMemory)
            if !acls.isEmpty { acls.removeAll(keepingCapacity: keepsMemory) }
            paths.bytes.removeAll(keepingCapacity: keepsMemory)
        } else {
            let old = exchange(&paths, with: ByteWriter()).bytes
            let oldACLs = exchange(&acls, with: [])
            records = records.filter { [applied] in $0.zxid > applied }
            for index in records.indices {
                let start = paths.count
                paths.writeSpan(old.span.extracting(records[index].path))
                records[index].path = start..<paths.count
                guard let acl = records[index].node?.acl, acl >= 0 else { continue }
                records[index].node?.acl = Int32(acls.count)
                acls.append(oldACLs[Int(acl)])
            }
        }
        heldBytes = records.count * Self.recordBytes + paths.count
        sweepBytes = max(Self.leastSweepBytes, 2 * heldBytes)
        rebuild(bucketCount: 4 << (Int.bitWidth - max(records.count, 3).leadingZeroBitCount))
    }
}
