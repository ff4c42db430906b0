import ConclaveArguments

/// The scripts that tell shells what to offer when the user presses Tab, made from the tables of which the help is made.
///
/// Every script finds out the same of the line before the cursor: the command, its action (the first argument), and whether
/// the next word is the value of an option or belongs to the command behind `--`.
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

    /// Pieces of a script, one after the other, each line so many blanks further to the right.
    static func moved(_ blanks: Int, _ pieces: [String]) -> String {
        let indentation = String(repeating: " ", count: blanks)
        return pieces.joined(separator: "\n").split(separator: "\n", omittingEmptySubsequences: false)
            .map { $0.isEmpty ? "" : indentation + $0 }.joined(separator: "\n")
    }
}

extension CommandSpecification {
    /// What the first argument can be, if that is known.
    var firstWords: [(name: String, help: String)] {
        if !actions.isEmpty { return actions.map { ($0.name, $0.help) } }
        if case .words(let words) = offers { return words.map { ($0, "") } }
        return []
    }

    /// Names of options that are followed by a value, short ones too.
    var valuedOptions: [String] {
        options.filter { $0.value != nil }.flatMap { [$0.name, $0.short].compactMap(\.self) }
    }

    /// The actions after which `--` begins a command. Empty if there are none, or if every call ends with a command.
    var actionsThatRun: [String] { actions.filter(\.runsCommand).map(\.name) }
}

/// Text as one word of a shell.
enum ShellQuoting {
    /// For bash and zsh. Between single marks nothing means anything, except the mark itself.
    static func posix(_ text: String) -> String {
        isPlain(text)
            ? text : "'" + text.split(separator: "'", omittingEmptySubsequences: false).joined(separator: "'\\''") + "'"
    }

    /// For fish, where a backslash between single marks protects a mark or a backslash.
    static func fish(_ text: String) -> String {
        guard !isPlain(text) else { return text }
        var quoted = "'"
        for character in text {
            if character == "'" || character == "\\" { quoted += "\\" }
            quoted.append(character)
        }
        return quoted + "'"
    }

    /// Whether no shell sees anything but letters in it.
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
