import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveTree

/// Incrementally copies a server's files into a backup. Each call of `copy` is one round.
///
/// The copier applies every transaction to its own tree. This verifies the digests and yields exact snapshots, whereas
/// Apache's server writes fuzzy ones.
///
/// An ensemble member's log may end with proposals that are truncated later. They are copied, but are marked as
/// committed only when a transaction of a later epoch follows them or a client has seen them (``Witness``).
package struct BackupCopier<D: Disk> {
    /// Evidence from a client that has synced with the ensemble, showing how far transactions are committed.
    package struct Witness: Sendable {
        /// The client's session, which has written a transaction. Finding it in the log proves that the log belongs to
        /// the ensemble that the client reached.
        let session: SessionID
        let committed: Zxid

        package init(session: SessionID, committed: Zxid) {
            self.session = session
            self.committed = committed
        }
    }

    package var source: LiveDataReader<D>
    package internal(set) var folder: BackupFolder<D>
    /// The catalog as it was last written to disk.
    package private(set) var published: BackupCatalog
    package var checksDigests = true
    /// A new part begins when the current part's log exceeds both this size and twice the size of its snapshot.
    package var partBytes: Int64 = 64 << 20
    /// The retention period. Older parts are removed, and `nil` keeps all parts.
    package var keepMilliseconds: Int64?
    /// Whether the last round has copied everything that was committed when it began.
    package private(set) var isCurrent = false

    var catalog: BackupCatalog
    /// The tree at the end of the backup, or `nil` if it must be loaded from the backup's files.
    var state: ReplayedState?
    var progress = BackupProgress()
    var witness: Witness?
    var provenSession: SessionID?
    /// Caches the digest of the most recently read snapshot that was taken at the start of an epoch.
    var epochSnapshot: (zxid: Zxid, digest: Int64)?
    private var unwritten = ByteWriter()
    private var unreportedProgress = BackupProgress()
    /// The newest zxid of the backup that was also found in the server's files during the last scan.
    private var reached = Zxid.zero
    private var hasNotedTime = false
    /// The backup's cluster id.
    private var history: ClusterID?

    private static var writeBytes: Int { 4 << 20 }
    /// How far ahead of the local clock a server's clock may plausibly be.
    private static var skewMilliseconds: Int64 { 600_000 }
    /// The minimum interval between catalog updates while the server has no writes.
    private static var quietMilliseconds: Int64 { 1_000 }

    /// - Parameter folder: a backup folder that already has a catalog and has no other writer.
    package init(from source: LiveDataReader<D>, to folder: BackupFolder<D>) throws(StorageError) {
        var folder = folder
        let catalog = try folder.catalog()
        try folder.sweep(keeping: catalog)
        (self.source, self.folder, self.catalog, published) = (source, folder, catalog, catalog)
    }

    /// Returns the progress that has become durable since the last call, including progress from rounds that threw.
    package mutating func takeProgress() -> BackupProgress {
        defer { unreportedProgress = BackupProgress() }
        return unreportedProgress
    }

    /// Copies the new transactions. After an error the backup is still consistent, and the call can be repeated.
    ///
    /// - Parameter now: a time that was read before the witness synced with the ensemble.
    package mutating func copy(
        now: WallTime, witness: Witness? = nil, isCancelled: () -> Bool = { false }
    ) throws(StorageError) {
        (self.witness, isCurrent) = (witness, false)
        defer { source.close() }
        do throws(StorageError) {
            if state == nil { try load() }
            try source.open()
            if catalog.parts.isEmpty { try begin(after: nil, because: nil, now: now) }
            while let (end, obstacle) = try follow(isCancelled) {
                try confirm()
                try publish()
                state = nil
                try refuseOtherHistory(behind: end)
                if try !rewind(from: end, now: now) { try begin(after: end, because: obstacle, now: now) }
            }
            try confirm()
            if !isCancelled() { noteTime(now) }
            if let keepMilliseconds { catalog.forget(before: now.milliseconds - keepMilliseconds) }
            try publish()
            if let id = source.history, id != history, !isCancelled() {
                try folder.publish(id)
                history = id
            }
        } catch {
            (state, unwritten, progress, isCurrent) = (nil, ByteWriter(), BackupProgress(), false)
            throw error
        }
    }

    /// Throws if the server's history is neither the backup's nor restored or recovered from it. Across a gap, only the
    /// cluster ids can show this.
    private func refuseOtherHistory(behind end: Zxid) throws(StorageError) {
        guard let history, let theirs = source.history, history != theirs, source.record?.fork?.parent != history
        else { return }
        let mayBeRestored = RestoreOptions.liesBetween(end, and: source.snapshots.last?.zxid ?? .zero)
        guard !mayBeRestored || source.record?.isBegunByServer == true else { return }
        throw differentHistoryError("its cluster id is \(theirs), but the backup's is \(history)")
    }

    private mutating func load() throws(StorageError) {
        history = try folder.history()
        catalog = try folder.catalog()
        published = catalog
        guard let part = catalog.parts.last else { return }
        state = try ReplayedState(part, in: &folder, checksDigests: checksDigests)
        try state?.replay(part, in: &folder)
    }

    /// Appends the server's transactions for as long as they are consecutive.
    /// - Returns: the last good zxid and the reason for a break, or `nil` if there was no break.
    private mutating func follow(_ isCancelled: () -> Bool) throws(StorageError) -> (Zxid, StorageError)? {
        guard var state = state.take() else { preconditionFailure("a backup with parts has a state") }
        defer { self.state = state }
        let found = try source.seek(state.zxid)
        if let found, state.contradicts(found) { throw differentHistoryError("its transaction \(state.zxid) differs") }
        reached = found?.header.zxid ?? .zero
        while let next = try source.next(after: state.zxid) {
            let end = state.zxid
            guard try follows(next, state) else { return (end, missing(after: end)) }
            do { try state.apply(next, from: source.path) } catch { return (end, error) }
            // A transaction of a new epoch proves that all earlier ones are committed, because a leader proposes
            // nothing until a quorum has its history.
            if next.header.zxid.epoch > end.epoch { catalog.confirm(end) }
            try append(next, leadingTo: state)
            reached = state.zxid
            if isCancelled() { return nil }
        }
        let end = state.zxid
        for name in source.snapshots where name.zxid > end && !isSame(name, as: state) {
            return (end, missing(after: end))
        }
        reached = max(reached, source.snapshots.last?.zxid ?? .zero)
        if source.synced ?? .zero > max(reached, end) || source.damage != nil { return (end, missing(after: end)) }
        guard reached >= end else {
            throw StorageError(
                .missing, file: source.path,
                "the history here ends with \(reached), the backup with \(end): this server lags, or belongs to another ensemble"
            )
        }
        return nil
    }

    private mutating func append(_ transaction: Transaction, leadingTo state: ReplayedState) throws(StorageError) {
        let (header, last) = (transaction.header, catalog.parts.count - 1)
        LogFormat.writeEntry(transaction, into: &unwritten)
        catalog.parts[last].end = header.zxid
        catalog.parts[last].untilMilliseconds = max(catalog.parts[last].untilMilliseconds, header.timeMilliseconds)
        progress.transactions += 1
        if header.session == witness?.session { provenSession = header.session }
        let part = catalog.parts[last]
        if part.logBytes + Int64(unwritten.count) > max(partBytes, 2 * part.snapshotBytes) {
            try publish()
            try addPart(state, since: part.untilMilliseconds)
        } else if unwritten.count >= Self.writeBytes {
            try publish()
        }
    }

    mutating func addPart(_ state: ReplayedState, since: Int64) throws(StorageError) {
        // Take the number from the published catalog, which may still refer to the files of a part that is being
        // dropped.
        var part = BackupPart(
            number: (published.parts.last?.number ?? 0) + 1, start: state.zxid, sinceMilliseconds: since)
        try folder.create(&part, from: TreeSnapshot(state.tree))
        catalog.parts.append(part)
        progress.snapshots += 1
        try publish()
    }

    private mutating func confirm() throws(StorageError) {
        guard let part = catalog.parts.last else { return }
        if source.standsAlone {
            // A standalone server confirms only transactions that it has itself. After a restore it cannot confirm
            // those of the former ensemble.
            guard reached >= part.end else { return }
            if part.committed < part.end { try source.makeDurable(through: part.end) }
            catalog.confirm(part.end)
        } else if let witness {
            if state?.tree.sessions[witness.session] != nil { provenSession = witness.session }
            if provenSession == witness.session { catalog.confirm(witness.committed) }
        }
    }

    /// Extends the backup's time range to `now` if it is known to be up to date. A time after the last transaction can
    /// be restored only if no write happened before that time.
    private mutating func noteTime(_ now: WallTime) {
        guard let part = catalog.parts.last else { return }
        isCurrent =
            source.standsAlone || witness.map { $0.session == provenSession && $0.committed <= part.end } == true
        let isDue = now.milliseconds - (hasNotedTime ? Self.quietMilliseconds : 0) > part.untilMilliseconds
        // Also overwrite a time far in the future, which came from a wrong clock and would make the backup look current
        // until then.
        guard isCurrent, isDue || part.untilMilliseconds - Self.skewMilliseconds > now.milliseconds else { return }
        catalog.parts[catalog.parts.count - 1].untilMilliseconds = max(now.milliseconds, part.sinceMilliseconds)
        hasNotedTime = true
    }

    private mutating func publish() throws(StorageError) {
        if unwritten.count > 0 {
            try folder.append(unwritten.bytes, to: &catalog.parts[catalog.parts.count - 1])
            unwritten.truncate(to: 0)
        }
        guard catalog != published else { return }
        try folder.publish(catalog)
        let hasOtherParts = catalog.parts.map(\.number) != published.parts.map(\.number)
        published = catalog
        unreportedProgress.transactions += progress.transactions
        unreportedProgress.snapshots += progress.snapshots
        unreportedProgress.gaps += progress.gaps
        unreportedProgress.cuts += progress.cuts
        unreportedProgress.damage += progress.damage
        progress = BackupProgress()
        if hasOtherParts { try folder.sweep(keeping: catalog) }
    }

    func missing(after end: Zxid) -> StorageError {
        source.damage ?? StorageError(.gap, file: source.path, "the transactions after \(end) are missing")
    }

    func differentHistoryError(_ reason: String) -> StorageError {
        StorageError(
            .layout, file: source.path,
            "this is not the history in \(folder.path): \(reason); it needs a backup of its own")
    }
}
