import ConclaveCore
import ConclaveLibC

/// Finds the processes that have files open.
extension FileDisk {
    /// Returns a process that has a file in `folder` open for writing, or `nil` if none is visible.
    ///
    /// It reads the links in `/proc/PID/fd`, whose permission bits show how a file is open; see proc(5). So it finds
    /// nothing on macOS, and sees other users' processes only as root.
    package mutating func process(writingIn folder: String, where isSelected: (String) -> Bool) -> Int32? {
        // Each of these calls may fail, because a process can end or close a file at any time.
        guard let prefix = (try? resolvingLinks(folder)).map({ $0 + "/" }) else { return nil }
        for process in ((try? list("/proc")) ?? []).compactMap({ Int32($0) }) {
            for descriptor in (try? list("/proc/\(process)/fd")) ?? [] {
                let link = "/proc/\(process)/fd/\(descriptor)"
                var (status, buffer) = (stat(), [CChar](repeating: 0, count: 4096))
                guard lstat(link, &status) == 0, status.st_mode & 0o200 != 0,
                    case let count = readlink(link, &buffer, buffer.count), count > 0
                else { continue }
                let target = buffer[..<count].map { UInt8(truncatingIfNeeded: $0) }
                guard target.starts(with: prefix.utf8) else { continue }
                if isSelected(String(decoding: target.dropFirst(prefix.utf8.count), as: UTF8.self)) { return process }
            }
        }
        return nil
    }
}
