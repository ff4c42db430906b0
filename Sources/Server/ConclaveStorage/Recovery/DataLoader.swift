import ConclaveCore

/// Loads the newest intact snapshot and replays every later transaction.
///
/// ```
/// snapshots   none, but transactions exist      refuse (or start from an empty tree, with snapshot.trust.empty)
///             none, but signs of earlier data    refuse
///             none at all                       write snapshot.0 and begin
///             newest damaged                    use an older one, if the logs cover the difference
/// logs        clean end, torn tail of the last  the end of the history; the tail is cut
///             damage, gap, missing end          refuse
/// ```
///
/// The recovered files are synced before the server answers any request. The previous process may have been killed
/// between a write and its sync, and data that exists only in the page cache must not become visible.
struct DataLoader<D: Disk> {
    private let directory: DataDirectory
    private let options: StorageOptions
    /// The zxid of the snapshot that was loaded, even if the replay has failed since.
    private(set) var loadedSnapshot: Zxid?
    /// The I/O error that made the loader skip a snapshot which may be intact.
    private(set) var unreadable: StorageError?

    /// The maximum number of snapshots that are tried, as in Apache's server.
    private static var candidateLimit: Int { 100 }

    init(_ directory: DataDirectory, _ options: StorageOptions) {
        self.directory = directory
        self.options = options
    }

    /// Loads the snapshot and the logs into `target`.
    ///
    /// - Throws: in the cases that the table above refuses. The message gives the file, the offset, and what was
    ///   expected and found. The directory is then unchanged, apart from newly created folders and removed temporary
    ///   files.
    mutating func load(into target: inout some RecoveryTarget, _ member: MemberFiles<D>, _ volume: inout Volume<D>)
        throws(StorageError) -> Recovered
    {
        var recovered = Recovered()
        try directory.prepare(&volume)
        try LogPairing.check(directory, &volume)
        let confirmed = try readMark(&recovered, &volume)
        let files = try directory.logFiles(&volume)
        var candidates = try directory.snapshotFiles(&volume)
        if candidates.isEmpty {
            let hasLogs = try hasEntries(files, &volume)
            guard try mayStartEmpty(hasLogs: hasLogs, confirmed, member, &volume) else {
                // Any logs here are empty. Remove them, because a new log may need the same name.
                try TornTailRepair.clean(nil, end: recovered.lastZxid, in: directory, &volume)
                return recovered
            }
            try publishEmptySnapshot(&volume)
            recovered.isNew = !hasLogs
            candidates = try directory.snapshotFiles(&volume)
        }
        try removeInitializeMarker(&volume)
        try directory.removeTemporaries(&volume)

        let base = try loadSnapshot(candidates, into: &target, &recovered, &volume)
        loadedSnapshot = base.zxid
        recovered.snapshot = base.name
        recovered.snapshotZxid = base.zxid
        var replay = LogReplay<D>(directory, files: files, base: base.zxid, limit: options.maximumEntryBytes)
        replay.epochBoundaries = member.epochBoundaries
        // The newer snapshots that could not be loaded. The logs must contain each of their zxids, because a snapshot
        // received from a leader covers transactions that are in no local log.
        var skipped = candidates.prefix { $0.zxid != base.zxid }.map(\.zxid)
        try replay.run(confirmed: confirmed, &volume) { run in
            if !skipped.isEmpty { skipped.removeAll { zxid in run.contains { $0.header.zxid == zxid } } }
            target.replay(run: run)
        }
        (recovered.lastZxid, recovered.snapshotTime) = (replay.end, replay.end == base.zxid ? replay.baseTime : nil)
        recovered.replayed = replay.replayed
        recovered.warnings += replay.warnings
        if replay.skipped > 0 {
            recovered.warnings.append(
                "the logs leave out \(replay.skipped) zxids between adjacent transactions; nothing is missing")
        }
        if replay.unnumbered > 0 {
            recovered.warnings.append(
                "the logs hold \(replay.unnumbered) writes that Apache's server could not decode; they changed nothing")
        }
        if replay.repeated > 0 {
            recovered.warnings.append(
                "the logs hold \(replay.repeated) transactions twice, as Apache's server 3.8 can leave them; each counts once"
            )
        }
        try checkEnd(replay.end, newest: candidates[0], used: base, confirmed)
        if let lost = skipped.first {
            throw StorageError(
                .missing, file: directory.snapshotPath(FileName.snapshot(lost)),
                "this snapshot cannot be used, and the logs after \(base.name) do not hold its last transaction, \(lost): earlier "
                    + "transactions may be missing", advice: "Restore it from a copy")
        }
        try TornTailRepair.clean(replay.torn, end: replay.end, in: directory, &volume)
        recovered.torn = replay.torn
        try makeDurable(base, replay, &volume)
        return recovered
    }

    func publishEmptySnapshot(_ volume: inout Volume<D>) throws(StorageError) {
        var writer = try SnapshotWriter(.zero, in: directory, &volume)
        let body = EmptySnapshot.body
        try writer.write(body.span, &volume)
        try writer.seal(digest: options.writesDigest ? EmptySnapshot.digest : nil, &volume)
        try writer.publish(&volume)
    }

    /// Loads the first intact snapshot among `candidates`, and returns its name.
    mutating func loadSnapshot(
        _ candidates: [SnapshotName], into target: inout some RecoveryTarget, _ recovered: inout Recovered,
        _ volume: inout Volume<D>
    ) throws(StorageError) -> SnapshotName {
        var first: StorageError?
        for name in candidates.prefix(Self.candidateLimit) {
            do throws(StorageError) {
                _ = try SnapshotReader.load(
                    name, in: directory, into: &target, limit: options.maximumEntryBytes, &volume)
                return name
            } catch {
                first = first ?? error
                if !error.isDamage { unreadable = error }
                recovered.warnings.append("\(error); an older snapshot is tried")
            }
        }
        let newest = first ?? StorageError(.missing, file: directory.snapshots, "there is no snapshot")
        throw StorageError(
            newest.code, file: newest.file, offset: newest.offset,
            "\(newest.message). None of the \(candidates.count) snapshots is intact", advice: "Restore one from a copy")
    }

