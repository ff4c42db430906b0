import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// Where the server's logs do not simply go on from the end of the backup.
extension BackupCopier {
    /// Whether a transaction that was just read stands directly behind a state in the ensemble's history.
    ///
    /// Numbers do not tell when an epoch ends. A server that was sent a snapshot keeps its old log, with an end that may never
    /// have been committed, and the digest misses an end that the next transaction overwrites. The snapshot tells.
    mutating func follows(_ next: Transaction, _ state: ReplayedState) throws(StorageError) -> Bool {
        let (end, zxid) = (state.zxid, next.header.zxid)
        if zxid.rawValue == end.rawValue &+ 1 { return true }
        // Apache's server uses a number up when it cannot decode a multi.
        guard end.isFollowed(by: zxid) || zxid.epoch == end.epoch && source.isInSameFile else { return false }
        let isLogged = try source.holds(end)
        let snapshots = try source.currentSnapshots()
        // Without an older snapshot, the one that would tell may have been purged.
        guard source.damage == nil, snapshots.contains(where: { isLogged ? $0.zxid <= end : $0.zxid == end }) else {
            return false
        }
        for name in snapshots where name.zxid > end && name.zxid < zxid && !isSame(name, as: state) { return false }
        return true
    }

    /// Whether a later snapshot only marks the begin of an epoch and holds the same tree.
    mutating func isSame(_ name: SnapshotName, as state: ReplayedState) -> Bool {
        guard name.zxid.counter == 0 else { return false }
        if epochSnapshot?.zxid != name.zxid {
            // What cannot be read proves nothing.
            epochSnapshot = (try? read(name)).map { (name.zxid, $0.state.tree.digest) }
        }
        return epochSnapshot?.digest == state.tree.digest
    }

    /// Drops the end of the backup, if the server's history is whole and goes past it into a later epoch.
    mutating func rewind(from end: Zxid, now: WallTime) throws(StorageError) -> Bool {
        // Files that cannot be read prove no cut. The caller looks for a later snapshot, and reports if there is none.
        guard let name = source.snapshots.last(where: { $0.zxid < end }),
            let (common, next, since) = try? exactState(name, through: end, now: now), common.zxid < end,
            let next, next.header.zxid.epoch > end.epoch, try follows(next, common)
        else { return false }
        var trial = common
        // The same: with a wrong digest something is missing here.
        guard (try? trial.apply(next, from: source.path)) != nil else { return false }
        if let committed = catalog.newestCommitted, committed > common.zxid {
            throw foreign("it lacks the committed transaction \(committed)")
        }
        if let part = catalog.parts.last(where: { $0.start <= common.zxid && common.zxid <= $0.end }) {
            var own = try ReplayedState(part, in: &folder, checksDigests: checksDigests)
            try own.replay(part, in: &folder) { $0.header.zxid <= common.zxid }
            guard own.zxid == common.zxid, own.tree.digest == common.tree.digest else {
                throw foreign("its tree at \(common.zxid) differs")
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

    /// Begins a part with the oldest snapshot of the server that is of use and later than the end of the backup.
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

    /// A snapshot with the transactions through a zxid, and with all of which it may hold parts.
    /// - Returns: also the transaction that was read next, and a time at which this was the state.
    private mutating func exactState(
        _ name: SnapshotName, through wanted: Zxid, now: WallTime
    ) throws(StorageError) -> (state: ReplayedState, next: Transaction?, since: Int64) {
        let own = try source.seek(name.zxid).flatMap { $0.header.zxid == name.zxid ? $0.header : nil }
        var (state, hasDigest) = try read(name)
        let reach = state.tree.newestTrace
        var next = try source.next(after: state.zxid)
        // Only the digest tells how far a fuzzy snapshot reaches: without one, every transaction is needed.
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
    /// The newest transaction of which the tree holds a part.
    fileprivate var newestTrace: Zxid {
        var copy = self
        // The node bears the version of the list of servers, which need not be a transaction of this history.
        copy.installConfiguration([], version: .zero, timeMilliseconds: 0)
        copy.detachFromHistory()
        return copy.lastProcessed
    }
}
