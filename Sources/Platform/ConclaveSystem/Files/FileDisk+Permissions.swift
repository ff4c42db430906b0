import ConclaveCore
import ConclaveLibC

extension FileDisk {
    /// Sets a directory's mode to 0700, so that only its owner has access.
    /// - Returns: `false` if another user owns the directory, or its file system has no permissions.
    package func restrictToOwner(_ directory: String) -> Bool { chmod(directory, 0o700) == 0 }

    /// Whether every user of the machine may enter a directory and all of its ancestors.
    package func isOpenToOthers(_ directory: String) -> Bool {
        // A path that cannot be resolved counts as inaccessible to other users.
        guard let path = try? resolvingLinks(directory) else { return false }
        let names = path.split(separator: "/")
        return names.indices.allSatisfy { last in
            var status = stat()
            return stat("/" + names[...last].joined(separator: "/"), &status) == 0 && status.st_mode & 0o001 != 0
        }
    }
}
