import ConclaveArguments
import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Foundation
import TestFixtures
import TestLanes
import Testing

/// Commands that run others, as processes of their own: what becomes of a job when somebody is killed, and how the tool
/// ends.
@Suite("Jobs and signals, with real processes", .live, .runs(.conclave))
struct JobSupervisionTests {
    /// Starts the tool in a group of its own.
    private func start(
        _ server: ZooKeeperServer, _ words: [String], by starter: [String] = [], _ environment: [String: String] = [:]
    ) throws -> ChildProcess {
        let tool = ToolFixture.executable
        var variables: [String: String?] = ["CONCLAVE_SERVER": server.connectString, "CONCLAVE_HELD": nil]
        for (name, value) in environment { variables[name] = value }
        return try ChildProcess(
            starter + [tool] + words, environment: variables, ownGroup: true, output: ProductLog.file)
    }

    @Test(
        "When the tool is killed, all processes of its job end, including those in other process groups",
        .enabled(if: isLinux))
    func killed() async throws {
        try await withServer { server in
            let pipe = try Fifo()
            defer { pipe.remove() }
            // Each program of the job holds the pipe open, so that its end comes with the last of them.
            let script =
                "exec 3>\(pipe.path.shellWord); trap '' TERM; timeout 600 sleep 600 & (while :; do sleep 600; done) & echo x >&3; wait"
            let tool = try start(server, ["lock", "/l", "--grace", "100ms", "--", "sh", "-c", script])
            let reader = try await pipe.reader()
            #expect(await reader.next() == "x")
            tool.signal(.kill)
            #expect(await tool.wait() == .signalled(.kill))
            #expect(await reader.next() == nil)
        }
    }

    /// Replaces `/proc` by a folder that describes no process. Dispatch's thread pool traps if it cannot open
    /// `/proc/TID/stat` for one of its threads, so the folder has an empty entry for each id that comes next.
    private static let hideProcesses =
        "mount -t tmpfs none /proc && mkdir -p $(seq -f /proc/%.0f/stat $$ $(($$ + 5000)); seq -f /proc/%.0f/stat 5000)"
    private static let claimOuterNamespace = "mkdir /proc/self && echo 'NSpid: 4711 1' > /proc/self/status"

    /// Commands that start a program with a `/proc` that is empty, or that belongs to another PID namespace.
    private static let strangeSystems = [
        ["unshare", "-Urm", "sh", "-c", "\(hideProcesses) && exec \"$@\"", "sh"],
        ["unshare", "-Urmpf", "sh", "-c", "\(hideProcesses) && \(claimOuterNamespace) && exec \"$@\"", "sh"],
    ]

    private static func hasNamespaces() async -> Bool {
        for starter in strangeSystems {
            // Throws where there is no such program.
            guard await (try? ChildProcess(starter + ["true"]))?.wait() == .exited(code: 0) else { return false }
        }
        return true
    }

    @Test(
        "Without a usable /proc, a job still starts, and ends with its children when its lock is lost",
        .enabled { await hasNamespaces() }, arguments: strangeSystems)
    func withoutProcessTable(starter: [String]) async throws {
        try await withServer { server in
            let pipe = try Fifo()
            defer { pipe.remove() }
            let ended = StartMark()
            defer { ended.remove() }
            // On a terminal the command is in the tool's group, and its children cannot be found.
            let child = Job.sharesTerminal ? "" : "sleep 600 &"
            let script =
                "exec 3>\(pipe.path.shellWord); trap \(ended.command.shellWord) TERM; (trap '' TERM; \(child)); echo x >&3; while :; do sleep 0.01; done"
            let tool = try start(server, ["lock", "/l", "--grace", "2s", "--", "sh", "-c", script], by: starter)
            let reader = try await pipe.reader()
            #expect(await reader.next() == "x")
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            for name in try await client.children(of: "/l").names { try await client.delete("/l/" + name) }
            #expect(await reader.next() == nil)
            #expect(FileManager.default.fileExists(atPath: ended.path))
            #expect(await tool.wait() == .exited(code: 5))
            await client.close()
        }
    }

