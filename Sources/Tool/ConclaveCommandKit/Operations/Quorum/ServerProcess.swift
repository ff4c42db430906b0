import ConclaveArguments
import ConclaveLibC
import ConclaveSystem
import Synchronization

/// One server process of `conclave quorum`. It has its own process group, so that keyboard signals do not reach it.
///
/// The server's output goes to a log file and, line by line, to a callback. The server gets SIGTERM if this process
/// dies for any reason; see ``GuardedExec``.
final class ServerProcess: Sendable {
    /// How many of the last output lines are kept for error messages.
    private static let lastLineCount = 8
    /// The environment variable that tells a server the process id of its `conclave quorum`.
    static let parentVariable = "_CONCLAVE_PARENT"

    let id: Int32
    private let child: ChildProcess
    private let lastLines: KeptLines
    private let isDrained: OneShot<Void>

    /// - Parameters:
    ///   - words: the program and its arguments.
    ///   - guardian: the path of this tool, for ``GuardedExec``; `nil` starts the program directly.
    ///   - logPath: the file that receives the output, except for ``ServerReport`` lines.
    init(
        _ words: [String], guardian: String?, logPath: String, onLine: @escaping @Sendable (String) -> Void,
        onReport: @escaping @Sendable (ServerReport) -> Void
    ) throws(SystemError) {
        let log = try Self.openLog(logPath)
        let lastLines = KeptLines(limit: Self.lastLineCount)
        let isDrained = OneShot<Void>()
        var launched = words
        if let guardian, let program = words.first {
            launched = [guardian, GuardedExec.name, "\(getpid())", program] + words
        }
        let pipe = try FileDescriptor.pipe()
        do throws(SystemError) {
            // Neither the reading thread nor the child expects EAGAIN, so both ends must block.
            try pipe.read.setNonBlocking(false)
            try pipe.write.setNonBlocking(false)
            child = try ChildProcess(
                launched, environment: [ServerReport.variable: "1", Self.parentVariable: "\(getpid())"], ownGroup: true,
                output: pipe.write)
        } catch {
            for file in [pipe.read, pipe.write, log] { file.close() }
            throw error
        }
        pipe.write.close()
        self.lastLines = lastLines
        self.isDrained = isDrained
        id = child.processID
        do throws(SystemError) {
            _ = try ThreadHandle(name: "server output") {
                Self.read(pipe.read) { line in
                    if let report = ServerReport(line: line) { return onReport(report) }
                    // Keep reading the server's output even if the log cannot be written, as on a full disk.
                    try? log.writeAll(ByteText.bytes(line + "\n"))
                    lastLines.add(line)
                    onLine(line)
                }
                log.close()
                isDrained.fire(())
            }
        } catch {
            child.signal(.kill)
            for file in [pipe.read, log] { file.close() }
            throw error
        }
    }

    func signal(_ signal: Signal) {
        child.signal(signal)
        // A stopped process would not act on the signal, so resume it.
        child.signal(.resume)
    }

    /// Waits until the server has exited and all of its output has been read. Ignores cancellation.
    func ending() async -> (status: ExitStatus, lastLines: [String]) {
        let status = await child.wait()
        await isDrained.outcome()
        return (status, lastLines.all)
    }

    private static func openLog(_ path: String) throws(SystemError) -> FileDescriptor {
        let number = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o644)
        guard number >= 0 else { throw SystemError("open \(path)") }
        return FileDescriptor(rawValue: number)
    }

    private static func read(_ pipe: FileDescriptor, _ take: (String) -> Void) {
        defer { pipe.close() }
        var splitter = LineSplitter()
        var buffer = [UInt8](repeating: 0, count: 16 << 10)
        while case .bytes(let count) = buffer.withUnsafeMutableBytes({ pipe.read(into: $0) }), count > 0 {
            for line in splitter.take(Array(buffer[..<count])) { take(line) }
        }
        for line in splitter.take(nil) { take(line) }
    }
}

/// The newest lines of an output.
private final class KeptLines: Sendable {
    private let limit: Int
    private let lines = Mutex<[String]>([])

    init(limit: Int) { self.limit = limit }

    var all: [String] { lines.withLock { $0 } }

    func add(_ line: String) {
        lines.withLock { lines in
            if lines.count == limit { lines.removeFirst() }
            lines.append(line)
        }
    }
}
