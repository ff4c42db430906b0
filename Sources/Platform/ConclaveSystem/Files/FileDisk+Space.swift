import CConclavePlatform
import ConclaveCore
import ConclaveLibC

/// Queries about free disk space.
extension FileDisk {
    /// Returns the free and total space of a directory's file system, or `nil` if statvfs(3) fails.
    package func space(in directory: String) -> (freeBytes: Int64, totalBytes: Int64)? {
        var status = statvfs()
        guard statvfs(directory, &status) == 0 else { return nil }
        let bytes = { (blocks: Int64) -> Int64 in
            let (product, isHuge) = blocks.multipliedReportingOverflow(by: Int64(clamping: status.f_frsize))
            return isHuge ? .max : product
        }
        return (bytes(Int64(clamping: status.f_bavail)), bytes(Int64(clamping: status.f_blocks)))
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