    @Test("If the guard cannot be started, the message names the tool and does not blame the command")
    func noGuard() async {
        let failure = await #expect(throws: ToolFailure.self) {
            _ = try await Job.start(["true"], environment: [:], tool: "/nowhere/conclave", patience: .zero)
        }
        #expect(
            failure?.message == "cannot start /nowhere/conclave as the job-guard of true: No such file or directory")
    }

    /// Every command that runs a job under a hold, up to its `--`, and what gives it work.
    private static let holders: [(words: [String], work: [String])] = [
        (["lock", "/l", "--grace", "1h"], []), (["elect", "/e", "--grace", "1h"], []),
        (["semaphore", "/s", "--limit", "1", "--grace", "1h"], []),
        (["schedule", "@every 10ms", "/j", "--grace", "1h"], []),
        (["queue", "consume", "/q"], ["queue", "put", "/q", "item"]),
        (
            ["agree", "participate", "/a", "p", "--grace", "1h"],
            ["agree", "propose", "/a", "1", "x", "--to", "p", "--timeout", "1h"]
        ),
    ]

    @Test(
        "A job whose tool is suspended is killed with its children when the hold window ends, despite a long grace",
        .enabled(if: isLinux), arguments: holders)
    func unconfirmed(words: [String], work: [String]) async throws {
        try await withServer { server in
            let pipe = try Fifo()
            defer { pipe.remove() }
            let script =
                "exec 3>\(pipe.path.shellWord); trap '' TERM; timeout 600 sleep 600 & sleep 600 & echo x >&3; wait"
            let tool = try start(server, words + ["--session-timeout", "8s", "--", "sh", "-c", script])
            let giver = work.isEmpty ? nil : try start(server, work)
            let reader = try await pipe.reader()
            #expect(await reader.next() == "x")
            tool.signal(.stop)
            #expect(await reader.next() == nil)
            for process in [tool] + [giver].compactMap(\.self) {
                process.signal(.kill)
                _ = await process.wait()
            }
        }
    }

    @Test("A job runs longer than its session timeout while the server keeps confirming the session")
    func postponed() async throws {
        try await withServer { server in
            let tool = try start(server, ["lock", "/l", "--session-timeout", "8s", "--", "sleep", "9"])
            #expect(await tool.wait() == .exited(code: 0))
        }
    }

    @Test(
        "`lock` exits with 5 after an outage even if its job exits with 0, and --lock-delay lets the job clean up",
        arguments: ["0", "1h"])
    func cutOff(delay: String) async throws {
        let server = try await ZooKeeperServer.startTemporary()
        let (started, finished) = (StartMark(), StartMark())
        defer {
            started.remove()
            finished.remove()
        }
        // Longer than a fifth of the session timeout.
        let ending = delay == "0" ? "" : "sleep 2; \(finished.command)"
        let script = "finish() { \(ending) exit 0; }; trap finish TERM; \(started.command) while :; do sleep 0.01; done"
        let options = ["--session-timeout", "8s", "--grace", "1h"] + (delay == "0" ? [] : ["--lock-delay", delay])
        let tool = try start(server, ["lock", "/l"] + options + ["--", "sh", "-c", script])
        try await started.wait()
        await server.stop()
        #expect(await tool.wait() == .exited(code: 5))
        #expect(FileManager.default.fileExists(atPath: finished.path) == (delay != "0"))
    }

    @Test("On SIGTERM, `lock` keeps the lock until the job's last process has exited, and then dies of that signal")
    func terminated() async throws {
        try await withServer { server in
            let (started, finished) = (StartMark(), StartMark())
            defer {
                started.remove()
                finished.remove()
            }
            // The command ends by the signal at once, its child only when the test allows it.
            let ending = "while ! test -e \(finished.path.shellWord); do sleep 0.01; done; exit"
            let child = "trap \(ending.shellWord) TERM; \(started.command) while :; do sleep 0.01; done"
            let tool = try start(
                server, ["lock", "/l", "--grace", "1h", "--", "sh", "-c", "sh -c \"$0\"; echo no", child])
            try await started.wait()
            tool.signal(.terminate)
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            let other = ToolFixture(server: server.connectString)
            #expect(await other.run("lock", "/l", "--try", "--", "true").status == 4)
            finished.set()
            #expect(await tool.wait() == .signalled(.terminate))
            #expect(await other.run("lock", "/l", "--", "true").status == 0)
            await client.close()
        }
    }

    @Test(
        "A `lock` process that is signalled while it waits removes its node and dies of that signal",
        // A background job ignores SIGINT, and `nohup` ignores SIGHUP. The tool would inherit that from the tests.
        arguments: [Signal.interrupt, .terminate, .hangUp].filter { !Signals.ignoredAtStart.contains($0) })
    func waiting(_ signal: Signal) async throws {
        try await withServer { server in
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            try await client.ensurePath("/l")
            try await client.create("/l/x-lock-", [], mode: .ephemeralSequential)
            let tool = try start(server, ["lock", "/l", "--", "true"])
            try await client.waitForChildren(2, of: "/l")
            tool.signal(signal)
            #expect(await tool.wait() == .signalled(signal))
            try await client.waitForChildren(1, of: "/l")
            await client.close()
        }
    }

    @Test("A signal that is ignored when the tool starts stays ignored by the tool and by its command")
    func ignored() async throws {
        try await withServer { server in
            let started = StartMark()
            defer { started.remove() }
            let finished = StartMark()
            defer { finished.remove() }
            let script =
                "kill -HUP $$; \(started.command) while ! test -e \(finished.path.shellWord); do sleep 0.01; done; exit 7"
            let tool = try start(
                server, ["lock", "/l", "--", "sh", "-c", script], by: ["sh", "-c", "trap '' HUP; exec \"$@\"", "sh"])
            try await started.wait()
            tool.signal(.hangUp)
            finished.set()
            #expect(await tool.wait() == .exited(code: 7))
        }
    }

    #if os(Linux)
    @Test(
        "Ctrl-C on a terminal also ends a shell loop that runs `conclave lock`",
        .enabled(if: !Signals.ignoredAtStart.contains(.interrupt)))
    func keys() async throws {
        try await withServer { server in
            let tool = ToolFixture.executable
            let log = StartMark()
            defer { log.remove() }
            let script = """
                log=\(log.path.shellWord)
                for i in 1 2 3; do \(tool.shellWord) lock /l -- sh -c 'echo $0 >> "$1"; exec sleep 600' $i "$log"; done
                echo finished >> "$log"
                """
            let terminal = try TerminalSession(
                ["bash", "-c", script], environment: ["CONCLAVE_SERVER": server.connectString, "PATH": "/usr/bin:/bin"])
            #expect(try await log.number() == 1)
            terminal.type(3)
            #expect(try await terminal.ending() == .signalled(.interrupt))
            #expect(try String(contentsOfFile: log.path, encoding: .utf8) == "1\n")
        }
    }
    #endif

    @Test(
        "The tool waits for a Ctrl-C that has ended its job, but not for ever, and not after another status",
        arguments: [(130, 3, 3, true), (130, 200, 200, true), (130, 201, 200, false), (143, 3, 0, false)])
    func lateSignal(status: Int32, delay: Int, expectedPauses: Int, isSeen: Bool) {
        let interrupts = Interrupts()
        var pauses = 0
        interrupts.waitForCtrlC(after: status) {
            pauses += 1
            if pauses == delay { interrupts.deliver(SIGINT, isKey: true) }
        }
        #expect(pauses == expectedPauses)
        #expect(interrupts.last == (isSeen ? SIGINT : nil))
    }

    @Test("`progress report` keeps reading its input without a server, so that the program that feeds it finishes")
    func progress() async throws {
        let tool = ToolFixture.executable
        let finished = StartMark()
        defer { finished.remove() }
        // More than a pipe holds, so that the work waits for its reader. Nobody listens on port 1 of loopback.
        let script = "(seq 100000 && \(finished.command) true) | \(tool.shellWord) progress report -s 127.0.0.1:1 /p a"
        let shell = try ChildProcess(["sh", "-c", script], ownGroup: true, output: ProductLog.file)
        #expect(await shell.wait() == .exited(code: 3))
        try await finished.wait()
    }

    @Test(
        "Arguments and environment variables that are not valid UTF-8 reach the command unchanged",
        .enabled(if: isLinux))
    func bytes() async throws {
        try await withServer { server in
            let tool = ToolFixture.executable
            let check = #"test "$(printf %s "$0$V" | od -An -tx1)" = " 63 61 66 e9 ff""#
            let script =
                "V=$(printf '\\377'); export V; exec \(tool.shellWord) lock /l -- sh -c '\(check)' \"$(printf 'caf\\351')\""
            let shell = try ChildProcess(
                ["bash", "-c", script], environment: ["CONCLAVE_SERVER": server.connectString], ownGroup: true)
            #expect(await shell.wait() == .exited(code: 0))
        }
    }
}