    private func readMark(_ recovered: inout Recovered, _ volume: inout Volume<D>) throws(StorageError) -> Zxid? {
        switch try ConfirmedMark.read(directory, &volume) {
        case .absent:
            // If the operator has just moved the logs to a dataLogDir, their mark is still beside the snapshots.
            guard directory.logs != directory.snapshots else { return nil }
            let before = DataDirectory(dataDirectory: directory.root, logDirectory: directory.root)
            return if case .confirmed(let zxid) = try ConfirmedMark.read(before, &volume) { zxid } else { nil }
        case .confirmed(let zxid): return zxid
        case .damaged:
            recovered.warnings.append("\(directory.confirmedPath) is corrupt and was ignored; it is rewritten")
            return nil
        }
    }

    /// Returns whether a directory without any snapshot may start from an empty tree.
    private func mayStartEmpty(hasLogs: Bool, _ confirmed: Zxid?, _ member: MemberFiles<D>, _ volume: inout Volume<D>)
        throws(StorageError) -> Bool
    {
        // The replay will check that the logs are complete from the first transaction to the last.
        if hasLogs, options.trustEmptySnapshot { return true }
        if hasLogs {
            throw StorageError(
                .noSnapshot, file: directory.logs,
                "there are logs but no snapshot in \(directory.snapshots) to replay them on",
                advice: "Restore the snapshots; for "
                    + "logs that reach back to the first transaction, set snapshot.trust.empty=true once")
        }
        if let confirmed, confirmed > .zero {
            throw StorageError(
                .missing, file: directory.snapshots,
                "no snapshot is here, but transactions through \(confirmed) were confirmed (\(directory.confirmedPath))",
                advice: "Restore the folder")
        }
        if !options.trustEmptySnapshot, let epoch = try member.readEpoch(FileName.currentEpoch, &volume), epoch > 0 {
            throw StorageError(
                .missing, file: directory.snapshots,
                "no snapshot is here, but this server has taken part in epoch \(epoch)", advice: "Restore the folder")
        }
        if options.autoCreate { return true }
        return try volume.exists(PathText.join(directory.logRoot, FileName.initialize))
    }

    private func hasEntries(_ files: [Zxid], _ volume: inout Volume<D>) throws(StorageError) -> Bool {
        for file in files where try hasEntries(file, &volume) { return true }
        return false
    }

    /// Returns whether a log contains more than a file header, which may be incomplete.
    private func hasEntries(_ name: Zxid, _ volume: inout Volume<D>) throws(StorageError) -> Bool {
        let path = directory.logPath(name)
        let file = try volume.open(path)
        defer { volume.close(file) }
        var reader = try LogFileReader(file, path: path, limit: options.maximumEntryBytes, &volume)
        switch try reader.next(&volume) {
        case .transaction: return true
        case .cleanEnd: return false
        case .damage:
            var window = reader.window
            return try window.firstNonZero(in: Int64(LogFormat.headerBytes)..<max(window.size, 16), &volume) != nil
        }
    }

    /// Removes the `initialize` file, which is no longer needed once a snapshot exists.
    private func removeInitializeMarker(_ volume: inout Volume<D>) throws(StorageError) {
        let path = PathText.join(directory.logRoot, FileName.initialize)
        if try volume.exists(path) {
            try volume.remove(path)
            try volume.synchronizeDirectory(directory.logRoot)
        }
    }

    private func checkEnd(
        _ end: Zxid, newest: SnapshotName, used: SnapshotName, _ confirmed: Zxid?
    ) throws(StorageError) {
        if end < newest.zxid {
            throw StorageError(
                .missing, file: directory.snapshotPath(newest.name),
                "this snapshot is corrupt, and the logs after \(used.name) reach only \(end): transactions through "
                    + "\(newest.zxid) are missing", advice: "Restore it or the logs from a copy")
        }
        if let confirmed, end < confirmed {
            throw StorageError(
                .missing, file: directory.logs,
                "transactions through \(confirmed) were confirmed (\(directory.confirmedPath)), but the history ends with "
                    + "\(end)", advice: "Restore the newest logs")
        }
    }

    /// Syncs all files and folders that the recovered state depends on.
    private func makeDurable(_ base: SnapshotName, _ replay: LogReplay<D>, _ volume: inout Volume<D>)
        throws(StorageError)
    {
        for (file, range) in replay.unconfirmed { try rewrite(range, of: directory.logPath(file), &volume) }
        try volume.synchronize(path: directory.snapshotPath(base.name))
        for file in try directory.logFiles(&volume) where replay.relevant.contains(file) {
            try volume.synchronize(path: directory.logPath(file))
        }
        try volume.synchronizeDirectory(directory.snapshots)
        if directory.logs != directory.snapshots { try volume.synchronizeDirectory(directory.logs) }
    }

    /// Rewrites a range of a file with the same bytes. After a failed sync the kernel may mark pages as clean although
    /// they never reached the disk, and another sync alone would then do nothing.
    private func rewrite(_ range: Range<Int64>, of path: String, _ volume: inout Volume<D>) throws(StorageError) {
        let file = try volume.openForWriting(path)
        defer { volume.close(file) }
        try volume.transfer(range, from: file, to: file)
    }
}
