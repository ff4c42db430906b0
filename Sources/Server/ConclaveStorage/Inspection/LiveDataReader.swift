import ConclaveCore
import ConclaveWire

/// The files of a server that may be running: it appends, purges and truncates while they are read. Nothing is changed.
///
/// Between ``open()`` and ``close()`` only the logs count that were there at the start, so reading comes to an end.
package struct LiveDataReader<D: Disk> {
    private let directory: DataDirectory
    private var volume: Volume<D>
    /// Oldest first, as ``open()`` found them.
    package private(set) var snapshots: [SnapshotName] = []
    /// Without epoch files a server commits whatever its own disk has.
    package private(set) var standsAlone = false
    /// How far the server had synced at ``open()``; `nil` for Apache's.
    package private(set) var synced: Zxid?
    /// `nil` if the server has none.
    package private(set) var history: HistoryID?
    /// Damage that ended a log, unless the next log went on with the next number.
    package private(set) var damage: StorageError?
    /// Whether the last two transactions that were read stand in the same file.
    package private(set) var isInSameFile = false
    private var logs: [Zxid] = []
    private var files: [Zxid: D.File] = [:]
    private var index = 0
    private var reader: LogFileReader<D>?
    /// Where the newest transaction stands that was read.
    private var bookmark: Store<D>.Bookmark?

    /// So many logs are opened ahead. A purge does not take an open file away.
    private static var openLimit: Int { 64 }

    package init(dataDirectory: String, logDirectory: String, disk: D) {
        directory = DataDirectory(dataDirectory: dataDirectory, logDirectory: logDirectory)
        volume = Volume(disk: disk)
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
        history =
            names.contains(FileName.history)
            ? try HistoryRecord.read(in: directory.snapshots, &volume)?.claim.settledID : nil
        standsAlone = !names.contains(FileName.currentEpoch) && !names.contains(FileName.acceptedEpoch)
    }

    package mutating func close() {
        for file in files.values { volume.close(file) }
        (files, reader) = ([:], nil)
    }

    /// The snapshots that are there now, oldest first.
    package mutating func currentSnapshots() throws(StorageError) -> [SnapshotName] {
        try directory.snapshotFiles(&volume).reversed()
    }

    /// - Returns: the digest at the file's end, if it has one.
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

    /// Goes behind the newest transaction at or before a zxid, and returns it.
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

    /// The next transaction that is later than `last`; `nil` at the end. Whether it follows `last` is the caller's question.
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
            case .damage(let found): try judge(found, in: name, last: last)
            case .cleanEnd, nil: break
            }
            if let file = files.removeValue(forKey: name) { volume.close(file) }
            (index, reader) = (index + 1, nil)
        }
        return nil
    }

    /// Whether the logs hold a transaction now. What was read a moment ago may have been cut off.
    package mutating func holds(_ zxid: Zxid) throws(StorageError) -> Bool {
        guard let name = logs.last(where: { $0 <= zxid }), let file = try openIfPresent(name) else { return false }
        defer { volume.close(file) }
        return try newest(through: zxid, in: file, named: name).found?.header.zxid == zxid
    }

    /// Makes sure that what was read is on the server's disk: a power failure must not take back what a backup has.
    package mutating func makeDurable(through zxid: Zxid) throws(StorageError) {
        if case .confirmed(let mark) = try ConfirmedMark.read(directory, &volume), mark >= zxid { return }
        guard let name = logs.last(where: { $0 <= zxid }), let file = try openIfPresent(name) else { return }
        defer { volume.close(file) }
        // A file system that is mounted for reading may refuse, and has nothing to lose.
        try? volume.synchronize(file)
        // A broken link is no such refusal: after it every call fails.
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

    /// The reader would look at all the padding, up to 64 MiB in every round.
    private mutating func isAtPadding() throws(StorageError) -> Bool {
        guard let reader else { return false }
        var window = reader.window
        guard let header = try window.load(reader.offset, LogFormat.entryHeaderBytes, &volume) else { return false }
        return window.buffer.span.extracting(header).firstNonZero == nil
    }

    /// An entry that is being written looks damaged. It is damaged if it still does after what follows it was seen.
    private mutating func judge(_ found: LogDamage, in name: Zxid, last: Zxid) throws(StorageError) {
        guard let reader else { return }
        var inspector = TailInspector(reader, limit: Limits.entry.value, last: last)
        guard case .corrupt(let error) = try inspector.judge(found, confirmed: synced, &volume) else { return }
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
