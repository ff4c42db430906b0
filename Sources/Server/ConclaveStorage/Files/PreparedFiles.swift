import ConclaveCore

/// Small files whose next contents have been written and synced ahead of time, under their temporary names.
///
/// Replacing a file takes two syncs in series: one of the temporary file, and one of the folder after the rename. When
/// the next contents can be foreseen, the first sync is done beside an earlier one, so clients do not wait for it. A
/// prepared file means nothing until it is renamed, and a wrong guess only costs the usual two syncs.
struct PreparedFiles {
    private var contents: [String: [UInt8]] = [:]

    /// - Parameter other: an existing file that is synced at the same time.
    mutating func prepare<D: Disk>(
        _ files: [(path: String, bytes: [UInt8])], syncing other: String?, _ volume: inout Volume<D>
    ) throws(StorageError) {
        try volume.writeTemporaries(files, syncing: other)
        for (path, bytes) in files { contents[path] = bytes }
    }

    /// Puts new contents in the place of a file. The caller syncs the folder.
    ///
    /// - Returns: whether these contents had been prepared.
    @discardableResult
    mutating func replace<D: Disk>(_ path: String, with bytes: [UInt8], _ volume: inout Volume<D>) throws(StorageError)
        -> Bool
    {
        let temporary = path + FileName.temporarySuffix
        var isPrepared = contents.removeValue(forKey: path) == bytes
        // The file may have lain there for months, and a clean-up job may have removed it.
        if isPrepared { isPrepared = try volume.readSmallFile(temporary) == bytes }
        if !isPrepared { try volume.writeTemporaries([(path, bytes)]) }
        try volume.rename(temporary, to: path)
        return isPrepared
    }
}
