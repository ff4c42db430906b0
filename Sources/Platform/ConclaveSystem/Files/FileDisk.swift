import ConclaveCore
import ConclaveLibC
import Synchronization

/// The implementation of `Disk` that uses the machine's real file system.
///
/// It has no mutable state. Every call blocks, and retries system calls that a signal interrupts.
package struct FileDisk: Disk, Sendable {
    /// An open file; the path is for messages.
    package struct File: Sendable {
        package let descriptor: FileDescriptor
        package let path: String
    }

    /// Skips a preallocation that would fail or take more than a quarter of the free space, because snapshots need
    /// that space too. Writes then use what is left, and fail when nothing is.
    package let reservesOnlyWithRoom: Bool
    /// Whether the files need not survive a restart of the machine. A sync then does nothing, because all
    /// processes see a write at once, and flushing a drive can take tens of milliseconds.
    package let isTemporary: Bool
    /// Whether a requested directory is created with mode 0700. Missing parent directories still get mode 0755.
    package let createsPrivateFolders: Bool

    package init(reservesOnlyWithRoom: Bool = false, isTemporary: Bool = false, createsPrivateFolders: Bool = false) {
        self.reservesOnlyWithRoom = reservesOnlyWithRoom
        self.isTemporary = isTemporary
        self.createsPrivateFolders = createsPrivateFolders
    }

    // MARK: Folders

    /// Returns the sorted names in a directory, without `.` and `..`.
    package mutating func list(_ directory: String) throws(DiskError) -> [String] {
        guard let stream = opendir(directory) else { throw Self.error("opendir", directory) }
        defer { closedir(stream) }
        var names: [String] = []
        while true {
            errno = 0
            guard let entry = readdir(stream) else {
                guard errno == 0 else { throw Self.error("readdir", directory) }
                break
            }
            let name = withUnsafePointer(to: &entry.pointee.d_name) { pointer in
                pointer.withMemoryRebound(to: CChar.self, capacity: MemoryLayout.size(ofValue: entry.pointee.d_name)) {
                    String(cString: $0)
                }
            }
            if name != ".", name != ".." { names.append(name) }
        }
        return names.sorted()
    }

    /// Creates a directory and any missing parents.
    package mutating func createDirectory(_ directory: String) throws(DiskError) {
        try createDirectory(directory, mode: createsPrivateFolders ? 0o700 : 0o755)
    }

    private func createDirectory(_ directory: String, mode: mode_t) throws(DiskError) {
        if mkdir(directory, mode) == 0 { return }
        switch errno {
        case EEXIST:
            guard try Self.isDirectory(directory) else {
                throw DiskError(.exists, path: directory, message: "mkdir: a file of that name exists")
            }
        case ENOENT:
            guard let slash = directory.dropLast(while: "/").lastIndex(of: "/"), slash != directory.startIndex else {
                throw Self.error("mkdir", directory, ENOENT)
            }
            try createDirectory(String(directory[..<slash]), mode: 0o755)
            guard mkdir(directory, mode) == 0 || errno == EEXIST else { throw Self.error("mkdir", directory) }
        case let number: throw Self.error("mkdir", directory, number)
        }
    }

    /// Makes the directory's entries durable with fsync(2), or F_FULLFSYNC on Darwin.
    package mutating func synchronizeDirectory(_ directory: String) throws(DiskError) {
        let file = try openFile(directory, O_RDONLY | O_DIRECTORY)
        defer { close(file) }
        try flush(file)
    }

    // MARK: Files

    package mutating func open(_ path: String) throws(DiskError) -> File { try openFile(path, O_RDONLY) }

    package mutating func openForWriting(_ path: String) throws(DiskError) -> File { try openFile(path, O_RDWR) }

    package mutating func create(_ path: String) throws(DiskError) -> File {
        try openFile(path, O_RDWR | O_CREAT | O_EXCL)
    }

    package mutating func close(_ file: File) { file.descriptor.close() }

    package mutating func size(of file: File) throws(DiskError) -> Int64 {
        var status = stat()
        guard fstat(file.descriptor.rawValue, &status) == 0 else { throw Self.error("fstat", file.path) }
        return Int64(status.st_size)
    }

    /// Appends up to `count` bytes to `buffer`, and fewer only if the file ends. Returns the number of bytes read.
    package mutating func read(
        _ file: File, at offset: Int64, count: Int, into buffer: inout [UInt8]
    ) throws(DiskError) -> Int {
        guard count > 0 else { return 0 }
        let before = buffer.count
        try buffer.append(atMost: count) { space throws(DiskError) in
            var done = 0
            while done < count {
                // The buffer has room for at least one byte, so it has an address.
                let result = pread(
                    file.descriptor.rawValue, space.baseAddress! + done, count - done, off_t(offset) + off_t(done))
                if result > 0 {
                    done += result
                } else if result == 0 {
                    break
                } else if errno != EINTR {
                    throw Self.error("pread", file.path)
                }
            }
            return done
        }
        return buffer.count - before
    }

    /// Calls pwrite(2) until all bytes are written.
    package mutating func write(_ file: File, _ bytes: Span<UInt8>, at offset: Int64) throws(DiskError) {
        var done = 0
        while done < bytes.count {
            let result = bytes.withUnsafeBytes {
                pwrite(file.descriptor.rawValue, $0.baseAddress! + done, $0.count - done, off_t(offset) + off_t(done))
            }
            if result > 0 {
                done += result
            } else if result == 0 {
                // A write to a file should never return 0. If it did, retrying would loop for ever.
                throw Self.error("pwrite", file.path, EIO)
            } else if errno != EINTR {
                throw Self.error("pwrite", file.path)
            }
        }
    }

    /// Grows the file to `size` with posix_fallocate(3), or F_PREALLOCATE on Darwin. Writes zeros instead if the file
    /// system cannot preallocate.
    package mutating func preallocate(_ file: File, size: Int64) throws(DiskError) {
        let old = try self.size(of: file)
        guard size > old else { return }
        if reservesOnlyWithRoom, let space = space(in: file.path), size - old > space.freeBytes / 4 { return }
        do throws(DiskError) {
            switch reserve(file, from: old, to: size) {
            case 0: break
            case EINVAL, EOPNOTSUPP, ENOSYS, ENOTSUP: try writeZeros(file, from: old, to: size)
            case let number: throw Self.error("preallocate", file.path, number)
            }
        } catch {
            guard reservesOnlyWithRoom, error.reason == .full else { throw error }
            // The failed call may have reserved part of the space, so give that part back.
            try truncate(file, to: old)
        }
    }

    package mutating func truncate(_ file: File, to size: Int64) throws(DiskError) {
        while ftruncate(file.descriptor.rawValue, off_t(size)) != 0 {
            guard errno == EINTR else { throw Self.error("ftruncate", file.path) }
        }
    }

    /// Makes the file's data and size durable with fdatasync(2). Darwin needs F_FULLFSYNC, because its fsync(2) does
    /// not flush the drive's cache.
    package mutating func synchronize(_ file: File) throws(DiskError) {
        #if canImport(Darwin)
        try flush(file)
        #else
        guard !isTemporary else { return }
        // Retrying after EINTR is safe, because the interrupted call has not consumed a write error. Every other error
        // is final.
        while fdatasync(file.descriptor.rawValue) != 0 {
            guard errno == EINTR else { throw Self.error("fdatasync", file.path) }
        }
        #endif
    }

    /// Syncs in parallel, with a short-lived thread for each sync but the first. Several syncs are needed at once only
    /// when an epoch or a log file begins.
    package mutating func synchronize(files: [File], directories: [String]) throws(DiskError) {
        let firstError = Mutex<DiskError?>(nil)
        let synchronizeOne: @Sendable (Int) -> Void = { [self] index in
            var disk = self
            do throws(DiskError) {
                guard index < files.count else {
                    return try disk.synchronizeDirectory(directories[index - files.count])
                }
                try disk.synchronize(files[index])
            } catch {
                firstError.withLock { $0 = $0 ?? error }
            }
        }
        var threads: [ThreadHandle] = []
        for index in (0..<files.count + directories.count).reversed() {
            // If the system refuses another thread, this thread does the sync.
            if index > 0, let thread = try? ThreadHandle(name: "conclave-sync", { synchronizeOne(index) }) {
                threads.append(thread)
            } else {
                synchronizeOne(index)
            }
        }
        for thread in threads { thread.join() }
        if let error = firstError.withLock({ $0 }) { throw error }
    }

    // MARK: Names

    package mutating func rename(_ path: String, to newPath: String) throws(DiskError) {
        guard systemRename(path, newPath) == 0 else { throw Self.error("rename to \(newPath)", path) }
    }

    package mutating func remove(_ path: String) throws(DiskError) {
        guard unlink(path) == 0 else { throw Self.error("unlink", path) }
    }

    package mutating func exists(_ path: String) throws(DiskError) -> Bool {
        var status = stat()
        if stat(path, &status) == 0 { return true }
        guard errno == ENOENT || errno == ENOTDIR else { throw Self.error("stat", path) }
        return false
    }

    // MARK: Helpers

    private func openFile(_ path: String, _ flags: Int32) throws(DiskError) -> File {
        while true {
            let number = systemOpen(path, flags | O_CLOEXEC, 0o644)
            if number >= 0 { return File(descriptor: FileDescriptor(rawValue: number), path: path) }
            guard errno == EINTR else { throw Self.error("open", path) }
        }
    }

    /// Brings data and metadata of a file or a folder to stable storage.
    private func flush(_ file: File) throws(DiskError) {
        guard !isTemporary else { return }
        #if canImport(Darwin)
        while true {
            if fcntl(file.descriptor.rawValue, F_FULLFSYNC) == 0 { return }
            // Network file systems do not support F_FULLFSYNC, so fall back to fsync.
            if errno == ENOTSUP || errno == EINVAL || errno == ENOTTY { break }
            guard errno == EINTR else { throw Self.error("fcntl(F_FULLFSYNC)", file.path) }
        }
        #endif
        while fsync(file.descriptor.rawValue) != 0 {
            guard errno == EINTR else { throw Self.error("fsync", file.path) }
        }
    }

    private static func isDirectory(_ path: String) throws(DiskError) -> Bool {
        var status = stat()
        guard stat(path, &status) == 0 else { throw error("stat", path) }
        return status.st_mode & S_IFMT == S_IFDIR
    }

    /// Returns an error number, 0 if it worked.
    private func reserve(_ file: File, from old: Int64, to size: Int64) -> Int32 {
        let number = file.descriptor.rawValue
        #if canImport(Darwin)
        var store = fstore_t(
            fst_flags: UInt32(F_ALLOCATEALL), fst_posmode: F_PEOFPOSMODE, fst_offset: 0, fst_length: off_t(size - old),
            fst_bytesalloc: 0)
        guard fcntl(number, F_PREALLOCATE, &store) == 0, ftruncate(number, off_t(size)) == 0 else { return errno }
        return 0
        #else
        while true {
            let result = posix_fallocate(number, off_t(old), off_t(size - old))
            if result != EINTR { return result }
        }
        #endif
    }

    private mutating func writeZeros(_ file: File, from old: Int64, to size: Int64) throws(DiskError) {
        let zeros = [UInt8](repeating: 0, count: 1 << 16)
        var offset = old
        while offset < size {
            let count = Int(min(Int64(zeros.count), size - offset))
            try write(file, zeros.span.extracting(first: count), at: offset)
            offset += Int64(count)
        }
    }

    private static func error(_ call: String, _ path: String, _ number: Int32 = errno) -> DiskError {
        let errno = Errno(rawValue: number)
        let reason: DiskError.Reason =
            switch errno {
            case .notFound: .notFound
            case .exists: .exists
            case .noSpace, .overQuota: .full
            case .notPermitted, .accessDenied, .readOnlyFileSystem: .notPermitted
            default: .other(errno: number)
            }
        return DiskError(reason, path: path, message: call + ": " + errno.description)
    }
}

// The system's functions under names that the methods of FileDisk do not hide.
private func systemOpen(_ path: String, _ flags: Int32, _ mode: mode_t) -> Int32 { open(path, flags, mode) }
private func systemRename(_ path: String, _ newPath: String) -> Int32 { rename(path, newPath) }

extension StringProtocol {
    /// Returns the string without any trailing repetitions of `character`.
    fileprivate func dropLast(while character: Character) -> SubSequence {
        var end = endIndex
        while end > startIndex, self[index(before: end)] == character { end = index(before: end) }
        return self[..<end]
    }
}
