import ConclaveCore

/// Builds the paths in a server's data directories and lists the files in them.
struct DataDirectory: Sendable {
    /// `dataDir`, which contains `myid`.
    let root: String
    /// The folder of snapshots and epoch files.
    let snapshots: String
    /// The folder of logs.
    let logs: String
    /// `dataLogDir`, the parent of the log folder.
    let logRoot: String

    init(dataDirectory: String, logDirectory: String) {
        root = dataDirectory
        logRoot = logDirectory
        snapshots = PathText.join(dataDirectory, FileName.versionDirectory)
        logs = PathText.join(logDirectory, FileName.versionDirectory)
    }

    /// The snapshot folder, followed by the log folder if the two differ.
    var folders: [String] { logs == snapshots ? [snapshots] : [snapshots, logs] }

    /// Returns the folder that receives the corrupt files of `folder`. It is a subfolder, because `folder` may be a
    /// mount point and a rename cannot cross file systems.
    static func aside(_ folder: String) -> String { PathText.join(folder, FileName.damaged) }
    static func replaced(_ folder: String) -> String { PathText.join(folder, FileName.replaced) }

    func snapshotPath(_ name: String) -> String { PathText.join(snapshots, name) }
    func logPath(_ zxid: Zxid) -> String { PathText.join(logs, FileName.log(zxid)) }
    var confirmedPath: String { PathText.join(logs, FileName.confirmed) }
    var repairCopyPath: String { PathText.join(logs, FileName.mending) }

    /// The name for the next numbered folder in `conclave.replaced`.
    func nextReplacedNumber<D: Disk>(_ volume: inout Volume<D>) throws(StorageError) -> Int {
        var number = 1
        for folder in folders.map(Self.replaced) where try volume.exists(folder) {
            for name in try volume.list(folder) { number = max(number, Int(Int32(name) ?? 0) + 1) }
        }
        return number
    }

    /// Creates missing folders. Throws if a log or a snapshot is in the wrong folder, where recovery would overlook it.
    func prepare<D: Disk>(_ volume: inout Volume<D>) throws(StorageError) {
        try volume.createDurableDirectory(snapshots)
        guard logs != snapshots else { return }
        try volume.createDurableDirectory(logs)
        for name in try volume.list(snapshots) where FileName.logZxid(name) != nil {
            throw StorageError(
                .layout, file: PathText.join(snapshots, name),
                "a log is in the folder of snapshots, although logs belong in \(logs)"
            ).advising(.nameLogDirectory)
        }
        for name in try volume.list(logs) where FileName.snapshot(name) != nil {
            throw StorageError(
                .layout, file: PathText.join(logs, name),
                "a snapshot is in the folder of logs, although snapshots belong in \(snapshots); move it, or set dataDir"
            )
        }
    }

    /// Returns the first zxid of each log file, oldest first. A missing folder has none.
    func logFiles<D: Disk>(_ volume: inout Volume<D>) throws(StorageError) -> [Zxid] {
        var zxids: [Zxid] = []
        for name in try volume.exists(logs) ? volume.list(logs) : [] {
            guard let zxid = FileName.logZxid(name) else { continue }
            // The rest of the module identifies a log by its zxid, so only the canonical spelling is allowed.
            guard name == FileName.log(zxid) else {
                throw StorageError(
                    .layout, file: PathText.join(logs, name), "the name should be \(FileName.log(zxid))")
            }
            zxids.append(zxid)
        }
        return zxids.sorted()
    }

    /// Returns the snapshots, newest first. If two have the same zxid, the uncompressed one comes first.
    func snapshotFiles<D: Disk>(_ volume: inout Volume<D>) throws(StorageError) -> [SnapshotName] {
        let names = try volume.list(snapshots)
        return names.compactMap(FileName.snapshot).sorted { ($1.zxid, $0.name.count) < ($0.zxid, $1.name.count) }
    }

    /// Removes the temporary files that a crash leaves while a snapshot is written or a log is repaired.
    func removeTemporaries<D: Disk>(_ volume: inout Volume<D>) throws(StorageError) {
        for name in try volume.list(snapshots)
        where name.hasPrefix("snapshot.") && name.hasSuffix(FileName.temporarySuffix) {
            try volume.remove(PathText.join(snapshots, name))
        }
        if try volume.exists(repairCopyPath) { try volume.remove(repairCopyPath) }
    }
}
