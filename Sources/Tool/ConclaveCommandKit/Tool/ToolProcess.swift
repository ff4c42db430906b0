import ConclaveArguments
import ConclaveLibC
import ConclaveSystem

/// The tool as a process: its command line, environment, signals and exit status.
package enum ToolProcess {
    /// What asks the tool to end. A signal that was ignored when it was started stays so: that is how `nohup` works.
    private static let requests: [Signal] = [.interrupt, .terminate, .hangUp, .quit, .user1, .user2]

    /// Runs what the command line asks for and ends the process.
    package static func run() async -> Never {
        FileDescriptor.holdStandard()
        let arguments = ProcessEnvironment.arguments
        guard !arguments.isEmpty else {
            // The status tells of the failure if this cannot be written.
            try? FileDescriptor.standardError.writeAll(
                Array("\(Tool.name): cannot read its command line: mount /proc\n".utf8))
            exit(ExitCode.failed)
        }
        let words = Array(arguments.dropFirst())
        if let status = await JobGuard.runIfAsked() ?? GuardedExec.run(words) { exit(status) }
        // Both would end the process before it could give back what it has not delivered.
        Signals.ignore([.brokenPipe, .fileTooLarge])
        let environment = ProcessEnvironment.all
        let console = Console.standard(environment: environment)
        let interrupts = Interrupts { signal in
            TerminalMode.restore()
            Signals.end(by: Signal(rawValue: signal))
        }
        // Without the handlers signals end the process at once, which is what the system does anyway.
        try? Signals.handleWithSource(requests.filter { !Signals.ignoredAtStart.contains($0) }) { signal, isKey in
            interrupts.deliver(signal.rawValue, isKey: isKey)
            if interrupts.received != nil { endIfBlocked(console) { interrupts.endNow(by: signal.rawValue) } }
        }
        let context = ToolContext(
            console: console, environment: environment, interrupts: interrupts,
            executable: ProcessEnvironment.executable)
        let status = await Tool(context: context).run(ProcessEnvironment.rawArguments.dropFirst().map(ByteText.text))
        // Loops and supervisors look at how a process has ended, not only at a number.
        let signal = interrupts.last ?? (console.failure.value == .brokenPipe ? SIGPIPE : nil)
        if let signal, status == ExitCode.signal(signal) { Signals.end(by: Signal(rawValue: signal)) }
        exit(status)
    }

    /// A write that waits for its reader cannot be cancelled, so the command would never come to clean up.
    private static func endIfBlocked(_ console: Console, _ end: @escaping @Sendable () -> Void) {
        // Without the thread it takes a second signal.
        _ = try? ThreadHandle(name: "blocked output") {
            while true {
                let before = console.blockedWrite
                ThreadHandle.pause(milliseconds: 1_000)
                if before != nil, console.blockedWrite == before { return end() }
            }
        }
    }
}
