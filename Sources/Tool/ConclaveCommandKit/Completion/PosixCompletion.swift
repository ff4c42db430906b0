import ConclaveArguments

/// What the scripts for bash and zsh have in common: both look up words with `case`.
protocol PosixCompletion {
    var commands: [CommandSpecification] { get }

    /// The shell's words that offer something; `nil` if there is nothing to offer.
    func offer(_ offer: Offer) -> String?
}

extension PosixCompletion {
    /// Patterns for calls that end with a command to run.
    var runners: [String] {
        let patterns = commands.flatMap { command -> [String] in
            if command.form == .runsCommand { return [quote(command.name) + "\\ *"] }
            return command.actionsThatRun.map { quote("\(command.name) \($0)") }
        }
        return patterns.isEmpty ? ["*) ;;"] : [patterns.joined(separator: " | ") + ") runs=1 ;;"]
    }

    /// What is offered as the values of a command's options.
    func values(_ command: CommandSpecification) -> [String] {
        command.options.compactMap { option in
            let names = [option.name, option.short].compactMap(\.self).map { quote("\(command.name) \($0)") }
            guard option.value != nil, let offer = offer(option.offers) else { return nil }
            return "\(names.joined(separator: " | "))) \(offer) ;;"
        }
    }

    func quote(_ text: String) -> String { ShellQuoting.posix(text) }
}
