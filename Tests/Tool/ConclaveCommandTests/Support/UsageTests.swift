import ConclaveArguments
import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Foundation
import Recipes
import TestFixtures
import TestLanes
import Testing
import ToolFixtures

@Suite("Usage errors and help", .live, .runs(.conclave))
struct UsageTests {
    @Test(
        "`schedule` and `agree` report invalid arguments or an unrunnable command at once, without a server",
        arguments: [
            ("schedule|0|3|a|b|c|/j|--|true", 2, "in quotes"),
            ("schedule|0 25 * * *|/j|--|true", 2, "hour"), ("schedule|/j|@daily|--|true", 2, "before PATH"),
            ("schedule|@daily|/j|--missed|all|--|true", 2, "catch-up"), ("schedule|@daily|/j|--|./none", 127, "./none"),
            ("schedule|@daily|/j|--|/dev/null", 126, "not executable"), ("agree|propose|/a|1|x", 2, "--to"),
        ])
    func scheduleAndAgreeMistakes(_ line: String, _ status: Int, _ reason: String) async {
        let result = await ToolFixture().run(line.split(separator: "|").map(String.init))
        #expect(result.status == status && result.errors.contains(reason))
    }

    @Test("`queue` and `barrier` refuse invalid arguments with status 2 and a specific message")
    func queueAndBarrierMistakes() async {
        let tool = ToolFixture()
        for (words, message) in [
            (["queue", "putt", "/a"], "did you mean put?"), (["queue", "take", "/a", "b"], "expected: take PATH"),
            (["queue", "consume", "/a"], "the command to run is missing"),
            (["queue", "put", "/a", "x", "--priority", "1", "--delay", "1s"], "use --priority or --delay, not both"),
            (["queue", "take", "/a", "--form", "lifo"], "must be fifo, priority or delay"),
            (["queue", "put", "/a", "x", "--layout", "none"], "must be zookeeper, curator or kazoo"),
            (["barrier", "mete", "/a"], "did you mean meet?"), (["barrier", "await", "/a"], "await needs --count"),
            (["barrier", "open", "/a", "b"], "expected: open PATH"),
            (["barrier", "together", "/a", "--count", "2"], "the command to run is missing"),
            (["barrier", "pass", "/a", "--breaks"], "--breaks is for meet and together"),
            (["barrier", "close", "/"], "PATH must begin with /"),
            (["queue", "put", "a", "b"], "PATH must begin with /"),
        ] {
            let result = await tool.run(words)
            #expect(result.status == 2 && result.errors.contains(message), "\(words): \(result.errors)")
        }
    }

    @Test(
        "`members`, `progress` and `commands` refuse invalid arguments with status 2 before they connect",
        arguments: [
            (["members", "lsit", "/g"], "did you mean list?"),
            (["members", "join", "/g"], "too few arguments; expected: join PATH NAME"),
            (["members", "list", "/g", "--beat", "1s"], "--beat is for join"),
            (["progress", "report", "/p"], "expected: report PATH WORKER"),
            (["commands", "wait", "/c", "x"], "NUMBER must be the number of a command"),
            (["commands", "status", "/c", "--wait"], "--wait is for publish"),
        ])
    func groupMistakes(_ words: [String], _ text: String) async {
        let result = await ToolFixture(server: "127.0.0.1:1").run(words)
        #expect(result.status == 2 && result.errors.contains(text), "\(result)")
    }

    @Test("The tool prints its version and every command's help, and suggests a match for a mistyped command or option")
    func usage() async {
        let tool = ToolFixture()
        #expect(await tool.run("--version") == .init(status: 0, output: "conclave \(Tool.version)\n", errors: ""))
        let help = await tool.run("--help")
        #expect(help.status == 0 && help.output.contains("inspect") && help.errors.isEmpty)
        for command in Tool.commands {
            let name = command.specification.name
            let text = await tool.run(name, "--help")
            #expect(text.status == 0 && text.output.hasPrefix("Usage: conclave \(name)"))
            #expect(await tool.run("help", name) == text)
            let connects = command.specification.options.contains(ConnectionOptions.server)
            #expect(text.output.contains("describes the connection options") == connects)
            #expect(help.output.contains("--server HOSTS") && !text.output.contains("--server HOSTS"))
        }
        let nothing = await tool.run([])
        #expect(nothing.status == 2 && nothing.output.isEmpty && nothing.errors.contains("Commands:"))
        let unknown = await tool.run("lokc")
        #expect(unknown.status == 2 && unknown.errors.hasPrefix("conclave: unknown command lokc; did you mean lock?\n"))
        let mistake = await tool.run("lock", "/a", "--tri", "--", "true")
        #expect(
            mistake.status == 2
                && mistake.errors.hasPrefix("conclave lock: unknown option --tri; did you mean --try?\n"))
    }

    @Test("The tool exits with status 3 if no server is reachable")
    func unreachable() async {
        // Nobody listens on port 1 of loopback.
        let tool = ToolFixture(server: "127.0.0.1:1")
        let result = await tool.run("inspect", "/a", "--connect-timeout", "50ms")
        #expect(result.status == 3 && result.errors.hasPrefix("conclave inspect: ") && result.output.isEmpty)
    }

    @Test("A credential without a scheme is refused, and is not printed in the error")
    func credential() async {
        let result = await ToolFixture().run("inspect", "/a", "--auth", "geheim")
        #expect(result.status == 2 && !result.errors.contains("geheim"))
    }
}
