import ConclaveCore

/// Parses a command line into options, positional arguments and the command that follows `--`.
///
/// Options are written `--name value`, `--name=value`, `-n value` or `-n=value`; switches take no value.
package struct ArgumentParser: Sendable {
    private let command: CommandSpecification

    package init(_ command: CommandSpecification) { self.command = command }

    /// Parses and validates a command line whose words are encoded as ``ByteText``.
    package func parse(_ words: [String]) throws(UsageError) -> Arguments {
        var arguments = Arguments()
        var rest = words[...]
        var behind: [String]?
        while let word = rest.popFirst() {
            if word == "--" {
                behind = Array(rest)
                break
            }
            guard Self.isOption(word) else {
                arguments.append([word])
                guard command.form == .optionsFirst else { continue }
                arguments.append(rest)
                break
            }
            try takeOption(word, &rest, into: &arguments)
            // A request for help succeeds even if the rest of the line is wrong.
            if arguments.has(.help) { return arguments }
        }
        let action = command.actions.first { $0.name == arguments.positional.first }
        if let behind { try take(behind, for: action, into: &arguments) }
        if command.actions.isEmpty || action == nil && command.form == .runsCommand {
            try check(arguments)
        } else {
            try checkAction(&arguments)
        }
        return arguments
    }

    /// Validates the words that precede the command's name, as in `conclave -s HOST config`.
    ///
    /// - Returns: `false` if any word is not part of an option, or if the last option lacks its value.
    package func takes(leading words: [String]) throws(UsageError) -> Bool {
        var (arguments, rest) = (Arguments(), (words + [command.name])[...])
        while rest.count > 1, let word = rest.popFirst() {
            guard Self.isOption(word) else { return false }
            try takeOption(word, &rest, into: &arguments)
        }
        return rest.count == 1
    }

    package static func isOption(_ word: String) -> Bool { word.hasPrefix("-") && word != "-" && Int(word) == nil }

    /// Stores the words that follow `--`, either as the command to run or as positional arguments.
    private func take(
        _ words: [String], for action: ActionSpecification?, into arguments: inout Arguments
    ) throws(UsageError) {
        let own = arguments.positional.count - 1
        if let action, let needed = action.argumentsBeforeCommand {
            guard own >= needed else { throw UsageError("too few arguments before --; expected: \(action.call)") }
            arguments.append(words)
        } else if action.map({ $0.runsCommand && $0.arguments.contains(own) }) ?? (command.form == .runsCommand) {
            arguments.command = words.map(ByteText.readable)
        } else {
            arguments.append(words)
        }
    }

    private func takeOption(
        _ word: String, _ rest: inout ArraySlice<String>, into arguments: inout Arguments
    ) throws(UsageError) {
        let parts = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        guard let option = command.options.first(where: { $0.name == parts[0] || $0.short == parts[0] }) else {
            let surplus = arguments.positional.count - command.arguments.upperBound
            let namesAction = command.actions.contains { $0.name == arguments.positional.first }
            let belongsToProgram = command.form == .runsCommand && !namesAction && surplus > 0 && !rest.contains("--")
            let advice = belongsToProgram ? "; write -- before the command to run" : hint(for: parts[0])
            throw UsageError("unknown option \(parts[0])" + advice)
        }
        if !option.repeats, arguments.has(option) { throw UsageError("\(option.name) is given twice") }
        guard let valueName = option.value else {
            guard parts.count == 1 else { throw UsageError("\(option.name) takes no value") }
            arguments.append("", to: option)
            return
        }
        if parts.count == 2 {
            arguments.append(parts[1], to: option)
        } else if option.isValueOptional, rest.first.map(Self.isOption) ?? true {
            arguments.append("", to: option)
        } else if let value = rest.popFirst(), value != "--" {
            arguments.append(value, to: option)
        } else {
            throw UsageError("\(option.name) needs a value (\(valueName))")
        }
    }

    private func hint(for name: String) -> String {
        // zkCli.sh writes long names with one dash.
        let long = name.hasPrefix("--") || name.count == 2 ? name : "-" + name
        guard long.hasPrefix("--"),
            let meant = command.options.first(where: { $0.name == long })?.name
                ?? NearestName.suggestion(for: long, among: command.options.map(\.name))
        else { return "" }
        return "; did you mean \(meant)?"
    }

    private func check(_ arguments: Arguments) throws(UsageError) {
        if arguments.command == nil, let first = arguments.positional.first,
            let meant = NearestName.suggestion(for: first, among: command.actions.map(\.name))
        {
            throw UsageError("unknown action \"\(first)\"; did you mean \(meant)?")
        }
        try rejectUnusedOptions(arguments, of: "")
        let count = arguments.positional.count
        if count < command.arguments.lowerBound {
            throw UsageError("too few arguments; expected: \(command.usage)")
        }
        if count > command.arguments.upperBound {
            let surplus = arguments.positional[command.arguments.upperBound]
            if command.form == .runsCommand {
                throw UsageError("unexpected argument \"\(surplus)\"; write -- before the command to run")
            }
            throw UsageError("unexpected argument \"\(surplus)\"; expected: \(command.usage)")
        }
        if command.form == .runsCommand, arguments.command?.first == nil {
            throw UsageError("the command to run is missing; write it after --")
        }
    }

    /// Validates the action's name and its arguments.
    private func checkAction(_ arguments: inout Arguments) throws(UsageError) {
        let names = command.actions.map(\.name)
        guard let name = arguments.positional.first else {
            throw UsageError("too few arguments; expected one of: \(names.joined(separator: ", "))")
        }
        guard let action = command.actions.first(where: { $0.name == name }) else {
            let hint = NearestName.suggestion(for: name, among: names).map { "did you mean \($0)?" }
            throw UsageError(
                "unknown action \"\(name)\"; " + (hint ?? "expected one of: \(names.joined(separator: ", "))"))
        }
        let given = arguments.positional.dropFirst()
        if given.count < action.arguments.lowerBound {
            if given.count == action.argumentsBeforeCommand {
                throw UsageError("the command to run is missing; write it after --")
            }
            throw UsageError("too few arguments; expected: \(action.call)")
        }
        if given.count > action.arguments.upperBound {
            let surplus = given[given.startIndex + action.arguments.upperBound]
            throw UsageError("unexpected argument \"\(surplus)\"; expected: \(action.call)")
        }
        if let own = action.argumentsBeforeCommand { arguments.command = Array(given.dropFirst(own)) }
        if arguments.command == [], action.runsCommand {
            throw UsageError("the command to run is missing; write it after --")
        }
        try rejectUnusedOptions(arguments, of: name)
    }

    private func rejectUnusedOptions(_ arguments: Arguments, of name: String) throws(UsageError) {
        guard command.rejectsUnusedOptions else { return }
        for option in command.options where arguments.has(option) && !option.belongs(to: name) {
            throw UsageError("\(option.name) is for \(option.actions.joined(separator: " and "))")
        }
    }
}
