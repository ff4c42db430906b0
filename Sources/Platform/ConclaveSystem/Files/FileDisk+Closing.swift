import ConclaveCore
import ConclaveLibC

extension FileDisk {
    /// Lets only its owner into a folder: chmod(2).
    /// - Returns: `false` if the folder is somebody else's, or its file system has no permissions.
    package func closeToOthers(_ directory: String) -> Bool { chmod(directory, 0o700) == 0 }

    /// Whether every user of the machine gets into a folder, and through all that are above it.
    package func isOpenToOthers(_ directory: String) -> Bool {
        // What cannot be looked at is not open.
        guard let path = try? resolvingLinks(directory) else { return false }
        let names = path.split(separator: "/")
        return names.indices.allSatisfy { last in
            var status = stat()
            return stat("/" + names[...last].joined(separator: "/"), &status) == 0 && status.st_mode & 0o001 != 0
        }
    }
}
