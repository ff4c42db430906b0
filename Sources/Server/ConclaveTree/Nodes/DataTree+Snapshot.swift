import ConclaveCore
import ConclaveStorage

/// A node as a snapshot holds it.
package struct SnapshotNode: Equatable, Sendable {
    /// The node's path, which is empty for the root.
    package let path: [UInt8]
    /// The node's data, or `nil` for null data. It is a slice of the tree's memory, so copy it if it must outlive the
    /// callback.
    package let data: ArraySlice<UInt8>?
    package let aclKey: Int64
    package let stat: StoredStat

    package init(path: [UInt8], data: ArraySlice<UInt8>?, aclKey: Int64, stat: StoredStat) {
        self.path = path
        self.data = data
        self.aclKey = aclKey
        self.stat = stat
    }
}

/// Everything in a snapshot except its nodes: the zxid, sessions, ACL table and digest.
package struct SnapshotPlan: Sendable {
    package let zxid: Zxid
    /// The ACL table, sorted by key and without the open ACL.
    package let acls: [(key: Int64, acl: [ACL])]
    /// The digest of the tree at ``digestZxid``; `nil` while digests are off.
    package let digest: TreeDigest?
    /// The zxid at which the digest is valid. It equals ``zxid``, unless the tree came from a fuzzy snapshot and still
    /// contains later changes. In that case this snapshot is fuzzy too.
    package let digestZxid: Zxid
    package let nodeCount: Int
    private let sessionTable: [SessionID: Int32]

    init(
        zxid: Zxid, sessionTable: [SessionID: Int32], acls: [(key: Int64, acl: [ACL])], digest: TreeDigest?,
        digestZxid: Zxid, nodeCount: Int
    ) {
        self.zxid = zxid
        self.sessionTable = sessionTable
        self.acls = acls
        self.digest = digest
        self.digestZxid = digestZxid
        self.nodeCount = nodeCount
    }

    /// The open sessions, sorted by id. They are sorted on access, so that beginning a snapshot stays cheap.
    package var sessions: [(id: SessionID, timeoutMilliseconds: Int32)] {
        sessionTable.map { ($0.key, $0.value) }.sorted { $0.0 < $1.0 }
    }
}

/// The progress of the snapshot that is being written.
struct SnapshotProgress: Sendable {
    /// One bit for each slot, set if the node has been written or is not part of this snapshot.
    private var written: [UInt64]
    /// The number of slots when the snapshot began. Later slots are not part of it.
    let slotCount: UInt32
    var cursor: UInt32 = 0
    /// Copies of nodes that were about to change before being written, each preceded by its unwritten ancestors.
    var early: [SnapshotNode] = []
    var earlySent = 0

    init(slotCount: Int) {
        self.slotCount = UInt32(truncatingIfNeeded: slotCount)
        written = [UInt64](repeating: 0, count: (slotCount + 63) / 64)
    }

    @inline(__always)
    func isDone(_ slot: UInt32) -> Bool {
        slot >= slotCount || written[Int(slot >> 6)] & (1 << UInt64(slot & 63)) != 0
    }

    @inline(__always)
    mutating func markDone(_ slot: UInt32) {
        if slot < slotCount { written[Int(slot >> 6)] |= 1 << UInt64(slot & 63) }
    }

    /// Moves the cursor over slots that are done, 64 at a time.
    mutating func skipDone() {
        while cursor < slotCount {
            let rest = ~written[Int(cursor >> 6)] >> UInt64(cursor & 63)
            if rest != 0 {
                cursor = min(slotCount, cursor + UInt32(rest.trailingZeroBitCount))
                return
            }
            cursor = min(slotCount, (cursor | 63) + 1)
        }
    }
}

/// Writes snapshots that are exact at one zxid, although the tree keeps changing.
///
/// Nodes are written in slot order, one slice at a time. A node that is about to change before it has been written is
/// copied first, together with its unwritten ancestors, so that parents always precede their children.
extension DataTree {
    package var isSnapshotting: Bool { snapshot.slotCount > 0 }

