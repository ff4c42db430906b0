import ConclaveCore

/// Ties the folder of snapshots to a separate folder of logs. The file `conclave.logs` among the snapshots says where
/// the logs are, and the file `conclave.owner` among the logs says whose they are. A server that has never had a
/// `dataLogDir` has neither file.
///
/// ```
/// "CNCLLOGS" | int version, 1 | long owner | long moves | string path | string dataPath, optional
/// | int Adler-32 of the bytes before
/// ```
struct LogPairing {
    private static let magic: Int64 = 0x434E_434C_4C4F_4753
    /// Each path has at most 4,096 bytes.
    private static let byteLimit = 12_288
    private static let mountAdvice = "Mount the volume of the logs, and check dataLogDir"

    /// A random number that identifies the folder of snapshots.
    private let owner: Int64
    /// How often the logs have changed their place. A folder that they have left keeps the lower number.
    private let moves: Int64
    /// The absolute path of `dataLogDir`.
    let path: String
    /// The absolute path of `dataDir`, by which a copy can be told from it. Release 3fe1dd86 does not record it.
    private(set) var dataPath: String?

    /// Returns the record among the snapshots, or `nil` if there is none.
    static func read<D: Disk>(in directory: DataDirectory, _ volume: inout Volume<D>) throws(StorageError)
        -> LogPairing?
    {
        try read(directory.snapshotPath(FileName.logPlace), &volume)
    }

    /// Throws unless the folder of logs holds the current logs of these snapshots. The logs may have been moved there.
    static func check<D: Disk>(_ directory: DataDirectory, _ volume: inout Volume<D>) throws(StorageError) {
        guard let own = try read(in: directory, &volume) else { return }
        let theirs = try read(PathText.join(directory.logs, FileName.logOwner), &volume)
        if let theirs, theirs.owner != own.owner {
            throw StorageError(
                .layout, file: directory.logs, "these logs belong to another data directory than \(directory.root)",
                advice:
                    "Mount the volume of this server's logs, and check dataLogDir; or move these logs out of the way")
        }
        guard (theirs?.moves ?? -1) < own.moves, try directory.logFiles(&volume).isEmpty else { return }
        throw StorageError(
            .missing, file: directory.logs, "no log is here; the logs of \(directory.root) were last in \(own.path)",
            advice: mountAdvice)
    }

    /// Like ``check(_:_:)``, for files that must have logs or their mark even if no place is recorded.
    static func checkPresence<D: Disk>(_ directory: DataDirectory, _ volume: inout Volume<D>) throws(StorageError) {
        try check(directory, &volume)
        guard try !volume.exists(directory.confirmedPath), try directory.logFiles(&volume).isEmpty else { return }
        throw StorageError(
            .missing, file: directory.logs, "all logs are gone, and \(FileName.confirmed) with them",
            advice: mountAdvice)
    }

    /// Whether the folder of logs is the one that this record names.
    func isCurrent<D: Disk>(in directory: DataDirectory, _ volume: inout Volume<D>) throws(StorageError) -> Bool {
        matches(try Self.read(PathText.join(directory.logs, FileName.logOwner), &volume))
    }

    private func matches(_ other: LogPairing?) -> Bool {
        other?.owner == owner && other?.moves == moves && other?.path == path
    }

    /// Records that the logs are now in `path`, after a recovery has found them complete.
    static func update<D: Disk>(
        _ directory: DataDirectory, path: String, dataPath: String, seed: UInt64, _ volume: inout Volume<D>
    )
        throws(StorageError)
    {
        let own = try read(in: directory, &volume)
        let isSeparate = directory.logs != directory.snapshots
        guard isSeparate || own != nil else { return }
        let theirs = try read(PathText.join(directory.logs, FileName.logOwner), &volume)
        if own?.path != path || own?.matches(theirs) != true {
            var random = SeededRandom(seed: seed ^ UInt64(bitPattern: magic))
            let next = LogPairing(
                owner: own?.owner ?? Int64(bitPattern: random.next()),
                moves: max(own?.moves ?? 0, theirs?.moves ?? 0) &+ 1, path: path, dataPath: dataPath)
            // The logs' record comes first, because `check` accepts one that is ahead.
            try volume.publish(next.bytes, as: FileName.logOwner, in: directory.logs)
            try volume.publish(next.bytes, as: FileName.logPlace, in: directory.snapshots)
        } else if var own, own.dataPath != dataPath {
            own.dataPath = dataPath
            do throws(StorageError) {
                try volume.publish(own.bytes, as: FileName.logPlace, in: directory.snapshots)
            } catch {
                // A server on a full disk must still start, so that it can purge. The next start writes the path.
                guard error.code == .full else { throw error }
            }
        }
        guard isSeparate else { return }
        // Earlier releases take a mark beside the snapshots as proof that the logs belong there.
        for name in [FileName.confirmed, FileName.committed] where try volume.exists(directory.snapshotPath(name)) {
            try volume.remove(directory.snapshotPath(name))
            try volume.synchronizeDirectory(directory.snapshots)
        }
    }

    private static func read<D: Disk>(_ file: String, _ volume: inout Volume<D>) throws(StorageError) -> LogPairing? {
        try volume.readSealed(file, magic: magic, limit: byteLimit) { reader throws(DecodingError) in
            let (owner, moves) = (try reader.readInt64(), try reader.readInt64())
            let path = String(decoding: try reader.readBuffer() ?? [], as: UTF8.self)
            let dataPath = reader.remaining > 0 ? try reader.readBuffer() : nil
            return LogPairing(
                owner: owner, moves: moves, path: path, dataPath: dataPath.map { String(decoding: $0, as: UTF8.self) })
        }
    }

    private var bytes: [UInt8] {
        SealedFile.bytes(magic: Self.magic) { writer in
            writer.writeInt64(owner)
            writer.writeInt64(moves)
            writer.writeBuffer(Array(path.utf8))
            if let dataPath { writer.writeBuffer(Array(dataPath.utf8)) }
        }
    }
}
