import ConclaveSystem

/// The disk space that a server's files use, and the space that is still free.
struct DiskUsage: Sendable {
    struct Folder: Sendable {
        var bytes: Int64 = 0
        /// The free and total space of the file system that contains the folder.
        var space: (freeBytes: Int64, totalBytes: Int64)?
    }

    var data = Folder()
    var log = Folder()

    /// Measures the snapshot and log folders. Performs blocking I/O.
    static func measure(_ configuration: AdminConfiguration) -> DiskUsage {
        let data = measure(folder: configuration.snapshotFolder)
        let isShared = configuration.logFolder == configuration.snapshotFolder
        return DiskUsage(data: data, log: isShared ? data : measure(folder: configuration.logFolder))
    }

    private static func measure(folder: String) -> Folder {
        var disk = FileDisk()
        // Skip files whose size cannot be read, because a purge may be deleting them concurrently.
        let sizes = ((try? disk.list(folder)) ?? []).compactMap { PrivateFile.fileSize(folder + "/" + $0) }
        return Folder(bytes: sizes.reduce(0, &+), space: disk.space(in: folder))
    }
}
