import ConclaveCore

/// Writes, verifies and purges snapshots, and reads logs for other servers. It is all that the background thread gets,
/// so that thread cannot append, truncate or change an epoch.
///
/// ```
/// begin(zxid)       a temporary file with the header
/// write(bytes) …    sessions, access control lists, nodes, as ``SnapshotCodec`` encodes them
/// seal(digest)      terminator, seals, sync
/// check(bytes) …    reads back; at the end rename and sync of the folder
/// ```
///
/// Every call blocks. After an error the owner must make no further call; see ``FailureLatch``.
package struct SnapshotStore<D: Disk> {
    private let directory: DataDirectory
    private let options: StorageOptions
    private var writer: SnapshotWriter<D>?
    private var pendingCheck: SnapshotCheck<D>?
    /// The names of the snapshots that have been verified since startup.
    private var verified: Set<String> = []
    private var logs: LogHistoryReader<D>

    init(_ directory: DataDirectory, _ options: StorageOptions) {
        self.directory = directory
        self.options = options
        logs = LogHistoryReader(directory, options)
    }

    // MARK: Writing

    /// Whether a snapshot has been begun and is neither published nor abandoned.
    var isWriting: Bool { writer != nil || pendingCheck != nil }

    /// Begins a snapshot of the state after the transaction `zxid`, which must be logged by the time the snapshot is
    /// sealed.
    ///
    /// - Throws: `.misuse` if another snapshot is being written.
    package mutating func begin(zxid: Zxid, _ volume: inout Volume<D>) throws(StorageError) {
        guard !isWriting else { throw StorageError(.misuse, "a snapshot is already being written") }
        writer = try SnapshotWriter(zxid, in: directory, &volume)
    }

    /// Appends encoded sessions, ACLs or nodes to the snapshot.
    package mutating func write(_ bytes: [UInt8], _ volume: inout Volume<D>) throws(StorageError) {
        guard writer != nil else { throw StorageError(.misuse, "no snapshot was begun") }
        try writer?.write(bytes.span, &volume)
    }

    /// Finishes writing the snapshot and blocks for one short sync. Call ``check(limitBytes:_:)`` next.
    ///
    /// - Parameter digest: the tree's digest and the zxid at which it was taken. It is omitted if `writesDigest` is
    ///   off.
    /// - Parameter logged: the last logged zxid.
    /// - Throws: `.misuse` if the snapshot is ahead of the log, which would leave a gap in the log.
    package mutating func seal(digest: (zxid: Zxid, digest: TreeDigest)?, logged: Zxid, _ volume: inout Volume<D>)
        throws(StorageError)
    {
        if let zxid = writer?.zxid {
            // A zxid with counter 0 marks the start of an epoch and is never logged, so it may be ahead of the log.
            let isBeginOfEpoch = zxid.counter == 0 && zxid.epoch > max(logged, .zero).epoch
            guard zxid <= logged || isBeginOfEpoch else {
                throw StorageError(.misuse, "a snapshot at \(zxid) of a history that ends with \(logged)")
            }
        }
        pendingCheck = try sealed(digest, &volume)
    }

    /// Verifies about `limitBytes` more bytes of the sealed snapshot, and publishes it once all of it is verified.
    ///
    /// - Returns: whether the snapshot has been published.
    package mutating func check(limitBytes: Int, _ volume: inout Volume<D>) throws(StorageError) -> Bool {
        guard pendingCheck != nil else { throw StorageError(.misuse, "no snapshot was sealed") }
        guard try pendingCheck?.advance(limitBytes: limitBytes, &volume) == true, let checked = pendingCheck?.writer
        else {
            return false
        }
        pendingCheck = nil
        try publish(checked, &volume)
        return true
    }

    /// Seals the snapshot and verifies all of it, but leaves it to the caller to call ``publish(_:_:)``.
    mutating func sealAndVerify(digest: (zxid: Zxid, digest: TreeDigest)?, _ volume: inout Volume<D>)
        throws(StorageError) -> SnapshotWriter<D>
    {
        var check = try sealed(digest, &volume)
        while try !check.advance(limitBytes: .max, &volume) {}
        return check.writer
    }

    /// Gives a verified snapshot its final name.
    mutating func publish(_ snapshot: SnapshotWriter<D>, _ volume: inout Volume<D>) throws(StorageError) {
        try snapshot.publish(&volume)
        verified.insert(FileName.snapshot(snapshot.zxid))
    }

    /// Discards the snapshot that is being written, if there is one.
    package mutating func abandon(_ volume: inout Volume<D>) throws(StorageError) {
        let (writer, check) = (writer.take(), pendingCheck.take())
        try writer?.abandon(&volume)
        try check?.abandon(&volume)
    }

    /// Closes the unfinished snapshot without removing it, as if the process had exited.
    package mutating func closeFiles(_ volume: inout Volume<D>) {
        writer?.closeFiles(&volume)
        pendingCheck?.closeFiles(&volume)
        (writer, pendingCheck) = (nil, nil)
    }

    // MARK: Purging

    /// Keeps the newest `retainSnapshots` intact snapshots and the logs that they need, and removes older files.
    ///
    /// Snapshots that have not been verified since startup are read now, which blocks the caller. If too few are
    /// intact, nothing is removed. Snapshots are removed before logs, and older logs before newer ones, so every
    /// remaining snapshot always has all the logs that follow it.
    ///
    /// - Returns: the paths removed.
    package mutating func purge(_ volume: inout Volume<D>) throws(StorageError) -> [String] {
        guard let oldest = try oldestToKeep(&volume) else { return [] }
        var removed: [String] = []
        for name in try directory.snapshotFiles(&volume).reversed() where name.zxid < oldest {
            removed.append(directory.snapshotPath(name.name))
            try volume.remove(directory.snapshotPath(name.name))
            verified.remove(name.name)
        }
        if !removed.isEmpty { try volume.synchronizeDirectory(directory.snapshots) }
        let snapshotCount = removed.count
        let logs = try directory.logFiles(&volume)
        let first = logs.last { $0 <= oldest } ?? oldest
        for name in logs where name < first {
            removed.append(directory.logPath(name))
            try volume.remove(directory.logPath(name))
        }
        if removed.count > snapshotCount { try volume.synchronizeDirectory(directory.logs) }
        return removed
    }

    /// Records that recovery has read all of the snapshot `name` and has synced it.
    mutating func noteVerified(_ name: String) { verified.insert(name) }

    /// Records that a truncation has removed these snapshots.
    mutating func noteRemoved(_ names: [String]) { verified.subtract(names) }

    /// Forgets which snapshots were verified, because the files are damaged or have been moved away.
    mutating func forgetVerified() { verified = [] }

    // MARK: Reading logs for other servers

    /// Returns the total size of the logs from `zxid` onward and the size of the newest snapshot, or `nil` if no log
    /// reaches back to `zxid`.
    package func historySizes(behind zxid: Zxid, _ volume: inout Volume<D>) throws(StorageError) -> (
        logBytes: Int64, snapshotBytes: Int64
    )? {
        try logs.historySizes(behind: zxid, &volume)
    }

    /// Returns whether the logs contain every transaction after `zxid`. Call it before the first read for a learner.
    package func isHistoryComplete(behind zxid: Zxid, _ volume: inout Volume<D>) throws(StorageError) -> Bool {
        try logs.isHistoryComplete(behind: zxid, &volume)
    }

    /// Returns the newest logged transaction at or before `after` and about `limitBytes` of later transactions, or
    /// `nil` if the logs cannot supply them; see ``LogHistoryReader``.
    package mutating func history(after: Zxid, through: Zxid, limitBytes: Int, _ volume: inout Volume<D>)
        throws(StorageError) -> [Proposal]?
    {
        try logs.history(after: after, through: through, limitBytes: limitBytes, &volume)
    }

    /// Returns the raw log entries for those `zxids` that are intact on this server, up to the size of one repair
    /// message.
    package func entries(_ zxids: [Zxid], _ volume: inout Volume<D>) throws(StorageError) -> [RepairMessage.Entry] {
        try HoleRepair(directory: directory, options: options).entries(zxids, &volume)
    }

    /// Sets the epoch boundaries with which gaps are detected if the member record cannot be read.
    mutating func note(_ epochBoundaries: EpochBoundaries) { logs.epochBoundaries = epochBoundaries }

    // MARK: Private

    private mutating func sealed(
        _ digest: (zxid: Zxid, digest: TreeDigest)?, _ volume: inout Volume<D>
    ) throws(StorageError) -> SnapshotCheck<D> {
        guard var writer = writer.take() else { throw StorageError(.misuse, "no snapshot was begun") }
        let recorded = options.writesDigest ? digest.map { SnapshotDigest(zxid: $0.zxid, digest: $0.digest) } : nil
        do { try writer.seal(digest: recorded, &volume) } catch {
            writer.closeFiles(&volume)
            throw error
        }
        return try SnapshotCheck(writer, limit: options.maximumEntryBytes, &volume)
    }

    private mutating func oldestToKeep(_ volume: inout Volume<D>) throws(StorageError) -> Zxid? {
        var kept: [Zxid] = []
        for name in try directory.snapshotFiles(&volume) where !kept.contains(name.zxid) {
            guard try isWhole(name, &volume) else { continue }
            kept.append(name.zxid)
            if kept.count == max(1, options.retainSnapshots) { return name.zxid }
        }
        return nil
    }

    /// Returns whether a snapshot is intact, and syncs it if so.
    private mutating func isWhole(_ name: SnapshotName, _ volume: inout Volume<D>) throws(StorageError) -> Bool {
        if verified.contains(name.name) { return true }
        let path = directory.snapshotPath(name.name)
        do throws(StorageError) {
            _ = try SnapshotReader.verify(name, path: path, limit: options.maximumEntryBytes, &volume)
        } catch {
            guard error.code == .corrupt else { throw error }
            return false
        }
        try volume.synchronize(path: path)
        verified.insert(name.name)
        return true
    }
}
