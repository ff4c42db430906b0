import ConclaveCore
import ConclaveStorage

/// Applies transactions to the tree.
///
/// Applying never throws or traps, because the leader has already validated each transaction. A transaction can still
/// conflict with the tree in two cases. A fuzzy snapshot, written while the tree was changing, may already contain
/// later changes; the rules below then converge on the correct tree. Or the data is corrupt, and every replica skips
/// the same change.
/// Source: TransactionsAndFiles.md, section 1.1; ZOOKEEPER-1046, -3125, -3127, -4846.
extension DataTree {
    /// Applies a transaction directly from its encoded bytes, and records its watch and session events in `effects`.
    package mutating func apply(_ proposal: Proposal, effects: inout TreeEffects) {
        guard !proposal.changesSession, !proposal.isFailedMulti else {
            return apply(proposal.transaction, effects: &effects)
        }
        let (header, bytes) = (proposal.header, proposal.buffer.span)
        let digest = proposal.forEachRecord { apply($0, at: bytes.extracting($0.path), bytes, $1, header, &effects) }
        finish(header.zxid, expecting: digest, &effects)
    }

    /// Applies a decoded transaction, and records its watch and session events in `effects`.
    package mutating func apply(_ transaction: Transaction, effects: inout TreeEffects) {
        let header = transaction.header
        switch transaction.change {
        case .multi(let parts):
            // A multi is atomic, so if any part failed at the leader, no part is applied.
            guard !parts.contains(where: \.isError) else { break }
            for part in parts { part.withRecord { apply($0, at: $1, $2, $3, header, &effects) } }
        case .createSession(let timeout):
            sessions[header.session] = timeout
            effects.record(.sessionCreated(header.session, timeoutMilliseconds: timeout))
        case .closeSession(let paths): closeSession(header, paths ?? [], &effects)
        case .create, .delete, .deleteContainer, .setData, .reconfigure, .setACL, .error, .check:
            transaction.change.withRecord { apply($0, at: $1, $2, $3, header, &effects) }
        }
        finish(header.zxid, expecting: transaction.digest, &effects)
    }

    /// - Parameter bytes: the buffer that the range `record.data` refers to.
    private mutating func apply(
        _ record: ChangeRecord, at path: Span<UInt8>, _ bytes: Span<UInt8>, _ acl: [ACL]?, _ header: TransactionHeader,
        _ effects: inout TreeEffects
    ) {
        let data = bytes.extracting(record.data ?? 0..<0)
        var changed: UInt32?
        switch record.operation {
        case .setData, .reconfig: changed = applySetData(record, path, data, header, &effects)
        case .create, .create2, .createContainer, .createTTL:
            changed = applyCreate(record, path, data, acl ?? [], header, &effects)
        case .delete, .deleteContainer: applyDelete(path, header, &effects)
        case .setACL: changed = applySetACL(path, acl ?? [], record.number)
        default: break
        }
        guard effects.recordsPartStats else { return }
        guard let changed else { return effects.partStats.append(nil) }
        var after = stat(of: NodeIndex(rawValue: changed))
        // Report the length that the client wrote, as Apache's server does. It differs for a quota usage node, which
        // has already been rewritten.
        if record.operation != .setACL { after.dataLength = Int32(clamping: data.count) }
        effects.partStats.append(after)
    }

    /// Advances `lastProcessed` to the start of a new epoch, although no transaction has that zxid.
    package mutating func beginEpoch(at zxid: Zxid) { lastProcessed = max(lastProcessed, zxid) }

    /// Writes the ensemble's configuration to `/zookeeper/config`. Each server does this locally when it starts
    /// serving, so the change is not a transaction and does not affect the digest.
    /// - Returns: whether the node has changed.
    @discardableResult
    package mutating func installConfiguration(_ text: [UInt8], version: Zxid, timeMilliseconds: Int64) -> Bool {
        let path: NodePath = "/zookeeper/config"
        guard let node = find(path), data(of: node) != text else { return false }
        var ignored = TreeEffects(isRecording: false)
        let header = TransactionHeader(session: .none, cxid: 0, zxid: version, timeMilliseconds: timeMilliseconds)
        let record = ChangeRecord(.reconfig, data: text.indices, number: -1)
        apply(record, at: path.utf8.span, text.span, nil, header, &ignored)
        return true
    }

    /// Suspends digest checks through `zxid`, because the tree may already contain parts of transactions up to that
    /// one. Pass the maximum zxid if the bound is not known yet.
    package mutating func ignoreDigests(through zxid: Zxid) {
        fuzzyUntil = zxid > lastProcessed ? (zxid, nil) : nil
    }

    // MARK: Create

