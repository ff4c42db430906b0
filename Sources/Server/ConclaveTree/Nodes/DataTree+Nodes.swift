import ConclaveCore

/// The low-level mutations of the tree: linking and unlinking nodes, and maintaining side records and digests.
///
/// They keep the tables consistent but validate nothing. Callers must first call ``willChange(_:)`` for the affected
/// nodes.
extension DataTree {
    /// Links a new node; the caller has made sure that the path is free and belongs under `parent`.
    ///
    /// - Parameters:
    ///   - acl: a slot of the ACL table that the caller has already retained for the node.
    ///   - stat: the node's initial stat. This method retains its owner in the owner table.
    @discardableResult
    mutating func insert(
        _ path: Span<UInt8>, under parent: UInt32, data: [UInt8]?, acl: UInt32, stat: StoredStat
    ) -> UInt32 {
        let pathHash = UInt32(truncatingIfNeeded: hash(path))
        guard let data else {
            return insert(
                path, pathHash, under: parent, data: Span(), dataBytes: -1, acl: acl, stat: stat)
        }
        return insert(
            path, pathHash, under: parent, data: data.span, dataBytes: Int32(clamping: data.count), acl: acl, stat: stat
        )
    }

    @discardableResult
    mutating func insert(
        _ path: Span<UInt8>, _ pathHash: UInt32, under parent: UInt32, data: Span<UInt8>, dataBytes: Int32, acl: UInt32,
        stat: StoredStat
    ) -> UInt32 {
        let slot = insertUnindexed(path, under: parent, data: data, dataBytes: dataBytes, acl: acl, stat: stat)
        table.insert(pathHash, slot)
        return slot
    }

    /// Links a new node into the tree without adding it to the path table.
    mutating func insertUnindexed(
        _ path: Span<UInt8>, under parent: UInt32, data: Span<UInt8>, dataBytes: Int32, acl: UInt32, stat: StoredStat
    ) -> UInt32 {
        let nameStart = Self.nameStart(of: path)
        let name = path.extracting(nameStart..<path.count)
        var record = NodeRecord(
            czxid: stat.czxid.rawValue, ctime: stat.ctime, parent: parent,
            block: blocks.store(name: name, data: data), nameBytes: UInt32(truncatingIfNeeded: name.count),
            dataBytes: dataBytes, acl: acl, owner: owners.retain(stat.owner, extendedTypes: options.extendedTypes))
        if options.digestEnabled { record.contentChecksum = Self.contentChecksum(path: path, data: data) }
        let slot = takeSlot(record)
        nodeCount += 1
        approximateDataSize += path.count + data.count
        addChild(slot, to: parent)
        if Self.needsSide(stat) { setSide(of: slot, stat) }
        if record.owner != OwnerTable.persistent { addMember(slot) }
        snapshot.markDone(slot)
        addDigest(slot, isInDigest: Self.isInDigest(path))
        return slot
    }

    /// Unlinks a node that has no children, and frees its memory and table entries.
    mutating func remove(_ slot: UInt32, path: Span<UInt8>) {
        removeDigest(slot, isInDigest: Self.isInDigest(path))
        let record = nodes[slot]
        if record.owner != OwnerTable.persistent {
            removeMember(slot)
            var isOpen = false
            if case .ephemeral(let session) = owners.kind(record.owner) { isOpen = sessions[session] != nil }
            owners.release(record.owner, keepsSlot: isOpen)
        }
        table.remove(UInt32(truncatingIfNeeded: hash(path)), slot)
        removeChild(slot, from: record.parent)
        acls.release(record.acl)
        blocks.free(record.block)
        if record.side != NodeRecord.none {
            sides[record.side].firstChild = freeSide
            freeSide = record.side
        }
        nodes[slot].parent = NodeRecord.freeSlot
        nodes[slot].block = BlockStore.none
        nodes[slot].side = NodeRecord.none
        nodes[slot].next = freeNode
        freeNode = slot
        nodeCount -= 1
        approximateDataSize -= path.count + Int(max(0, record.dataBytes))
    }

