import ConclaveCore

/// Appends batches to the newest log file and begins new ones.
///
/// The bytes after the last entry have only ever been zeros. Recovery relies on this, because it makes a lost write
/// appear as a sector of zeros.
struct LogWriter<D: Disk> {
    private struct Open {
        let file: D.File
        var position: Int64
        /// The size to which the file has been preallocated.
        var reserved: Int64
        /// The offset up to which the file has been filled with zeros in advance.
        var zeroed: Int64 = 0
    }

    private let directory: DataDirectory
    private let preallocateBytes: Int64
    private let sizeLimitBytes: Int64?
    private let forceSync: Bool
    private let zeroedBytes: Int64
    private var current: Open?
    /// Folders in which files were created or renamed. They are synced concurrently with the next batch.
    private var changedFolders: [String] = []
    /// The moving average of the batches' sizes.
    private var averageBatchBytes = 0

    /// The average batch size above which zero-filling stops, because writing every byte twice then costs more than the
    /// faster sync saves.
    private static var smallBatchBytes: Int { 32 << 10 }
    /// The size of each write of zeros. The kernel caches the bytes of one write as one unit and scans the entire unit
    /// at every sync, which favours small writes. But each unit costs a kernel allocation, which favours large writes.
    private var pieceBytes: Int64 { max(1, zeroedBytes / 8 / 4_096) * 4_096 }

    init(_ directory: DataDirectory, _ options: StorageOptions) {
        self.directory = directory
        preallocateBytes = Int64(max(0, options.preallocateBytes))
        sizeLimitBytes = options.logSizeLimitBytes
        forceSync = options.forceSync
        zeroedBytes = options.forceSync ? Int64(options.zeroedBytes) : 0
    }

    /// Writes a batch and syncs it. The batch is durable on return, unless `forceSync` is off.
    mutating func append(_ batch: borrowing LogBatch, _ volume: inout Volume<D>) throws(StorageError) {
        // The name of a new log must be durable before a write is acknowledged, or the entries vanish with it.
        if current == nil { synchronizeWithNextBatch(directory.logs) }
        var open =
            if let current { current } else { try begin(batch.firstZxid, batch.byteCount, &volume) }
        let bytes = batch.bytes
        averageBatchBytes += (bytes.count - averageBatchBytes) / 16
        var written = 0
        while written < bytes.count {
            let end = min(bytes.count, written + LogFormat.maximumUnsyncedBytes)
            try reserve(open.position + Int64(end - written), &open, &volume)
            try volume.write(open.file, bytes.span.extracting(written..<end), at: open.position)
            open.position += Int64(end - written)
            open.reserved = max(open.reserved, open.position)
            written = end
            if averageBatchBytes < Self.smallBatchBytes { try writeZeros(&open, &volume) }
            if forceSync { try synchronize(open.file, &volume) }
        }
        current = open
        if let sizeLimitBytes, open.position >= sizeLimitBytes { try roll(&volume) }
    }

    mutating func synchronizeWithNextBatch(_ folder: String) {
        if !changedFolders.contains(folder) { changedFolders.append(folder) }
    }

    /// Syncs the changed folders now. Call it when no further batch will be appended.
    mutating func synchronizeFolders(_ volume: inout Volume<D>) throws(StorageError) {
        for folder in exchange(&changedFolders, with: []) { try volume.synchronizeDirectory(folder) }
    }

    private mutating func synchronize(_ file: D.File, _ volume: inout Volume<D>) throws(StorageError) {
        guard !changedFolders.isEmpty else { return try volume.synchronize(file) }
        try volume.synchronize(files: [file], directories: exchange(&changedFolders, with: []))
    }

    /// Ends the current file; the next batch begins a new one.
    ///
    /// Truncates the unused preallocated space. If a crash undoes the truncation, the zeros are still a valid end.
    mutating func roll(_ volume: inout Volume<D>) throws(StorageError) {
        guard let open = current else { return }
        current = nil
        defer { volume.close(open.file) }
        if open.reserved > open.position { try volume.truncate(open.file, to: open.position) }
    }

    /// Closes the current file without truncating it.
    mutating func closeFiles(_ volume: inout Volume<D>) {
        if let current { volume.close(current.file) }
        current = nil
    }

    private mutating func begin(
        _ zxid: Zxid, _ byteCount: Int, _ volume: inout Volume<D>
    ) throws(StorageError) -> Open {
        let file = try volume.create(directory.logPath(zxid))
        var open = Open(file: file, position: 0, reserved: 0)
        // Record the file now, so that `closeFiles` finds it if a write fails.
        current = open
        let first = min(byteCount, LogFormat.maximumUnsyncedBytes)
        try reserve(Int64(LogFormat.headerBytes + first), &open, &volume)
        let header = LogFormat.header
        try volume.write(file, header.span, at: 0)
        open.position = Int64(LogFormat.headerBytes)
        open.reserved = max(open.reserved, open.position)
        return open
    }

    /// Fills the space ahead with zeros. Overwriting zeros is cheaper to sync than writing to space that is only
    /// preallocated, because the file system has no metadata to update.
    private func writeZeros(_ open: inout Open, _ volume: inout Volume<D>) throws(StorageError) {
        guard zeroedBytes > 0, open.position >= open.zeroed, open.position < open.reserved else { return }
        // Check the real size, because preallocation may have done nothing on a nearly full disk.
        let end = min(open.position + zeroedBytes, try volume.size(of: open.file))
        let zeros = [UInt8](repeating: 0, count: Int(pieceBytes))
        open.zeroed = open.position
        while open.zeroed < end {
            let count = min(end - open.zeroed, pieceBytes - open.zeroed % pieceBytes)
            try volume.write(open.file, zeros.span.extracting(first: Int(count)), at: open.zeroed)
            open.zeroed += count
        }
    }

    /// Preallocates the file in large steps, so that most writes need not grow it. Like Apache's server, it takes the
    /// next step when less than 4 KiB would be left.
    private func reserve(_ end: Int64, _ open: inout Open, _ volume: inout Volume<D>) throws(StorageError) {
        guard preallocateBytes > 0, end + 4096 > open.reserved else { return }
        let steps = (end + 4096 + preallocateBytes - 1) / preallocateBytes
        let size = steps * preallocateBytes
        try volume.preallocate(open.file, size: size)
        open.reserved = size
    }
}