/// A named pipe that a job writes to.
private struct Fifo {
    private let directory: TemporaryDirectory
    var path: String { directory.path + "/pipe" }

    init() throws {
        directory = try TemporaryDirectory(prefix: "conclave-test")
        try #require(mkfifo(path, 0o600) == 0)
    }

    func remove() { directory.remove() }

    /// Waits for the first writer.
    func reader() async throws -> LineReader {
        let path = path
        let lines = AsyncStream<String> { lines in
            let thread = try? ThreadHandle(name: "fifo") {
                let pipe = FileDescriptor(rawValue: open(path, O_RDONLY | O_CLOEXEC))
                var splitter = LineSplitter()
                var buffer = [UInt8](repeating: 0, count: 256)
                while case .bytes(let count) = buffer.withUnsafeMutableBytes({ pipe.read(into: $0) }), count > 0 {
                    for line in splitter.take(Array(buffer[..<count])) { lines.yield(line) }
                }
                pipe.close()
                lines.finish()
            }
            if thread == nil { lines.finish() }
        }
        return LineReader(lines)
    }
}

/// The lines of a stream, one after the other.
private final class LineReader {
    private var lines: AsyncStream<String>.Iterator

    init(_ lines: AsyncStream<String>) { self.lines = lines.makeAsyncIterator() }

    func next() async -> String? { await lines.next(isolation: #isolation) }
}
