import ConclaveCore
import ConclaveStorage
import ConclaveTree

/// Handles gaps and truncations, where the server's logs do not continue directly from the end of the backup.
extension BackupCopier {
    /// Returns whether `next`, the transaction that was just read, directly follows `state` in the ensemble's history.
    ///
    /// Zxids cannot reveal a gap between epochs. A server that received a snapshot keeps its old log, whose last
    /// transactions may be uncommitted, and digests miss this if the next transaction overwrites their effect. This
    /// method therefore looks for such a snapshot between the two zxids.
    mutating func follows(_ next: Transaction, _ state: ReplayedState) throws(StorageError) -> Bool {
        let (end, zxid) = (state.zxid, next.header.zxid)
        if zxid.rawValue == end.rawValue &+ 1 { return true }
        // Allow skipped zxids within one file, because Apache's server skips one when it cannot decode a multi.
        guard end.isFollowed(by: zxid) || zxid.epoch == end.epoch && source.isInSameFile else { return false }
        let isLogged = try source.holds(end)
        let snapshots = try source.currentSnapshots()
        // Require a snapshot at or before `end`. Without one, a snapshot that would reveal a gap may have been purged.
        guard source.damage == nil, snapshots.contains(where: { isLogged ? $0.zxid <= end : $0.zxid == end }) else {
            return false
        }
        for name in snapshots where name.zxid > end && name.zxid < zxid && !isSame(name, as: state) { return false }
        return true
    }

    /// Returns whether a snapshot was taken at the start of an epoch and holds the same tree as `state`.
    mutating func isSame(_ name: SnapshotName, as state: ReplayedState) -> Bool {
        guard name.zxid.counter == 0 else { return false }
        if epochSnapshot?.zxid != name.zxid {
            // An unreadable snapshot is treated as different.
            epochSnapshot = (try? read(name)).map { (name.zxid, $0.state.tree.digest) }
        }
        return epochSnapshot?.digest == state.tree.digest
    }

    /// Drops uncommitted transactions from the end of the backup, if the server's history continues into a later epoch
    /// without them and has no gap. Returns whether it dropped any.
    mutating func rewind(from end: Zxid, now: WallTime) throws(StorageError) -> Bool {
        // Unreadable files are no evidence of a truncation. The caller then looks for a later snapshot, and reports an
        // error if there is none.
        guard let name = source.snapshots.last(where: { $0.zxid < end }),
            let (common, next, since) = try? exactState(name, through: end, now: now), common.zxid < end,
            let next, next.header.zxid.epoch > end.epoch, try follows(next, common)
        else { return false }
        var trial = common
        // A digest mismatch means that the server's log lacks transactions, so it is no evidence of a truncation
        // either.
        guard (try? trial.apply(next, from: source.path)) != nil else { return false }
        if let committed = catalog.newestCommitted, committed > common.zxid {
            throw differentHistoryError("it lacks the committed transaction \(committed)")
        }
        if let part = catalog.parts.last(where: { $0.start <= common.zxid && common.zxid <= $0.end }) {
            var own = try ReplayedState(part, in: &folder, checksDigests: checksDigests)
            try own.replay(part, in: &folder) { $0.header.zxid <= common.zxid }
            guard own.zxid == common.zxid, own.tree.digest == common.tree.digest else {
                throw differentHistoryError("its tree at \(common.zxid) differs")
            }
        }
        catalog.parts.removeAll { $0.start > common.zxid }
        for index in catalog.parts.indices where catalog.parts[index].end > common.zxid {
            (catalog.parts[index].end, catalog.parts[index].untilMilliseconds) = (common.zxid, since)
        }
        progress.cuts.append(common.zxid...end)
        try addPart(common, since: since)
        state = common
        return true
    }

    /// Starts a new part from the server's oldest usable snapshot that is later than the end of the backup.
    mutating func begin(after end: Zxid?, because obstacle: StorageError?, now: WallTime) throws(StorageError) {
        var problems = obstacle.map { [$0] } ?? []
        for name in source.snapshots where end.map({ name.zxid > $0 }) ?? true {
            let found: (state: ReplayedState, next: Transaction?, since: Int64)
            do { found = try exactState(name, through: name.zxid, now: now) } catch {
                problems.append(error)
                continue
            }
            if let end { progress.gaps.append(end...found.state.zxid) }
            progress.damage += problems.filter { $0.code == .corrupt }
            try addPart(found.state, since: found.since)
            state = found.state
            return
        }
        throw problems.first { $0.code != .gap } ?? problems.first
            ?? StorageError(.noSnapshot, file: source.path, "the server has no snapshot")
    }

    /// Loads a snapshot and replays the log through `wanted`, and further if the snapshot is fuzzy and contains later
    /// changes.
    /// - Returns: the exact state, the transaction that follows it, and a time at which the state was current.
    private mutating func exactState(
        _ name: SnapshotName, through wanted: Zxid, now: WallTime
    ) throws(StorageError) -> (state: ReplayedState, next: Transaction?, since: Int64) {
        let own = try source.seek(name.zxid).flatMap { $0.header.zxid == name.zxid ? $0.header : nil }
        var (state, hasDigest) = try read(name)
        let reach = state.tree.newestContainedZxid
        var next = try source.next(after: state.zxid)
        // Only its digest records how far a fuzzy snapshot reaches, so without a digest the entire log is replayed.
        while let transaction = next, transaction.header.zxid <= max(wanted, reach) || !hasDigest {
            guard try follows(transaction, state) else { throw missing(after: state.zxid) }
            try state.apply(transaction, from: source.path)
            if transaction.header.session == witness?.session { provenSession = witness?.session }
            next = try source.next(after: state.zxid)
        }
        guard state.zxid >= reach else { throw missing(after: state.zxid) }
        return (state, next, (state.last ?? own ?? next?.header)?.timeMilliseconds ?? now.milliseconds)
    }

    private func read(_ name: SnapshotName) throws(StorageError) -> (state: ReplayedState, hasDigest: Bool) {
        var loader = ReplayedState.loader()
        let digest = try source.read(name, into: &loader)
        return (try ReplayedState(loader, from: source.path(of: name), checksDigests: checksDigests), digest != nil)
    }
}

extension DataTree {
    /// The newest transaction whose effects the tree contains, even partly.
    fileprivate var newestContainedZxid: Zxid {
        var copy = self
        // Reset `/zookeeper/config`, whose mzxid is the version of the server list and may not belong to this history.
        copy.installConfiguration([], version: .zero, timeMilliseconds: 0)
        copy.detachFromHistory()
        return copy.lastProcessed
    }
}
