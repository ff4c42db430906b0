import ConclaveCore
import ConclaveIdentity
import ConclaveReplica
import ConclaveSystem
import Synchronization

/// Writes the audit log on its own thread. Callers never block: if the backlog is full, lines are dropped and counted.
final class AuditLog: Sendable {
    /// Fired when everything before ``finish()`` has been written.
    let isDone = OneShot<Void>()
    private let queue = BlockingQueue<[UInt8]>(limit: .max)
    private let backlogBytes: Int
    private let waitingBytes = Atomic(0)
    private let losses = Mutex(LogRateLimiter.rare)
    private let lost = Atomic(0)
    private let user = HostFacts.environment("USER") ?? "conclave"
    private let log: ServerLog

    /// Takes ownership of `file` and starts the writer thread.
    init(_ file: AuditFile, backlogBytes: Int = Limits.auditBacklog.value, log: ServerLog) throws(SystemError) {
        self.backlogBytes = backlogBytes
        self.log = log
        _ = try ThreadHandle(name: "conclave-audit") { [self] in write(to: file) }
    }

    /// The number of lines that have been dropped since the server started.
    var lostLines: Int { lost.load(ordering: .relaxed) }

    func record(_ entries: [AuditEntry], at wall: WallTime) {
        guard !entries.isEmpty else { return }
        let fraction = String(1000 + wall.milliseconds % 1000).dropFirst()
        let start = "\(CalendarTime(wall).description.dropLast(4)),\(fraction) INFO audit: "
        for entry in entries {
            let line = Array("\(start)\(entry.line(serverUser: user))\n".utf8)
            guard waitingBytes.load(ordering: .relaxed) + line.count <= backlogBytes else {
                lose(1, "its disk is too slow")
                continue
            }
            waitingBytes.add(line.count, ordering: .relaxed)
            queue.send(line)
        }
    }

    func finish() { queue.close() }

    private func write(to file: AuditFile) {
        var file = file
        while case let lines = queue.receive(), !lines.isEmpty {
            let bytes = lines.reduce(into: [UInt8]()) { $0 += $1 }
            do { try file.append(bytes) } catch { lose(lines.count, "\(file.path): \(error)") }
            waitingBytes.subtract(bytes.count, ordering: .relaxed)
        }
        file.close()
        isDone.fire(())
    }

    private func lose(_ lines: Int, _ reason: String) {
        let total = lost.add(lines, ordering: .relaxed).newValue
        guard losses.withLock({ $0.happened(now: SystemClock.now()) }) != nil else { return }
        log.record(ServerEvent(.warning, "the audit log has lost \(total) lines since the start: \(reason)"))
    }
}

/// An audit file `PATH` that is rotated by size to `PATH.1` through `PATH.9`. Every call blocks.
struct AuditFile: Sendable {
    private static let fileCount = 10

    /// The path of the current file, or `-` for standard output.
    let path: String
    private let limitBytes: Int64
    private var descriptor: FileDescriptor?

    init(_ path: String, limitBytes: Int64 = 10_000_000) throws(SystemError) {
        self.path = path
        self.limitBytes = limitBytes
        if path != "-" { descriptor = try PrivateFile.append(to: path) }
    }

    mutating func append(_ bytes: [UInt8]) throws {
        guard path != "-" else { return try FileDescriptor.standardOutput.writeAll(bytes) }
        let size = PrivateFile.stamp(path)?.sizeBytes ?? 0
        if size >= limitBytes { try roll() }
        // Also reopen the file if it is missing or empty, because another program may have rotated it.
        if size == 0 || size >= limitBytes { close() }
        if descriptor == nil { descriptor = try PrivateFile.append(to: path) }
        try descriptor?.writeAll(bytes)
    }

    mutating func close() {
        descriptor?.close()
        descriptor = nil
    }

    private func roll() throws(DiskError) {
        var disk = FileDisk()
        for number in (1..<Self.fileCount).reversed() {
            let newer = number == 1 ? path : "\(path).\(number - 1)"
            if try disk.exists(newer) { try disk.rename(newer, to: "\(path).\(number)") }
        }
    }
}
