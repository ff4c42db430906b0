import ConclaveCore
import ConclaveWire

/// Purges old snapshots and logs.
extension Store {
    /// Keeps the newest `retainSnapshots` intact snapshots and the logs that they need, and removes older files.
    ///
    /// Snapshots that have not been verified since startup are read now, which blocks the caller. If too few are
    /// intact, nothing is removed. Snapshots are removed before logs, and older logs before newer ones, so every
    /// remaining snapshot always has all the logs that follow it.
    ///
    /// - Returns: the paths removed.
    package mutating func purge() throws(StorageError) -> [String] {
        try begin(in: .open)
        do throws(StorageError) {
            guard let oldest = try oldestToKeep() else { return [] }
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
        } catch { throw fail(error) }
    }

    private mutating func oldestToKeep() throws(StorageError) -> Zxid? {
        var kept: [Zxid] = []
        for name in try directory.snapshotFiles(&volume) where !kept.contains(name.zxid) {
            guard try isWhole(name) else { continue }
            kept.append(name.zxid)
            if kept.count == max(1, options.retainSnapshots) { return name.zxid }
        }
        return nil
    }

    /// Returns whether a snapshot is intact, and syncs it if so.
    private mutating func isWhole(_ name: SnapshotName) throws(StorageError) -> Bool {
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
