import ConclaveLibC

/// Replaces a user's file atomically. Other programs always read either the old or the new content, even after a crash.
package enum AtomicFile {
    /// Writes a temporary file in the same directory, syncs it, and renames it to `name`. Follows symbolic links. Keeps
    /// the old file's mode, and its owner and group where permitted. The umask applies to `modeIfNew`.
    package static func write(_ bytes: [UInt8], to name: String, modeIfNew: UInt16 = 0o666) throws(SystemError) {
        let path = resolved(name)
        var link = stat()
        if stat(path, &link) != 0, lstat(path, &link) == 0 {
            throw SystemError("it is a dangling symbolic link", errno: .invalid)
        }
        try replace(path, with: bytes, modeIfNew: modeIfNew)
    }

    /// Works like ``write(_:to:modeIfNew:)``, but replaces a symbolic link instead of following it.
    package static func replace(_ path: String, with bytes: [UInt8], modeIfNew: UInt16) throws(SystemError) {
        var old = stat()
        let exists = stat(path, &old) == 0
        if exists, let reason = obstacle(old) { throw SystemError(reason, errno: .invalid) }
        let folder = path.utf8.lastIndex(of: UInt8(ascii: "/")).map { String(path[...$0]) } ?? "./"
        // The name starts with a dot, so that programs that read every file in the directory skip it.
        let temporary = "\(folder).conclave-\(String(UInt64.random(in: .min ... .max), radix: 16))"
        let number = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, exists ? 0o600 : mode_t(modeIfNew))
        guard number >= 0 else { throw SystemError("create a file in \(folder)") }
        let file = FileDescriptor(rawValue: number)
        defer {
            file.close()
            unlink(temporary)
        }
        try file.writeAll(bytes)
        if exists {
            // Only root can change a file's owner. Other users may still be able to keep the group.
            if fchown(number, old.st_uid, old.st_gid) != 0 { _ = fchown(number, .max, old.st_gid) }
            guard fchmod(number, old.st_mode & 0o777) == 0 else { throw SystemError("chmod") }
        }
        guard fsync(number) == 0 else { throw SystemError("fsync") }
        guard rename(temporary, path) == 0 else { throw SystemError("rename") }
        let directory = open(folder, O_RDONLY | O_CLOEXEC)
        guard directory >= 0 else { return }
        // Some file systems cannot sync a directory. At worst, a crash then brings back the old content.
        _ = fsync(directory)
        FileDescriptor(rawValue: directory).close()
    }

    private static func obstacle(_ file: stat) -> String? {
        guard file.st_mode & S_IFMT == S_IFREG else { return "it is not a regular file" }
        // A path such as `/dev/stdout` may resolve to this process's log file, which must not be replaced.
        let isOutput = [FileDescriptor.standardOutput, .standardError].contains { descriptor in
            var other = stat()
            return fstat(descriptor.rawValue, &other) == 0 && other.st_dev == file.st_dev && other.st_ino == file.st_ino
        }
        return isOutput ? "it is an output of this process" : nil
    }

    private static func resolved(_ name: String) -> String {
        guard let path = realpath(name, nil) else { return name }
        defer { free(path) }
        return String(cString: path)
    }
}
