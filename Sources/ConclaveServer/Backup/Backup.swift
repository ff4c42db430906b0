import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveSystem

/// A backup on the real disk, locked for writing. Every call blocks.
package final class Backup {
    private var copier: BackupCopier<FileDisk>
    private let lock: DirectoryLock
    /// What an operator should know.
    package let warnings: [String]

    /// - Parameter source: a server's data directory or configuration file.
    package init(
        of source: String, logDirectory: String?, at path: String, checksDigests: Bool, keepMilliseconds: Int64?
    ) throws {
        var disk = FileDisk()
        var (data, logs) = (source, logDirectory)
        do { _ = try disk.list(source) } catch {
            guard case .other = error.reason else { throw error }
            let configuration = try ServerConfiguration.load(file: source).configuration
            (data, logs) = (configuration.dataDirectory, logs ?? configuration.logDirectory)
        }
        var files = BackupSource(dataDirectory: data, logDirectory: logs ?? data, disk: disk)
        try files.open()
        // Snapshots alone would pass for a backup that is up to date.
        guard logs != nil || files.hasLogs || files.synced != nil else {
            throw StorageError(
                .layout, file: files.path, "no log is here; name the server's configuration file, or --log-dir")
        }
        var folder = BackupFolder(path, disk: disk)
        let tolerated = [DirectoryLock.fileName, "lost+found"]
        // Asked twice: a foreign folder gets no lock file, and only the answer under the lock counts.
        _ = try folder.prepare(tolerating: tolerated)
        lock = try Self.lock(path, against: "another backup")
        let isNew = try !folder.prepare(tolerating: tolerated)
        warnings = isNew && !disk.closeToOthers(path) ? ["\(path) could not be closed to other users"] : []
        if isNew { try folder.publish(BackupCatalog()) }
        copier = try BackupCopier(from: files, to: folder)
        (copier.checksDigests, copier.keepMilliseconds) = (checksDigests, keepMilliseconds)
    }

    /// What is durable.
    package var catalog: BackupCatalog { copier.published }
    /// Whether the files alone cannot tell what is committed.
    package var needsWitness: Bool { !copier.source.standsAlone }
    /// Whether the last round has copied everything that was committed when it began.
    package var isCurrent: Bool { copier.isCurrent }

    package func takeProgress() -> BackupProgress { copier.takeProgress() }

    /// One round of ``BackupCopier``; it ends early when the task is cancelled.
    package func copy(now: WallTime, witness: (session: SessionID, committed: Zxid)?) throws(StorageError) {
        let witness = witness.map { BackupCopier<FileDisk>.Witness(session: $0.session, committed: $0.committed) }
        try copier.copy(now: now, witness: witness) { Task.isCancelled }
    }

    package static func catalog(at path: String) throws(StorageError) -> BackupCatalog {
        try BackupReader(BackupFolder(path, disk: FileDisk())).catalog
    }

    package static func verify(
        at path: String, checksDigests: Bool
    ) throws(StorageError) -> (transactions: Int, damage: [StorageError]) {
        var reader = try BackupReader(BackupFolder(path, disk: FileDisk()), checksDigests: checksDigests)
        return reader.verify()
    }

    /// Makes data directories from a backup; all are durable when it returns.
    ///
    /// - Parameter approve: sees the report before anything is written, and says whether to go on.
    package static func restore(
        _ order: RestoreOrder, from path: String, to targets: [RestoredDirectory], checksDigests: Bool,
        approve: (RestoreReport) throws -> Bool
    ) throws -> RestoreReport {
        var disk = FileDisk()
        var folder = BackupFolder(path, disk: disk)
        var reader = try BackupReader(folder, checksDigests: checksDigests)
        for target in targets { try target.checkIsFree(on: disk) }
        let before = try folder.record()
        let (snapshot, report) = try reader.restore(order)
        try Task.checkCancellation()
        guard try approve(report) else { return report }

        do { try disk.createDirectory(folder.restoresPath) } catch {
            throw StorageError(.disk, file: error.path, "\(error.message); a restore notes its numbers in the backup")
        }
        var locks = [try lock(folder.restoresPath, against: "another restore")]
        defer { withExtendedLifetime(locks) {} }
        guard try folder.record() == before else {
            throw StorageError(.misuse, file: path, "another restore has taken the same numbers meanwhile; try again")
        }
        for target in targets {
            try target.create(on: disk)
            locks.append(try lock(target.path, against: "a server"))
            try target.checkIsFree(on: disk)
        }
        for target in targets { try target.stage(snapshot, on: disk) }
        try folder.publish(report.record)
        for target in targets { try target.publish(on: disk) }
        return report
    }

    private static func lock(_ path: String, against user: String) throws(StorageError) -> DirectoryLock {
        do { return try DirectoryLock(path) } catch {
            guard case .inUse(_, let process) = error else { throw StorageError(.disk, error.description) }
            throw StorageError(
                .misuse, file: path, "\(user) uses this folder" + (process.map { " (process \($0))" } ?? ""))
        }
    }
}
