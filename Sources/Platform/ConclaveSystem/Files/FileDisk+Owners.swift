import ConclaveCore
import ConclaveLibC

/// Whose files are, and who can write them.
extension FileDisk {
    /// The user id of a file's owner: stat(2). `nil` if the file cannot be reached.
    package func owner(of path: String) -> UInt32? {
        var status = stat()
        return stat(path, &status) == 0 ? UInt32(status.st_uid) : nil
    }

    /// Gives a file that root has made to the owner and the group of its folder: fchown(2).
    ///
    /// Nothing happens for other users, to links, or on a file system without owners. ``owner(of:)`` tells the result.
    package func giveToOwnerOfFolder(_ path: String) {
        guard geteuid() == 0, let slash = path.lastIndex(of: "/") else { return }
        let descriptor = openWithoutFollowing(path)
        guard descriptor >= 0 else { return }
        defer { FileDescriptor(rawValue: descriptor).close() }
        var (file, folder) = (stat(), stat())
        guard fstat(descriptor, &file) == 0, stat(String(path[...slash]), &folder) == 0, file.st_uid == 0,
            folder.st_uid != 0, file.st_nlink == 1 || file.st_mode & S_IFMT == S_IFDIR
        else { return }
        _ = fchown(descriptor, folder.st_uid, folder.st_gid)
    }

    /// Why no file can be written in a folder, as far as that shows without trying: access(2), statvfs(3).
    package func obstacleToWriting(in directory: String) -> Errno? {
        guard access(directory, W_OK) == 0 else { return .current }
        var status = statvfs()
        guard statvfs(directory, &status) == 0, status.f_blocks > 0 else { return nil }
        return (geteuid() == 0 ? status.f_bfree : status.f_bavail) == 0 ? .noSpace : nil
    }
}

private func openWithoutFollowing(_ path: String) -> Int32 {
    open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
}
