import ConclaveCore

#if canImport(Glibc)
import Glibc
#elseif canImport(Musl)
import Musl
#elseif canImport(Darwin)
import Darwin
#endif

extension FileDisk {
    /// Lets only its owner into a folder: chmod(2).
    /// - Returns: `false` if the folder is somebody else's, or its file system has no permissions.
    package func closeToOthers(_ directory: String) -> Bool { chmod(directory, 0o700) == 0 }
}
