import ConclaveBackup
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveSystem

/// Creates servers' data directories from a backup on the local disk. All methods perform blocking I/O.
package struct Restore {
    package var checksDigests = true
    /// Whether the restore records its high-water marks (zxids and sequence numbers) in the backup, so that later
    /// restores do not reuse them. If `false`, the backup is only read.
    package var records = true
    private let targets: [RestoredDirectory]
    private var folder: BackupFolder<BackupDisk>

    package init(from path: String, to targets: [RestoredDirectory]) {
        self.targets = targets
        folder = BackupFolder(path, disk: BackupDisk())
    }

    /// The reason why the high-water marks cannot be recorded in the backup, as far as that can be detected without
    /// writing.
    package var obstacle: StorageError? {
        let disk = FileDisk()
        let place = disk.owner(of: folder.restoresPath) == nil ? folder.path : folder.restoresPath
        guard records, let reason = disk.obstacleToWriting(in: place) else { return nil }
        return Self.unrecordable(StorageError(.disk, file: place, "\(reason)"))
    }

    /// The user id that owns the restored files, if the server may be unable to use them because that user is root or
    /// differs from the directory's owner. Read this after ``run(_:approve:)``.
    package var doubtfulOwner: UInt32? {
        let disk = FileDisk()
        for target in targets {
            let lock = target.path + "/" + DirectoryLock.fileName
            for case let owner? in [lock, target.path + "/" + FileName.versionDirectory].map(disk.owner)
            where owner == 0 || owner != disk.owner(of: target.path) { return owner }
        }
        return nil
    }

    /// Performs the restore. All directories are durable on return. The high-water marks are recorded only after all
    /// data has been written.
    ///
    /// - Parameter approve: Receives the report before anything is written, and returns whether to continue.
    package mutating func run(_ order: RestoreOptions, approve: (RestoreReport) throws -> Bool) throws -> RestoreReport
    {
        let disk = BackupDisk(createsPrivateFolders: true)
        var reader = try BackupReader(folder, checksDigests: checksDigests)
        for target in targets { try target.checkIsFree(on: disk) }
        let before = try folder.record()
        let snapshot: TreeSnapshot
        var report: RestoreReport
        (snapshot, report) = try reader.restore(order)
        // The restored servers will skip to the clock's epoch, and the next restore must lie above that one too.
        report.record.epoch = max(report.record.epoch, FirstEpoch.choose(above: nil, at: SystemClock.wallTime()))
        try Task.checkCancellation()
        guard try approve(report) else { return report }

        var locks = records ? [try lockRecord(unchangedSince: before)] : []
        defer { withExtendedLifetime(locks) {} }
        for target in targets {
            try target.create(on: disk)
            locks.append(try Backup.lock(target.path, against: "a server"))
            try target.checkIsFree(on: disk)
        }
        // Derive the cluster id from the restored state. Each machine may run its own restore, and identical results
        // must get the same id.
        var origin = SeededRandom(
            seed: UInt64(bitPattern: snapshot.digest.digest.value ^ (try folder.history()?.rawValue ?? 0)))
        var random = SeededRandom(seed: origin.next() ^ UInt64(bitPattern: snapshot.digest.zxid.rawValue))
        let history = ClusterID(random: random.next())
        let source = try folder.history()
        for target in targets { try target.stage(snapshot, as: history, from: source, on: disk) }
        do throws(StorageError) { if records { try folder.publish(report.record) } } catch {
            throw Self.unrecordable(error)
        }
        for target in targets { try target.publish(on: disk) }
        return report
    }

    private mutating func lockRecord(unchangedSince before: RestoreRecord) throws(StorageError) -> DirectoryLock {
        var disk = BackupDisk()
        do { try disk.createDirectory(folder.restoresPath) } catch {
            throw Self.unrecordable(StorageError(.disk, file: error.path, error.message))
        }
        do throws(StorageError) {
            let lock = try Backup.lock(folder.restoresPath, against: "another restore")
            guard try folder.record() == before else {
                throw StorageError(
                    .misuse, file: folder.path, "another restore has taken the same numbers meanwhile; try again")
            }
            // Rewrite the unchanged record, to find out before the restore starts whether it is writable.
            try folder.publish(before)
            return lock
        } catch {
            throw [.disk, .full].contains(error.code) ? Self.unrecordable(error) : error
        }
    }

    private static func unrecordable(_ error: StorageError) -> StorageError {
        StorageError(
            error.code, file: error.file,
            "\(error.finding); a restore records high-water marks in the backup, unless you pass --read-only")
    }
}
