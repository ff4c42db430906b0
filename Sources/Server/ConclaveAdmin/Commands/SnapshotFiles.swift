import ConclaveCore
import ConclaveStorage
import ConclaveSystem
import ConclaveTree

/// A snapshot file that is held open, so that it remains readable after a purge. Performs blocking I/O.
final class SnapshotDownload: Sendable {
    private static let partBytes = 256 << 10

    let zxid: Zxid
    let sizeBytes: Int
    private let writtenSeconds: Int
    private let file: FileDisk.File

    init(newestIn folder: String) throws {
        var disk = FileDisk()
        let names = try disk.list(folder).compactMap { FileName.snapshot($0) }
        // If two snapshots have the same zxid, this picks the one listed first, which is the uncompressed one.
        guard let name = names.min(by: { $0.zxid > $1.zxid }), let stamp = PrivateFile.stamp(folder + "/" + name.name)
        else { throw HTTPError(500, "there is no snapshot in \(folder)") }
        zxid = name.zxid
        sizeBytes = Int(stamp.sizeBytes)
        writtenSeconds = stamp.changedSeconds
        file = try disk.open(folder + "/" + name.name)
    }

    deinit {
        var disk = FileDisk()
        disk.close(file)
    }

    /// The answer to `last_snapshot`.
    var summary: JSONObject { ["zxid": String(zxid.rawValue, radix: 16), "timestamp": writtenSeconds] }

    func part(at offset: Int) throws -> [UInt8] {
        var (disk, bytes) = (FileDisk(), [UInt8]())
        guard try disk.read(file, at: Int64(offset), count: min(Self.partBytes, sizeBytes - offset), into: &bytes) > 0
        else {
            throw HTTPError(500, "the snapshot ends at byte \(offset) of \(sizeBytes)")
        }
        return bytes
    }
}

/// A temporary file that holds the body of a `restore` request and is deleted with this object. Performs blocking I/O.
final class SnapshotUpload: Sendable {
    private let path: String
    private let shortage: @Sendable (Int64) -> String?
    private let file: FileDisk.File

    init(_ configuration: AdminConfiguration) throws {
        var (disk, random) = (FileDisk(), SystemRandom())
        path = "\(configuration.snapshotFolder)/snapshot.upload-\(random.next())\(FileName.temporarySuffix)"
        shortage = configuration.snapshotShortage
        file = try disk.create(path)
    }

    deinit {
        var disk = FileDisk()
        disk.close(file)
        // A failure is harmless, because the server removes leftover temporary files at its next start.
        try? disk.remove(path)
    }

    static func check(length: Int) throws(HTTPError) {
        guard length > HTTPLimits.upload.value else { return }
        throw HTTPError(413, "a snapshot of more than \(HTTPLimits.upload.value) bytes must be restored from a file")
    }

    /// Writes part of the upload. Throws unless the disk keeps enough space for the transaction log and for the
    /// snapshot that the server will write after the restore.
    func write(_ bytes: [UInt8], at offset: Int) throws {
        try Self.check(length: offset + bytes.count)
        if let missing = shortage(Int64(offset + 2 * bytes.count)) { throw HTTPError(507, missing) }
        var disk = FileDisk()
        if !bytes.isEmpty { try disk.write(file, bytes.span, at: Int64(offset)) }
    }

    /// Reads and validates the whole uploaded snapshot, and returns its tree.
    func tree(_ options: TreeOptions) throws -> DataTree {
        let refusal = { (reason: String) in
            HTTPError(400, "the body is not a usable snapshot, and nothing has changed: \(reason)")
        }
        var loader = TreeLoader(options: options)
        do {
            _ = try StoredFile.readSnapshot(path, name: SnapshotName(.zero), disk: FileDisk(), into: &loader)
        } catch {
            throw refusal(error.message)
        }
        for problem in loader.problems {
            guard case .missingBuiltInNode = problem else { throw refusal(problem.description) }
        }
        var tree = loader.tree
        tree.detachFromHistory()
        guard tree.lastProcessed.rawValue < .max / 2 else { throw refusal("its zxid is \(tree.lastProcessed)") }
        return tree
    }
}
