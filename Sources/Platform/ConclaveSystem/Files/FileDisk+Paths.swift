import ConclaveCore
import ConclaveLibC

/// Path resolution and file permissions.
extension FileDisk {
    /// Makes a path absolute by prefixing the working directory. Symbolic links are not resolved.
    package static func absolute(_ path: String) -> String {
        guard !path.hasPrefix("/") else { return path }
        let directory = HostFacts.current.workingDirectory
        return directory.hasSuffix("/") ? directory + path : directory + "/" + path
    }

    /// The file that a path leads to when all links have been followed: realpath(3).
    package func resolvingLinks(_ path: String) throws(DiskError) -> String {
        guard let buffer = realpath(path, nil) else {
            let number = Errno(rawValue: errno)
            throw DiskError(
                number == .notFound ? .notFound : .other(errno: number.rawValue), path: path,
                message: "realpath: \(number)")
        }
        defer { free(buffer) }
        return String(cString: buffer)
    }

    /// Gives the file at `other` the permission bits of the file at `path`.
    package func copyPermissions(of path: String, to other: String) throws(DiskError) {
        var status = stat()
        guard stat(path, &status) == 0 else { throw Self.failure("stat", path) }
        guard chmod(other, status.st_mode & 0o7777) == 0 else { throw Self.failure("chmod", other) }
    }

    private static func failure(_ call: String, _ path: String) -> DiskError {
        let number = Errno(rawValue: errno)
        return DiskError(.other(errno: number.rawValue), path: path, message: "\(call): \(number)")
    }
}