    /// Replaces a node's data and updates its content checksum. The caller must update the tree's digest.
    mutating func replaceData(of slot: UInt32, path: Span<UInt8>, with data: Span<UInt8>, isNull: Bool = false) {
        var node = nodes[slot]
        let old = Int(max(0, node.dataBytes))
        node.block = blocks.replaceData(in: node.block, nameCount: Int(node.nameBytes), oldCount: old, with: data)
        node.dataBytes = isNull ? -1 : Int32(clamping: data.count)
        if options.digestEnabled { node.contentChecksum = Self.contentChecksum(path: path, data: data) }
        nodes[slot] = node
        approximateDataSize += data.count - old
    }

    private mutating func takeSlot(_ record: NodeRecord) -> UInt32 {
        guard freeNode != NodeRecord.none else {
            nodes.append(record)
            return UInt32(truncatingIfNeeded: nodes.count - 1)
        }
        let slot = freeNode
        freeNode = nodes[slot].next
        nodes[slot] = record
        return slot
    }

    /// Returns the index after the last slash of a path.
    @inline(__always)
    static func nameStart(of path: Span<UInt8>) -> Int {
        var index = path.count
        while index > 0, path[index - 1] != slash { index -= 1 }
        return index
    }

    // MARK: Children

    private mutating func addChild(_ slot: UInt32, to parent: UInt32) {
        let side = ensureSide(of: parent)
        link(slot, side)
        sides[side].childCount += 1
        countDescendants(1, from: parent)
        if sides[side].childCount == 1, isExpiring(parent) { removeMember(parent) }
    }

    private mutating func removeChild(_ slot: UInt32, from parent: UInt32) {
        let side = ensureSide(of: parent)
        unlink(slot, side)
        sides[side].childCount -= 1
        countDescendants(-1, from: parent)
        if sides[side].childCount == 0, isExpiring(parent) { addMember(parent) }
    }

    /// Adds `change` to the descendant counts of `parent` and its ancestors, one step for each level. The root is
    /// skipped, because its count follows from `nodeCount`.
    private mutating func countDescendants(_ change: Int32, from parent: UInt32) {
        var slot = parent
        while slot != Self.root {
            let (side, next) = (nodes[slot].side, nodes[slot].parent)
            descendants[side] &+= change
            slot = next
        }
    }

    /// Appends a node to its parent's child list, which is kept in creation order.
    private mutating func link(_ slot: UInt32, _ side: UInt32) {
        let first = sides[side].firstChild
        nodes[slot].next = NodeRecord.none
        guard first != NodeRecord.none else {
            nodes[slot].previous = slot
            sides[side].firstChild = slot
            return
        }
        let last = nodes[first].previous
        // A node can be older than its previous sibling only when it comes from a snapshot. Mark the parent for
        // sorting.
        if nodes[last].czxid > nodes[slot].czxid { loading?.unsortedParents.insert(nodes[slot].parent) }
        nodes[slot].previous = last
        nodes[last].next = slot
        nodes[first].previous = slot
    }

    private mutating func unlink(_ slot: UInt32, _ side: UInt32) {
        let first = sides[side].firstChild
        let (previous, next) = (nodes[slot].previous, nodes[slot].next)
        if slot == first { sides[side].firstChild = next } else { nodes[previous].next = next }
        if next != NodeRecord.none {
            nodes[next].previous = previous
        } else if slot != first {
            nodes[first].previous = previous
        }
    }

    /// Moves a node to the end of its parent's child list.
    mutating func moveToEnd(_ slot: UInt32) {
        let side = ensureSide(of: nodes[slot].parent)
        unlink(slot, side)
        link(slot, side)
    }

    /// Sorts a node's children by creation zxid. Children that one transaction created keep their relative order.
    mutating func sortChildren(of parent: UInt32) {
        var children: [(czxid: Int64, place: UInt32, slot: UInt32)] = []
        var child = firstChild(of: parent)
        while child != NodeRecord.none {
            children.append((nodes[child].czxid, UInt32(truncatingIfNeeded: children.count), child))
            child = nodes[child].next
        }
        children.sort { ($0.czxid, $0.place) < ($1.czxid, $1.place) }
        guard let first = children.first, let last = children.last else { return }
        var previous = last.slot
        for (_, _, slot) in children {
            nodes[slot].previous = previous
            nodes[previous].next = slot
            previous = slot
        }
        nodes[last.slot].next = NodeRecord.none
        sides[ensureSide(of: parent)].firstChild = first.slot
    }

