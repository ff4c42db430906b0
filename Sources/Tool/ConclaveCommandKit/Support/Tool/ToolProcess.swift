import ConclaveArguments
import ConclaveLibC
import ConclaveSystem

/// The tool as a process: its command line, environment, signals and exit status.
package enum ToolProcess {
    /// The signals that ask the tool to exit. A signal that was ignored at start-up stays ignored, which `nohup` relies
    /// on.
    private static let requests: [Signal] = [.interrupt, .terminate, .hangUp, .quit, .user1, .user2]

    /// Runs what the command line asks for and ends the process.
    package static func run() async -> Never {
        FileDescriptor.reserveStandardStreams()
        let arguments = ProcessEnvironment.arguments
        guard !arguments.isEmpty else {
            // If the message cannot be written, the exit status still reports the failure.
            try? FileDescriptor.standardError.writeAll(
                Array("\(Tool.name): cannot read its command line: mount /proc\n".utf8))
            exit(ExitCode.failed)
        }
        let words = Array(arguments.dropFirst())
        if let status = await JobGuard.runIfAsked() ?? GuardedExec.run(words) { exit(status) }
        // On a failed write, these signals would kill the process before it could put back undelivered data, such as a
        // queue item.
        Signals.ignore([.brokenPipe, .fileTooLarge])
        let environment = ProcessEnvironment.all
        #if !os(Linux)
        if let parent = environment[ServerProcess.parentVariable].flatMap({ Int32($0) }) {
            // If the thread cannot start, this server works as usual but outlives a killed `conclave quorum`.
            try? ParentProcess.onExit(of: parent) { Signals.send(.terminate, to: getpid()) }
        }
        #endif
        let console = Console.standard(environment: environment)
        let interrupts = Interrupts { signal in
            TerminalMode.restore()
            Signals.end(by: Signal(rawValue: signal))
        }
        // If the handlers cannot be installed, these signals keep their default action and terminate the process.
        try? Signals.handleWithSource(requests.filter { !Signals.ignoredAtStart.contains($0) }) { signal, isKey in
            interrupts.deliver(signal.rawValue, isKey: isKey)
            if interrupts.received != nil { endIfBlocked(console) { interrupts.endNow(by: signal.rawValue) } }
        }
        let context = ToolContext(
            console: console, environment: environment, interrupts: interrupts,
            executable: ProcessEnvironment.executable)
        let status = await Tool(context: context).run(ProcessEnvironment.rawArguments.dropFirst().map(ByteText.text))
        interrupts.waitForCtrlC(after: status)
        // Terminate by the signal itself, because shell loops and supervisors distinguish that from an exit code.
        let signal = interrupts.last ?? (console.failure.value == .brokenPipe ? SIGPIPE : nil)
        if let signal, status == ExitCode.signal(signal) { Signals.end(by: Signal(rawValue: signal)) }
        exit(status)
    }

    /// Calls `end` if one write to the console stays blocked for a second. Such a write cannot be cancelled, so the
    /// command would never reach its cleanup.
    private static func endIfBlocked(_ console: Console, _ end: @escaping @Sendable () -> Void) {
        // If the thread cannot start, the user needs a second signal to end a blocked tool.
        _ = try? ThreadHandle(name: "blocked output") {
            while true {
                let before = console.blockedWrite
                ThreadHandle.pause(milliseconds: 1_000)
                if before != nil, console.blockedWrite == before { return end() }
            }
        }
    }
}
