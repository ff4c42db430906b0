import ConclaveLibC

/// A small private file under flock(2), which the system lets go when the process ends, however it ends.
///
/// Programs that the process starts do not inherit it. Whoever made it closes it, once. Every call blocks.
package struct LockedFile: Sendable {
    /// Why there is no lock.
    package enum Failure: Error, Equatable, Sendable {
        /// Another process has it, or another part of this one.
        case inUse
        /// A symbolic link, not a regular file, or a file of another user.
        case notOwn
        case system(SystemError)
    }

    /// With ``inode``: what no other file has while this one is open, until the system starts anew.
    package let device: UInt64
    package let inode: UInt64
    /// Whether other users could write to it when it was opened.
    package let wasWritableByOthers: Bool
    private let file: FileDescriptor

    /// What tells this run of the kernel from all others, of any machine; `nil` if the system does not tell.
    package static var bootID: [UInt8]? {
        #if canImport(Darwin)
        var bytes = [UInt8](repeating: 0, count: 64)
        var size = bytes.count
        guard sysctlbyname("kern.bootsessionuuid", &bytes, &size, nil, 0) == 0, size > 1 else { return nil }
        return Array(bytes.prefix(size))
        #else
        // Fails without /proc.
        let bytes = try? PrivateFile.read("/proc/sys/kernel/random/boot_id", limitBytes: 64)
        return bytes?.isEmpty == false ? bytes : nil
        #endif
    }

    /// Opens or creates the file and locks it, without waiting.
    package init(_ path: String) throws(Failure) {
        let number = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY, 0o600)
        guard number >= 0 else { throw errno == ELOOP ? .notOwn : .system(SystemError("open")) }
        file = FileDescriptor(rawValue: number)
        var status = stat()
        do throws(Failure) {
            guard fstat(number, &status) == 0 else { throw .system(SystemError("fstat")) }
            guard status.st_mode & S_IFMT == S_IFREG, status.st_uid == geteuid() else { throw .notOwn }
            while flock(number, LOCK_EX | LOCK_NB) != 0 {
                if errno != EINTR { throw errno == EWOULDBLOCK ? .inUse : .system(SystemError("flock")) }
            }
        } catch {
            file.close()
            throw error
        }
        device = UInt64(truncatingIfNeeded: status.st_dev)
        inode = UInt64(truncatingIfNeeded: status.st_ino)
        wasWritableByOthers = status.st_mode & 0o022 != 0
    }

    /// Sets the mode 0600.
    package func makePrivate() throws(SystemError) {
        guard fchmod(file.rawValue, 0o600) == 0 else { throw SystemError("fchmod") }
    }

    /// The beginning of the file.
    package func read(limitBytes: Int) throws(SystemError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: limitBytes)
        let count = pread(file.rawValue, &bytes, limitBytes, 0)
        guard count >= 0 else { throw SystemError("pread") }
        return Array(bytes.prefix(count))
    }

    /// Replaces the content in place, without a sync. After an error it may be a part of the new content.
    package func replace(with bytes: [UInt8]) throws(SystemError) {
        guard ftruncate(file.rawValue, 0) == 0 else { throw SystemError("ftruncate") }
        guard lseek(file.rawValue, 0, SEEK_SET) == 0 else { throw SystemError("lseek") }
        try file.writeAll(bytes)
    }

    /// Lets go of the lock. The file stays.
    package func close() {
        // A program that is just being started shares the descriptor, and would keep the lock for a moment.
        _ = flock(file.rawValue, LOCK_UN)
        file.close()
    }
}
