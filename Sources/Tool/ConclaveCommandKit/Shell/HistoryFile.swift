import ConclaveLibC
import ConclaveSystem

/// The shell's command history in `~/.conclave_history`, with one command per line. Only its owner can read the file.
///
/// Errors are not reported. If the file cannot be read or written, the shell works without it.
struct HistoryFile: Sendable {
    private let path: String

    init?(environment: [String: String]) {
        guard let home = environment["HOME"], !home.isEmpty else { return nil }
        path = home + "/.conclave_history"
    }

    /// Returns the most recent commands, oldest first.
    func load() -> [String] {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return [] }
        let file = FileDescriptor(rawValue: descriptor)
        defer { file.close() }
        // Read only the end of the file, because it grows with every command and is never trimmed.
        let size = lseek(descriptor, 0, SEEK_END)
        lseek(descriptor, max(0, size - Self.readLimit), SEEK_SET)
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while case .bytes(let count) = buffer.withUnsafeMutableBytes({ file.read(into: $0) }), count > 0 {
            bytes.append(contentsOf: buffer[..<count])
        }
        let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n").map(String.init)
        return Array((size > Self.readLimit ? lines.dropFirst() : lines[...]).suffix(LineHistory.limit))
    }

    func append(_ line: String) {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { return }
        let file = FileDescriptor(rawValue: descriptor)
        defer { file.close() }
        // If the write fails, the line is missing from the history and the shell continues.
        try? file.writeAll(Array((line + "\n").utf8))
    }

    private static let readLimit: off_t = 1 << 20

    /// Whether a line may be saved. Lines with `addauth` or a `digest` id may not, because they contain a password or
    /// its hash.
    static func isSafe(_ line: String) -> Bool { !line.contains("addauth") && !line.contains("digest:") }
}
