import ConclaveCore
import ConclaveWire

/// One server's logs, snapshots and epoch files, in Apache ZooKeeper's formats.
///
/// One thread owns a store, and every call blocks. After any error the state of the disk is unknown, so all further
/// calls throw `.stopped` and the server must stop.
///
/// Call ``recover(into:)`` before any other method, and again after ``truncate(to:)``.
package struct Store<D: Disk> {
    var volume: Volume<D>
    let directory: DataDirectory
    let options: StorageOptions
    var state = State.closed
    var log: LogWriter<D>
    var prepared = PreparedFiles()
    /// The file that records how far the log is synced. Recovery opens it.
    var mark: ConfirmedMark<D>?
    var snapshot: SnapshotWriter<D>?
    var check: SnapshotCheck<D>?
    /// The newest transaction of the history.
    package internal(set) var lastZxid = Zxid(rawValue: -1)
    /// The newest snapshot that was loaded or written.
    package internal(set) var newestSnapshot: Zxid?
    /// The names of the snapshots that have been verified since startup.
    var verified: Set<String> = []
    var schedule: SnapshotSchedule
    /// The log positions at which recent reads for learners stopped.
    var bookmarks: [Bookmark] = []
    /// The member record, or `nil` for a standalone server.
    var member: MemberRecord?
    /// This server's id, set only while the member record names another server as the owner of the files.
    var pendingOwner: Int64?
    var isHealing = false
    /// The I/O error that made recovery skip a snapshot which may be intact.
    var unreadable: StorageError?
    private var failure: StorageError?

    enum State: Equatable {
        case closed, open, truncated
        case damaged(server: Int64)
    }

    /// - Parameters:
    ///   - dataDirectory: the directory that contains `myid` and the snapshot folder ("dataDir").
    ///   - logDirectory: the directory that contains the log folder ("dataLogDir"). It may equal `dataDirectory`.
    package init(disk: D, dataDirectory: String, logDirectory: String, options: StorageOptions = StorageOptions()) {
        volume = Volume(disk: disk)
        directory = DataDirectory(dataDirectory: dataDirectory, logDirectory: logDirectory)
        self.options = options
        log = LogWriter(directory, options)
        schedule = SnapshotSchedule(options)
    }

    /// Returns a second store on the same files, with which a background thread writes snapshots, purges and reads logs
    /// while this store appends. The second store must be idle while this one truncates, installs a snapshot or
    /// recovers.
    package func companion(on disk: D) -> Store {
        var other = self
        other.volume = Volume(disk: disk)
        (other.log, other.mark) = (LogWriter(directory, options), nil)
        other.state = .open
        return other
    }

    /// The disk as it is now, for tests.
    package var disk: D {
        get { volume.disk }
        _modify { yield &volume.disk }
    }

    /// Whether a snapshot should be written; see ``StorageOptions/snapshotEvery``.
    package var isSnapshotDue: Bool { schedule.isDue && snapshot == nil && check == nil }

    /// How many transactions a start would have to replay now.
    package var transactionsSinceSnapshot: Int { schedule.count }

    /// The space of the volume that holds the logs.
    package var logSpace: DiskSpace? { volume.disk.space(in: directory.logs) }

    /// Writes and syncs a batch, and returns a receipt that says how far the log is durable.
    ///
    /// - Throws: `.misuse` if the batch does not follow what was appended before.
    package mutating func append(_ batch: borrowing LogBatch) throws(StorageError) -> DurableReceipt {
        try begin(in: .open)
        do throws(StorageError) {
            try batch.check(after: max(lastZxid, .zero), maximumEntryBytes: options.maximumEntryBytes)
            if !batch.isEmpty {
                if batch.firstZxid.counter == 1 || !batch.epochBoundaries.isEmpty {
                    try recordEpochBoundaries(of: batch)
                }
                try log.append(batch, &volume)
                lastZxid = batch.lastZxid
                if options.forceSync { try mark?.confirm(lastZxid, &volume) }
                schedule.appended(batch.count, bytes: batch.byteCount)
            }
            return DurableReceipt(syncedThrough: lastZxid)
        } catch { throw fail(error) }
    }

    private mutating func recordEpochBoundaries(of batch: borrowing LogBatch) throws(StorageError) {
        let first = EpochBoundaries.Boundary(epoch: batch.firstZxid.epoch, before: max(lastZxid, .zero))
        let epochBoundaries = (batch.firstZxid.counter == 1 ? [first] : []) + batch.epochBoundaries
        // Usually `setCurrentEpoch` has already stored the epoch boundary, and no write is needed.
        guard !epochBoundaries.allSatisfy(self.epochBoundaries.all.contains) else { return }
        try record(syncs: options.forceSync) { for boundary in epochBoundaries { $0.epochBoundaries.add(boundary) } }
    }

    /// Closes the files cleanly, so that the next start finds no torn write. The store can be recovered again.
    package mutating func close() throws(StorageError) {
        if case .damaged = state { return closeFiles() }
        try begin(in: .open)
        do throws(StorageError) {
            try log.roll(&volume)
            try log.synchronizeFolders(&volume)
            try dropUnfinished()
            if let mark {
                var mark = mark
                try mark.set(mark.zxid, &volume)
                mark.close(&volume)
            }
            mark = nil
            state = .closed
        } catch { throw fail(error) }
    }

    /// Closes every file without writing or cleaning up anything, as if the process had exited.
    package mutating func closeFiles() {
        log.closeFiles(&volume)
        mark?.close(&volume)
        snapshot?.closeFiles(&volume)
        check?.closeFiles(&volume)
        (mark, snapshot, check) = (nil, nil, nil)
        state = .closed
    }

    // MARK: Failure handling

    /// Throws if the store has failed or is not in the `required` state. Every operation calls this first.
    func begin(in required: State?) throws(StorageError) {
        if let failure {
            throw StorageError(.stopped, "storage stopped after an error: \(failure)")
        }
        if let required, state != required {
            throw StorageError(.misuse, "the store is \(state), it should be \(required)")
        }
    }

    /// Marks the store as failed and returns `error`. Every operation passes its errors through this method.
    mutating func fail(_ error: StorageError) -> StorageError {
        if failure == nil { failure = error }
        return error
    }
}

/// Decides when a snapshot is due, from the transactions and bytes logged since the last snapshot. Both thresholds are
/// reduced at random by up to one half.
struct SnapshotSchedule {
    private let every: Int
    private let everyBytes: Int64
    private var random: SeededRandom
    private(set) var count = 0
    private var bytes: Int64 = 0
    private var countLimit = 0
    private var bytesLimit: Int64 = 0

    init(_ options: StorageOptions) {
        every = max(2, options.snapshotEvery)
        everyBytes = max(0, options.snapshotEveryBytes)
        random = SeededRandom(seed: options.seed)
        reset()
    }

    var isDue: Bool { count > countLimit || (everyBytes > 0 && bytes > bytesLimit) }

    mutating func appended(_ count: Int, bytes: Int) {
        self.count += count
        self.bytes += Int64(bytes)
    }

    /// Resets the counters and draws new random thresholds. Called when a snapshot begins.
    mutating func reset() {
        count = 0
        bytes = 0
        countLimit = every / 2 + Int(random.next() % UInt64(max(1, every / 2)))
        bytesLimit = everyBytes / 2 + Int64(random.next() % UInt64(max(1, everyBytes / 2)))
    }
}
