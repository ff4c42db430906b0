import ConclaveCore

/// The reads that serve client requests. A node index must come from ``find(_:)-(NodePath)`` and is valid only until
/// the next `apply`.
extension DataTree {
    /// The stat as clients see it.
    @inline(__always)
    package func stat(of node: NodeIndex) -> Stat {
        let stored = storedStat(of: node)
        let children = Int32(truncatingIfNeeded: childCount(of: node))
        let owner: SessionID =
            switch owners.kind(nodes[node.rawValue].owner) {
            case .ephemeral(let session): session
            case .persistent, .container, .timeToLive: .none
            }
        return Stat(
            czxid: stored.czxid, mzxid: stored.mzxid, ctime: stored.ctime, mtime: stored.mtime, version: stored.version,
            cversion: stored.childCreates &* 2 &- children, aversion: stored.aversion, ephemeralOwner: owner,
            dataLength: max(0, nodes[node.rawValue].dataBytes), numChildren: children, pzxid: stored.pzxid)
    }

    /// The stat as snapshots and digests see it.
    @inline(__always)
    package func storedStat(of node: NodeIndex) -> StoredStat {
        let record = nodes[node.rawValue]
        let side =
            record.side == NodeRecord.none
            ? SideRecord(mzxid: record.czxid, mtime: record.ctime, pzxid: record.czxid) : sides[record.side]
        return StoredStat(
            czxid: Zxid(rawValue: record.czxid), mzxid: Zxid(rawValue: side.mzxid), ctime: record.ctime,
            mtime: side.mtime,
            version: side.version, childCreates: side.childCreates, aversion: side.aversion,
            owner: owners.stored(record.owner),
            pzxid: Zxid(rawValue: side.pzxid))
    }

    /// A copy of the data; `nil` for null data.
    package func data(of node: NodeIndex) -> [UInt8]? {
        dataSlice(of: node.rawValue).map { Array($0) }
    }

    /// Returns the length of the node's data, which is 0 for null data.
    package func dataLength(of node: NodeIndex) -> Int { Int(max(0, nodes[node.rawValue].dataBytes)) }

    /// Writes the node's data with a length prefix. Null data is written as the length -1.
    package func writeData(of node: NodeIndex, into writer: inout ByteWriter) {
        guard let data = dataSlice(of: node.rawValue) else { return writer.writeInt32(-1) }
        writer.writeBuffer(data)
    }

    func dataSlice(of slot: UInt32) -> ArraySlice<UInt8>? {
        let count = Int(nodes[slot].dataBytes)
        guard count >= 0 else { return nil }
        let start = Int(nodes[slot].nameBytes)
        return blocks.bytes(of: nodes[slot].block, start..<(start + count))
    }

    func nameSlice(of slot: UInt32) -> ArraySlice<UInt8> {
        blocks.bytes(of: nodes[slot].block, 0..<Int(nodes[slot].nameBytes))
    }

    /// Writes the number of children and their names, oldest first. The cost is proportional to the output.
    package func writeChildNames(of node: NodeIndex, into writer: inout ByteWriter) {
        writer.writeInt32(Int32(truncatingIfNeeded: childCount(of: node)))
        var child = firstChild(of: node.rawValue)
        while child != NodeRecord.none {
            writer.writeBuffer(nameSlice(of: child))
            child = nodes[child].next
        }
    }

    /// Writes the count and names of at most `limit` of the newest children. Every omitted child is older than every
    /// written child.
    ///
    /// Cost: one step for each child. It checks every zxid, because Apache's snapshots do not list children in creation
    /// order.
    package func writeChildNames(of node: NodeIndex, newest limit: Int, into writer: inout ByteWriter) {
        var (child, newestLeftOut) = (firstChild(of: node.rawValue), Int64.min)
        for _ in 0..<max(0, childCount(of: node) - limit) {
            newestLeftOut = max(newestLeftOut, nodes[child].czxid)
            child = nodes[child].next
        }
        var chosen: [UInt32] = []
        while child != NodeRecord.none {
            if nodes[child].czxid > newestLeftOut { chosen.append(child) }
            child = nodes[child].next
        }
        writer.writeInt32(Int32(truncatingIfNeeded: chosen.count))
        for child in chosen { writer.writeBuffer(nameSlice(of: child)) }
    }

    /// The names of the children, the oldest child first.
    package func childNames(of node: NodeIndex) -> [[UInt8]] {
        var names: [[UInt8]] = []
        names.reserveCapacity(childCount(of: node))
        var child = firstChild(of: node.rawValue)
        while child != NodeRecord.none {
            names.append(Array(nameSlice(of: child)))
            child = nodes[child].next
        }
        return names
    }

    /// Returns the node's parent, or `nil` for the root.
    package func parent(of node: NodeIndex) -> NodeIndex? {
        node.rawValue == Self.root ? nil : NodeIndex(rawValue: nodes[node.rawValue].parent)
    }

    @inline(__always)
    package func childCount(of node: NodeIndex) -> Int {
        let side = nodes[node.rawValue].side
        return side == NodeRecord.none ? 0 : Int(sides[side].childCount)
    }

    func firstChild(of slot: UInt32) -> UInt32 {
        let side = nodes[slot].side
        return side == NodeRecord.none ? NodeRecord.none : sides[side].firstChild
    }

    /// How many nodes are below a node.
    package func descendantCount(of node: NodeIndex) -> Int {
        guard node.rawValue != Self.root else { return nodeCount - 1 }
        let side = nodes[node.rawValue].side
        return side == NodeRecord.none ? 0 : Int(descendants[side])
    }

    /// How many nodes a session owns.
    package func ephemeralCount(of session: SessionID) -> Int { owners.members(ofSession: session).count }

    /// Visits a node and everything below it, parents first.
    func forEachNode(from top: UInt32, _ visit: (UInt32) -> Void) {
        var slot = top
        while true {
            visit(slot)
            let child = firstChild(of: slot)
            if child != NodeRecord.none {
                slot = child
                continue
            }
            while slot != top, nodes[slot].next == NodeRecord.none { slot = nodes[slot].parent }
            guard slot != top else { return }
            slot = nodes[slot].next
        }
    }

    /// Returns the key under which snapshots store the node's ACL, or -1 for the open ACL.
    package func aclKey(of node: NodeIndex) -> Int64 { acls.key(nodes[node.rawValue].acl) }

    /// The node's access control list. An empty one allows everything.
    package func acl(of node: NodeIndex) -> [ACL] { acls.acl(nodes[node.rawValue].acl) }

    /// Returns the node's ACL, or `nil` if it is the open ACL, which needs no permission check.
    func closedACL(of slot: UInt32) -> [ACL]? {
        nodes[slot].acl == ACLTable.open ? nil : acls.acl(nodes[slot].acl)
    }

    /// Returns the sorted paths of a session's ephemeral nodes. The cost depends only on that session's nodes.
    package func ephemerals(of session: SessionID) -> [NodePath] {
        owners.members(ofSession: session).map { path(of: NodeIndex(rawValue: $0)) }.sorted()
    }

    /// The sessions that own nodes, sorted.
    package var sessionsWithEphemerals: [SessionID] { owners.sessions }

    /// Returns the sorted ids of sessions that own nodes but are not open. Such nodes remain if a session ended while a
    /// fuzzy snapshot was written, and the leader closes these sessions again (ZOOKEEPER-1367).
    package func ownersWithoutSession() -> [SessionID] { owners.sessions.filter { sessions[$0] == nil } }
}
