import ConclaveArguments
import ConclaveClient
import ConclaveCommandKit
import ConclaveServer
import ConclaveSystem
import Recipes
import TestFixtures
import TestLanes
import Testing

@Suite("Options that all commands share", .live)
struct CommonOptionsTests {
    private let commands = Tool.commands.map { $0.specification }

    @Test("An option has the same short form in every command, and no two options of a command share a short form")
    func shortForms() {
        // Released with -n for another meaning: the leases of a semaphore are no length of a list.
        let options = commands.flatMap(\.options).filter { !["--limit", "--read-only"].contains($0.name) }
        for (name, same) in Dictionary(grouping: options, by: \.name) {
            #expect(Set(same.map(\.short)).count == 1, "\(name)")
        }
        for command in commands {
            let shorts = command.options.compactMap(\.short)
            #expect(Set(shorts).count == shorts.count, "\(command.name)")
        }
    }

    @Test("An action that runs a program does not take its own missing argument from the words after --")
    func dashes() {
        for command in commands {
            for action in command.actions where action.runsCommand && action.arguments.upperBound == .max {
                let own = Array(repeating: "/a", count: action.arguments.lowerBound - 1)
                let parser = ArgumentParser(command)
                #expect(throws: UsageError.self) {
                    try parser.parse([action.name] + own.dropLast() + ["--", "/no/such/program", "x"])
                }
                #expect((try? parser.parse([action.name] + own + ["--", "sh", "-h"]))?.command == ["sh", "-h"])
            }
        }
    }

    @Test("Options may precede the command name, even with a value that is itself a command name")
    func leadingOptions() async throws {
        try await withServer { server in
            let tool = ToolFixture()
            #expect(
                await tool.run("-s", server.connectString, "--identity", "lock", "barrier", "close", "/g").status == 0)
            #expect(
                await tool.run("--server=" + server.connectString, "shell", "get", "/g").output == "closed gate: lock\n"
            )
            #expect(await tool.run("--sever", "x", "config", "get", "/g").errors.contains("did you mean --server?"))
            #expect(await tool.run("shell", "-server", "x").errors.contains("did you mean --server?"))
            #expect(await tool.run("ls", "/").errors.contains("did you mean shell ls?"))
            #expect(await tool.run("-s", "x").status == 2)
        }
    }
}
