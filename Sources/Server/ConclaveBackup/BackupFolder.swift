import ConclaveCore
import ConclaveStorage

/// The files of a backup.
///
/// ```
/// catalog            a line for each part, see ``BackupCatalog``
/// N.snapshot, N.log  part N, in the formats of a server
/// history            the id of the history of the newest part, if it has one
/// restores/record    see ``RestoreRecord``
/// ```
///
/// The catalog, history and record files are text: the line `conclave-backup 1`, lines of decimal numbers, and an
/// Adler-32 checksum. Data is synced before the catalog refers to it and is never rewritten, so the catalog is valid
/// after a crash at any point.
package struct BackupFolder<D: Disk> {
    package let path: String
    var volume: Volume<D>

    private static var heading: String { "conclave-backup 1" }
    private static var catalogName: String { "catalog" }

    package init(_ path: String, disk: D) {
        self.path = path
        volume = Volume(disk: disk)
    }

    /// The disk as it is now, for tests.
    package var disk: D { volume.disk }

    /// The folder that holds the ``RestoreRecord``.
    package var restoresPath: String { PathText.join(path, "restores") }

    package func snapshotPath(_ part: BackupPart) -> String { PathText.join(path, "\(part.number).snapshot") }
    package func logPath(_ part: BackupPart) -> String { PathText.join(path, "\(part.number).log") }

    // MARK: Catalog and record

    /// Creates the folder if necessary, and returns whether it already contains a backup.
    /// - Throws: `.layout` if the folder is not a backup and contains files that are not in `tolerated`.
    package mutating func prepare(tolerating tolerated: [String] = []) throws(StorageError) -> Bool {
        if try !volume.exists(path) { try volume.createDurableDirectory(path) }
        let names = try volume.list(path)
        if names.contains(Self.catalogName) { return true }
        for name in names where !tolerated.contains(name) && name != Self.catalogName + FileName.temporarySuffix {
            throw StorageError(.layout, file: path, "this is neither a backup nor empty: it holds \(name)")
        }
        return false
    }

    package mutating func catalog() throws(StorageError) -> BackupCatalog {
        guard let rows = try table(PathText.join(path, Self.catalogName), columns: BackupCatalog.columns) else {
            throw StorageError(.missing, file: path, "this is not a backup: it has no file \(Self.catalogName)")
        }
        return BackupCatalog(rows: rows)
    }

    package mutating func publish(_ catalog: BackupCatalog) throws(StorageError) {
        try volume.publish(Self.encode(catalog.rows), as: Self.catalogName, in: path)
    }

    /// Returns the backup's cluster id, or `nil` if its file is missing or corrupt. The next copy rewrites the file.
    package mutating func history() throws(StorageError) -> ClusterID? {
        do {
            return try table(PathText.join(path, "history"), columns: 1)?.first.flatMap { ClusterID(rawValue: $0[0]) }
        } catch {
            guard error.code == .corrupt || error.code == .unsupported else { throw error }
            return nil
        }
    }

    package mutating func publish(_ history: ClusterID) throws(StorageError) {
        try volume.publish(Self.encode([[history.rawValue]]), as: "history", in: path)
    }

    package mutating func record() throws(StorageError) -> RestoreRecord {
        var record = RestoreRecord()
        if let row = try table(PathText.join(restoresPath, "record"), columns: 2)?.first {
            (record.epoch, record.margin) = (row[0], row[1])
        }
        return record
    }

    package mutating func publish(_ record: RestoreRecord) throws(StorageError) {
        try volume.createDurableDirectory(restoresPath)
        try volume.publish(Self.encode([[record.epoch, record.margin]]), as: "record", in: restoresPath)
    }

    /// Removes the files of parts that a published catalog does not name, and unfinished snapshots.
    package mutating func sweep(keeping catalog: BackupCatalog) throws(StorageError) {
        let kept = Set(catalog.parts.map(\.number))
        for name in try volume.list(path) {
            let pieces = name.split(separator: ".")
            var isLeftOver = name.hasPrefix("snapshot.") && name.hasSuffix(FileName.temporarySuffix)
            if pieces.count == 2, ["log", "snapshot"].contains(pieces[1]), let number = Int64(pieces[0]) {
                isLeftOver = !kept.contains(number)
            }
            if isLeftOver { try volume.remove(PathText.join(path, name)) }
        }
    }

    private static func encode(_ rows: [[Int64]]) -> [UInt8] {
        let lines = [heading] + rows.map { $0.map { String($0) }.joined(separator: " ") }
        let bytes = Array((lines.joined(separator: "\n") + "\n").utf8)
        return bytes + "\(Adler32.checksum(bytes.span))\n".utf8
    }

    private mutating func table(_ file: String, columns: Int) throws(StorageError) -> [[Int64]]? {
        guard let bytes = try volume.readSmallFile(file, limit: Limits.backupCatalog.value) else { return nil }
        let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n")
        guard lines.first == Self.heading[...] else {
            throw StorageError(.unsupported, file: file, "expected \"\(Self.heading)\" in the first line")
        }
        let rows = lines.dropFirst().dropLast().map { $0.split(separator: " ").compactMap { Int64($0) } }
        guard Self.encode(rows) == bytes, rows.allSatisfy({ $0.count == columns }) else {
            throw StorageError(.corrupt, file: file, "the file is corrupt: its checksum does not match")
        }
        return rows
    }

    // MARK: Parts

    /// Durably writes and verifies the snapshot of a new part, and creates the part's empty log.
    package mutating func create(_ part: inout BackupPart, from body: some SnapshotBody) throws(StorageError) {
        part.snapshotBytes = try volume.write(body, to: snapshotPath(part))
        try volume.publish(LogFormat.header, as: "\(part.number).log", in: path)
        part.logBytes = Int64(LogFormat.headerBytes)
    }

    /// Appends entries to a part's log, syncs them and reads them back.
    package mutating func append(_ bytes: [UInt8], to part: inout BackupPart) throws(StorageError) {
        let file = try volume.openForWriting(logPath(part))
        defer { volume.close(file) }
        if try volume.size(of: file) > part.logBytes { try volume.truncate(file, to: part.logBytes) }
        try volume.write(file, bytes.span, at: part.logBytes)
        try volume.synchronize(file)
        var found: [UInt8] = []
        _ = try volume.read(file, at: part.logBytes, count: bytes.count, into: &found)
        guard found == bytes else {
            throw StorageError(
                .corrupt, file: logPath(part), offset: part.logBytes,
                "verification failed: the bytes read back differ from those written")
        }
        part.logBytes += Int64(bytes.count)
    }

    package mutating func readSnapshot(of part: BackupPart, into target: inout some RecoveryTarget) throws(StorageError)
    {
        let name = SnapshotName(part.start)
        _ = try StoredFile.readSnapshot(snapshotPath(part), name: name, disk: volume.disk, into: &target)
    }

    /// Reads a part's transactions, for as long as `visit` returns `true`.
    package mutating func readLog(
        of part: BackupPart, visit: (Transaction) throws(StorageError) -> Bool
    ) throws(StorageError) {
        try volume.readLog(logPath(part), after: part.start, through: part.end, visit: visit)
    }
}
