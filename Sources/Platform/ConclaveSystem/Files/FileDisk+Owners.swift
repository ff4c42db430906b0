import ConclaveCore
import ConclaveLibC

/// File ownership and write access.
extension FileDisk {
    /// The user id of a file's owner: stat(2). `nil` if the file cannot be reached.
    package func owner(of path: String) -> UInt32? {
        var status = stat()
        return stat(path, &status) == 0 ? UInt32(status.st_uid) : nil
    }

    /// Changes the owner and group of a file created by root to those of its directory.
    ///
    /// Does nothing if the process is not root, the file is a link, or the file system has no owners. Call
    /// ``owner(of:)`` to check the result.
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

    /// Returns the error that writing a file in a directory would give, judging only by its permissions and free space.
    package func obstacleToWriting(in directory: String) -> Errno? {
        guard access(directory, W_OK) == 0 else { return .current }
        return space(in: directory)?.freeBytes == 0 ? .noSpace : nil
    }
}

private func openWithoutFollowing(_ path: String) -> Int32 {
    open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
}
