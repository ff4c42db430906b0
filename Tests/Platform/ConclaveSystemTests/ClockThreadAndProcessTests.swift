import ConclaveCore
import ConclaveSystem
import Foundation
import Synchronization
import TestLanes
import Testing

@Suite(.live) struct ClockThreadAndProcessTests {
    @Test("The monotonic clock does not go backwards, and the wall clock agrees with Foundation's Date")
    func clocks() {
        let first = SystemClock.now()
        let second = SystemClock.now()
        #expect(first <= second && first > .start)
        let difference = Double(SystemClock.wallTime().milliseconds) - Date().timeIntervalSince1970 * 1_000
        #expect(abs(difference) < 60_000)
    }

    @Test("SystemRandom returns the requested number of bytes, and different bytes on each call")
    func random() {
        for count in [0, 1, 7, 8, 9, 16, 100] { #expect(SystemRandom.bytes(count).count == count) }
        #expect(SystemRandom.bytes(16) != SystemRandom.bytes(16))
    }

    @Test("A ThreadHandle runs its body on another thread, and can be joined more than once")
    func threads() throws {
        let seen = Mutex<UInt>(0)
        let thread = try ThreadHandle(name: "a name longer than the system takes") {
            seen.withLock { $0 = ThreadHandle.currentID }
        }
        thread.join()
        thread.join()
        #expect(seen.withLock { $0 } != 0)
        #expect(seen.withLock { $0 } != ThreadHandle.currentID)
    }

    @Test("A SystemError names the call and the errno text, and a descriptor shortage is recognised")
    func errors() {
        #expect(SystemError("bind", errno: .addressInUse).description == "bind: Address already in use")
        #expect(Errno.tooManyOpenFiles.isDescriptorShortage && !Errno.brokenPipe.isDescriptorShortage)
    }

    @Test("Process statistics report plausible descriptor counts, memory use and CPU time")
    func statistics() throws {
        let statistics = ProcessStatistics.current()
        #expect(try #require(statistics.openDescriptors) >= 3)
        #expect(try #require(statistics.maximumDescriptors) >= 64)
        #expect(statistics.processorMicroseconds > 0)
        #expect(try #require(statistics.residentBytes) > 1_000_000)
    }

    @Test("The file descriptor limit is raised as far as the system allows, and never lowered")
    func descriptorLimit() throws {
        #expect(ProcessStatistics.raisedLimit(soft: 1_024, hard: 4_096, ceiling: .max) == 4_096)
        #expect(ProcessStatistics.raisedLimit(soft: 256, hard: .max, ceiling: 10_240) == 10_240)
        #expect(ProcessStatistics.raisedLimit(soft: 10_241, hard: .max, ceiling: 10_240) == 10_241)
        let before = try #require(ProcessStatistics.descriptorLimits())
        let raised = try #require(ProcessStatistics.raiseDescriptorLimit())
        #expect(raised >= before.soft && raised == ProcessStatistics.descriptorLimits()?.soft)
    }

    @Test("ProcessEnvironment reports the command-line arguments and the path of the executable")
    func commandLine() throws {
        #expect(ProcessEnvironment.arguments == CommandLine.arguments)
        #expect(ProcessEnvironment.words(["not", "given"]) == [Array("not".utf8), Array("given".utf8)])
        #expect(FileManager.default.isExecutableFile(atPath: try #require(ProcessEnvironment.executable)))
    }

    @Test("Each signal stream receives the kind of signal that it subscribed to")
    func signals() async throws {
        let changed = try Signals.stream(of: [.windowChanged])
        let users = try Signals.stream(of: [.user2])
        let me = ProcessInfo.processInfo.processIdentifier
        for signal in [Signal.windowChanged, .user2] { #expect(Signals.send(signal, to: me)) }
        var next = changed.makeAsyncIterator()
        #expect(await next.next() == .windowChanged)
        var other = users.makeAsyncIterator()
        #expect(await other.next() == .user2)
        Signals.restoreDefault([.windowChanged])
        #expect(Signal.terminate.description == "SIGTERM")
    }

    @Test("A child process gets its environment and reports its exit code or signal, and a missing program throws")
    func children() async throws {
        let coded = try ChildProcess(["sh", "-c", "exit $CODE"], environment: ["CODE": "7", "HOME": nil])
        #expect(await coded.wait() == .exited(code: 7))
        #expect(coded.status == .exited(code: 7))
        #expect(!coded.signal(.terminate))
        let without = try ChildProcess(["/bin/sh", "-c", "test -z \"${HOME+set}\""], environment: ["HOME": nil])
        #expect(await without.wait() == .exited(code: 0))
        let sleeper = try ChildProcess(["sleep", "100"])
        #expect(sleeper.status == nil)
        #expect(sleeper.signal(.terminate))
        #expect(await sleeper.wait() == .signalled(.terminate))
        #expect(await sleeper.wait() == .signalled(.terminate), "a second wait")
        let error = #expect(throws: SystemError.self) { _ = try ChildProcess(["/no-such-folder/program"]) }
        #expect(error?.errno == .notFound)
        #expect(throws: SystemError.self) { _ = try ChildProcess([]) }
    }

    @Test("A signal to a child with its own process group reaches every process in the group")
    func groups() async throws {
        let directory = try TemporaryDirectory()
        let path = directory.path + "/pipe"
        try #require(mkfifo(path, 0o600) == 0)
        // The shell and what it starts hold the pipe open, so its end comes when both are gone.
        let script = "exec 3>\"$PIPE\"; sleep 100 & echo ready >&3; wait"
        let child = try ChildProcess(["sh", "-c", script], environment: ["PIPE": path], ownGroup: true)
        let pipe = FileDescriptor(rawValue: open(path, O_RDONLY))
        defer { pipe.close() }
        let read = {
            withUnsafeTemporaryAllocation(byteCount: 16, alignment: 1) { buffer in pipe.read(into: buffer) }
        }
        #expect(read() == .bytes(6))
        #expect(child.signal(.terminate))
        #expect(await child.wait() == .signalled(.terminate))
        #expect(read() == .bytes(0))
        #expect(!child.signal(.terminate))
    }

    @Test("A child with redirected output writes stdout and stderr to the given pipe, and reads an empty stdin")
    func output() async throws {
        let pipe = try FileDescriptor.pipe()
        defer { pipe.read.close() }
        let child = try ChildProcess(["sh", "-c", "cat; echo out; echo error >&2"], output: pipe.write)
        pipe.write.close()
        #expect(await child.wait() == .exited(code: 0))
        var bytes = [UInt8](repeating: 0, count: 64)
        let result = bytes.withUnsafeMutableBytes { pipe.read.read(into: $0) }
        #expect(result == .bytes(10) && String(decoding: bytes[..<10], as: UTF8.self) == "out\nerror\n")
    }

    @Test("A child process is killed by SIGPIPE although its parent ignores that signal")
    func defaults() async throws {
        Signals.ignoreBrokenPipe()
        let child = try ChildProcess(["sh", "-c", "kill -PIPE $$; exit 1"])
        #expect(await child.wait() == .signalled(Signal(rawValue: 13)))
    }
}
