import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// `conclave shell`: the commands that users of zkCli.sh know.
package enum ShellTool: ToolCommand {
    static let readOnly = OptionSpecification(
        "--read-only", short: "-r",
        help: "accept a server that has lost its quorum; it only answers reads, and the data may be old")

    static let stopOnError = OptionSpecification(
        "--stop-on-error", short: "-e", help: "stop a script at the first failed command, with its exit status")

    package static let specification = CommandSpecification(
        "shell", summary: "read and change nodes, with the commands of zkCli.sh",
        usage: "[OPTIONS] [COMMAND [ARGUMENTS]]",
        examples: """
            conclave shell ls -R /
            conclave shell --server db1:2181,db2:2181/shop get -s /config/limits
            """,
        details: """
            Without COMMAND, the shell is interactive: Tab completes commands and paths, the arrow keys recall earlier \
            lines, and watch events appear above the prompt. The history is saved, without credentials, in \
            ~/.conclave_history. If standard input is not a terminal, the shell runs each line as a command and exits \
            with the status of the last. Empty lines and lines that begin with # are ignored.

            With COMMAND, the shell runs that command and exits.

            A node that is created without an ACL is private to the identity from the options or the environment. As \
            in zkCli.sh, the command addauth does not make new nodes private.

            'conclave shell help' lists the commands.
            """,
        form: .optionsFirst, options: ConnectionOptions.all + [readOnly, stopOnError], arguments: 0...Int.max,
        offers: .words(ShellCommand.all.map(\.name)),
        statuses: ConnectionOptions.statuses + [(ExitCode.commandNotFound, "there is no such shell command")])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        var options = try ConnectionOptions.options(arguments, context)
        options.allowsReadOnly = arguments.has(readOnly)
        let server = ConnectionOptions.servers(arguments, context)
        if arguments.positional.isEmpty, FileDescriptor.standardInput.isTerminal, context.console.isTerminal {
            var shell = InteractiveShell(server: server, options: options, context: context)
            return try await shell.run(context)
        }
        let console = context.console
        let session = ShellSession(server: server, options: options, console: console, report: { console.line($0) })
        return try await withShell(session, arguments.exactPositional, stops: arguments.has(stopOnError))
    }

    private static func withShell(_ session: ShellSession, _ words: [String], stops: Bool) async throws -> Int32 {
        // Do not connect for `help`, `version` or an unknown command, none of which needs a server.
        if let name = words.first, name == "help" || name == "version" || ShellCommand.find(name) == nil {
            return status(of: await session.execute(words))
        }
        try await session.connect()
        do {
            let status =
                words.isEmpty ? try await runLines(session, stops: stops) : status(of: await session.execute(words))
            await session.close()
            return status
        } catch {
            await session.close()
            throw error
        }
    }

    /// Runs the lines of the standard input; the status is that of the last command.
    private static func runLines(_ session: ShellSession, stops: Bool) async throws -> Int32 {
        var (last, number) = (ExitCode.success, 0)
        try await StandardInput.forEachLine { line in
            number += 1
            if ShellLine.isBlankOrComment(line) { return true }
            guard case .status(let status) = await session.execute(line: line) else { return false }
            last = status
            if stops, status != ExitCode.success { throw ToolFailure("stopped at line \(number)", status: status) }
            return true
        }
        return last
    }

    private static func status(of outcome: ShellSession.Outcome) -> Int32 {
        switch outcome {
        case .status(let status): status
        case .quit: ExitCode.success
        }
    }
}