    private mutating func applyCreate(
        _ create: ChangeRecord, _ path: Span<UInt8>, _ data: Span<UInt8>, _ acl: [ACL], _ header: TransactionHeader,
        _ effects: inout TreeEffects
    ) -> UInt32? {
        guard let parent = parentSlot(of: path) else { return nil }
        let isParentInDigest = Self.isInDigest(path.extracting(0..<(Self.nameStart(of: path) - 1)))
        let pathHash = UInt32(truncatingIfNeeded: hash(path))
        if let existing = lookUp(path, pathHash) {
            // A fuzzy snapshot already contains this node. Still advance the parent's counter, or sequential names
            // could repeat.
            raise(parent, create.number, header.zxid, isInDigest: isParentInDigest)
            replaceACL(of: existing, with: acl)
            // All older siblings have been replayed by now, so moving the node to the end restores creation order.
            moveToEnd(existing)
            return existing
        }
        raise(parent, create.number, header.zxid, isInDigest: isParentInDigest)
        let stat = Self.stat(createdBy: create, header)
        let acl = acls.retain(acl)
        let dataBytes = create.data == nil ? -1 : Int32(clamping: data.count)
        let slot = insert(path, pathHash, under: parent, data: data, dataBytes: dataBytes, acl: acl, stat: stat)
        quotaNodeCreated(path)
        updateQuota(of: path, bytes: data.count, nodes: 1)
        effects.record(at: path) { .created($0, acl: closedACL(of: slot), parentACL: closedACL(of: parent)) }
        return slot
    }

    /// Returns the slot of the parent of `path`. Returns `nil` if the parent is missing or the path has an empty
    /// component, which would let two paths name one node.
    private mutating func parentSlot(of path: Span<UInt8>) -> UInt32? {
        let nameStart = Self.nameStart(of: path)
        guard nameStart > 0, nameStart < path.count else { return nil }
        guard nameStart > 1 else { return Self.root }
        let parent = path.extracting(0..<(nameStart - 1))
        guard let slot = lookUp(parent, UInt32(truncatingIfNeeded: hash(parent))) else { return nil }
        return slot
    }

    /// Returns the initial stat of a node.
    package static func stat(createdBy create: ChangeRecord, _ header: TransactionHeader) -> StoredStat {
        insertedStat(header.zxid, header.timeMilliseconds, owner: owner(of: create, header.session))
    }

    private static func owner(of create: ChangeRecord, _ session: SessionID) -> Int64 {
        switch create.operation {
        case .createContainer: NodeOwner.containerValue
        case .createTTL:
            NodeOwner.timeToLivePrefix | create.timeToLiveMilliseconds & NodeOwner.maximumTimeToLiveMilliseconds
        default: create.isEphemeral ? session.rawValue : 0
        }
    }

    /// Updates the parent's child counter and pzxid for a create, unless the counter is already that high.
    private mutating func raise(_ parent: UInt32, _ childCreates: Int32, _ zxid: Zxid, isInDigest: Bool) {
        let current = storedStat(of: NodeIndex(rawValue: parent)).childCreates
        let target = childCreates == -1 ? current &+ 1 : childCreates
        // The caller changes the parent's children even if its counters stay.
        willChange(parent)
        guard target > current else { return }
        removeDigest(parent, isInDigest: isInDigest)
        let side = ensureSide(of: parent)
        sides[side].childCreates = target
        sides[side].pzxid = zxid.rawValue
        addDigest(parent, isInDigest: isInDigest)
    }

    // MARK: Delete

    private mutating func applyDelete(_ bytes: Span<UInt8>, _ header: TransactionHeader, _ effects: inout TreeEffects) {
        let zxid = header.zxid
        guard let parent = parentSlot(of: bytes) else { return }
        // Advance pzxid even if the node is already gone, so that a client that restores its watches sees that a child
        // was deleted (ZOOKEEPER-3125).
        advanceChildZxid(
            of: parent, zxid, isInDigest: Self.isInDigest(bytes.extracting(0..<(Self.nameStart(of: bytes) - 1))))
        guard let slot = lookUp(bytes, UInt32(truncatingIfNeeded: hash(bytes))) else { return }
        if childCount(of: NodeIndex(rawValue: slot)) > 0 { deleteDescendants(of: slot, zxid, &effects) }
        if nodes[slot].owner != OwnerTable.persistent {
            departures.deleted(slot, before: DepartureTimes.successor(of: slot, in: self), at: header.timeMilliseconds)
        }
        deleteLeaf(slot, bytes, &effects)
    }

    /// Deletes everything below `top`. A deleted node has children only if a fuzzy snapshot contained later creates,
    /// and the replay creates those children again.
    private mutating func deleteDescendants(of top: UInt32, _ zxid: Zxid, _ effects: inout TreeEffects) {
        var slot = top
        while true {
            let child = firstChild(of: slot)
            if child != NodeRecord.none {
                slot = child
                continue
            }
            guard slot != top else { return }
            let parent = nodes[slot].parent
            let path = path(of: NodeIndex(rawValue: slot))
            let span = path.utf8.span
            let isInDigest = Self.isInDigest(span.extracting(0..<(Self.nameStart(of: span) - 1)))
            advanceChildZxid(of: parent, zxid, isInDigest: isInDigest)
            deleteLeaf(slot, span, &effects)
            slot = parent
        }
    }

