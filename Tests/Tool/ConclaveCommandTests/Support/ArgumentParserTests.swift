import ConclaveArguments
import ConclaveCommandKit
import ConclaveCore
import Testing

@Suite("Command line arguments")
struct ArgumentParserTests {
    private let timeout = OptionSpecification("--timeout", short: "-t", value: "DURATION", help: "how long to wait")
    private let json = OptionSpecification("--json", help: "for scripts")
    private let auth = OptionSpecification("--auth", value: "AUTH", repeats: true, help: "who you are")

    private func command(_ form: CommandSpecification.Form, _ arguments: ClosedRange<Int> = 1...1)
        -> CommandSpecification
    {
        CommandSpecification(
            "test", summary: "tests", usage: "PATH", form: form, options: [timeout, json, auth], arguments: arguments)
    }

    private func message(_ form: CommandSpecification.Form, _ words: [String]) -> String? {
        do {
            _ = try ArgumentParser(command(form)).parse(words)
            return nil
        } catch {
            return error.message
        }
    }

    @Test("An option with an optional value takes the next word, unless there is none or it is another option")
    func optionalValue() throws {
        let planted = OptionSpecification("--planted", value: "NAME", isValueOptional: true, help: "")
        let parser = ArgumentParser(CommandSpecification("simulate", summary: "", usage: "", options: [planted]))
        #expect(try parser.parse(["--planted", "bug"]).text(planted) == "bug")
        #expect(try parser.parse(["--planted"]).text(planted) == "")
        #expect(try parser.parse(["--planted", "--help"]).has(.help))
        #expect(try parser.parse([]).text(planted) == nil)
    }

    @Test("The parser accepts options in any position, with the value after a space or an equals sign")
    func options() throws {
        for words in [
            ["--timeout", "5s", "/a", "--json"], ["/a", "-t=5s", "--json"], ["--json", "-t", "5s", "--", "/a"],
        ] {
            let parsed = try ArgumentParser(command(.mixed)).parse(words)
            #expect(parsed.positional == ["/a"] && parsed.has(json))
            #expect(try parsed.duration(timeout) == .seconds(5))
        }
        let repeated = try ArgumentParser(command(.mixed)).parse(["--auth", "a", "/a", "--auth=b=c"])
        #expect(repeated.texts(auth) == ["a", "b=c"])
    }

    @Test("A negative number, a lone dash and any word after -- are parsed as positional arguments")
    func dashes() throws {
        #expect(try ArgumentParser(command(.mixed)).parse(["-1"]).positional == ["-1"])
        #expect(try ArgumentParser(command(.mixed)).parse(["-"]).positional == ["-"])
        #expect(try ArgumentParser(command(.mixed)).parse(["--", "--json"]).positional == ["--json"])
    }

    @Test("For a command whose options come first, all words from the first argument on are positional")
    func optionsFirst() throws {
        let parsed = try ArgumentParser(command(.optionsFirst, 0...9)).parse(["--json", "get", "-s", "--timeout"])
        #expect(parsed.has(json) && parsed.positional == ["get", "-s", "--timeout"])
    }

    @Test("The words after -- are the command to run, and a missing command or a missing -- is an error")
    func runsCommand() throws {
        let parsed = try ArgumentParser(command(.runsCommand)).parse(["/a", "--json", "--", "ls", "--json", "--"])
        #expect(parsed.positional == ["/a"] && parsed.command == ["ls", "--json", "--"])
        #expect(message(.runsCommand, ["/a"])?.contains("after --") == true)
        #expect(message(.runsCommand, ["/a", "--"])?.contains("after --") == true)
        #expect(message(.runsCommand, ["/a", "ls"])?.contains("write -- before") == true)
    }

    @Test("An unknown, repeated or incomplete option, or a wrong number of arguments, gets a specific error message")
    func mistakes() {
        #expect(message(.mixed, ["/a", "--timout", "5"]) == "unknown option --timout; did you mean --timeout?")
        #expect(message(.mixed, ["/a", "-x"]) == "unknown option -x")
        #expect(message(.mixed, ["/a", "--timeout"]) == "--timeout needs a value (DURATION)")
        #expect(message(.mixed, ["/a", "--json=yes"]) == "--json takes no value")
        #expect(message(.mixed, ["/a", "--json", "--json"]) == "--json is given twice")
        #expect(message(.mixed, []) == "too few arguments; expected: PATH")
        #expect(message(.mixed, ["/a", "/b"]) == "unexpected argument \"/b\"; expected: PATH")
    }

