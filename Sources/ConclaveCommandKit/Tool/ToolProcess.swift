import ConclaveSystem

#if canImport(Glibc)
import Glibc
#elseif canImport(Musl)
import Musl
#elseif canImport(Darwin)
import Darwin
#endif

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
        Signals.ignoreBrokenPipe()
        let interrupts = Interrupts { signal in
            TerminalMode.restore()
            Signals.end(by: Signal(rawValue: signal))
        }
        // Without the handlers signals end the process at once, which is what the system does anyway.
        try? Signals.handleWithSource(requests.filter { !Signals.ignoredAtStart.contains($0) }) { signal, isKey in
            interrupts.deliver(signal.rawValue, isKey: isKey)
        }
        let environment = ProcessEnvironment.all
        let context = ToolContext(
            console: .standard(environment: environment), environment: environment, interrupts: interrupts,
            executable: ProcessEnvironment.executable)
        let status = await Tool(context: context).run(words)
        // Loops and supervisors look at how a process has ended, not only at a number.
        if let signal = interrupts.last, status == ExitCode.signal(signal) { Signals.end(by: Signal(rawValue: signal)) }
        exit(status)
    }
}
