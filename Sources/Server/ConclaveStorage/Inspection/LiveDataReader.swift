import ConclaveCore

/// Reads, without modifying them, the files of a server that may be appending, purging and truncating concurrently.
///
/// Only the logs that existed at ``open()`` are read until ``close()``, so reading always terminates.
package struct LiveDataReader<D: Disk> {
    private let directory: DataDirectory
    private var volume: Volume<D>
    /// The snapshots that existed at ``open()``, oldest first.
    package private(set) var snapshots: [SnapshotName] = []
    /// Whether the directory has no epoch files. Such a server is standalone and commits everything that it has logged.
    package private(set) var standsAlone = false
    /// The last zxid that the server had synced at ``open()``. It is `nil` for Apache's server, which does not record
    /// it.
    package private(set) var synced: Zxid?
    /// The server's cluster id, or `nil` if it has none.
    package var history: ClusterID? { record?.claim.settledID }
    /// What the server has recorded about its history, if anything.
    package private(set) var record: HistoryRecord?
    /// The corruption that ended the reading of a log. It is cleared if the next log continues with the next zxid.
    package private(set) var damage: StorageError?
    /// Whether the last two transactions that were read came from the same file.
    package private(set) var isInSameFile = false
    private var logs: [Zxid] = []
    private var files: [Zxid: D.File] = [:]
    private var index = 0
    private var reader: LogFileReader<D>?
    /// The position of the transaction that was read last.
    private var bookmark: LogBookmark?

    /// The number of logs that are opened in advance. An open file stays readable even if the server purges it.
    private static var openLimit: Int { 64 }

    package init(dataDirectory: String, logDirectory: String, disk: D) {
        directory = DataDirectory(dataDirectory: dataDirectory, logDirectory: logDirectory)
        volume = Volume(disk: disk)
    }

    /// Returns the `dataLogDir` and the `dataDir` that a server has recorded in `dataDirectory`, and whether that
    /// directory holds log files. The result is `nil` if the server keeps its logs there, or has recorded nothing.
    package static func recordedDirectories(in dataDirectory: String, on disk: D) throws(StorageError) -> (
        logs: String, data: String?, hasLogs: Bool
    )? {
        var volume = Volume(disk: disk)
        let directory = DataDirectory(dataDirectory: dataDirectory, logDirectory: dataDirectory)
        guard let pairing = try LogPairing.read(in: directory, &volume) else { return nil }
        // The directory itself may be mounted elsewhere than it is for the server.
        guard try !pairing.isCurrent(in: directory, &volume) else {
            return nil
        }
        return (pairing.path, pairing.dataPath, try !directory.logFiles(&volume).isEmpty)
    }

    /// The disk, for tests.
    package var disk: D {
        get { volume.disk }
        set { volume.disk = newValue }
    }

    /// The folder of logs, for messages.
    package var path: String { directory.logs }
    package var hasLogs: Bool { !logs.isEmpty }

    package mutating func open() throws(StorageError) {
        guard try volume.exists(directory.snapshots) else {
            throw StorageError(
                .layout, file: directory.root,
                "this is not a data directory: it has no folder \(FileName.versionDirectory)")
        }
        synced = if case .confirmed(let zxid) = try ConfirmedMark.read(directory, &volume) { zxid } else { nil }
        snapshots = try currentSnapshots()
        logs = try directory.logFiles(&volume)
        let names = try volume.list(directory.snapshots)
        record = names.contains(FileName.history) ? try HistoryRecord.read(in: directory.snapshots, &volume) : nil
        if names.contains(FileName.logPlace) { try LogPairing.check(directory, &volume) }
        guard try volume.exists(directory.logs) else {
            throw StorageError(.missing, file: directory.logs, "this folder of logs does not exist")
        }
        standsAlone = !names.contains(FileName.currentEpoch) && !names.contains(FileName.acceptedEpoch)
    }

    package mutating func close() {
        for file in files.values { volume.close(file) }
        (files, reader) = ([:], nil)
    }

    /// Lists the snapshots again and returns them, oldest first.
    package mutating func currentSnapshots() throws(StorageError) -> [SnapshotName] {
        try directory.snapshotFiles(&volume).reversed()
    }

    /// Reads a snapshot into `target` and returns the digest at the end of the file, if there is one.
    package func read(_ name: SnapshotName, into target: inout some RecoveryTarget) throws(StorageError)
        -> SnapshotDigest?
    {
        try StoredFile.readSnapshot(path(of: name), name: name, disk: volume.disk, into: &target).digest
    }

    /// Reads a snapshot, and throws if it is corrupt.
    package func verify(_ name: SnapshotName) throws(StorageError) {
        var nothing = NoTarget()
        _ = try read(name, into: &nothing)
    }

    package func path(of name: SnapshotName) -> String { directory.snapshotPath(name.name) }

    /// Returns the newest transaction at or before `zxid` and positions the reader after it.
    package mutating func seek(_ zxid: Zxid) throws(StorageError) -> Transaction? {
        index = logs.lastIndex { $0 <= zxid } ?? 0
        (reader, damage) = (nil, nil)
        for name in logs[index...].prefix(Self.openLimit) { _ = try file(name) }
        guard index < logs.count, let file = files[logs[index]] else { return nil }
        let (found, reader) = try newest(through: zxid, in: file, named: logs[index])
        self.reader = reader
        bookmark = found.map {
            let bytes = LogFormat.entryHeaderBytes + Proposal($0).byteCount + 1
            return .init(file: logs[index], zxid: $0.header.zxid, offset: reader.offset - Int64(bytes))
        }
        return found
    }

    /// Returns the next transaction that is later than `last`, or `nil` at the end. The caller must check for a gap.
    package mutating func next(after last: Zxid) throws(StorageError) -> Transaction? {
        while index < logs.count {
            let name = logs[index]
            if reader == nil, let file = try file(name) { reader = try makeReader(file, name) }
            let offset = reader?.offset ?? 0
            switch try isAtPadding() ? nil : reader?.next(&volume) {
            case .transaction(let transaction):
                if transaction.isNoPart(ofHistoryThrough: last) { continue }
                isInSameFile = bookmark?.file == name
                if transaction.header.zxid == last.successor { damage = nil }
                bookmark = .init(file: name, zxid: transaction.header.zxid, offset: offset)
                return transaction
            case .damage(let found): try classify(found, in: name, last: last)
            case .cleanEnd, nil: break
            }
            if let file = files.removeValue(forKey: name) { volume.close(file) }
            (index, reader) = (index + 1, nil)
        }
        return nil
    }

    /// Returns whether the logs still hold `zxid`. The server may have truncated a transaction since it was read.
    package mutating func holds(_ zxid: Zxid) throws(StorageError) -> Bool {
        guard let name = logs.last(where: { $0 <= zxid }), let file = try openIfPresent(name) else { return false }
        defer { volume.close(file) }
        return try newest(through: zxid, in: file, named: name).found?.header.zxid == zxid
    }

    /// Syncs the server's log through `zxid`, so that a power failure cannot make the server lose a transaction that
    /// the backup contains.
    package mutating func makeDurable(through zxid: Zxid) throws(StorageError) {
        if case .confirmed(let mark) = try ConfirmedMark.read(directory, &volume), mark >= zxid { return }
        guard let name = logs.last(where: { $0 <= zxid }), let file = try openIfPresent(name) else { return }
        defer { volume.close(file) }
        // A read-only file system may refuse the sync, but it has no unsynced data to lose.
        try? volume.synchronize(file)
        // Detect a broken connection to a remote disk, which the line above would hide: it makes every later call fail.
        _ = try volume.size(of: file)
    }

    private mutating func newest(
        through zxid: Zxid, in file: D.File, named name: Zxid
    ) throws(StorageError) -> (found: Transaction?, reader: LogFileReader<D>) {
        var reader = try makeReader(file, name)
        if let bookmark, bookmark.file == name, bookmark.zxid == zxid {
            reader.resume(at: bookmark.offset)
            if let found = try reader.newest(through: zxid, &volume), found.header.zxid == zxid {
                return (found, reader)
            }
            reader.resume(at: 0)
        }
        let found = try reader.newest(through: zxid, &volume)
        return (found, reader)
    }

    /// Returns whether the next entry header is all zeros. Without this check, ``LogFileReader`` would scan up to 64
    /// MiB of padding every time it reaches the end of the log.
    private mutating func isAtPadding() throws(StorageError) -> Bool {
        guard let reader else { return false }
        var window = reader.window
        guard let header = try window.load(reader.offset, LogFormat.entryHeaderBytes, &volume) else { return false }
        return window.buffer.span.extracting(header).firstNonZero == nil
    }

    /// Records corruption only if a second read confirms it. An entry that the server is still writing looks corrupt
    /// too, so the entry is read again after the rest of the file has been inspected.
    private mutating func classify(_ found: LogDamage, in name: Zxid, last: Zxid) throws(StorageError) {
        guard let reader else { return }
        var inspector = TailInspector(reader, limit: Limits.entry.value, last: last)
        guard case .corrupt(let error) = try inspector.classify(found, confirmed: synced, &volume) else { return }
        var again = try makeReader(reader.window.file, name)
        again.resume(at: found.offset)
        if case .damage(found) = try again.next(&volume) { damage = error }
    }

    private mutating func makeReader(_ file: D.File, _ name: Zxid) throws(StorageError) -> LogFileReader<D> {
        try LogFileReader(file, path: directory.logPath(name), limit: Limits.entry.value, &volume)
    }

    private mutating func file(_ name: Zxid) throws(StorageError) -> D.File? {
        if files[name] == nil { files[name] = try openIfPresent(name) }
        return files[name]
    }

    private mutating func openIfPresent(_ name: Zxid) throws(StorageError) -> D.File? {
        do { return try volume.disk.open(directory.logPath(name)) } catch {
            guard error.reason == .notFound else { throw StorageError(error) }
            return nil
        }
    }
}
