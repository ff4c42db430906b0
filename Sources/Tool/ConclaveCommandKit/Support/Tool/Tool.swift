import ConclaveArguments
import ConclaveCore
import ConclaveSystem

/// Finds and runs the requested command, and turns its errors into a message and an exit status.
package struct Tool: Sendable {
    package static let name = "conclave"
    package static let version = Release.version
    private static let about = "Conclave: coordination for Swift, compatible with Apache ZooKeeper."

    private let context: ToolContext

    package init(context: ToolContext) { self.context = context }

    /// Runs the command that the words ask for.
    /// - Parameter words: the command line without the name of the program, as ``ByteText``.
    package func run(_ words: [String]) async -> Int32 {
        let (name, status) = await dispatch(words)
        if context.console.isComplete() { return status }
        guard let errno = context.console.failure.value else {
            return status == ExitCode.success ? ExitCode.failed : status
        }
        if errno == .brokenPipe { return interruptedStatus ?? ExitCode.signal(Signal.brokenPipe.rawValue) }
        complain(name, Console.sentence(errno))
        return interruptedStatus ?? ExitCode.failed
    }

    private func dispatch(_ words: [String]) async -> (name: String?, status: Int32) {
        let words = words.first == "--" ? Array(words.dropFirst()) : words
        guard let first = words.first else {
            context.console.errorLine(String(overview(context.console.errorStyle).dropLast()))
            return (nil, ExitCode.usage)
        }
        switch first {
        case "--version", "version":
            context.console.line("\(Self.name) \(Self.version)")
            return (nil, ExitCode.success)
        case "--help", "-h", "help":
            return (nil, help(words.dropFirst().first))
        default: break
        }
        guard let place = placeOfCommand(in: words), let command = find(words[place]) else {
            return (nil, unknown(first))
        }
        return (words[place], await run(command, Array(words[..<place] + words[(place + 1)...])))
    }

    /// Returns the index of the first command name that is preceded only by that command's options, as in `conclave -s
    /// HOST config get /a`.
    private func placeOfCommand(in words: [String]) -> Int? {
        guard ArgumentParser.isOption(words[0]) else { return 0 }
        var withMistake: Int?
        for (place, word) in words.prefix(while: { $0 != "--" }).enumerated() {
            guard let command = find(word) else { continue }
            do {
                if try ArgumentParser(command.specification).takes(leading: Array(words[..<place])) { return place }
            } catch {
                withMistake = withMistake ?? place
            }
        }
        return withMistake
    }

    private func run(_ command: any ToolCommand.Type, _ words: [String]) async -> Int32 {
        let name = command.specification.name
        command.prepare(words, context)
        var parsed: Arguments?
        do {
            let arguments = try ArgumentParser(command.specification).parse(words)
            parsed = arguments
            if arguments.has(.help) {
                context.console.write(text(command.specification))
                return ExitCode.success
            }
            for what in arguments.garbled(for: command.specification) {
                context.console.errorLine(
                    "\(Self.name) \(name): \(what) is not UTF-8; U+FFFD stands for the other bytes")
            }
            let context = context
            let task = Task { try await command.run(arguments, context) }
            context.interrupts.cancelling { task.cancel() }
            context.console.failure.observe { task.cancel() }
            let status = try await task.value
            return interruptedStatus ?? status
        } catch let error as UsageError {
            complain(name, error.message)
            context.console.errorLine("'\(Self.name) \(name) --help' explains the command.")
            return ExitCode.usage
        } catch {
            if let status = interruptedStatus { return status }
            let failure = parsed.flatMap { ConnectionOptions.refusedScheme(error, $0, context) } ?? Self.failure(error)
            // If standard output has failed, this error is only a consequence, so report just the output failure.
            if context.console.failure.value == nil { complain(name, failure.message) }
            return failure.status
        }
    }

    /// The exit status for a command that was cancelled by a signal. It overrides the command's own result or error.
    private var interruptedStatus: Int32? { context.interrupts.received.map(ExitCode.signal) }

    /// Returns the message and the exit status for an error.
    static func failure(_ error: any Error) -> ToolFailure {
        switch error {
        case let failure as ToolFailure: return failure
        case let error as ZooKeeperError:
            var message = error.code == .unreachable ? advising(error.message) : error.message
            if let path = error.path, !message.contains(path) { message += ": " + path }
            if let cause = error.underlying, error.code != .deadlineExceeded { message += " (\(cause))" }
            switch error.code {
            case .unreachable, .connectionLoss, .sessionExpired:
                return ToolFailure(message, status: ExitCode.unreachable)
            case .holdLost: return ToolFailure(message, status: ExitCode.holdLost)
            case .deadlineExceeded: return ToolFailure(message, status: ExitCode.notAcquired)
            default: return ToolFailure(message)
            }
        default: return ToolFailure("\(error)")
        }
    }

    /// Shortens the client's report of a refused connection, which names the server twice, and adds the next step.
    private static func advising(_ message: String) -> String {
        guard message.hasSuffix("Connection refused"), let reason = message.firstRange(of: "could not establish") else {
            return message
        }
        return "\(message[reason.lowerBound...]); start a server there, or name another address"
    }

    private func complain(_ name: String?, _ message: String) {
        let who = name.map { "\(Self.name) \($0)" } ?? Self.name
        context.console.errorLine("\(who): " + context.console.errorStyle.red(ByteText.readable(message)))
    }

    private func find(_ name: String) -> (any ToolCommand.Type)? {
        Self.commands.first { $0.specification.name == name }
    }

    private func unknown(_ name: String) -> Int32 {
        let names = Self.commands.map { $0.specification }.filter { !$0.isHidden }.map(\.name)
        let meant =
            ShellCommand.find(name).map { "shell " + $0.name } ?? NearestName.suggestion(for: name, among: names)
        let problem =
            ArgumentParser.isOption(name)
            ? "no command follows the options"
            : "unknown command \(name)" + (meant.map { "; did you mean \($0)?" } ?? "")
        context.console.errorLine("\(Self.name): " + ByteText.readable(problem))
        context.console.errorLine("'\(Self.name) --help' lists the commands.")
        return ExitCode.usage
    }

    private func help(_ name: String?) -> Int32 {
        guard let name else {
            context.console.write(overview(context.console.style))
            return ExitCode.success
        }
        guard let command = find(name) else { return unknown(name) }
        context.console.write(text(command.specification))
        return ExitCode.success
    }

    private func overview(_ style: Style) -> String {
        HelpText.overview(
            Self.groups.map { ($0.title, $0.commands.map { $0.specification }) }, tool: Self.name, about: Self.about,
            style: style,
            width: context.console.width)
    }

    private func text(_ specification: CommandSpecification) -> String {
        HelpText.command(
            specification, tool: Self.name, style: context.console.style, width: min(110, context.console.width))
    }
}
