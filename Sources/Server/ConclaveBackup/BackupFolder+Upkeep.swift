import ConclaveCore
import ConclaveStorage
import ConclaveWire

/// Maintenance that needs neither a server nor a tree: checking the age of a backup and freeing disk space.
extension BackupFolder {
    /// Returns the newest zxid that is known to be committed, and the latest time that restores to it.
    ///
    /// Cost: the log of one part is read if it ends with unconfirmed transactions.
    /// - Returns: `nil` if nothing can be restored.
    /// - Throws: `.missing` if a file of that part is gone or too short.
    package mutating func newestMoment() throws(StorageError) -> (zxid: Zxid, milliseconds: Int64)? {
        guard let part = try catalog().parts.last(where: { $0.committed >= $0.start }) else { return nil }
        for (file, bytes) in [(snapshotPath(part), part.snapshotBytes), (logPath(part), part.logBytes)] {
            guard try volume.exists(file), try size(of: file) >= bytes else {
                throw StorageError(.missing, file: file, "the file is gone, or shorter than the catalog says")
            }
        }
        guard part.committed < part.end else { return (part.end, part.untilMilliseconds) }
        var time = part.sinceMilliseconds
        try readLog(of: part) { transaction in
            let isCommitted = transaction.header.zxid <= part.committed
            time = max(time, transaction.header.timeMilliseconds - (isCommitted ? 0 : 1))
            return isCommitted
        }
        return (part.committed, time)
    }

    /// Frees space on a full disk by removing the leftovers of a failed copy and the parts that end before the given
    /// time.
    ///
    /// If even the new catalog does not fit, the files of those parts are deleted first. A crash can then leave the
    /// parts listed in the catalog until the next cleanup.
    /// - Parameter milliseconds: as for ``BackupCatalog/forget(before:)``; `nil` keeps all parts.
    /// - Returns: whether a part was removed.
    package mutating func makeRoom(forgettingBefore milliseconds: Int64?) throws(StorageError) -> Bool {
        // Sync first, because the failed copy may have renamed a new catalog without making the rename durable.
        try volume.synchronizeDirectory(path)
        let old = try catalog()
        try sweep(keeping: old)
        if let part = old.parts.last, try size(of: logPath(part)) > part.logBytes {
            let file = try volume.openForWriting(logPath(part))
            defer { volume.close(file) }
            try volume.truncate(file, to: part.logBytes)
        }
        var new = old
        if let milliseconds { new.forget(before: milliseconds) }
        guard new != old else { return false }
        do { try publish(new) } catch {
            guard error.code == .full else { throw error }
            try sweep(keeping: new)
            try publish(new)
        }
        try sweep(keeping: new)
        return true
    }

    private mutating func size(of path: String) throws(StorageError) -> Int64 {
        let file = try volume.open(path)
        defer { volume.close(file) }
        return try volume.size(of: file)
    }
}
