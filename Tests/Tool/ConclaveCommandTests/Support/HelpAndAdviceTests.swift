import ConclaveArguments
import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import Foundation
import Recipes
import TestFixtures
import TestLanes
import Testing

/// The tool's examples, and its answers to common mistakes.
@Suite(.live) struct HelpAndAdviceTests {
    @Test("The help of every command shows an example of that command directly below its summary")
    func examples() async {
        for name in Tool.commands.map({ $0.specification.name }) {
            let parts = await ToolFixture().run(name, "--help").output.components(separatedBy: "\n\n")
            #expect(parts[2].hasPrefix("Examples:\n") && parts[2].contains("conclave \(name)"), "\(name)")
        }
    }

    @Test(
        "A common command-line mistake fails with a message that says how to correct it",
        arguments: [
            (["server", "/"], "did you mean --data-dir /?"),
            (["inspect", "/a", "--server", "http://127.0.0.1:1"], "as HOST:PORT, not as a URL"),
            (["lock", "/a", "ls", "-l"], "unknown option -l; write -- before the command to run"),
            (["lock", "/a", "--lock-delay", "2h", "--", "true"], "--lock-delay must be at most 1h"),
            (["inspect", "/a", "--connect-timeout", "1s"], "start a server there, or name another address"),
        ] as [([String], String)])
    func mistake(words: [String], advice: String) async {
        // Nobody listens on port 1 of loopback.
        let result = await ToolFixture(server: "127.0.0.1:1").run(words)
        #expect(result.status != 0 && result.errors.contains(advice), "\(result.errors)")
    }

    @Test("Credentials with an unknown scheme are refused with the expected forms, and the password is not printed")
    func unknownScheme() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            let result = await tool.run("lock", "/a", "--auth", "ann:geheim", "--", "true")
            #expect(result.status == 1 && result.errors.contains("digest:USER:PASSWORD"), "\(result.errors)")
            #expect(!result.errors.contains("geheim"))
        }
    }

    @Test("`inspect` shows a holder that ignores a revocation by its session, and marks it as asked to release")
    func ignoredRevocation() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                try await DistributedLock(client, at: "/l").withLock { _ in
                    #expect(await tool.run("revoke", "/l").status == 0)
                    let shown = await tool.run("inspect", "/l").output
                    #expect(shown.hasPrefix("/l: held by session \(client.sessionID) (asked to release)"), "\(shown)")
                }
            }
        }
    }

    @Test("The help of `elect` does not mention revocation, which elections do not support")
    func electStatuses() async {
        #expect(await !ToolFixture().run("elect", "--help").output.contains("revocation"))
    }
}
