import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree

/// Performs the storage requests of a ``ReplicaMachine`` on the thread that calls it.
package protocol StoragePerforming: SendableMetatype {
    /// - Returns: the report for the machine; `nil` if the request has none.
    /// - Throws: a storage error, after which the server must stop.
    mutating func perform(_ request: StorageRequest) throws(StorageError) -> StorageReport?

    /// Closes every file without writing or cleaning up anything, as if the process had exited.
    mutating func closeFiles()
}

/// Performs any storage request on the open store. Its calls block, so a server gives it the log's requests and runs
/// the background jobs on a separate thread, with a ``BackgroundPerformer``.
package struct StoragePerformer<D: Disk>: StoragePerforming {
    package var store: Store<D>
    private let treeOptions: TreeOptions
    private let server: ServerID
    private let jobs: BackgroundJobs
    private var bytesUntilMeasurement = 0

    package init(_ store: Store<D>, for replica: borrowing ReplicaMachine) {
        self.store = store
        (treeOptions, server) = (replica.tree.options, replica.options.myID)
        jobs = BackgroundJobs(ensemble: replica.options, rules: replica.member.storage.rules)
    }

    /// Returns a second performer, which runs background jobs concurrently with this one.
    package func forBackgroundJobs(on disk: D) -> BackgroundPerformer<D> {
        BackgroundPerformer(store.companion(), on: disk, jobs: jobs)
    }

    package mutating func closeFiles() { store.closeFiles() }

    package mutating func perform(_ request: StorageRequest) throws(StorageError) -> StorageReport? {
        switch request {
        case .append(let batch):
            let entries = LogBatch(batch)
            let receipt = try store.append(entries)
            return .appended(
                receipt, isSnapshotDue: store.isSnapshotDue, replay: store.transactionsSinceSnapshot,
                space: measureSpace(afterBytes: entries.byteCount))
        case .saveAcceptedEpoch(let epoch):
            try store.setAcceptedEpoch(epoch)
            return .acceptedEpochSaved(epoch)
        case .saveCurrentEpoch(let epoch, let next):
            try store.setCurrentEpoch(epoch, nextHistory: next)
            return .currentEpochSaved(epoch)
        case .saveHistory(let record):
            try store.save(record)
            return .historySaved
        case .noteCommitted(let zxid):
            try store.noteCommitted(zxid)
            return nil
        case .reload(let zxid): return try reload(truncatingTo: zxid)
        case .snapshot(let step, let serial), .receivedSnapshot(let step, let serial):
            return .snapshot(try perform(step), serial: serial)
        case .readHistory, .purge:
            return try store.withSnapshots { [jobs] snapshots, volume throws(StorageError) in
                try jobs.perform(request, &snapshots, &volume)
            }
        case .rollLog:
            try store.rollLog()
            return nil
        case .beginHealing: return .beganHealing(aside: try store.beginHealing())
        case .fillHoles(let holes, let entries):
            var loader = TreeLoader(options: treeOptions)
            let data = try store.fill(holes, with: entries, into: &loader)
            return .filledHoles(data, loader.tree)
        case .leaveHistory:
            var loader = TreeLoader(options: treeOptions)
            let keptIn = try store.leaveHistory(member: server.rawValue, into: &loader)
            return .leftHistory(loader.tree, keptIn: keptIn)
        case .findEntries(let zxids): return .foundEntries(try store.entries(zxids))
        case .close:
            try store.close()
            return nil
        }
    }

    /// Measures after every 256 KiB of log. A batch counts as at least 4 KiB, because other programs fill disks too.
    private mutating func measureSpace(afterBytes bytes: Int) -> DiskSpace? {
        bytesUntilMeasurement -= max(bytes, 4 << 10)
        guard bytesUntilMeasurement < 0 else { return nil }
        bytesUntilMeasurement = 256 << 10
        return store.logSpace
    }

    private mutating func perform(_ step: SnapshotStep) throws(StorageError) -> SnapshotReport {
        switch step {
        case .begin(let zxid, _):
            try store.beginSnapshot(zxid: zxid)
            return .begun
        case .write(let bytes):
            try store.writeSnapshot(bytes)
            return .written
        case .install(let digest, let keeping):
            try store.installSnapshot(digest: digest, keeping: keeping)
            return .installed
        case .seal, .check, .abandon:
            return try store.withSnapshots { [jobs] snapshots, volume throws(StorageError) in
                try jobs.perform(step, &snapshots, &volume)
            }
        }
    }

    private mutating func reload(truncatingTo zxid: Zxid?) throws(StorageError) -> StorageReport {
        if let zxid {
            guard try store.truncate(to: zxid) else { return .notCut }
        } else {
            try store.rewind()
        }
        var loader = TreeLoader(options: treeOptions)
        let recovered = try store.recover(into: &loader)
        return .reloaded(loader.tree, recovered.warnings + loader.problems.map(\.description))
    }
}

/// The batch sizes for storage, and the policies for snapshots and purging.
package struct StorageRules: Sendable {
    /// The usual limit on transactions that share one sync.
    package var batchLimit = 1_000
    /// How many bytes of a snapshot are encoded in one step.
    package var sliceBytes = 256 << 10
    /// How many bytes of a snapshot are read back for verification in one step, which takes a millisecond or two.
    package var checkedBytes = 1 << 20
    /// How much of the logs is read for a learner at a time.
    package var historyBytes = 1 << 20
    /// How often old files are removed; 0 for never.
    package var purgeMilliseconds: Int64 = 0
    /// Whether old files are purged after each snapshot.
    package var purgesAfterSnapshots = true
    /// How many snapshots a purge leaves.
    package var retainedSnapshots = 3
    /// While the disk has room, a log shorter than this causes no snapshot by its size.
    package var shortLogBytes = 64 << 20
    /// Whether a due snapshot is postponed until it would save a restart about a third of its reading.
    package var snapshotsInProportion = true
    /// At shutdown, the server writes a snapshot if a restart would have to replay more transactions than this.
    package var replayLimit = 10_000
    /// The retry interval for a snapshot that found no room on the disk.
    package var retryMilliseconds: Int64 = 60_000
    /// The retry interval for storing a leader's snapshot, without which the server cannot serve.
    package var urgentRetryMilliseconds: Int64 = 5_000

    package init() {}
}