    /// Begins a snapshot of the current state, which ``nextSnapshotNodes(limitBytes:emit:)`` then emits. Any snapshot
    /// in progress is abandoned.
    ///
    /// Cost: one bit per node, and a copy of the ACL table.
    package mutating func beginSnapshot() -> SnapshotPlan {
        snapshot = SnapshotProgress(slotCount: nodes.count)
        var digest = options.digestEnabled ? TreeDigest(value: digest) : nil
        var digestZxid = lastProcessed
        if let fuzzyUntil {
            // Reuse the digest of the fuzzy snapshot. If that is unknown, the new snapshot has no digest.
            digest = fuzzyUntil.digest
            digestZxid = fuzzyUntil.zxid
        }
        return SnapshotPlan(
            zxid: lastProcessed, sessionTable: sessions, acls: acls.entries, digest: digest, digestZxid: digestZxid,
            nodeCount: nodeCount)
    }

    /// Abandons the snapshot in progress.
    package mutating func cancelSnapshot() { snapshot = SnapshotProgress(slotCount: 0) }

    /// Emits the next slice of nodes. The root comes first, and parents precede their children.
    ///
    /// - Parameter limitBytes: the slice ends with the node that reaches this size.
    /// - Returns: `false` when all nodes have been emitted.
    package mutating func nextSnapshotNodes(limitBytes: Int, emit: (SnapshotNode) -> Void) -> Bool {
        var bytes = 0
        while snapshot.earlySent < snapshot.early.count {
            guard bytes < limitBytes else { return true }
            bytes += Self.size(of: snapshot.early[snapshot.earlySent])
            emit(snapshot.early[snapshot.earlySent])
            snapshot.earlySent += 1
        }
        snapshot.early.removeAll(keepingCapacity: true)
        snapshot.earlySent = 0
        var buffer: [UInt8] = []
        var chain: [UInt32] = []
        while let slot = nextSlot() {
            guard bytes < limitBytes else { return true }
            unwrittenChain(to: slot, &chain)
            while let next = chain.popLast() {
                snapshot.markDone(next)
                writePath(of: next, into: &buffer)
                let node = snapshotNode(next, path: buffer)
                bytes += Self.size(of: node)
                emit(node)
            }
        }
        cancelSnapshot()
        return false
    }

    /// Returns the next slot that holds an unwritten node, or `nil` if there is none.
    private mutating func nextSlot() -> UInt32? {
        while true {
            snapshot.skipDone()
            guard snapshot.cursor < snapshot.slotCount else { return nil }
            guard nodes[snapshot.cursor].parent == NodeRecord.freeSlot else { return snapshot.cursor }
            snapshot.markDone(snapshot.cursor)
        }
    }

    /// Appends a node and its unwritten ancestors to `chain`, with the topmost ancestor last.
    private func unwrittenChain(to slot: UInt32, _ chain: inout [UInt32]) {
        var walk = slot
        while walk != NodeRecord.none, !snapshot.isDone(walk) {
            chain.append(walk)
            walk = nodes[walk].parent
        }
    }

    /// Saves a node's current state if a snapshot in progress still needs it. Call this before changing or deleting the
    /// node.
    @inline(__always)
    mutating func willChange(_ slot: UInt32) {
        if !snapshot.isDone(slot) { saveForSnapshot(slot) }
    }

    @inline(never)
    private mutating func saveForSnapshot(_ slot: UInt32) {
        var chain: [UInt32] = []
        unwrittenChain(to: slot, &chain)
        while let next = chain.popLast() {
            snapshot.markDone(next)
            var path: [UInt8] = []
            writePath(of: next, into: &path)
            // Copy the data, because holding a slice would make the coming write copy the entire page.
            let node = snapshotNode(next, path: path)
            snapshot.early.append(
                SnapshotNode(path: path, data: node.data.map { Array($0)[...] }, aclKey: node.aclKey, stat: node.stat))
        }
    }

    private func snapshotNode(_ slot: UInt32, path: [UInt8]) -> SnapshotNode {
        let index = NodeIndex(rawValue: slot)
        return SnapshotNode(
            path: path, data: dataSlice(of: slot), aclKey: aclKey(of: index), stat: storedStat(of: index))
    }

    /// Returns the number of bytes that the node occupies in a snapshot file.
    private static func size(of node: SnapshotNode) -> Int { 76 + node.path.count + (node.data?.count ?? 0) }
}
