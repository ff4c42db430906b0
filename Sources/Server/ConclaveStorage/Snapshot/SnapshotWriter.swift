import ConclaveCore

/// Writes a snapshot to a temporary file, which is renamed once it is complete, synced and verified.
///
/// The log shares the disk, so the work is done in small steps: a call writes only the bytes that it is given, and the
/// file is synced frequently.
struct SnapshotWriter<D: Disk> {
    let zxid: Zxid
    let temporaryPath: String
    private let directory: DataDirectory
    private let file: D.File
    private var position: Int64 = 0
    private var unsynced = 0
    private var sum = Adler32()

    /// The file is synced after this many bytes, so that a sync of the log never waits for much snapshot data.
    private static var syncEveryBytes: Int { 1 << 20 }

    /// Makes the file and writes its header.
    init(_ zxid: Zxid, in directory: DataDirectory, _ volume: inout Volume<D>) throws(StorageError) {
        self.zxid = zxid
        self.directory = directory
        temporaryPath = directory.snapshotPath(FileName.snapshot(zxid)) + FileName.temporarySuffix
        if try volume.exists(temporaryPath) { try volume.remove(temporaryPath) }
        file = try volume.create(temporaryPath)
        var header = ByteWriter(capacity: SnapshotCodec.headerBytes)
        SnapshotCodec.writeHeader(into: &header)
        do { try write(header.bytes.span, &volume) } catch {
            closeFiles(&volume)
            throw error
        }
    }

    /// Appends encoded sessions, access control lists or nodes.
    mutating func write(_ bytes: Span<UInt8>, _ volume: inout Volume<D>) throws(StorageError) {
        sum.update(bytes)
        try volume.write(file, bytes, at: position)
        position += Int64(bytes.count)
        unsynced += bytes.count
        if unsynced >= Self.syncEveryBytes {
            try volume.synchronize(file)
            unsynced = 0
        }
    }

    /// Writes the terminator, the checksums and the digest, and then syncs and closes the file.
    mutating func seal(digest: SnapshotDigest?, _ volume: inout Volume<D>) throws(StorageError) {
        var tail = ByteWriter()
        SnapshotCodec.writeTerminator(into: &tail)
        var sealed = sum
        sealed.update(tail.bytes.span)
        SnapshotCodec.writeSeal(sealed.value, into: &tail)
        if let digest {
            digest.encode(into: &tail)
            var sealed = sum
            sealed.update(tail.bytes.span)
            SnapshotCodec.writeSeal(sealed.value, into: &tail)
        }
        try write(tail.bytes.span, &volume)
        try volume.synchronize(file)
        volume.close(file)
    }

    /// Durably renames the finished file to its final name.
    func publish(_ volume: inout Volume<D>) throws(StorageError) {
        try volume.rename(temporaryPath, to: directory.snapshotPath(FileName.snapshot(zxid)))
        try volume.synchronizeDirectory(directory.snapshots)
    }

    /// Closes and deletes the temporary file.
    func abandon(_ volume: inout Volume<D>) throws(StorageError) {
        closeFiles(&volume)
        try volume.remove(temporaryPath)
    }

    /// Closes the temporary file without deleting it.
    func closeFiles(_ volume: inout Volume<D>) { volume.close(file) }
}

/// Reads a finished snapshot back incrementally before it is published, so that an unreadable snapshot never replaces a
/// good one.
struct SnapshotCheck<D: Disk> {
    let writer: SnapshotWriter<D>
    private let file: D.File
    private var reader: SnapshotReader<D>
    private var hasBegun = false

    init(_ writer: SnapshotWriter<D>, limit: Int, _ volume: inout Volume<D>) throws(StorageError) {
        self.writer = writer
        file = try volume.open(writer.temporaryPath)
        let name = SnapshotName(name: FileName.snapshot(writer.zxid), zxid: writer.zxid, compression: .none)
        reader = SnapshotReader(file, name, path: writer.temporaryPath, limit: limit)
    }

    /// Verifies about `limitBytes` more bytes.
    /// - Returns: whether the entire file has now been verified.
    mutating func advance(limitBytes: Int, _ volume: inout Volume<D>) throws(StorageError) -> Bool {
        var target = NoTarget()
        if !hasBegun {
            try reader.begin(into: &target, &volume)
            hasBegun = true
        }
        guard try reader.nodes(into: &target, limitBytes: limitBytes, &volume) else { return false }
        _ = try reader.end(into: &target, &volume)
        volume.close(file)
        return true
    }

    /// Closes and deletes the temporary file.
    func abandon(_ volume: inout Volume<D>) throws(StorageError) {
        closeFiles(&volume)
        try volume.remove(writer.temporaryPath)
    }

    /// Closes the temporary file without deleting it.
    func closeFiles(_ volume: inout Volume<D>) { volume.close(file) }
}

/// The snapshot that a new database begins with.
enum EmptySnapshot {
    /// The encoded contents: no sessions, and only the built-in nodes. As in Apache's server, `/zookeeper/config` is
    /// read-only for all clients and has the ACL version -1.
    static var body: [UInt8] {
        var writer = ByteWriter()
        SnapshotCodec.writeSessions([], into: &writer)
        SnapshotCodec.writeACLTable([SnapshotACL(key: 1, acl: .readOnly)], into: &writer)
        let nodes: [(path: String, aclKey: Int64, aversion: Int32)] = [
            ("", SnapshotCodec.openACLKey, 0), ("/zookeeper", SnapshotCodec.openACLKey, 0),
            ("/zookeeper/config", 1, -1), ("/zookeeper/quota", SnapshotCodec.openACLKey, 0),
        ]
        for node in nodes {
            let stat = StoredStat(
                czxid: .zero, mzxid: .zero, ctime: 0, mtime: 0, version: 0, childCreates: 0, aversion: node.aversion,
                owner: 0, pzxid: .zero)
            let path = Array(node.path.utf8)
            SnapshotCodec.writeNode(path: path.span, data: [], aclKey: node.aclKey, stat: stat, into: &writer)
        }
        return writer.bytes
    }

    /// A placeholder, because no digest is recorded before the first transaction.
    static let digest = SnapshotDigest(zxid: .zero, digest: TreeDigest(value: 0))
}
