import CConclavePlatform
import ConclaveCore
import ConclaveLibC

/// How much more a folder can hold.
extension FileDisk {
    /// Of the file system on which a folder lies: statvfs(3). `nil` if it does not tell.
    package func space(in directory: String) -> (freeBytes: Int64, totalBytes: Int64)? {
        var status = statvfs()
        guard statvfs(directory, &status) == 0 else { return nil }
        let bytes = { (blocks: Int64) -> Int64 in
            let (product, isHuge) = blocks.multipliedReportingOverflow(by: Int64(clamping: status.f_frsize))
            return isHuge ? .max : product
        }
        return (bytes(Int64(clamping: status.f_bavail)), bytes(Int64(clamping: status.f_blocks)))
    }

    /// Whether a folder has room for so many more bytes.
    ///
    /// Asked by reserving them in a file that is removed at once: only that counts quotas too. Where a file system cannot reserve,
    /// what it says is free decides.
    /// - Throws: if no file can be made there, also for want of a descriptor.
    package func hasRoom(for bytes: Int64, in directory: String) throws(DiskError) -> Bool {
        // A file system that does not tell counts as one with room: the next step finds out.
        if let space = space(in: directory), space.freeBytes < bytes { return false }
        var disk = FileDisk()
        // As storage names what it has not finished: the next start removes what a crash leaves.
        let path = directory + "/snapshot.room.tmp"
        if try disk.exists(path) { try disk.remove(path) }
        let file = try disk.create(path)
        defer { disk.close(file) }
        let result = Self.reserve(bytes, in: file.descriptor)
        try disk.remove(path)
        return result != .noSpace && result != .overQuota
    }

    /// fallocate(2), F_PREALLOCATE on Darwin.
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
