import ConclaveArguments
import ConclaveCore
import ConclaveSystem

/// One command of the tool.
package protocol ToolCommand: SendableMetatype {
    static var specification: CommandSpecification { get }

    /// Called before the command line is parsed, and therefore before any usage error is printed.
    static func prepare(_ words: [String], _ context: ToolContext)

    /// Runs the command and returns its exit status. The task is cancelled when the process is asked to exit, and the
    /// command must then clean up and return or throw.
    static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32
}

extension ToolCommand {
    package static func prepare(_ words: [String], _ context: ToolContext) {}
}

/// The process's output streams, environment and signals, as passed to a command.
package struct ToolContext: Sendable {
    package let console: Console
    package let environment: [String: String]
    package let interrupts: Interrupts
    /// The path of the `conclave` executable, used to start helper processes. It is `nil` if there is none, as in
    /// tests.
    package let executable: String?
    /// A lower limit for ``explanationTimeout`` and for a connect timeout that `--timeout` shortens. Only tests raise
    /// it, so that a slow machine does not change what a command reports.
    package var leastServerTimeout = Duration.zero

    package init(
        console: Console, environment: [String: String] = [:], interrupts: Interrupts = Interrupts(),
        executable: String? = nil
    ) {
        self.console = console
        self.environment = environment
        self.interrupts = interrupts
        self.executable = executable
    }

    /// How long a command that has given up may spend on finding out what it was waiting for.
    var explanationTimeout: Duration { max(.seconds(1), leastServerTimeout) }

    /// Returns a copy with a different environment and, optionally, a different source of signals.
    func with(environment: [String: String], interrupts: Interrupts? = nil) -> ToolContext {
        ToolContext(
            console: console, environment: environment, interrupts: interrupts ?? self.interrupts,
            executable: executable)
    }
}

/// The exit statuses of the tool. Where it runs a command for the user, that command's status passes through.
package enum ExitCode {
    package static let success: Int32 = 0
    package static let failed: Int32 = 1
    package static let usage: Int32 = 2
    package static let unreachable: Int32 = 3
    package static let notAcquired: Int32 = 4
    package static let holdLost: Int32 = 5
    package static let revoked: Int32 = 6
    package static let aborted: Int32 = 7
    package static let overdue: Int32 = 8
    package static let unattended: Int32 = 9
    package static let lastRunFailed: Int32 = 10
    package static let notExecutable: Int32 = 126
    package static let commandNotFound: Int32 = 127

    /// The general meaning of each exit status, as shown in the help.
    package static let meanings: [(status: String, meaning: String)] = [
        ("\(success)", "success"), ("\(failed)", "failure; the reason is printed to standard error"),
        ("\(usage)", "invalid command line"),
        ("\(unreachable)", "no server could be reached, or the connection was lost"),
        (
            "\(notAcquired)",
            "timed out waiting for a lock, a lease, an item or room in a queue (see also --busy-status)"
        ),
        ("\(holdLost)", "the lock, lease or leadership was lost; COMMAND was stopped"),
        ("\(revoked)", "the lock or lease was revoked; COMMAND was stopped"),
        ("\(aborted)", "the proposed change was aborted"),
        (
            "\(overdue), \(unattended), \(lastRunFailed)",
            "a schedule is overdue (8), has no active scheduler (9), or failed its last run (10)"
        ),
        ("\(notExecutable)", "COMMAND cannot be run"), ("\(commandNotFound)", "COMMAND was not found"),
        ("\(signal(0)) + N", "terminated by signal N: 130 for Ctrl-C, 143 for SIGTERM"),
        ("any other", "the status of COMMAND"),
    ]

    /// Returns the exit status that shells report for a process killed by this signal.
    package static func signal(_ number: Int32) -> Int32 { 128 + number }
}

/// A command failed for a reason that a person should read.
package struct ToolFailure: Error, Sendable {
    /// One sentence without a full stop.
    package let message: String
    package let status: Int32
    /// Whether the command failed only because another client holds the resource. That is normal when several hosts try
    /// the same job, so `--quiet` and `--busy-status` apply to it.
    package let isBusy: Bool
    /// The error of the system call that failed to start a job, if that is the cause.
    let startError: Errno?

    package init(_ message: String, status: Int32 = ExitCode.failed, isBusy: Bool = false, startError: Errno? = nil) {
        self.message = message
        self.status = status
        self.isBusy = isBusy
        self.startError = startError
    }
}
