import ConclaveCore
import ConclaveWire

/// Removes the end of the history, in an order that leaves a consistent history after a crash at any point.
struct LogTruncation<D: Disk> {
    let directory: DataDirectory
    let options: StorageOptions

    /// A truncation that has been found to be possible.
    struct Plan {
        fileprivate let zxid: Zxid
        fileprivate let files: [Zxid]
        fileprivate let boundary: Boundary?
    }

    /// The point at which a log must be truncated to end with a given transaction.
    fileprivate struct Boundary {
        let file: Zxid
        /// The last transaction that stays.
        var last: Zxid?
        /// The offset at which to truncate, or `nil` if the file has no later transaction.
        var cut: Int64?
        /// The first transaction that the truncation removes.
        var next: Zxid?
    }

    /// Finds out how to drop everything after `zxid`, without changing any file.
    ///
    /// - Parameter mustExist: whether `zxid` must be in a log or be a snapshot's zxid.
    /// - Returns: `nil` if the history cannot be made to end at `zxid`.
    func plan(behind zxid: Zxid, mustExist: Bool, _ volume: inout Volume<D>) throws(StorageError) -> Plan? {
        guard let base = try snapshotToKeep(zxid, &volume) else { return nil }
        let files = try directory.logFiles(&volume)
        let boundary = try boundary(behind: zxid, in: files, &volume)
        // The start of an epoch (counter 0) is never logged. But a server that has the epoch's first transaction also
        // has the state with which the leader started the epoch.
        let next = boundary?.next ?? files.first { $0 > zxid }
        let isBeginOfEpoch = zxid.counter == 0 && next?.epoch == zxid.epoch
        guard !mustExist || base.zxid == zxid || boundary?.last == zxid || isBeginOfEpoch else { return nil }
        return Plan(zxid: zxid, files: files, boundary: boundary)
    }

    /// Lowers the confirmed mark, durably removes logs one by one from the newest to the oldest, and then removes the
    /// snapshots that may contain a dropped transaction.
    ///
    /// - Returns: the names of the removed snapshots.
    func carryOut(_ plan: Plan, lowering mark: inout ConfirmedMark<D>?, _ volume: inout Volume<D>) throws(StorageError)
        -> [String]
    {
        let zxid = plan.zxid
        if let confirmed = mark?.zxid, confirmed > zxid { try mark?.set(zxid, &volume) }
        for name in plan.files.reversed() where name > zxid {
            try volume.remove(directory.logPath(name))
            try volume.synchronizeDirectory(directory.logs)
        }
        if let boundary = plan.boundary, let offset = boundary.cut { try cut(boundary.file, at: offset, &volume) }
        var removed: [String] = []
        for name in try directory.snapshotFiles(&volume) {
            var isDropped = name.zxid > zxid
            if !isDropped { isDropped = try isAhead(name, of: zxid, &volume) }
            guard isDropped else { continue }
            try volume.remove(directory.snapshotPath(name.name))
            try volume.synchronizeDirectory(directory.snapshots)
            removed.append(name.name)
        }
        return removed
    }

    private func boundary(behind zxid: Zxid, in files: [Zxid], _ volume: inout Volume<D>) throws(StorageError)
        -> Boundary?
    {
        guard let name = files.last(where: { $0 <= zxid }) else { return nil }
        var boundary = Boundary(file: name)
        let path = directory.logPath(name)
        let file = try volume.open(path)
        defer { volume.close(file) }
        var reader = try LogFileReader(file, path: path, limit: options.maximumEntryBytes, &volume)
        while let passed = try reader.skip(through: zxid, &volume) {
            boundary.last = max(passed, boundary.last ?? passed)
        }
        let offset = reader.offset
        if case .transaction(let transaction) = try reader.next(&volume) {
            boundary.cut = offset
            boundary.next = transaction.header.zxid
        }
        return boundary
    }

    private func cut(_ name: Zxid, at offset: Int64, _ volume: inout Volume<D>) throws(StorageError) {
        let file = try volume.openForWriting(directory.logPath(name))
        defer { volume.close(file) }
        try volume.truncate(file, to: offset)
        try volume.synchronize(file)
    }

    /// Returns the newest intact snapshot that contains nothing later than `zxid`.
    private func snapshotToKeep(_ zxid: Zxid, _ volume: inout Volume<D>) throws(StorageError) -> SnapshotName? {
        for name in try directory.snapshotFiles(&volume) where name.zxid <= zxid {
            do throws(StorageError) {
                let summary = try SnapshotReader.verify(
                    name, path: directory.snapshotPath(name.name), limit: options.maximumEntryBytes, &volume)
                if summary.newest <= zxid { return name }
            } catch {
                guard error.code == .corrupt else { throw error }
            }
        }
        return nil
    }

    /// Returns whether a snapshot contains a transaction later than `zxid`, despite its name. Returns `false` for a
    /// corrupt snapshot, which can stay because recovery will not load it.
    private func isAhead(_ name: SnapshotName, of zxid: Zxid, _ volume: inout Volume<D>) throws(StorageError) -> Bool {
        do throws(StorageError) {
            let summary = try SnapshotReader.verify(
                name, path: directory.snapshotPath(name.name), limit: options.maximumEntryBytes, &volume)
            return summary.newest > zxid
        } catch {
            guard error.code == .corrupt else { throw error }
            return false
        }
    }
}
