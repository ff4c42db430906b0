import ConclaveConsensus
import ConclaveCore
import ConclaveStorage

/// Performs the background requests (``StorageRequest/isBackground``) while the log thread appends. After an error all
/// further requests throw `.stopped`.
package struct BackgroundPerformer<D: Disk>: StoragePerforming {
    private var snapshots: SnapshotStore<D>
    private var volume: Volume<D>
    private let jobs: BackgroundJobs
    private var latch = FailureLatch()

    init(_ snapshots: SnapshotStore<D>, on disk: D, jobs: BackgroundJobs) {
        self.snapshots = snapshots
        volume = Volume(disk: disk)
        self.jobs = jobs
    }

    /// The disk as it is now, for tests.
    package var disk: D {
        get { volume.disk }
        _modify { yield &volume.disk }
    }

    package mutating func perform(_ request: StorageRequest) throws(StorageError) -> StorageReport? {
        try latch.check()
        do throws(StorageError) { return try jobs.perform(request, &snapshots, &volume) } catch {
            throw latch.record(error)
        }
    }

    package mutating func closeFiles() { snapshots.closeFiles(&volume) }
}

/// Translates background requests into calls of a ``SnapshotStore``.
struct BackgroundJobs {
    let ensemble: EnsembleOptions
    let rules: StorageRules

    func perform<D: Disk>(_ request: StorageRequest, _ snapshots: inout SnapshotStore<D>, _ volume: inout Volume<D>)
        throws(StorageError) -> StorageReport
    {
        switch request {
        case .readHistory(let question): .historyRead(question.link, try history(question, &snapshots, &volume))
        case .snapshot(let step, let serial): .snapshot(try perform(step, &snapshots, &volume), serial: serial)
        case .purge: .purged(try snapshots.purge(&volume))
        case .findEntries(let zxids): .foundEntries(try snapshots.entries(zxids, &volume))
        case .append, .saveAcceptedEpoch, .saveCurrentEpoch, .reload, .receivedSnapshot, .rollLog, .close,
            .beginHealing, .fillHoles, .leaveHistory, .saveHistory, .noteCommitted:
            throw StorageError(.misuse, "a request for the log thread was sent to the background thread")
        }
    }

    func perform<D: Disk>(_ step: SnapshotStep, _ snapshots: inout SnapshotStore<D>, _ volume: inout Volume<D>)
        throws(StorageError) -> SnapshotReport
    {
        switch step {
        case .begin(let zxid, _):
            try snapshots.begin(zxid: zxid, &volume)
            return .begun
        case .write(let bytes):
            try snapshots.write(bytes, &volume)
            return .written
        case .seal(let digest, let logged):
            try snapshots.seal(digest: digest, logged: logged, &volume)
            return .unchecked
        case .check: return try snapshots.check(limitBytes: rules.checkedBytes, &volume) ? .finished : .unchecked
        case .abandon:
            try snapshots.abandon(&volume)
            return .abandoned
        case .install: throw StorageError(.misuse, "only the log thread can install a snapshot")
        }
    }

    private func history<D: Disk>(
        _ question: LogReadRequest, _ snapshots: inout SnapshotStore<D>, _ volume: inout Volume<D>
    ) throws(StorageError) -> [Proposal]? {
        if question.isFirst {
            guard let sizes = try snapshots.historySizes(behind: question.after, &volume),
                ensemble.allowsHistorySync(
                    logBytes: sizes.logBytes, snapshotBytes: max(sizes.snapshotBytes, Int64(question.treeBytes))),
                try snapshots.isHistoryComplete(behind: question.after, &volume)
            else { return nil }
        }
        return try snapshots.history(
            after: question.after, through: question.through, limitBytes: rules.historyBytes, &volume)
    }
}
