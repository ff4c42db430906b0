import ConclaveCore

/// A source of snapshot contents. A copy of the value continues from the same position as the original.
package protocol SnapshotBody {
    var digest: SnapshotDigest { get }
    /// The next encoded sessions, access control lists or nodes; `nil` after the last.
    mutating func nextSlice() -> [UInt8]?
}

extension Volume {
    /// Writes a snapshot to `path`, syncs it, and verifies it by reading it back.
    /// - Returns: the approximate size of the snapshot in bytes.
    package mutating func write(_ body: some SnapshotBody, to path: String) throws(StorageError) -> Int64 {
        var body = body
        let folder = PathText.parent(of: path)
        var writer = try SnapshotWriter(body.digest.zxid, in: DataDirectory(flat: folder), &self)
        var bytes: Int64 = 0
        do throws(StorageError) {
            while let slice = body.nextSlice() {
                try writer.write(slice.span, &self)
                bytes += Int64(slice.count)
            }
            try writer.seal(digest: body.digest, &self)
        } catch {
            try writer.abandon(&self)
            throw error
        }
        let name = SnapshotName(writer.zxid)
        _ = try SnapshotReader.verify(name, path: writer.temporaryPath, limit: Limits.entry.value, &self)
        try rename(writer.temporaryPath, to: path)
        try synchronizeDirectory(folder)
        return bytes
    }
}

extension DataDirectory {
    fileprivate init(flat folder: String) { (root, snapshots, logs, logRoot) = (folder, folder, folder, folder) }
}
