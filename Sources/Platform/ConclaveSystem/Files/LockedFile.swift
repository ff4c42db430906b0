import ConclaveLibC

/// A small private file locked with flock(2). The system releases the lock when the process ends, even if it crashes.
///
/// Child processes do not inherit the file. Its creator must call ``close()`` exactly once. Every call blocks.
package struct LockedFile: Sendable {
    /// Why the lock could not be acquired.
    package enum Failure: Error, Equatable, Sendable {
        /// Another process, or another part of this process, holds the lock.
        case inUse
        /// A symbolic link, not a regular file, or a file of another user.
        case notOwn
        case system(SystemError)
    }

    /// Together with ``inode``, identifies the file uniquely while it is open. The pair is not valid across a reboot.
    package let device: UInt64
    package let inode: UInt64
    /// Whether other users had permission to write to the file when it was opened.
    package let wasWritableByOthers: Bool
    private let file: FileDescriptor

    /// An identifier that is unique to this boot of this machine, or `nil` if the system does not provide one.
    package static var bootID: [UInt8]? {
        #if canImport(Darwin)
        var bytes = [UInt8](repeating: 0, count: 64)
        var size = bytes.count
        guard sysctlbyname("kern.bootsessionuuid", &bytes, &size, nil, 0) == 0, size > 1 else { return nil }
        return Array(bytes.prefix(size))
        #else
        // The read fails if /proc is not mounted.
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

    /// Returns up to `limitBytes` bytes from the start of the file.
    package func read(limitBytes: Int) throws(SystemError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: limitBytes)
        let count = pread(file.rawValue, &bytes, limitBytes, 0)
        guard count >= 0 else { throw SystemError("pread") }
        return Array(bytes.prefix(count))
    }

    /// Replaces the content in place, without a sync. After an error, the file may hold only part of the new content.
    package func replace(with bytes: [UInt8]) throws(SystemError) {
        guard ftruncate(file.rawValue, 0) == 0 else { throw SystemError("ftruncate") }
        guard lseek(file.rawValue, 0, SEEK_SET) == 0 else { throw SystemError("lseek") }
        try file.writeAll(bytes)
    }

    /// Releases the lock and closes the file without deleting it.
    package func close() {
        // Unlock explicitly: a child process that is just starting shares the descriptor, and would keep the lock until
        // it calls exec.
        _ = flock(file.rawValue, LOCK_UN)
        file.close()
    }
}
