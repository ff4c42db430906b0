import ConclaveClient
import ConclaveCommandKit
import ConclaveServer
import ConclaveSystem
import Foundation
import Recipes
import TestFixtures
import TestLanes
import Testing
import ToolFixtures

@Suite("Starting, signalling and stopping a job", .live, .runs(.conclave))
struct JobProcessTests {
    private func start(
        _ words: [String], environment: [String: String] = ["PATH": "/usr/bin:/bin"], input: [UInt8]? = nil
    ) async throws(ToolFailure) -> Job {
        try await Job.start(
            words, environment: environment, input: input, tool: ToolFixture.executable, patience: .seconds(60))
    }

    @Test("A job reports its command's exit code, or 128 plus the number of the signal that killed it")
    func endings() async throws {
        #expect(try await start(["sh", "-c", "exit 3"]).ending() == .exited(3))
        let killed = try await start(["sh", "-c", "kill -TERM $$"])
        #expect(await killed.ending().status == 143)
        // The answer stays.
        #expect(await killed.ending() == .signalled(15))
    }

    @Test("A job's command gets only the environment variables that it is given")
    func variables() async throws {
        let script = "test \"$ONLY\" = this && test -z \"$HOME\""
        let job = try await start(["/bin/sh", "-c", script], environment: ["ONLY": "this", "PATH": "/bin"])
        #expect(await job.ending() == .exited(0))
    }

    @Test("Stopping a job terminates every process that its command has started, and waits for all of them")
    func group() async throws {
        let started = StartMark()
        defer { started.remove() }
        // GNU's `timeout` moves to a process group of its own. A Mac has no such command.
        let second = isLinux ? "timeout 600 sleep 600" : "sh -c 'sleep 600; :'"
        let job = try await start(["sh", "-c", "sleep 600 & \(second) & " + started.command + "wait"])
        try await started.wait()
        let ending = await job.stop(grace: .seconds(60))
        #expect(ending == .signalled(15), "\(ending)")
        #expect(job.programs.isEmpty)
    }

    @Test("A job that ignores SIGTERM is killed with all its children after the grace period")
    func stubborn() async throws {
        let started = StartMark()
        defer { started.remove() }
        let script = "trap '' TERM; (while :; do sleep 600; done) & " + started.command + "while :; do sleep 600; done"
        let job = try await start(["sh", "-c", script])
        try await started.wait()
        #expect(await job.stop(grace: .milliseconds(50)) == .signalled(9))
        #expect(job.programs.isEmpty)
    }

    @Test("A job ends when its last process has exited, and reports the exit status of its command")
    func leftovers() async throws {
        let mark = StartMark()
        defer { mark.remove() }
        // The second shell ends when the mark is there.
        let script = "(while ! test -e \(mark.path.shellWord); do sleep 0.01; done) & exit 7"
        let job = try await start(["sh", "-c", script])
        #expect(await job.commandEnding() == .exited(7))
        // Only Linux gives an orphan to the guard, among whose children the job's programs are listed.
        #expect(!job.isOver && (!isLinux || job.programs.count > 0))
        mark.set()
        #expect(await job.ending() == .exited(7))
    }

    @Test("A daemon that starts its own session is not part of the job, and outlives it", .enabled(if: isLinux))
    func daemon() async throws {
        let mark = StartMark()
        defer { mark.remove() }
        let job = try await start(["sh", "-c", "setsid \(mark.sleeper) & exit 0"])
        #expect(await job.ending() == .exited(0))
        // It lives on.
        #expect(Signals.send(.kill, to: try await mark.number()))
    }

    @Test(
        "A job's command receives all of its standard input, and may also exit without reading it",
        arguments: [0, 1, 100_000, 1_000_000])
    func input(_ count: Int) async throws {
        let bytes = (0..<count).map { UInt8(truncatingIfNeeded: $0 &* 7) }
        let sum = bytes.reduce(0) { $0 + Int($1) }
        let script = "test $(od -An -v -tu1 | awk '{for(i=1;i<=NF;i++) s+=$i} END {print s+0}') = \(sum)"
        #expect(try await start(["sh", "-c", script], input: bytes).ending() == .exited(0))
        #expect(try await start(["true"], input: bytes).ending() == .exited(0))
    }