    private mutating func deleteLeaf(_ slot: UInt32, _ path: Span<UInt8>, _ effects: inout TreeEffects) {
        willChange(slot)
        effects.record(at: path) {
            .deleted($0, acl: closedACL(of: slot), parentACL: closedACL(of: nodes[slot].parent))
        }
        let bytes = dataLength(of: NodeIndex(rawValue: slot))
        remove(slot, path: path)
        quotaNodeDeleted(path)
        updateQuota(of: path, bytes: -bytes, nodes: -1)
    }

    private mutating func advanceChildZxid(of parent: UInt32, _ zxid: Zxid, isInDigest: Bool) {
        willChange(parent)
        guard zxid > storedStat(of: NodeIndex(rawValue: parent)).pzxid else { return }
        removeDigest(parent, isInDigest: isInDigest)
        sides[ensureSide(of: parent)].pzxid = zxid.rawValue
        addDigest(parent, isInDigest: isInDigest)
    }

    // MARK: Set

    private mutating func applySetData(
        _ set: ChangeRecord, _ path: Span<UInt8>, _ data: Span<UInt8>, _ header: TransactionHeader,
        _ effects: inout TreeEffects
    ) -> UInt32? {
        guard let slot = find(path)?.rawValue else { return nil }
        willChange(slot)
        // The digest uses the empty string as the root's path.
        let bytes = path.extracting(last: slot == Self.root ? 0 : path.count)
        let (old, side) = (nodes[slot], ensureSide(of: slot))
        let difference = data.count - Int(max(0, old.dataBytes))
        var stat = storedStat(of: NodeIndex(rawValue: slot))
        let isInDigest = options.digestEnabled && Self.isInDigest(bytes)
        if isInDigest { digestSum &-= UInt64(Self.nodeDigest(content: old.contentChecksum, stat)) }
        replaceData(of: slot, path: bytes, with: data, isNull: set.data == nil)
        (stat.version, stat.mzxid, stat.mtime) = (set.number, header.zxid, header.timeMilliseconds)
        sides[side].set(stat)
        if isInDigest { digestSum &+= UInt64(Self.nodeDigest(content: nodes[slot].contentChecksum, stat)) }
        updateQuota(of: bytes, bytes: difference, nodes: 0)
        effects.record(at: path) { .dataChanged($0, acl: closedACL(of: slot)) }
        return slot
    }

    private mutating func applySetACL(_ path: Span<UInt8>, _ acl: [ACL], _ version: Int32) -> UInt32? {
        guard let slot = find(path)?.rawValue else { return nil }
        willChange(slot)
        let isInDigest = Self.isInDigest(path)
        removeDigest(slot, isInDigest: isInDigest)
        replaceACL(of: slot, with: acl)
        sides[ensureSide(of: slot)].aversion = version
        addDigest(slot, isInDigest: isInDigest)
        return slot
    }

    private mutating func replaceACL(of slot: UInt32, with acl: [ACL]) {
        willChange(slot)
        let new = acls.retain(acl)
        acls.release(nodes[slot].acl)
        nodes[slot].acl = new
    }

    // MARK: Sessions

    /// Deletes the ephemeral nodes that the leader listed and any others that the session still owns, and removes the
    /// session.
    private mutating func closeSession(
        _ header: TransactionHeader, _ paths: [NodePath], _ effects: inout TreeEffects
    ) {
        for path in paths { applyDelete(path.utf8.span, header, &effects) }
        for path in ephemerals(of: header.session) { applyDelete(path.utf8.span, header, &effects) }
        sessions[header.session] = nil
        owners.forget(header.session)
        effects.record(.sessionClosed(header.session))
    }

    // MARK: Digest

    private mutating func finish(_ zxid: Zxid, expecting digest: TreeDigest?, _ effects: inout TreeEffects) {
        // Advance the zxid only after all parts are applied, so that a multi is one step (ZOOKEEPER-3127).
        if zxid > lastProcessed { lastProcessed = zxid }
        guard options.digestEnabled else { return }
        if let fuzzy = fuzzyUntil {
            // A fuzzy snapshot leaves the tree ahead of its zxid until `fuzzy.zxid`. At that point it must match the
            // snapshot's digest.
            guard zxid >= fuzzy.zxid else { return }
            fuzzyUntil = nil
            guard zxid == fuzzy.zxid, let digest = fuzzy.digest else { return }
            return compare(digest, zxid, &effects)
        }
        guard let digest else { return }
        compare(digest, zxid, &effects)
    }

    private func compare(_ expected: TreeDigest, _ zxid: Zxid, _ effects: inout TreeEffects) {
        guard expected.version == TreeDigest.currentVersion, expected.value != digest else { return }
        effects.digestMismatch = TreeEffects.DigestMismatch(zxid: zxid, expected: expected.value, found: digest)
    }
}
