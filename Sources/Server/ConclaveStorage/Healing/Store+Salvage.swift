import ConclaveCore

/// Continues without the lost data after the operator has accepted the loss. Unusable files are moved aside, not
/// deleted.
extension Store {
    mutating func acceptLoss(_ server: Int64, _ found: MemberData, into target: inout some RecoveryTarget)
        throws(StorageError) -> MemberData
    {
        var data = found
        if found.soundness.isDamaged { try truncateBeforeDamage() }
        try endHealing()
        if found.recovered.isBlank {
            closeFiles()
            if try directory.snapshotFiles(&volume).isEmpty { try publishEmptySnapshot() }
            data = try examine(server, into: &target)
            if case .damaged(let error, _) = data.soundness { throw error }
        }
        data.soundness = .whole
        data.recovered.warnings.append(
            "\(FileName.acceptLoss) was found: this server votes with a history that ends at \(lastZxid)")
        return data
    }

    mutating func truncateBeforeDamage(writesEpochs: Bool = true) throws(StorageError) {
        let (snapshots, logs) = (try directory.snapshotFiles(&volume), try directory.logFiles(&volume))
        let (base, end) = try intactPrefix(snapshots, logs)
        // Accept the highest epoch that any file mentions, so that no epoch is used twice.
        var accepted = (snapshots.map(\.zxid) + logs + [end]).map { Int64($0.epoch) }.max() ?? 0
        accepted = max(accepted, member?.accepted ?? 0, (try? readEpoch(FileName.acceptedEpoch)) ?? 0)
        if writesEpochs {
            try writeEpoch(accepted, FileName.acceptedEpoch)
            try writeEpoch(Int64(end.epoch), FileName.currentEpoch)
        }
        // If the logs add nothing to the snapshot, move all of them aside, because they may contain the corruption.
        let keepsLogs = base.map { end > $0.zxid } ?? false
        try moveAside { name in
            if let log = FileName.logZxid(name) { return !keepsLogs || log > end }
            if let snapshot = FileName.snapshot(name) { return base.map { snapshot.zxid > $0.zxid } ?? true }
            return false
        }
        if keepsLogs, let last = logs.last(where: { $0 <= end }) { try cut(last, behind: end) }
        try moveAside { $0 == FileName.confirmed || $0 == FileName.member }
    }

    /// Returns the newest intact snapshot and the last zxid that can be replayed on top of it.
    private mutating func intactPrefix(_ snapshots: [SnapshotName], _ logs: [Zxid]) throws(StorageError)
        -> (base: SnapshotName?, end: Zxid)
    {
        var (nothing, recovered) = (NoTarget(), Recovered())
        let base = try? loadSnapshot(snapshots, into: &nothing, &recovered)
        if let unreadable { throw unreadable }
        guard let base else { return (nil, .zero) }
        var replay = LogReplay<D>(directory, files: logs, base: base.zxid, limit: options.maximumEntryBytes)
        replay.epochBoundaries = epochBoundaries
        do throws(StorageError) {
            try replay.run(confirmed: nil, &volume) { _ in }
        } catch {
            guard error.isDamage else { throw error }
        }
        return (base, replay.end)
    }

    /// Truncates a log after the transaction `end`, having first saved a copy with the damaged files.
    private mutating func cut(_ name: Zxid, behind end: Zxid) throws(StorageError) {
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
