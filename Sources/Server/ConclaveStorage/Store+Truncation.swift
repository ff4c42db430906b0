import ConclaveCore
import ConclaveWire

/// Truncates transactions that the leader does not have from the end of the history.
extension Store {
    /// Removes the log entries after `zxid`, and the snapshots that may contain any of them. The entries are first
    /// copied to `conclave.replaced`. The caller must recover again, because its tree is then ahead of the disk.
    ///
    /// - Returns: `false`, with nothing removed and the store still usable, if `zxid` is not in the history or no
    ///   intact snapshot at or before it is left. Newer snapshots cannot be used, because they may hold uncommitted
    ///   transactions.
    package mutating func truncate(to zxid: Zxid) throws(StorageError) -> Bool {
        try begin(in: .open)
        do throws(StorageError) {
            try dropUnfinished()
            try log.roll(&volume)
            guard try dropHistory(behind: zxid, mustExist: true) else { return false }
            lastZxid = zxid
            if let mark { mark.close(&volume) }
            mark = nil
            state = .truncated
            return true
        } catch { throw fail(error) }
    }

    /// Closes the files so that recovery can run again. Call it when the tree in memory has diverged from the disk.
    package mutating func rewind() throws(StorageError) {
        try begin(in: .open)
        do throws(StorageError) {
            try dropUnfinished()
            try log.roll(&volume)
            if let mark { mark.close(&volume) }
            mark = nil
            state = .truncated
        } catch { throw fail(error) }
    }

    /// Drops everything after `zxid` in an order that leaves a consistent history after a crash at any point. It lowers
    /// the confirmed mark, durably removes logs one by one from the newest to the oldest, and then removes snapshots.
    ///
    /// - Parameter mustExist: whether `zxid` must be in a log or be a snapshot's zxid. If `true`, this method also
    ///   copies the dropped entries to `conclave.replaced`; otherwise the caller has done so.
    /// - Returns: `false`, with nothing dropped, if the history cannot be made to end at `zxid`.
    mutating func dropHistory(behind zxid: Zxid, mustExist: Bool) throws(StorageError) -> Bool {
        guard let base = try snapshotToKeep(zxid) else { return false }
        let files = try directory.logFiles(&volume)
        let boundary = try boundary(behind: zxid, in: files)
        // The start of an epoch (counter 0) is never logged. But a server that has the epoch's first transaction also
        // has the state with which the leader started the epoch.
        let next = boundary?.next ?? files.first { $0 > zxid }
        let isBeginOfEpoch = zxid.counter == 0 && next?.epoch == zxid.epoch
        guard !mustExist || base.zxid == zxid || boundary?.last == zxid || isBeginOfEpoch else { return false }
        if mustExist { try keepTail(behind: zxid) }
        if let mark, mark.zxid > zxid { try self.mark?.set(zxid, &volume) }
        for name in files.reversed() where name > zxid {
            try volume.remove(directory.logPath(name))
            try volume.synchronizeDirectory(directory.logs)
        }
        if let boundary, let offset = boundary.cut { try cut(boundary.file, at: offset) }
        for name in try directory.snapshotFiles(&volume) {
            var isDropped = name.zxid > zxid
            if !isDropped { isDropped = try isAhead(name, of: zxid) }
            guard isDropped else { continue }
            try volume.remove(directory.snapshotPath(name.name))
            try volume.synchronizeDirectory(directory.snapshots)
            verified.remove(name.name)
        }
        newestSnapshot = base.zxid
        return true
    }

    /// The point at which a log must be truncated to end with a given transaction.
    struct Boundary {
        let file: Zxid
        /// The last transaction that stays.
        var last: Zxid?
        /// The offset at which to truncate, or `nil` if the file has no later transaction.
        var cut: Int64?
        /// The first transaction that the truncation removes.
        var next: Zxid?
    }

    mutating func boundary(behind zxid: Zxid, in files: [Zxid]) throws(StorageError) -> Boundary? {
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

    private mutating func cut(_ name: Zxid, at offset: Int64) throws(StorageError) {
        let file = try volume.openForWriting(directory.logPath(name))
        defer { volume.close(file) }
        try volume.truncate(file, to: offset)
        try volume.synchronize(file)
    }

    /// Returns the newest intact snapshot that contains nothing later than `zxid`.
    private mutating func snapshotToKeep(_ zxid: Zxid) throws(StorageError) -> SnapshotName? {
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
    private mutating func isAhead(_ name: SnapshotName, of zxid: Zxid) throws(StorageError) -> Bool {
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
