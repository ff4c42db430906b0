import ConclaveArguments

/// The completion script for fish, which has one conditional `complete` rule for each command, action and option.
struct FishCompletion {
    let tool: String
    let commands: [CommandSpecification]

    var text: String {
        let name = "__\(tool)"
        let others = [("help", "explain a command")]
        var text = """
            # What fish offers for \(tool). Made by '\(tool) completion fish'.

            # Succeeds where options and arguments of a command can stand: 'COMMAND [ARGUMENT...]'. With arguments only if the line
            # has no argument yet, or one of these first. '-' is never one.
            function \(name)_in
                set -l words (commandline -opc)
                set -e words[1]
                test "$words[1]" = "$argv[1]"; or return 1
                contains -- -- $words; and return 1
                set -q argv[2]; or return 0
                set -l action (\(name)_action $words)
                test -z "$action"; and return 0
                contains -- "$action" $argv[2..]
            end

            # Prints the first argument of a command.
            function \(name)_action
                set -l valued
                switch $argv[1]
            \(CompletionScript.indented(8, commands.map { "case \(quote($0.name))\n    set valued \($0.valuedOptions.map(quote).joined(separator: " "))" }))
                end
                set -l skips
                for word in $argv[2..]
                    if test -n "$skips"
                        set skips
                    else if contains -- $word $valued
                        set skips yes
                    else if not string match -qr -- '^-.' $word
                        echo -- $word
                        return
                    end
                end
            end

            # Succeeds behind the -- of a command that runs another one.
            function \(name)_runs
                set -l words (commandline -opc)
                set -e words[1]
                contains -- -- $words; or return 1
                switch "$words[1] "(\(name)_action $words)
            \(CompletionScript.indented(8, runners))
                end
                return 1
            end

            # Offers what the command behind -- offers.
            function \(name)_rest
                set -l words (commandline -opc)
                set -l place (contains -i -- -- $words)
                set -e words[1..$place]
                complete -C (string join ' ' -- (string escape -- $words) (commandline -ct))
            end

            complete -c \(tool) -f
            complete -c \(tool) -n '\(name)_runs' -a '(\(name)_rest)'
            complete -c \(tool) -n __fish_use_subcommand -l version -d 'print the version'
            complete -c \(tool) -n __fish_use_subcommand -l help -d 'list the commands'

            """
        for (word, help) in commands.map({ ($0.name, $0.summary) }) + others {
            text += "complete -c \(tool) -n __fish_use_subcommand -a \(argument(word)) -d \(quote(help))\n"
        }
        let names = commands.map { quote($0.name) }.joined(separator: " ")
        text += "complete -c \(tool) -n '\(name)_in help -' -a \(quote(names))\n"
        for command in commands { text += "\n" + lines(of: command).joined(separator: "\n") + "\n" }
        return text
    }

    private func lines(of command: CommandSpecification) -> [String] {
        func condition(_ words: [String]) -> String {
            quote("__\(tool)_in " + ([command.name] + words).map(quote).joined(separator: " "))
        }
        // No action is named "-", so this condition holds only until the first argument has been typed.
        let isFirst = condition(["-"])
        var lines: [String] = []
        for (word, help) in command.firstWords {
            let text = help.isEmpty ? "" : " -d \(quote(help))"
            lines.append("complete -c \(tool) -n \(isFirst) -a \(argument(word))\(text)")
        }
        switch command.offers {
        case .files: lines.append("complete -c \(tool) -n \(condition([])) -F")
        case .directories: lines.append("complete -c \(tool) -n \(condition([])) -a '(__fish_complete_directories)'")
        case .nothing, .words: break
        }
        for option in command.options {
            let place = command.form == .optionsFirst ? isFirst : condition(option.actions)
            var line = "complete -c \(tool) -n \(place) -l \(quote(String(option.name.dropFirst(2))))"
            if let short = option.short { line += " -s \(quote(String(short.dropFirst())))" }
            if option.value != nil {
                switch option.offers {
                case .nothing: line += " -x"
                case .words(let words): line += " -x -a \(quote(words.map(quote).joined(separator: " ")))"
                case .files: line += " -r -F"
                case .directories: line += " -x -a '(__fish_complete_directories)'"
                }
            }
            lines.append(line + " -d \(quote(option.help))")
        }
        return lines
    }

    private var runners: [String] {
        let patterns = commands.flatMap { command -> [String] in
            if command.form == .runsCommand { return [quote("\(command.name) *")] }
            return command.actionsThatRun.map { quote("\(command.name) \($0)") }
        }
        return patterns.isEmpty ? [] : ["case \(patterns.joined(separator: " "))\n    return 0"]
    }

    private func quote(_ text: String) -> String { ShellQuoting.fish(text) }

    /// Quotes a completion twice, because fish evaluates the text after `-a` again as part of a command line.
    private func argument(_ word: String) -> String { quote(quote(word)) }
}
