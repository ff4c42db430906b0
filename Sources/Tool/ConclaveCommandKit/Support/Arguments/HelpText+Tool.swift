import ConclaveArguments

extension HelpText {
    /// The help of one command.
    package static func command(_ command: CommandSpecification, tool: String, style: Style, width: Int) -> String {
        var text = style.bold("Usage:") + " \(tool) \(command.name)"
        text += command.usage.isEmpty ? "\n" : " \(command.usage)\n"
        if command.form == .runsCommand, !command.actions.isEmpty {
            text += "       \(tool) \(command.name) ACTION … [OPTIONS]\n"
        }
        text += "\n" + wrap(command.summary.prefix(1).uppercased() + command.summary.dropFirst() + ".", width: width)
        if !command.examples.isEmpty {
            text += "\n" + style.bold("Examples:") + "\n"
            for example in command.examples.split(separator: "\n") { text += "  \(example)\n" }
        }
        if !command.actions.isEmpty {
            text += "\n" + style.bold("Actions:") + "\n"
            text += columns(command.actions.map { ($0.call, $0.help) }, width: width)
        }
        for paragraph in command.details.split(separator: "\n\n") {
            text += "\n" + wrap(String(paragraph), width: width)
        }
        let connection = command.options.filter { ConnectionOptions.all.contains($0) }
        let specific = command.options.filter { !connection.contains($0) }
        text += "\n" + style.bold("Options:") + "\n" + options(specific, width: width)
        if !connection.isEmpty {
            let names = connection.map(\.name).joined(separator: ", ")
            text += "\n" + wrap("'\(tool) --help' describes the connection options: \(names).", width: width)
        }
        // A command's own description of an exit status replaces the general description.
        let own = command.statuses.map { ("\($0.status)", $0.meaning) }
        let general = ExitCode.meanings.prefix(3).map { ($0.status, $0.meaning) }
        let first = general.map { row in own.first { $0.0 == row.0 } ?? row }
        let others = own.filter { row in !general.contains { $0.0 == row.0 } }
        text += "\n" + style.bold("Exit status:") + "\n" + columns(first + others, width: width)
        return text
    }

    /// The list of commands.
    package static func overview(
        _ groups: [(title: String, commands: [CommandSpecification])], tool: String, about: String, style: Style,
        width: Int
    ) -> String {
        var text = about + "\n\n" + style.bold("Usage:") + " \(tool) COMMAND [OPTIONS] [ARGUMENTS]\n\n"
        text += style.bold("Commands:") + "\n"
        let longest = groups.flatMap(\.commands).map(\.name.count).max() ?? 0
        for group in groups {
            let rows = group.commands.filter { !$0.isHidden }.map { (pad($0.name, to: longest), $0.summary) }
            text += "\n" + group.title + "\n" + columns(rows, width: width)
        }
        text += "\n" + style.bold("Exit status:") + "\n"
        text += columns(ExitCode.meanings.map { ($0.status, $0.meaning) }, width: width)
        text += "\n" + style.bold("Connection options:") + "\n" + options(ConnectionOptions.all, width: width)
        text += "\n'\(tool) COMMAND --help' explains a command; '\(tool) --version' prints the version.\n"
        text += "Options may also come before COMMAND. Words after -- are never parsed as options.\n"
        return text
    }
}
