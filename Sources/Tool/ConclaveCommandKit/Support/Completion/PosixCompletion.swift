import ConclaveArguments

/// What the scripts for bash and zsh have in common: both look up words with `case`.
protocol PosixCompletion {
    var commands: [CommandSpecification] { get }

    /// Returns the shell code that produces the given completions, or `nil` if there are none.
    func offer(_ offer: Offer) -> String?
}

extension PosixCompletion {
    /// The `case` branch that matches the commands and actions that take a command to run after `--`.
    var runners: [String] {
        let patterns = commands.flatMap { command -> [String] in
            if command.form == .runsCommand { return [quote(command.name) + "\\ *"] }
            return command.actionsThatRun.map { quote("\(command.name) \($0)") }
        }
        return patterns.isEmpty ? ["*) ;;"] : [patterns.joined(separator: " | ") + ") runs=1 ;;"]
    }

    /// Returns the `case` branches that complete the values of a command's options.
    func values(_ command: CommandSpecification) -> [String] {
        command.options.compactMap { option in
            let names = [option.name, option.short].compactMap(\.self).map { quote("\(command.name) \($0)") }
            guard option.value != nil, let offer = offer(option.offers) else { return nil }
            return "\(names.joined(separator: " | "))) \(offer) ;;"
        }
    }

    func quote(_ text: String) -> String { ShellQuoting.posix(text) }
}
