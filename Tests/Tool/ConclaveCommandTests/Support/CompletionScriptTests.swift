import ConclaveArguments
import ConclaveCommandKit
import Foundation
import TestLanes
import Testing

/// The scripts for the Tab key, run by the shells for which they are made.
@Suite("Tab completion scripts for bash, zsh and fish", .aside)
struct CompletionScriptTests {
    /// A shell that is installed, with what makes it say what a script offers for lines that it reads.
    struct Shell: CustomTestStringConvertible {
        let name: String
        let program: URL
        let driver: String

        var testDescription: String { name }

        static let installed: [Shell] = drivers.compactMap { name, driver in
            let folders = ["/bin", "/usr/bin", "/usr/local/bin", "/opt/homebrew/bin"]
            let program = folders.map { URL(filePath: $0).appending(path: name) }
                .first { FileManager.default.isExecutableFile(atPath: $0.path) }
            return program.map { Shell(name: name, program: $0, driver: driver) }
        }

        /// Words are divided by bars. SCRIPT stands for the script and TOOL for the name of the tool.
        private static let drivers = [
            (
                "bash",
                #"""
                SCRIPT
                while IFS= read -r text; do
                    IFS='|' read -r -a COMP_WORDS <<< "$text|"
                    COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
                    _TOOL
                    printf '%s|' "${COMPREPLY[@]}"
                    echo
                done
                """#
            ),
            (
                "zsh",
                #"""
                compdef() { : }
                compset() { PREFIX=${PREFIX#*=} }
                compadd() { offer "${@:2}" }
                # Entries are word:explanation, with a backslash before colons of the word.
                _describe() {
                    local word
                    for word in "${(@P)argv[-1]}"; do
                        word=${word//\\:/$'\1'}
                        offer "${${word%%:*}//$'\1'/:}"
                    done
                }
                _normal() { offer true }
                _files() { offer * }
                _message() { : }
                offer() {
                    local word
                    for word; do
                        if [[ -n $word && $word == "$PREFIX"* ]]; then found+=("$word"); fi
                    done
                }
                SCRIPT
                while IFS= read -r text; do
                    words=("${(@s:|:)text}") found=()
                    CURRENT=$#words PREFIX=$words[-1]
                    _TOOL
                    printf '%s|' "${(@)found}"
                    echo
                done
                """#
            ),
            (
                "fish",
                #"""
                SCRIPT
                while read -l text
                    for line in (complete -C (string replace -a '|' ' ' -- $text))
                        printf '%s|' (string split -f 1 \t -- $line)
                    end
                    echo
                end
                """#
            ),
        ]

        /// What the script offers for each line, in alphabetical order.
        func offers(_ lines: [[String]], tool: String, commands: [CommandSpecification]) async throws -> [[String]] {
            let script = try #require(CompletionScript.text(for: name, tool: tool, commands: commands))
            let text = driver.replacing("TOOL", with: tool).replacing("SCRIPT", with: script)
            let folder = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)")
            try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
            defer { try? FileManager.default.removeItem(at: folder) }
            let (file, input) = (folder.appending(path: "script"), folder.appending(path: "lines"))
            try text.write(to: file, atomically: true, encoding: .utf8)
            try lines.map { ([tool] + $0).joined(separator: "|") + "\n" }.joined()
                .write(to: input, atomically: true, encoding: .utf8)
            let process = Process()
            process.executableURL = program
            process.arguments = [file.path]
            process.environment = ["PATH": "/usr/bin:/bin", "HOME": folder.path]
            process.currentDirectoryURL = folder
            process.standardInput = try FileHandle(forReadingFrom: input)
            return try await process.runForOutput().split(separator: "\n", omittingEmptySubsequences: false)
                .dropLast().map { Set($0.split(separator: "|").map(String.init)).sorted() }
        }
    }

    private let commands = Tool.commands.map { $0.specification }

    @Test(
        "Tab completion offers the commands, actions, options and values that fit the typed words",
        arguments: Shell.installed)
    func offers(_ shell: Shell) async throws {
        let expected: [(line: String, offers: [String])] = [
            ("lo", ["lock", "log"]), ("help com", ["commands", "completion"]), ("queue ta", ["take"]),
            ("queue --form pr", ["priority"]), ("queue take --form de", ["delay"]),
            ("lock /a --t", ["--timeout", "--tls-ca", "--tls-cert", "--tls-key", "--try"]),
            ("members join /g a --b", ["--beat"]), ("members list /g --b", []), ("members --b", ["--beat"]),
            // The value of an option is no action.
            ("counter -s host g", ["get"]), ("counter --server get ", ["add", "compare", "get", "set", "watch"]),
            ("shell getA", ["getAcl", "getAllChildrenNumber"]),
            ("completion f", ["fish"]), ("lock /a --timeout ", []), ("nonsense ", []),
            // The shell runs in the folder that holds its script.
            ("log scr", ["script"]),
        ]
        let lines = expected.map { $0.line.split(separator: " ", omittingEmptySubsequences: false).map(String.init) }
        let found = try await shell.offers(lines, tool: "conclave", commands: commands)
        try #require(found.count == expected.count)
        for (found, expected) in zip(found, expected) { #expect(found == expected.offers, "\(expected.line)") }
    }

    @Test(
        "Tab completion offers program names after -- only for commands that run a program", arguments: Shell.installed)
    func commandsToRun(_ shell: Shell) async throws {
        let lines = [
            ["lock", "/a", "--", "tru"], ["queue", "consume", "/q", "--", "tru"], ["queue", "put", "/q", "--", "tru"],
        ]
        let found = try await shell.offers(lines, tool: "conclave", commands: commands)
        #expect(found.map { $0.contains("true") } == [true, true, false])
    }

    @Test(
        "Tab completion offers words with shell metacharacters literally, without expanding them",
        arguments: Shell.installed)
    func quoting(_ shell: Shell) async throws {
        let words = [
            "$(touch a)", "it's", "`touch b`", "$HOME", "back\\slash", "\"two\"", "*", "a;touch c", "(x)", "co:lon",
        ]
        let odd = OptionSpecification(
            "--odd", value: "WORD", offers: .words(words), help: "it's $(touch d) `touch e` \\ 'x")
        let commands = [
            CommandSpecification("first", summary: "it's $(touch f)", usage: "", options: [odd], offers: .words(words)),
            CommandSpecification("it's", summary: "\\", usage: ""),
        ]
        let found = try await shell.offers(
            [["first", "--odd", ""], ["first", ""], ["it"]], tool: "odd", commands: commands)
        #expect(found == [words.sorted(), words.sorted(), ["it's"]])
    }

    @Test("`completion` prints the script for each supported shell, and lists those shells if given another")
    func tool() async {
        let tool = ToolFixture()
        for shell in CompletionScript.shells {
            let text = CompletionScript.text(for: shell, tool: "conclave", commands: commands)
            #expect(await tool.run("completion", shell) == .init(status: 0, output: text ?? "", errors: ""))
        }
        let other = await tool.run("completion", "tcsh")
        #expect(other.status == 2 && other.errors.contains("bash, zsh, fish"))
    }

    @Test("Every option that is restricted to some actions names only actions that its command has")
    func actions() {
        for command in commands {
            let names = Set(command.actions.map(\.name))
            for option in command.options {
                #expect(names.isSuperset(of: option.actions), "\(command.name) \(option.name)")
            }
        }
    }
}
