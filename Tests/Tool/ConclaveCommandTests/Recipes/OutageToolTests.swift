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

@Suite("Long-running commands during an outage", .live, .runs(.conclave))
struct OutageToolTests {
    /// Chooses a port that the system does not give to another test while the server is stopped.
    private func configuration(in directory: TemporaryDirectory) throws -> ServerConfiguration {
        var configuration = ServerConfiguration.temporary(dataDirectory: directory.path)
        configuration.clientPort = try UnsharedPort.unused()
        return configuration
    }

    @Test("`queue consume` and `config watch` resume after an outage that outlasts their sessions")
    func consumers() async throws {
        let directory = try TemporaryDirectory(prefix: "conclave-test")
        defer { directory.remove() }
        let configuration = try configuration(in: directory)
        let first = try await ZooKeeperServer.start(configuration)
        let tool = ToolFixture(server: first.connectString)
        #expect(await tool.run("queue", "put", "/q", "one").status == 0)
        #expect(await tool.run("config", "set", "/c", "one").status == 0)
        let consumer = ToolFixture(server: first.connectString)
        let watcher = ToolFixture(server: first.connectString)
        let command = ["--session-timeout", "8s", "--", "sh", "-c", "test -n \"$CONCLAVE_ITEM\""]
        async let consumed = consumer.run(["queue", "consume", "/q", "--count", "2"] + command)
        async let watched = watcher.run("config", "watch", "/c", "--count", "2", "--session-timeout", "8s")
        try await until { await tool.run("queue", "size", "/q").output == "0\n" }
        try await until { watcher.output.text.contains("one") }
        await first.stop()
        for waiting in [consumer, watcher] {
            try await until { waiting.errors.text.contains("resuming when a server is reachable") }
        }
        let second = try await ZooKeeperServer.start(configuration)
        #expect(await tool.run("queue", "put", "/q", "two").status == 0)
        #expect(await tool.run("config", "set", "/c", "two").status == 0)
        #expect(await consumed.status == 0)
        #expect(await watched.output == "one\ntwo\n")
        await second.stop()
    }

    @Test("`elect`, `services`, `members`, `commands` and `counter` resume after an outage outlasts their sessions")
    func outage() async throws {
        let directory = try TemporaryDirectory(prefix: "conclave-test")
        defer { directory.remove() }
        let configuration = try configuration(in: directory)
        let first = try await ZooKeeperServer.start(configuration)
        let servers = first.connectString
        let words = [
            ["elect", "/m", "--repeat", "--grace", "0", "--", "sh", "-c", "exec sleep 3600"],
            ["services", "register", "orders", "10.0.0.7:80", "--id", "7", "--timeout", "10m"],
            ["members", "join", "/g", "a", "--timeout", "10m"], ["commands", "follow", "/c", "a", "--oldest"],
            ["counter", "watch", "/n"],
        ]
        let tools = words.map { _ in ToolFixture(server: servers) }
        let running = zip(tools, words).map { tool, words in
            Task { await tool.run([words[0], "--session-timeout", "8s"] + words[1...]) }
        }
        let console = ToolFixture(server: servers)
        #expect(await console.run("commands", "publish", "/c", "one").status == 0)
        #expect(await console.run("counter", "add", "/n", "1").status == 0)
        // `elect` prints nothing when it wins, so the test waits for its node instead.
        let client = try await ZooKeeperClient.connect(to: servers)
        try await client.waitForChildren(1, of: "/m")
        await client.close()
        for tool in tools[1...] { _ = try await tool.lines(1) }
        // A command is printed before it is acknowledged, and one without an acknowledgement is printed again.
        try await console.poll("commands", "clients", "/c") { $0.output.contains("up to 0") }
        await first.stop()
        // `elect` reports only that its term is lost, so the test does not wait for its notice.
        for tool in tools[1...] {
            try await until { tool.errors.text.contains("resuming when a server is reachable") }
        }
        let second = try await ZooKeeperServer.start(configuration)
        #expect(await console.run("commands", "publish", "/c", "two").status == 0)
        for tool in tools[1...] { _ = try await tool.lines(2) }
        for tool in tools[1...] { try await until { tool.errors.text.contains("connected again") } }
        #expect(tools[3].output.text == "one\ntwo\n")
        try await until { await console.run("inspect", "/m").output.contains("held by") }
        for tool in tools { tool.interrupts.deliver(15) }
        for task in running { #expect(await task.value.status == 143) }
        await second.stop()
    }
}
