import ConclaveBackup
import ConclaveCore
import ConclaveStorage
import ConclaveSystem

/// A backup folder on the local disk, locked for writing. All methods perform blocking I/O.
package final class Backup {
    private var copier: BackupCopier<BackupDisk>
    private let remote: RemoteFiles?
    private let lock: DirectoryLock
    /// Problems found while opening the folder, which should be shown to the operator.
    package let warnings: [String]
    /// The number of parts that have been removed because they were older than the retention time.
    package private(set) var removedParts = 0

    package init(of origin: BackupOrigin, at path: String, checksDigests: Bool, keepMilliseconds: Int64?) throws {
        // Use `FileDisk` here, so that a new backup folder is owned by the current user and not by the owner of its
        // parent.
        var folder = BackupFolder(path, disk: FileDisk())
        let tolerated = [DirectoryLock.fileName, "lost+found"]
        // Check the folder before locking, so that an unrelated folder gets no lock file. Check it again afterwards,
        // because only the result under the lock is reliable.
        _ = try folder.prepare(tolerating: tolerated)
        lock = try Self.lock(path, against: "another backup")
        let isNew = try !folder.prepare(tolerating: tolerated)
        warnings = isNew && !FileDisk().restrictToOwner(path) ? ["\(path) could not be made private to this user"] : []
        var own = BackupFolder(path, disk: BackupDisk())
        if isNew { try own.publish(BackupCatalog()) }
        remote = origin.remote
        copier = try BackupCopier(from: origin.files, to: own)
        (copier.checksDigests, copier.keepMilliseconds) = (checksDigests, keepMilliseconds)
    }

    /// The catalog of the data that has been durably written to the backup.
    package var catalog: BackupCatalog { copier.published }
    /// Whether the ensemble must be asked which transactions are committed, because the server's files do not show it.
    /// This becomes true when a standalone server joins an ensemble.
    package var needsWitness: Bool { !copier.source.standsAlone }
    /// Whether the last round has copied everything that was committed when it began.
    package var isCurrent: Bool { copier.isCurrent }

    package func takeProgress() -> BackupProgress { copier.takeProgress() }

    /// Runs one round of ``BackupCopier``, which ends early if the task is cancelled.
    ///
    /// Expired parts are removed after a successful round, or when the disk is full.
    package func copy(now: WallTime, witness: (session: SessionID, committed: Zxid)?) throws(StorageError) {
        let witness = witness.map { BackupCopier<BackupDisk>.Witness(session: $0.session, committed: $0.committed) }
        let (before, oldest) = (catalog.parts, copier.keepMilliseconds.map { now.milliseconds - $0 })
        defer { removedParts += before.prefix { $0.start < catalog.parts.first?.start ?? .zero }.count }
        remote?.resume()
        // The loop terminates, because it retries only after removing a part.
        while true {
            do { return try copier.copy(now: now, witness: witness) { Task.isCancelled } } catch {
                guard error.code == .full else { throw error }
                var folder = copier.folder
                if try folder.makeRoom(forgettingBefore: oldest) { continue }
                let advice = oldest == nil ? "--keep removes old parts" : "--keep has nothing more to remove"
                throw StorageError(.full, file: error.file, "\(error.finding); \(advice)")
            }
        }
    }

    package static func catalog(at path: String) throws(StorageError) -> BackupCatalog {
        try BackupReader(BackupFolder(path, disk: FileDisk())).catalog
    }

    /// See ``BackupFolder/newestMoment()``.
    package static func newestMoment(at path: String) throws(StorageError) -> (zxid: Zxid, milliseconds: Int64)? {
        var folder = BackupFolder(path, disk: FileDisk())
        return try folder.newestMoment()
    }

    package static func verify(
        at path: String, checksDigests: Bool
    ) throws(StorageError) -> (transactions: Int, damage: [StorageError]) {
        var reader = try BackupReader(BackupFolder(path, disk: FileDisk()), checksDigests: checksDigests)
        return reader.verify()
    }

    static func lock(_ path: String, against user: String) throws(StorageError) -> DirectoryLock {
        do {
            let lock = try DirectoryLock(path)
            FileDisk().giveToOwnerOfFolder(path + "/" + DirectoryLock.fileName)
            return lock
        } catch {
            guard case .inUse(_, let process) = error else { throw StorageError(.disk, error.description) }
            throw StorageError(
                .misuse, file: path, "\(user) uses this folder" + (process.map { " (process \($0))" } ?? ""))
        }
    }
}
