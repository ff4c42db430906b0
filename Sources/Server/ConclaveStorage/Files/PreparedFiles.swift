import ConclaveCore

/// Small files whose next contents have been written and synced ahead of time, under their temporary names.
///
/// Replacing a file takes two syncs in series: one of the temporary file, and one of the folder after the rename. When
/// the next contents are predictable, the first sync runs concurrently with an earlier sync, so clients do not wait for
/// it. A prepared file has no effect until it is renamed, and a wrong prediction only costs the usual two syncs.
struct PreparedFiles {
    private var contents: [String: [UInt8]] = [:]

    /// Writes and syncs the temporary files, and remembers their contents.
    ///
    /// - Parameter other: an existing file that is synced at the same time.
    mutating func prepare<D: Disk>(
        _ files: [(path: String, bytes: [UInt8])], syncing other: String?, _ volume: inout Volume<D>
    ) throws(StorageError) {
        try volume.writeTemporaries(files, syncing: other)
        for (path, bytes) in files { contents[path] = bytes }
    }

    /// Atomically replaces the file at `path`. The caller must sync the folder.
    ///
    /// - Returns: whether these contents had been prepared.
    @discardableResult
    mutating func replace<D: Disk>(_ path: String, with bytes: [UInt8], _ volume: inout Volume<D>) throws(StorageError)
        -> Bool
    {
        let temporary = path + FileName.temporarySuffix
        var isPrepared = contents.removeValue(forKey: path) == bytes
        // The temporary file may be months old, and a cleanup job may have removed it.
        if isPrepared { isPrepared = try volume.readSmallFile(temporary) == bytes }
        if !isPrepared { try volume.writeTemporaries([(path, bytes)]) }
        try volume.rename(temporary, to: path)
        return isPrepared
    }
}
