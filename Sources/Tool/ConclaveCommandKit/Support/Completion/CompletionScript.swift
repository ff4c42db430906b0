import ConclaveArguments

/// Generates Tab completion scripts from the same command specifications as the help.
///
/// Each script determines three things from the line before the cursor: the command, its action (the first argument),
/// and whether the next word is an option's value or part of the command after `--`.
package enum CompletionScript {
    /// The shells for which there is a script.
    package static let shells = ["bash", "zsh", "fish"]

    /// - Parameter shell: one of ``shells``.
    /// - Returns: the script; `nil` for another shell.
    package static func text(for shell: String, tool: String, commands: [CommandSpecification]) -> String? {
        let commands = commands.filter { !$0.isHidden }
        switch shell {
        case "bash": return BashCompletion(tool: tool, commands: commands).text
        case "zsh": return ZshCompletion(tool: tool, commands: commands).text
        case "fish": return FishCompletion(tool: tool, commands: commands).text
        default: return nil
        }
    }

    /// Joins script fragments with newlines, and indents each line by `blanks` spaces.
    static func indented(_ blanks: Int, _ pieces: [String]) -> String {
        let indentation = String(repeating: " ", count: blanks)
        return pieces.joined(separator: "\n").split(separator: "\n", omittingEmptySubsequences: false)
            .map { $0.isEmpty ? "" : indentation + $0 }.joined(separator: "\n")
    }
}

extension CommandSpecification {
    /// The possible values of the first argument, or an empty list if they are not known.
    var firstWords: [(name: String, help: String)] {
        if !actions.isEmpty { return actions.map { ($0.name, $0.help) } }
        if case .words(let words) = offers { return words.map { ($0, "") } }
        return []
    }

    /// Names of options that are followed by a value, short ones too.
    var valuedOptions: [String] {
        options.filter { $0.value != nil }.flatMap { [$0.name, $0.short].compactMap(\.self) }
    }

    /// The actions that take a command to run after `--`. The list is empty if only the command's main form takes one.
    var actionsThatRun: [String] { actions.filter(\.runsCommand).map(\.name) }
}

/// Quotes text so that a shell reads it as a single word.
enum ShellQuoting {
    /// Quotes for bash and zsh, where only the single quote itself is special inside single quotes.
    static func posix(_ text: String) -> String {
        isPlain(text)
            ? text : "'" + text.split(separator: "'", omittingEmptySubsequences: false).joined(separator: "'\\''") + "'"
    }

    /// Quotes for fish, where single quotes and backslashes must be escaped with a backslash inside single quotes.
    static func fish(_ text: String) -> String {
        guard !isPlain(text) else { return text }
        var quoted = "'"
        for character in text {
            if character == "'" || character == "\\" { quoted += "\\" }
            quoted.append(character)
        }
        return quoted + "'"
    }

    /// Returns whether `text` needs no quoting, because none of its characters is special in any shell.
    private static func isPlain(_ text: String) -> Bool {
        !text.isEmpty
            && text.utf8.allSatisfy { byte in
                switch byte {
                case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                    UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "_"), UInt8(ascii: "."),
                    UInt8(ascii: "/"):
                    true
                default: false
                }
            }
    }
}
