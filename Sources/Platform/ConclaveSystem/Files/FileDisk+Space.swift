import CConclavePlatform
import ConclaveCore
import ConclaveLibC

/// Queries about free disk space.
extension FileDisk {
    /// Returns the size of a directory's file system and the space that this process can still use there, or `nil` if
    /// they are unknown. Every decision about free space rests on this function.
    package func space(in directory: String) -> DiskSpace? {
        var status = statvfs()
        guard statvfs(directory, &status) == 0 else { return nil }
        return Self.space(from: status, forRoot: geteuid() == 0)
    }

    /// Interprets the answer of statvfs(3). Root can also use the blocks that are reserved for it.
    static func space(from status: statvfs, forRoot isRoot: Bool) -> DiskSpace? {
        let bytes = { (blocks: Int64) -> Int64 in
            let (product, isHuge) = blocks.multipliedReportingOverflow(by: Int64(clamping: status.f_frsize))
            return isHuge ? .max : product
        }
        let totalBytes = bytes(Int64(clamping: status.f_blocks))
        // ramfs, a tmpfs without a limit and many FUSE file systems report zeros, although they have room.
        guard totalBytes > 0 else { return nil }
        return (bytes(Int64(clamping: isRoot ? status.f_bfree : status.f_bavail)), totalBytes)
    }

    /// Whether a directory has room for `bytes` more bytes.
    ///
    /// The check preallocates a temporary file of that size, which is the only way to take quotas into account. If the
    /// file system cannot preallocate, its reported free space decides.
    /// - Throws: if no file can be created there, including when the process is out of descriptors.
    package func hasRoom(for bytes: Int64, in directory: String) throws(DiskError) -> Bool {
        // If the file system does not report its free space, the preallocation below decides.
        if let space = space(in: directory), space.freeBytes < bytes { return false }
        var disk = FileDisk()
        // The name follows storage's pattern for unfinished files, so the next start removes the file after a crash.
        let path = directory + "/snapshot.room.tmp"
        if try disk.exists(path) { try disk.remove(path) }
        let file = try disk.create(path)
        defer { disk.close(file) }
        let result = Self.reserve(bytes, in: file.descriptor)
        try disk.remove(path)
        return result != .noSpace && result != .overQuota
    }

    /// Preallocates space with fallocate(2), or F_PREALLOCATE on Darwin. Returns the error, if any.
    private static func reserve(_ bytes: Int64, in descriptor: FileDescriptor) -> Errno? {
        #if canImport(Darwin)
        var store = fstore_t(
            fst_flags: UInt32(F_ALLOCATEALL), fst_posmode: F_PEOFPOSMODE, fst_offset: 0, fst_length: off_t(bytes),
            fst_bytesalloc: 0)
        return fcntl(descriptor.rawValue, F_PREALLOCATE, &store) == 0 ? nil : .current
        #else
        while conclave_reserve(descriptor.rawValue, bytes) != 0 {
            guard errno == EINTR else { return .current }
        }
        return nil
        #endif
    }
}
