import ConclaveCore

/// Finds the part of a history that can be loaded although its files are damaged.
struct Salvage<D: Disk> {
    let directory: DataDirectory
    let options: StorageOptions

    /// Loads the newest intact snapshot and the transactions that can be replayed on top of it, without changing a
    /// file.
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
}
