import ConclaveCore

/// Continues without the lost data after the operator has accepted the loss. Unusable files are moved aside, not
/// deleted.
struct Salvage<D: Disk> {
    let directory: DataDirectory
    let options: StorageOptions

    /// Makes the history end with the last transaction that can still be recovered.
    ///
    /// - Parameter loader: the loader of the failed recovery, which knows whether a snapshot was unreadable.
    func truncateBeforeDamage(
        writesEpochs: Bool, _ loader: inout DataLoader<D>, _ member: inout MemberFiles<D>, _ volume: inout Volume<D>
    ) throws(StorageError) {
        let (snapshots, logs) = (try directory.snapshotFiles(&volume), try directory.logFiles(&volume))
        var nothing = NoTarget()
        let intact = try intactPrefix(into: &nothing, &loader, member.epochBoundaries, &volume)
        let (base, end) = (intact?.base, intact?.end ?? .zero)
        // Accept the highest epoch that any file mentions, so that no epoch is used twice.
        var accepted = (snapshots.map(\.zxid) + logs + [end]).map { Int64($0.epoch) }.max() ?? 0
        accepted = max(
            accepted, member.recordedAcceptedEpoch ?? 0, (try? member.readEpoch(FileName.acceptedEpoch, &volume)) ?? 0)
        if writesEpochs {
            try member.writeEpoch(accepted, FileName.acceptedEpoch, &volume)
            try member.writeEpoch(Int64(end.epoch), FileName.currentEpoch, &volume)
        }
        let damaged = DamagedFiles<D>(directory: directory)
        // If the logs add nothing to the snapshot, move all of them aside, because they may contain the corruption.
        let keepsLogs = base.map { end > $0.zxid } ?? false
        try damaged.moveAside(&volume) { name in
            if let log = FileName.logZxid(name) { return !keepsLogs || log > end }
            if let snapshot = FileName.snapshot(name) { return base.map { snapshot.zxid > $0.zxid } ?? true }
            return false
        }
        if keepsLogs, let last = logs.last(where: { $0 <= end }) { try cut(last, behind: end, &volume) }
        try damaged.moveAside(&volume, where: FileName.isRecordOfFiles)
    }

    /// Loads the newest intact snapshot and the transactions that can be replayed on top of it, without changing a file.
    ///
    /// - Returns: the snapshot, the last zxid, and the time of that transaction if a log holds it; `nil` if
    ///   no snapshot is intact.
    func intactPrefix(
        into target: inout some RecoveryTarget, _ loader: inout DataLoader<D>, _ epochBoundaries: EpochBoundaries,
        _ volume: inout Volume<D>
    ) throws(StorageError) -> (base: SnapshotName, end: Zxid, time: WallTime?)? {
        let (snapshots, logs) = (try directory.snapshotFiles(&volume), try directory.logFiles(&volume))
        var recovered = Recovered()
        // The loader remembers an error that is not damage.
        let base = try? loader.loadSnapshot(snapshots, into: &target, &recovered, &volume)
        if let unreadable = loader.unreadable { throw unreadable }
        guard let base else { return nil }
        var replay = LogReplay<D>(directory, files: logs, base: base.zxid, limit: options.maximumEntryBytes)
        replay.epochBoundaries = epochBoundaries
        var time: WallTime?
        do throws(StorageError) {
            try replay.run(confirmed: nil, &volume) { run in
                target.replay(run: run)
                if let last = run.last { time = WallTime(milliseconds: last.header.timeMilliseconds) }
            }
        } catch {
            guard error.isDamage else { throw error }
        }
        return (base, replay.end, time ?? replay.baseTime)
    }

    /// Truncates a log after the transaction `end`, having first saved a copy with the damaged files.
    private func cut(_ name: Zxid, behind end: Zxid, _ volume: inout Volume<D>) throws(StorageError) {
        let (path, aside) = (directory.logPath(name), DataDirectory.aside(directory.logs))
        let file = try volume.openForWriting(path)
        defer { volume.close(file) }
        var reader = try LogFileReader(file, path: path, limit: options.maximumEntryBytes, &volume)
        while let zxid = try reader.skip(through: end, &volume), zxid < end {}
        var window = reader.window
        let size = try window.endOfNonZero(in: reader.offset..<window.size, &volume)
        guard size > reader.offset else { return }
        let copyPath = try volume.unusedPath(for: FileName.log(name), in: aside)
        do throws(StorageError) {
            let copy = try volume.copy(file, through: size, to: copyPath)
            defer { volume.close(copy) }
            try volume.synchronize(copy)
        } catch {
            // Failed attempts on a full disk must not pile up partial copies. Only the first error is reported.
            try? volume.remove(copyPath)
            throw error
        }
        try volume.synchronizeDirectory(aside)
        try volume.truncate(file, to: reader.offset)
        try volume.synchronize(file)
    }
}
