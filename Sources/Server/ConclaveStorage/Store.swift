import ConclaveCore

/// One server's open logs, snapshots and epoch files, in Apache ZooKeeper's formats. Only ``Recovery`` creates a store.
///
/// The log thread owns the store, and every call blocks. After any error the state of the disk is unknown, so all
/// further calls throw `.stopped` and the server must stop.
package struct Store<D: Disk> {
    private enum State: Equatable {
        case closed, open, truncated
        /// The files of this ensemble member are corrupt, and it must heal before it can append.
        case damaged(server: Int64)
    }

    private var parts: StoreParts<D>
    private var log: LogWriter<D>
    private var state: State
    private var latch = FailureLatch()

    private var directory: DataDirectory { parts.directory }
    private var options: StorageOptions { parts.options }
    private var truncation: LogTruncation<D> { LogTruncation(directory: directory, options: options) }
    private var replaced: ReplacedData<D> { ReplacedData(directory: directory, options: options) }

    init(_ parts: StoreParts<D>, damagedServer: Int64?) {
        self.parts = parts
        log = LogWriter(parts.directory, parts.options)
        state = damagedServer.map(State.damaged) ?? .open
    }

    /// The disk as it is now, for tests.
    package var disk: D {
        get { parts.volume.disk }
        _modify { yield &parts.volume.disk }
    }

    /// The newest transaction of the history.
    package var lastZxid: Zxid { parts.lastZxid }

    /// Whether a snapshot should be written; see ``StorageOptions/snapshotEvery``.
    package var isSnapshotDue: Bool { parts.schedule.isDue && !parts.snapshots.isWriting }

    /// How many transactions a start would have to replay now.
    package var transactionsSinceSnapshot: Int { parts.schedule.count }

    /// The space of the volume that holds the logs.
    package var logSpace: DiskSpace? { parts.volume.disk.space(in: directory.logs) }

    // MARK: The log

    /// Writes and syncs a batch, and returns a receipt that says how far the log is durable.
    ///
    /// - Throws: `.misuse` if the batch does not follow what was appended before.
    package mutating func append(_ batch: borrowing LogBatch) throws(StorageError) -> DurableReceipt {
        try begin(in: .open)
        do throws(StorageError) {
            try batch.check(after: max(parts.lastZxid, .zero), maximumEntryBytes: parts.options.maximumEntryBytes)
            if !batch.isEmpty {
                if batch.firstZxid.counter == 1 || !batch.epochBoundaries.isEmpty {
                    try recordEpochBoundaries(of: batch)
                }
                try log.append(batch, &parts.volume)
                parts.lastZxid = batch.lastZxid
                if parts.options.forceSync { try parts.mark?.confirm(batch.lastZxid, &parts.volume) }
                parts.schedule.appended(batch.count, bytes: batch.byteCount)
            }
            return DurableReceipt(syncedThrough: parts.lastZxid)
        } catch { throw latch.record(error) }
    }

    /// Ends the current log file and resets the snapshot schedule. Call it when the background thread begins a
    /// snapshot.
    package mutating func rollLog() throws(StorageError) {
        try begin(in: .open)
        do throws(StorageError) {
            parts.schedule.reset()
            try log.roll(&parts.volume)
        } catch { throw latch.record(error) }
    }

    /// Closes the files cleanly, so that the next start finds no torn write. The store can be recovered again.
    package mutating func close() throws(StorageError) {
        if case .damaged = state { return closeFiles() }
        try begin(in: .open)
        do throws(StorageError) {
            try log.roll(&parts.volume)
            try log.synchronizeFolders(&parts.volume)
            try parts.snapshots.abandon(&parts.volume)
            if let confirmed = parts.mark?.zxid { try parts.mark?.set(confirmed, &parts.volume) }
            parts.closeMark()
            state = .closed
        } catch { throw latch.record(error) }
    }

    /// Closes every file without writing or cleaning up anything, as if the process had exited.
    package mutating func closeFiles() {
        log.closeFiles(&parts.volume)
        parts.closeMark()
        parts.snapshots.closeFiles(&parts.volume)
        state = .closed
    }

    // MARK: Epochs and records

    /// Durably records that the server will follow no leader of an earlier epoch.
    package mutating func setAcceptedEpoch(_ epoch: Int64) throws(StorageError) {
        try begin(in: .open)
        do throws(StorageError) {
            try parts.member.setAcceptedEpoch(epoch, &parts.volume)
        } catch { throw latch.record(error) }
    }

    /// Durably records that the server has adopted the history of `epoch`. That history must already be synced.
    ///
    /// - Parameter nextHistory: the record that ``save(_:)`` will receive if a quorum adopts the epoch.
    package mutating func setCurrentEpoch(_ epoch: Int64, nextHistory: HistoryRecord? = nil) throws(StorageError) {
        try begin(in: .open)
        do throws(StorageError) {
            try parts.member.setCurrentEpoch(epoch, nextHistory: nextHistory, lastZxid: parts.lastZxid, &parts.volume)
        } catch { throw latch.record(error) }
    }

    /// Stores the history record. It is durable on return, unless ``setCurrentEpoch(_:nextHistory:)`` prepared it in
    /// advance. A prepared record only extends the list of epochs, and becomes durable with the next transaction.
    package mutating func save(_ record: HistoryRecord) throws(StorageError) {
        try begin(in: nil)
        do throws(StorageError) {
            let (isPrepared, folder) = (try parts.member.save(record, &parts.volume), directory.snapshots)
            guard isPrepared, options.forceSync else { return try parts.volume.synchronizeDirectory(folder) }
            log.synchronizeWithNextBatch(folder)
        } catch { throw latch.record(error) }
    }

    /// Records that `zxid` is committed. Write errors are ignored, because the ``CommittedMark`` is allowed to lag.
    package mutating func noteCommitted(_ zxid: Zxid) throws(StorageError) {
        try begin(in: nil)
        if parts.member.noteCommitted(zxid, &parts.volume) { log.synchronizeWithNextBatch(directory.logs) }
    }

    // MARK: Snapshots

    /// Returns the snapshot store for the background thread, which works on the same files while this store appends.
    /// That thread must be idle while this store truncates, installs a snapshot or recovers.
    package func companion() -> SnapshotStore<D> {
        precondition(!parts.snapshots.isWriting, "two threads would share the file of an unfinished snapshot")
        var snapshots = parts.snapshots
        snapshots.note(parts.member.epochBoundaries)
        return snapshots
    }

    /// Runs `job` on this store's own snapshot store, which writes a leader's snapshot. A server without a background
    /// thread runs its background jobs this way too.
    package mutating func withSnapshots<Result>(
        _ job: (inout SnapshotStore<D>, inout Volume<D>) throws(StorageError) -> Result
    ) throws(StorageError) -> Result {
        try begin(in: .open)
        do throws(StorageError) {
            parts.snapshots.note(parts.member.epochBoundaries)
            return try job(&parts.snapshots, &parts.volume)
        } catch { throw latch.record(error) }
    }

    /// Begins a snapshot on this thread and rolls the log. A snapshot received from a leader may have any zxid, and is
    /// finished with ``installSnapshot(digest:keeping:)``.
    ///
    /// - Throws: `.misuse` if another snapshot is being written.
    package mutating func beginSnapshot(zxid: Zxid) throws(StorageError) {
        try begin(in: .open)
        do throws(StorageError) {
            try parts.snapshots.begin(zxid: zxid, &parts.volume)
            parts.schedule.reset()
            try log.roll(&parts.volume)
        } catch { throw latch.record(error) }
    }

    /// Appends encoded sessions, ACLs or nodes to the snapshot.
    package mutating func writeSnapshot(_ bytes: [UInt8]) throws(StorageError) {
        try begin(in: .open)
        do throws(StorageError) {
            try parts.snapshots.write(bytes, &parts.volume)
        } catch { throw latch.record(error) }
    }

    /// Publishes a snapshot received from a leader and drops all later log entries, so that a restart does not replay
    /// transactions that the leader never had.
    ///
    /// A crash partway through leaves the old history or a prefix of it.
    ///
    /// - Parameter keeping: the part of the old history to preserve in `conclave.replaced`. Transactions later than the
    ///   snapshot are always preserved.
    package mutating func installSnapshot(digest: (zxid: Zxid, digest: TreeDigest)?, keeping: PreservedHistory? = nil)
        throws(StorageError)
    {
        try begin(in: .open)
        do throws(StorageError) {
            let snapshot = try parts.snapshots.sealAndVerify(digest: digest, &parts.volume)
            try log.roll(&parts.volume)
            switch keeping {
            case .everything: try keepEverything()
            case .tail(let zxid): try keepTail(behind: min(zxid, snapshot.zxid))
            case .epochs(let zxid):
                try keepTail(behind: min(zxid, snapshot.zxid))
                try parts.member.forgetEpochs(&parts.volume)
            case nil: if lastZxid.counter != 0 { try keepTail(behind: snapshot.zxid) }
            }
            try parts.snapshots.publish(snapshot, &parts.volume)
            if lastZxid > snapshot.zxid {
                // The snapshot was verified a moment ago, so this fails only if the file has become corrupt since.
                guard let plan = try truncation.plan(behind: snapshot.zxid, mustExist: false, &parts.volume) else {
                    throw StorageError(
                        .corrupt, file: directory.snapshotPath(FileName.snapshot(snapshot.zxid)),
                        "this snapshot has become corrupt since it was verified")
                }
                try carryOut(plan)
            }
            parts.lastZxid = snapshot.zxid
            try parts.mark?.set(snapshot.zxid, &parts.volume)
        } catch { throw latch.record(error) }
    }

    // MARK: Truncating and recovering again

    /// Removes the log entries after `zxid`, and the snapshots that may contain any of them. The entries are first
    /// copied to `conclave.replaced`. The caller must recover again, because its tree is then ahead of the disk.
    ///
    /// - Returns: `false`, with nothing removed and the store still usable, if `zxid` is not in the history or no
    ///   intact snapshot at or before it is left. Newer snapshots cannot be used, because they may hold uncommitted
    ///   transactions.
    package mutating func truncate(to zxid: Zxid) throws(StorageError) -> Bool {
        try begin(in: .open)
        do throws(StorageError) {
            try parts.snapshots.abandon(&parts.volume)
            try log.roll(&parts.volume)
            guard let plan = try truncation.plan(behind: zxid, mustExist: true, &parts.volume) else { return false }
            try keepTail(behind: zxid)
            try carryOut(plan)
            parts.lastZxid = zxid
            parts.closeMark()
            state = .truncated
            return true
        } catch { throw latch.record(error) }
    }

    /// Closes the files so that recovery can run again. Call it when the tree in memory has diverged from the disk.
    package mutating func rewind() throws(StorageError) {
        try begin(in: .open)
        do throws(StorageError) {
            try parts.snapshots.abandon(&parts.volume)
            try log.roll(&parts.volume)
            parts.closeMark()
            state = .truncated
        } catch { throw latch.record(error) }
    }

    /// Loads the files into `target` and opens the store again, after a truncation, a rewind or a close.
    package mutating func recover(into target: inout some RecoveryTarget) throws(StorageError) -> Recovered {
        try begin(in: state == .truncated ? .truncated : .closed)
        return try reopen { recovery throws(StorageError) in try recovery.open(into: &target) }
    }

    /// Sets a member's history aside and continues as an empty store, so that the member can join another history.
    ///
    /// - Returns: the folders that keep the old files, or `nil` if there was nothing to keep.
    package mutating func leaveHistory(member server: Int64, into target: inout some RecoveryTarget)
        throws(StorageError) -> String?
    {
        let hasFiles =
            state != .open || lastZxid > .zero || parts.member.isHealing || parts.member.recordedAcceptedEpoch != 0
        try close()
        return try reopen { recovery throws(StorageError) in
            try recovery.openWithoutHistory(member: server, hasFiles: hasFiles, into: &target)
        }
    }

    // MARK: Healing

    /// Prepares to receive the lost data from a leader. Until ``setCurrentEpoch(_:nextHistory:)`` is called, the data
    /// counts as incomplete, even after a restart.
    ///
    /// - Returns: the folders into which damaged files have been moved.
    package mutating func beginHealing() throws(StorageError) -> [String] {
        try begin(in: nil)
        guard case .damaged(let server) = state else {
            do throws(StorageError) { try parts.member.beginFetching(&parts.volume) } catch {
                throw latch.record(error)
            }
            return []
        }
        let folders = directory.folders.map(DataDirectory.aside)
        return try reopen { recovery throws(StorageError) in (try recovery.openEmpty(member: server), folders) }
    }

    /// Writes the entries into the holes and runs recovery again.
    package mutating func fill(
        _ holes: [LogHole], with entries: [Zxid: [UInt8]], into target: inout some RecoveryTarget
    ) throws(StorageError) -> MemberData {
        try begin(in: nil)
        guard case .damaged(let server) = state else { throw latch.record(StorageError(.misuse, "nothing is damaged")) }
        return try reopen { recovery throws(StorageError) in
            try recovery.open(member: server, filling: holes, with: entries, into: &target)
        }
    }

    /// Returns intact log entries for another server's repair. Unlike ``withSnapshots(_:)``, it works on a damaged
    /// store.
    package mutating func entries(_ zxids: [Zxid]) throws(StorageError) -> [RepairMessage.Entry] {
        try begin(in: nil)
        do throws(StorageError) {
            return try parts.snapshots.entries(zxids, &parts.volume)
        } catch { throw latch.record(error) }
    }

    // MARK: Private

    /// Throws if the store has failed or is not in the `required` state. Every operation calls this first.
    /// It is mutating only because the compiler would otherwise copy the whole store for the call.
    private mutating func begin(in required: State?) throws(StorageError) {
        try latch.check()
        if let required, state != required {
            throw StorageError(.misuse, "the store is \(state), it should be \(required)")
        }
    }

    /// Hands the parts to a recovery, and replaces this store with the store that the recovery opens.
    private mutating func reopen<Found>(_ open: (inout Recovery<D>) throws(StorageError) -> (Store, Found))
        throws(StorageError) -> Found
    {
        var recovery = Recovery(parts)
        do throws(StorageError) {
            let (store, found) = try open(&recovery)
            self = store
            return found
        } catch {
            parts = recovery.parts
            throw latch.record(error)
        }
    }

    private mutating func recordEpochBoundaries(of batch: borrowing LogBatch) throws(StorageError) {
        let first = EpochBoundaries.Boundary(epoch: batch.firstZxid.epoch, before: max(lastZxid, .zero))
        let boundaries = (batch.firstZxid.counter == 1 ? [first] : []) + batch.epochBoundaries
        try parts.member.add(boundaries, syncs: options.forceSync, &parts.volume)
    }

    private mutating func carryOut(_ plan: LogTruncation<D>.Plan) throws(StorageError) {
        let removed = try truncation.carryOut(plan, lowering: &parts.mark, &parts.volume)
        parts.snapshots.noteRemoved(removed)
    }

    private mutating func keepTail(behind zxid: Zxid) throws(StorageError) {
        if lastZxid > zxid { try replaced.keepTail(behind: zxid, &parts.volume) }
    }

    private mutating func keepEverything() throws(StorageError) {
        try replaced.keepEverything(&parts.volume)
        try parts.member.forgetHistory(&parts.volume)
        parts.snapshots.forgetVerified()
        parts.lastZxid = .zero
    }
}