    @Test("An executable script without a shebang line is run by the shell")
    func plainScript() async throws {
        let directory = try TemporaryDirectory(prefix: "conclave-test")
        defer { directory.remove() }
        let path = directory.path + "/script"
        // By another process: a child that some test starts meanwhile would keep our descriptor, and the file would be busy.
        try #require(try await start(["sh", "-c", "echo 'exit $1' >\"$0\"", path]).ending() == .exited(0))
        try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: path)
        #expect(try await start([path, "5"]).ending() == .exited(5))
    }

    @Test("Starting a job fails with status 127 for a missing program, and 126 for one that is not executable")
    func missing() async {
        func status(_ words: [String]) async -> Int32? {
            do {
                _ = try await start(words)
                return nil
            } catch {
                return error.status
            }
        }
        #expect(await status(["no-such-program"]) == 127)
        #expect(await status(["/no/such/program"]) == 127)
        #expect(await status(["/"]) == 126)
        #expect(await status([]) == 1)
    }

    private func withClient(_ body: (ZooKeeperClient) async throws -> Void) async throws {
        try await withServer { server in
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            try await body(client)
            await client.close()
        }
    }

    private func held(_ client: ZooKeeperClient, _ words: String...) -> HeldCommand {
        HeldCommand(words: words, path: "/l", token: FencingToken(rawValue: 1), grace: .seconds(60), client: client)
    }

    @Test("A signal that arrives before the command has started is delivered to the command")
    func early() async throws {
        try await withClient { client in
            let tool = ToolFixture()
            tool.interrupts.deliver(15)
            let result = try await held(client, "sleep", "600").run(tool.context) {
                () async throws(CancellationError) in
                .sessionOver
            }
            // The hold may be lost before the signal is felt, and either ends the command.
            #expect(result == .ended(status: 143) || result == .lost(.sessionOver), "\(result)")
            let kept = try await held(client, "sleep", "600").run(tool.context) { () async throws(CancellationError) in
                nil
            }
            #expect(kept == .ended(status: 143))
        }
    }

    @Test("A task that is already cancelled starts no command, and a later cancellation waits for the running command")
    func cancelled() async throws {
        try await withClient { client in
            let tool = ToolFixture()
            let unwanted = Task {
                withUnsafeCurrentTask { $0?.cancel() }
                return try await held(client, "sleep", "600").run(tool.context) { () async throws(CancellationError) in
                    .sessionOver
                }
            }
            await #expect(throws: CancellationError.self) { _ = try await unwanted.value }
            let result = try await held(client, "sh", "-c", "exit 3").run(tool.context) {
                () async throws(CancellationError) in
                throw CancellationError()
            }
            #expect(result == .ended(status: 3))
        }
    }

    @Test("The first signal cancels the command and the second ends the tool, unless a handler takes the signals")
    func interrupts() async {
        let ended = MemorySink()
        let interrupts = Interrupts { ended.write("\($0)") }
        await interrupts.handled(by: { (signal: Int32) in ended.write("handled \(signal) ") }) { interrupts.deliver(1) }
        #expect(ended.take() == "handled 1 " && interrupts.received == nil)
        interrupts.cancelling { ended.write("cancelled ") }
        interrupts.deliver(2)
        #expect(ended.take() == "cancelled " && interrupts.received == 2)
        interrupts.deliver(15)
        #expect(ended.take() == "15")
        // A command that comes after the signal is cancelled at once.
        interrupts.cancelling { ended.write("late") }
        #expect(ended.take() == "late")
    }

    @Test("The line splitter joins lines across chunks, and returns an unterminated last line at the end of the input")
    func lines() {
        var splitter = LineSplitter()
        #expect(splitter.take(Array("a\r\nb".utf8)) == ["a"])
        #expect(splitter.take(Array("c\n\nd".utf8)) == ["bc", ""])
        #expect(splitter.take(nil) == ["d"])
        #expect(splitter.take(nil) == [])
    }
}
