import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Stores the newest valid revision in a file, for use after a restart until a server has replied.
///
/// ```
/// conclave-configuration 1 <version> <zxid> <milliseconds> <count of bytes> <CRC-32 of the bytes>\n<bytes>
/// ```
///
/// The data goes to a temporary file that is then renamed, so a crash leaves either the old or the new revision. A
/// write blocks one thread during the sync. Of the revisions that arrive meanwhile, only the newest is written.
final class ConfigurationBackup: Sendable {
    struct Content: Equatable, Sendable {
        var version: Int32
        var zxid: Zxid
        var writtenMilliseconds: Int64
        var bytes: [UInt8]
    }

    private enum Job {
        case write(Content)
        case setAside(warns: Bool)
    }

    private struct State {
        var waiting: Job?
        var writer: Task<Void, Never>?
        var problem: String?
    }

    /// The size in bytes above which a backup file is rejected.
    private static var sizeLimit: Int64 { Int64(RecipeLimits.backup.value) }
    private static let magic = "conclave-configuration"

    private let file: String
    private let path: String
    private let sessions: any SessionSource
    private let executor = AmbientRuntime.executor
    private let state = Mutex(State())

    /// Creates the backup of the value at `path`. Failures are reported to the instruments of `sessions`.
    init(file: String, of path: String, _ sessions: any SessionSource) {
        self.file = file
        self.path = path
        self.sessions = sessions
    }

    var problem: String? { state.withLock { $0.problem } }

    /// Reads the backup file; returns `nil` if it is missing, unreadable or corrupt.
    func load() -> Content? {
        do throws(DiskError) {
            return try read()
        } catch {
            fail(error, "the backup file is ignored")
            return nil
        }
    }

    private func read() throws(DiskError) -> Content? {
        var disk = FileDisk()
        guard try disk.exists(file) else { return nil }
        let open = try disk.open(file)
        defer { disk.close(open) }
        let size = try disk.size(of: open)
        var bytes: [UInt8] = []
        guard size <= Self.sizeLimit else {
            throw DiskError(.full, path: file, message: "the backup exceeds the size limit")
        }
        _ = try disk.read(open, at: 0, count: Int(size), into: &bytes)
        if let content = Self.decode(bytes) { return content }
        throw DiskError(.notFound, path: file, message: "incomplete or corrupt backup")
    }

    /// Writes a revision in the background. It is skipped if a newer revision arrives before the write begins.
    func save(_ content: Content) { start(.write(content)) }

    /// Renames the file to end in `.deleted`, in the background and unless a revision arrives first. A file that is not
    /// a valid backup is left alone.
    ///
    /// - Parameter warns: whether renaming the file is reported.
    func setAside(warns: Bool) { start(.setAside(warns: warns)) }

    private func start(_ job: Job) {
        state.withLock { state in
            state.waiting = job
            guard state.writer == nil else { return }
            state.writer = Task.detached(executorPreference: executor) { [self] in
                while let next = next() { perform(next) }
            }
        }
    }

    func waitUntilWritten() async { await state.withLock { $0.writer }?.value }

    private func next() -> Job? {
        state.withLock { state in
            defer { state.waiting = nil }
            if state.waiting == nil { state.writer = nil }
            return state.waiting
        }
    }

    private func perform(_ job: Job) {
        do throws(DiskError) {
            var disk = FileDisk()
            switch job {
            case .write(let content): try write(content)
            case .setAside(let warns):
                guard try moveAside(on: &disk) else { return }
                if warns {
                    sessions.session.report(
                        InvalidConfiguration("the node holds no value; check the path and the ensemble"),
                        of: .configuration, at: path,
                        "the default is used, and the backup file is renamed to \(file).deleted")
                }
                let slash = file.utf8.lastIndex(of: UInt8(ascii: "/"))
                try disk.synchronizeDirectory(slash.map { $0 == file.startIndex ? "/" : String(file[..<$0]) } ?? ".")
            }
            state.withLock { $0.problem = nil }
        } catch {
            fail(DiskError(error.reason, path: file, message: error.message), "the backup file is out of date")
        }
    }

    /// Returns whether there was a backup to rename.
    private func moveAside(on disk: inout FileDisk) throws(DiskError) -> Bool {
        do throws(DiskError) {
            guard try read() != nil else { return false }
        } catch {
            // Loading has already reported a file that is corrupt or too large. A file that cannot be read may be a
            // backup that a later start would use.
            guard error.reason == .notFound || error.reason == .full else { throw error }
            return false
        }
        do throws(DiskError) {
            try disk.rename(file, to: file + ".deleted")
            return true
        } catch {
            // Another process may have renamed the file in the meantime.
            guard error.reason == .notFound else { throw error }
            return false
        }
    }

    private func write(_ content: Content) throws(DiskError) {
        do {
            // Settings often hold passwords.
            try AtomicFile.replace(file, with: Self.encode(content), modeIfNew: 0o600)
        } catch {
            throw DiskError(.other(errno: error.errno.rawValue), path: file, message: "\(error)")
        }
    }

    private func fail(_ error: DiskError, _ consequence: String) {
        let problem = "\(error.path): \(error.message)"
        state.withLock { $0.problem = problem }
        sessions.session.report(InvalidConfiguration(problem), of: .configuration, at: path, consequence)
    }

    // MARK: - File format

    static func encode(_ content: Content) -> [UInt8] {
        let fields = [
            magic, "1", String(content.version), String(content.zxid.rawValue), String(content.writtenMilliseconds),
            String(content.bytes.count), String(CRC32.of(content.bytes)),
        ]
        return Array((fields.joined(separator: " ") + "\n").utf8) + content.bytes
    }

    static func decode(_ file: [UInt8]) -> Content? {
        guard let end = file.firstIndex(of: UInt8(ascii: "\n")) else { return nil }
        let fields = String(decoding: file[..<end], as: UTF8.self).split(separator: " ")
        let bytes = Array(file[(end + 1)...])
        guard fields.count == 7, fields[0] == magic, fields[1] == "1", let version = Int32(fields[2]),
            let zxid = Int64(fields[3]), let milliseconds = Int64(fields[4]), Int(fields[5]) == bytes.count,
            UInt32(fields[6]) == CRC32.of(bytes)
        else { return nil }
        return Content(
            version: version, zxid: Zxid(rawValue: zxid), writtenMilliseconds: milliseconds, bytes: bytes)
    }
}