    @Test("--help is accepted despite wrong arguments, and the help shows the usage, options and exit statuses")
    func help() throws {
        #expect(try ArgumentParser(command(.mixed)).parse(["--help"]).has(.help))
        #expect(try ArgumentParser(command(.mixed)).parse(["a", "b", "-h", "--nonsense"]).has(.help))
        let text = HelpText.command(command(.mixed), tool: "conclave", style: .plain, width: 60)
        #expect(text.contains("Usage: conclave test PATH"))
        #expect(text.contains("-t, --timeout DURATION  how long to wait"))
        #expect(text.contains("2  invalid command line"))
    }

    @Test("The help lists each exit status once, and a command's own description replaces the default one")
    func statuses() {
        let command = CommandSpecification(
            "test", summary: "tests", usage: "", statuses: [(ExitCode.failed, "it is damaged"), (7, "seven")])
        let text = HelpText.command(command, tool: "conclave", style: .plain, width: 60)
        #expect(
            text.hasSuffix(
                "Exit status:\n  0  success\n  1  it is damaged\n  2  invalid command line\n  7  seven\n"))
    }

    /// A command with actions: one takes a path, the other one a path and a command to run.
    private func acting(rejectsUnusedOptions: Bool) -> CommandSpecification {
        CommandSpecification(
            "test", summary: "tests",
            actions: [
                .init("take", "PATH", arguments: 1...1, help: "takes"),
                .init("run", "PATH -- COMMAND …", arguments: 2...Int.max, runsCommand: true, help: "runs"),
            ],
            options: [json, OptionSpecification("--wait", for: ["take": "waits"])],
            rejectsUnusedOptions: rejectsUnusedOptions)
    }

    @Test("The parser checks the arguments and options of each action, and suggests a match for a mistyped action")
    func actions() throws {
        func message(_ words: [String], rejectsUnusedOptions: Bool = true) -> String? {
            do {
                _ = try ArgumentParser(acting(rejectsUnusedOptions: rejectsUnusedOptions)).parse(words)
                return nil
            } catch {
                return error.message
            }
        }
        #expect(message(["take", "/a", "--wait", "--json"]) == nil)
        #expect(message(["run", "/a", "--json", "--", "ls", "--wait"]) == nil)
        #expect(message([]) == "too few arguments; expected one of: take, run")
        #expect(message(["taek", "/a"]) == "unknown action \"taek\"; did you mean take?")
        #expect(message(["pour", "/a"]) == "unknown action \"pour\"; expected one of: take, run")
        #expect(message(["take"]) == "too few arguments; expected: take PATH")
        #expect(message(["take", "/a", "/b"]) == "unexpected argument \"/b\"; expected: take PATH")
        #expect(message(["run"]) == "too few arguments; expected: run PATH -- COMMAND …")
        #expect(message(["run", "/a"]) == "the command to run is missing; write it after --")
        #expect(message(["run", "/a", "ls", "--wait"]) == "--wait is for take")
        #expect(message(["run", "/a", "ls", "--wait"], rejectsUnusedOptions: false) == nil)
    }

    @Test("An option value that is not a duration, or is an integer out of range, is a usage error")
    func values() throws {
        let parsed = try ArgumentParser(command(.mixed)).parse(["/a", "--timeout", "soon", "--auth", "12"])
        #expect(throws: UsageError.self) { try parsed.duration(timeout) }
        #expect(try parsed.integer(auth, in: 1...12) == 12)
        #expect(throws: UsageError("--auth must be a whole number from 1 to 11, not \"12\"")) {
            try parsed.integer(auth, in: 1...11)
        }
    }

    @Test(
        "A duration is parsed with one unit, with several units, or as seconds if it has no unit",
        arguments: [
            ("500ms", Duration.milliseconds(500)), ("5s", .seconds(5)), ("5", .seconds(5)),
            ("1.5s", .milliseconds(1500)),
            ("2m", .seconds(120)), ("1h", .seconds(3600)), ("1d", .seconds(86_400)), ("0", .zero),
            ("1m30s", .seconds(90)), ("1d2h3m4s5ms", .milliseconds(93_784_005)), ("1.5h30s", .seconds(5430)),
        ])
    func durations(text: String, expected: Duration) { #expect(WrittenDuration.parse(text) == expected) }

    @Test(
        "A malformed, negative or overflowing duration is refused",
        arguments: [
            "", "s", "-1", "1w", "1e3", "nan", "1 s", "99999999999999999999", ".", "1..2", "30s1m", "1m1m", "1m30", "m",
            "1m s",
        ])
    func noDurations(text: String) { #expect(WrittenDuration.parse(text) == nil) }
}