    /// Returns whether the node is a container or a TTL node. The owner table lists such a node only while it has no
    /// children.
    private func isExpiring(_ slot: UInt32) -> Bool {
        switch owners.kind(nodes[slot].owner) {
        case .container, .timeToLive: true
        case .persistent, .ephemeral: false
        }
    }

    private mutating func addMember(_ slot: UInt32) {
        let side = ensureSide(of: slot)
        sides[side].memberPlace = owners.addMember(slot, to: nodes[slot].owner)
    }

    private mutating func removeMember(_ slot: UInt32) {
        let side = nodes[slot].side
        guard side != NodeRecord.none, sides[side].memberPlace != NodeRecord.none else { return }
        let place = sides[side].memberPlace
        sides[side].memberPlace = NodeRecord.none
        if let moved = owners.removeMember(at: place, from: nodes[slot].owner) {
            sides[nodes[moved].side].memberPlace = place
        }
    }

    // MARK: Side records

    private static func needsSide(_ stat: StoredStat) -> Bool {
        stat.mzxid != stat.czxid || stat.pzxid != stat.czxid || stat.mtime != stat.ctime || stat.version != 0
            || stat.aversion != 0 || stat.childCreates != 0
    }

    /// Returns the slot of the node's side record, and creates the record if there is none.
    mutating func ensureSide(of slot: UInt32) -> UInt32 {
        let existing = nodes[slot].side
        guard existing == NodeRecord.none else { return existing }
        let record = SideRecord(mzxid: nodes[slot].czxid, mtime: nodes[slot].ctime, pzxid: nodes[slot].czxid)
        let side: UInt32
        if freeSide != NodeRecord.none {
            side = freeSide
            freeSide = sides[side].firstChild
            sides[side] = record
            descendants[side] = 0
        } else {
            side = UInt32(truncatingIfNeeded: sides.count)
            sides.append(record)
            descendants.append(0)
        }
        nodes[slot].side = side
        return side
    }

    mutating func setSide(of slot: UInt32, _ stat: StoredStat) { sides[ensureSide(of: slot)].set(stat) }

    // MARK: Digest

    /// Returns a node's digest, using ZooKeeper's digest version 2. If digests are enabled, only the stat is hashed,
    /// because the checksum of the path and data is cached.
    package func digest(of node: NodeIndex) -> UInt32 {
        if options.digestEnabled {
            return Self.nodeDigest(content: nodes[node.rawValue].contentChecksum, storedStat(of: node))
        }
        return Self.nodeDigest(path: path(of: node), data: data(of: node), stat: storedStat(of: node))
    }

    /// Computes the digest of a node with the given path, data and stat.
    /// Source: TransactionsAndFiles.md, section 6.
    package static func nodeDigest(path: NodePath, data: [UInt8]?, stat: StoredStat) -> UInt32 {
        let bytes = path.utf8.count == 1 && path.utf8[0] == slash ? [] : path.utf8
        let data = data ?? []
        return nodeDigest(content: contentChecksum(path: bytes.span, data: data.span), stat)
    }

    /// - Parameter path: empty for the root.
    static func contentChecksum(path: Span<UInt8>, data: Span<UInt8>) -> UInt32 {
        var crc = CRC32()
        crc.update(path)
        crc.update(data)
        return crc.value
    }

    static func nodeDigest(content contentChecksum: UInt32, _ stat: StoredStat) -> UInt32 {
        var crc = CRC32(resuming: contentChecksum)
        crc.update(stat)
        return crc.value
    }

    @inline(__always)
    private func digestValue(_ slot: UInt32) -> UInt64 {
        UInt64(Self.nodeDigest(content: nodes[slot].contentChecksum, storedStat(of: NodeIndex(rawValue: slot))))
    }

    mutating func addDigest(_ slot: UInt32, isInDigest: Bool) {
        guard options.digestEnabled, isInDigest else { return }
        digestSum &+= digestValue(slot)
    }

    mutating func removeDigest(_ slot: UInt32, isInDigest: Bool) {
        guard options.digestEnabled, isInDigest else { return }
        digestSum &-= digestValue(slot)
    }

    mutating func refreshContent(_ slot: UInt32, path: Span<UInt8>) {
        guard options.digestEnabled else { return }
        let data = dataSlice(of: slot) ?? []
        nodes[slot].contentChecksum = Self.contentChecksum(path: path, data: data.span)
    }
}
