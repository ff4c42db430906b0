import ConclaveSystem

/// What a server's files take, and what is left for them.
struct DiskUsage: Sendable {
    struct Folder: Sendable {
        var bytes: Int64 = 0
        /// Of its file system.
        var space: (freeBytes: Int64, totalBytes: Int64)?
    }

    var data = Folder()
    var log = Folder()

    /// Blocks.
    static func measure(_ configuration: AdminConfiguration) -> DiskUsage {
        let data = measure(folder: configuration.snapshotFolder)
        let isShared = configuration.logFolder == configuration.snapshotFolder
        return DiskUsage(data: data, log: isShared ? data : measure(folder: configuration.logFolder))
    }

    private static func measure(folder: String) -> Folder {
        var disk = FileDisk()
        // What cannot be read counts as nothing: a purge may remove files meanwhile.
        let sizes = ((try? disk.list(folder)) ?? []).compactMap { PrivateFile.fileSize(folder + "/" + $0) }
        return Folder(bytes: sizes.reduce(0, &+), space: disk.space(in: folder))
    }
}
