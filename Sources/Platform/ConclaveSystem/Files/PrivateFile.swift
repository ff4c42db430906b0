import ConclaveLibC

/// Reads and writes confidential files: keys, passwords and the audit log. Every call blocks and follows symbolic
/// links.
package enum PrivateFile {
    /// File metadata that changes whenever the file is written or replaced.
    package struct Stamp: Equatable, Sendable {
        package let sizeBytes: Int64
        /// Whether users other than the file's owner and group may read the file.
        package let isPublic: Bool
        let inode: UInt64
        package let changedSeconds: Int
        let changedNanoseconds: Int
    }

    /// Returns the file's current metadata, or `nil` if stat(2) fails.
    package static func stamp(_ path: String) -> Stamp? {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        #if canImport(Darwin)
        let changed = status.st_ctimespec
        #else
        let changed = status.st_ctim
        #endif
        return Stamp(
            sizeBytes: Int64(status.st_size), isPublic: status.st_mode & S_IROTH != 0, inode: UInt64(status.st_ino),
            changedSeconds: changed.tv_sec, changedNanoseconds: changed.tv_nsec)
    }

    /// Returns the size in bytes, or `nil` unless the path is a regular file.
    package static func fileSize(_ path: String) -> Int64? {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG ? Int64(status.st_size) : nil
    }

    /// Reads the whole file. Throws if the file is longer than `limitBytes`.
    package static func read(_ path: String, limitBytes: Int) throws(SystemError) -> [UInt8] {
        let file = try descriptor(path, O_RDONLY)
        defer { file.close() }
        var (bytes, piece) = ([UInt8](), [UInt8](repeating: 0, count: 16 << 10))
        while bytes.count <= limitBytes {
            switch piece.withUnsafeMutableBytes({ file.read(into: $0) }) {
            case .bytes(0): return bytes
            case .bytes(let count): bytes += piece[..<count]
            case .wouldBlock: throw SystemError(path, errno: .wouldBlock)
            case .failed(let errno): throw SystemError(path, errno: errno)
            }
        }
        throw SystemError("\(path) has more than \(limitBytes) bytes", errno: Errno(rawValue: EFBIG))
    }

    /// Creates or replaces a file atomically, so that readers never see partial content or a different mode.
    package static func write(_ text: String, to path: String, mode: UInt16 = 0o600) throws(SystemError) {
        let temporary = "\(path).\(getpid()).new"
        let file = try descriptor(temporary, O_WRONLY | O_CREAT | O_EXCL, mode: mode_t(mode))
        defer {
            file.close()
            unlink(temporary)
        }
        try file.writeAll(Array(text.utf8))
        guard rename(temporary, path) == 0 else { throw SystemError(path) }
    }

    /// Opens a file for appending. If the file is created, only its owner can read it.
    package static func append(to path: String) throws(SystemError) -> FileDescriptor {
        try descriptor(path, O_WRONLY | O_CREAT | O_APPEND)
    }

    private static func descriptor(
        _ path: String, _ flags: Int32, mode: mode_t = 0o600
    ) throws(SystemError) -> FileDescriptor {
        let number = open(path, flags | O_CLOEXEC, mode)
        guard number >= 0 else { throw SystemError(path) }
        return FileDescriptor(rawValue: number)
    }
}
