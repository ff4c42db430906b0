import ConclaveCore

/// The part of the local history that is preserved on disk when the leader's history replaces it.
package enum PreservedHistory: Equatable, Sendable {
    case tail(behind: Zxid)
    /// A tail of whole epochs, which may differ from the leader's epochs with the same numbers.
    case epochs(behind: Zxid)
    case everything
}

/// Preserves truncated or replaced data in the folder `conclave.replaced`.
///
/// ```
/// cut-7.log                    the transactions of one truncation, as a log; only recent truncations are kept
/// cut-7.snapshot.100000a3f     the newest snapshot, if it contains truncated transactions
/// 1/                           all files of a history that was replaced; kept until the operator deletes it
/// ```
struct ReplacedData<D: Disk> {
    let directory: DataDirectory
    let options: StorageOptions

    /// Copies the transactions after `zxid` to `conclave.replaced`. The log must have been rolled.
    func keepTail(behind zxid: Zxid, _ volume: inout Volume<D>) throws(StorageError) {
        let folder = DataDirectory.replaced(directory.logs)
        try volume.createDurableDirectory(folder)
        let earlier = try volume.list(folder).compactMap { name in
            Self.cutNumber(name).map { (name: name, number: $0) }
        }
        let number = (earlier.filter { $0.name.hasSuffix(".log") }.map(\.number).max() ?? 0) + 1
        // Copy the snapshot too, because transactions that arrived in a leader's snapshot are in no local log.
        if let newest = try directory.snapshotFiles(&volume).first, newest.zxid > zxid {
            try publish("cut-\(number).\(newest.name)", in: folder, &volume) { path, volume throws(StorageError) in
                try duplicate(directory.snapshotPath(newest.name), as: path, &volume)
            }
        }
        try publish("cut-\(number).log", in: folder, &volume) { path, volume throws(StorageError) in
            try copyLogs(behind: zxid, to: path, &volume)
        }
        for old in earlier where old.number <= number - Limits.keptLogTails.value {
            try volume.remove(PathText.join(folder, old.name))
        }
        try volume.synchronizeDirectory(folder)
    }

    /// Moves all snapshots and logs into a new numbered folder, from which a server can start. The log must have been
    /// rolled.
    ///
    /// Snapshots move first, from the oldest to the newest, and then the logs. A crash therefore leaves either the
    /// complete history or a state that recovery reports as damaged.
    func keepEverything(_ volume: inout Volume<D>) throws(StorageError) {
        let number = try directory.nextReplacedNumber(&volume)
        let kept = { (folder: String) in PathText.join(DataDirectory.replaced(folder), "\(number)") }
        for folder in directory.folders { try volume.createDurableDirectory(kept(folder)) }
        for name in [FileName.acceptedEpoch, FileName.currentEpoch]
        where try volume.exists(directory.snapshotPath(name)) {
            try duplicate(directory.snapshotPath(name), as: PathText.join(kept(directory.snapshots), name), &volume)
        }
        let snapshots = try directory.snapshotFiles(&volume).reversed().map(\.name)
        let logs = try directory.logFiles(&volume).map(FileName.log)
        for (folder, names) in [(directory.snapshots, snapshots), (directory.logs, logs)] {
            for name in names { try volume.rename(PathText.join(folder, name), to: PathText.join(kept(folder), name)) }
            try volume.synchronizeDirectory(kept(folder))
            try volume.synchronizeDirectory(folder)
        }
    }

    /// Writes a copy under a temporary name and renames it when it is complete. A failed attempt, for example on a full
    /// disk, therefore uses up neither a number nor disk space.
    private func publish(
        _ name: String, in folder: String, _ volume: inout Volume<D>,
        _ write: (String, inout Volume<D>) throws(StorageError) -> Void
    ) throws(StorageError) {
        let temporary = PathText.join(folder, "cut" + FileName.temporarySuffix)
        if try volume.exists(temporary) { try volume.remove(temporary) }
        do throws(StorageError) { try write(temporary, &volume) } catch {
            try? volume.remove(temporary)
            throw error
        }
        try volume.rename(temporary, to: PathText.join(folder, name))
    }

    private func copyLogs(behind zxid: Zxid, to path: String, _ volume: inout Volume<D>) throws(StorageError) {
        let copy = try volume.create(path)
        defer { volume.close(copy) }
        let logs = try directory.logFiles(&volume)
        var size: Int64 = 0
        for log in logs[(logs.lastIndex { $0 <= zxid } ?? 0)...] {
            try append(log, behind: zxid, to: copy, &size, &volume)
        }
        try volume.synchronize(copy)
    }

    private static func cutNumber(_ name: String) -> Int? {
        guard name.hasPrefix("cut-"), let number = Int32(name.dropFirst(4).prefix { $0 != "." }) else { return nil }
        return Int(number)
    }

    private func append(
        _ name: Zxid, behind zxid: Zxid, to copy: D.File, _ size: inout Int64, _ volume: inout Volume<D>
    )
        throws(StorageError)
    {
        let path = directory.logPath(name)
        let file = try volume.open(path)
        defer { volume.close(file) }
        var reader = try LogFileReader(file, path: path, limit: options.maximumEntryBytes, &volume)
        while try reader.skip(through: zxid, &volume) != nil {}
        var window = reader.window
        let end = try window.endOfNonZero(in: reader.offset..<window.size, &volume)
        guard reader.offset > 0, end > reader.offset else { return }
        for range in (size == 0 ? [0..<Int64(LogFormat.headerBytes)] : []) + [reader.offset..<end] {
            try volume.transfer(range, from: file, to: copy, shift: size - range.lowerBound)
            size += Int64(range.count)
        }
    }

    private func duplicate(_ path: String, as other: String, _ volume: inout Volume<D>) throws(StorageError) {
        let file = try volume.open(path)
        defer { volume.close(file) }
        let copy = try volume.copy(file, through: try volume.size(of: file), to: other)
        defer { volume.close(copy) }
        try volume.synchronize(copy)
    }
}
