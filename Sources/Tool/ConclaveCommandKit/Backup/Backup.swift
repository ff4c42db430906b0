import ConclaveBackup
import ConclaveCore
import ConclaveStorage
import ConclaveSystem

/// A backup on the real disk, locked for writing. Every call blocks.
package final class Backup {
    private var copier: BackupCopier<BackupDisk>
    private let remote: RemoteFiles?
    private let lock: DirectoryLock
    /// What an operator should know.
    package let warnings: [String]
    /// How many parts have gone because of their age.
    package private(set) var removedParts = 0

    package init(of origin: BackupOrigin, at path: String, checksDigests: Bool, keepMilliseconds: Int64?) throws {
        // With the plain disk a new backup belongs to who makes it, wherever it lies.
        var folder = BackupFolder(path, disk: FileDisk())
        let tolerated = [DirectoryLock.fileName, "lost+found"]
        // Asked twice: a foreign folder gets no lock file, and only the answer under the lock counts.
        _ = try folder.prepare(tolerating: tolerated)
        lock = try Self.lock(path, against: "another backup")
        let isNew = try !folder.prepare(tolerating: tolerated)
        warnings = isNew && !FileDisk().closeToOthers(path) ? ["\(path) could not be made private to this user"] : []
        var own = BackupFolder(path, disk: BackupDisk())
        if isNew { try own.publish(BackupCatalog()) }
        remote = origin.remote
        copier = try BackupCopier(from: origin.files, to: own)
        (copier.checksDigests, copier.keepMilliseconds) = (checksDigests, keepMilliseconds)
    }

    /// What is durable.
    package var catalog: BackupCatalog { copier.published }
    /// Whether the files alone cannot tell what is committed. It changes when a server becomes a member of an ensemble.
    package var needsWitness: Bool { !copier.source.standsAlone }
    /// Whether the last round has copied everything that was committed when it began.
    package var isCurrent: Bool { copier.isCurrent }

    package func takeProgress() -> BackupProgress { copier.takeProgress() }

    /// One round of ``BackupCopier``; it ends early when the task is cancelled.
    ///
    /// Old parts go after a round that has worked, or when the disk is full.
    package func copy(now: WallTime, witness: (session: SessionID, committed: Zxid)?) throws(StorageError) {
        let witness = witness.map { BackupCopier<BackupDisk>.Witness(session: $0.session, committed: $0.committed) }
        let (before, oldest) = (catalog.parts, copier.keepMilliseconds.map { now.milliseconds - $0 })
        defer { removedParts += before.prefix { $0.start < catalog.parts.first?.start ?? .zero }.count }
        remote?.resume()
        // Each turn but the last removes a part.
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
