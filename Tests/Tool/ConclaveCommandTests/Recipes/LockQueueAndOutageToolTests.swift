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

/// What commands for scripts promise when something goes wrong.
@Suite("Lock options, outages and binary values in the tool", .live, .runs(.conclave))
struct LockQueueAndOutageToolTests {
    @Test("`lock --at-least` keeps the lock for the given time after a short command, and then releases it")
    func atLeast() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            let ended = StartMark()
            defer { ended.remove() }
            let start = ContinuousClock.now
            async let running = tool.run(
                "lock", "/l", "--at-least", "1500ms", "--", "sh", "-c", ended.command + "exit 7")
            try await ended.wait()
            let other = ToolFixture(server: server.connectString)
            let refused = await other.run("lock", "/l", "--try", "--quiet", "--busy-status", "75", "--", "true")
            #expect(refused == .init(status: 75, output: "", errors: ""))
            #expect(await running.status == 7)
            #expect(ContinuousClock.now - start >= .milliseconds(1500))
            #expect(await other.run("lock", "/l", "--try", "--", "true").status == 0)
        }
    }

    @Test("SIGTERM while `lock --at-least` waits after its command ends the tool without releasing the lock")
    func keptThroughSignals() async throws {
        try await withServer { server in
            let ended = MemorySink()
            let interrupts = Interrupts { ended.write("\($0)") }
            let errors = MemorySink()
            let context = ToolContext(
                console: Console(output: MemorySink(), errors: errors, errorsAreTerminal: true),
                environment: ToolFixture(server: server.connectString).environment, interrupts: interrupts,
                executable: ToolFixture.executable)
            let running = Task { await Tool(context: context).run(["lock", "/l", "--at-least", "1h", "--", "true"]) }
            try await until { errors.text.contains("keeping /l") }
            interrupts.deliver(15)
            #expect(ended.text == "15")
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            #expect(try await client.children(of: "/l").names.count == 1)
            // The fixture cannot exit the process, so the test ends the wait by deleting the node of the lock.
            for name in try await client.children(of: "/l").names { try await client.delete("/l/" + name) }
            _ = await running.value
            await client.close()
        }
    }

    @Test("A nested command that would deadlock on its parent's lock, lease or election fails with status 4")
    func nested() async throws {
        try await withServer { server in
            let executable = ToolFixture.executable
            let tool = ToolFixture(server: server.connectString)
            for (outer, inner, status) in [
                (["lock", "/l"], ["lock", "/l"], 4), (["lock", "/l", "--shared"], ["lock", "/l", "--shared"], 0),
                (["lock", "/l", "--shared"], ["lock", "/l", "--exclusive"], 4), (["lock", "/l"], ["lock", "/m"], 0),
                (["elect", "/e"], ["elect", "/e"], 4),
                (["semaphore", "/s", "-n", "1"], ["semaphore", "/s", "-n", "1"], 4),
                (["semaphore", "/t", "-n", "2"], ["semaphore", "/t", "-n", "2"], 0),
            ] as [([String], [String], Int32)] {
                let result = await tool.run(outer + ["--", executable] + inner + ["--", "true"])
                #expect(result.status == status, "\(inner) under \(outer)")
            }
            // Deeper, and with something else in between.
            let deep = ["lock", "/l", "--", executable, "lock", "/m", "--", executable, "lock", "/l", "--", "true"]
            #expect(await tool.run(deep).status == 4)
        }
    }

    @Test("`elect`, `services`, `members`, `commands` and `counter` resume after an outage outlasts their sessions")
    func outage() async throws {
        let directory = try TemporaryDirectory(prefix: "conclave-test")
        defer { directory.remove() }
        var configuration = ServerConfiguration(dataDirectory: directory.path)
        configuration.clientPort = 0
        // Short sessions.
        configuration.tickTimeMilliseconds = 100
        let first = try await ZooKeeperServer.start(configuration)
        configuration.clientPort = first.port
        let servers = first.connectString
        let words = [
            ["elect", "/m", "--repeat", "--grace", "0", "--", "sh", "-c", "echo elected; exec sleep 60"],
            ["services", "register", "orders", "10.0.0.7:80", "--id", "7", "--timeout", "10s"],
            ["members", "join", "/g", "a", "--timeout", "10s"], ["commands", "follow", "/c", "a", "--oldest"],
            ["counter", "watch", "/n"],
        ]
        let tools = words.map { _ in ToolFixture(server: servers) }
        let running = zip(tools, words).map { tool, words in
            Task { await tool.run([words[0], "--session-timeout", "1s"] + words[1...]) }
        }
        let console = ToolFixture(server: servers)
        #expect(await console.run("commands", "publish", "/c", "one").status == 0)
        #expect(await console.run("counter", "add", "/n", "1").status == 0)
        // The elected command writes to the output of the test process, so the test waits for its node instead.
        let client = try await ZooKeeperClient.connect(to: servers)
        try await client.waitForChildren(1, of: "/m")
        await client.close()
        for tool in tools[1...] { _ = try await MembersProgressAndCommandsToolTests.lines(tool, 1) }
        await first.stop()
        // `elect` reports only that its term is lost, so the test does not wait for its notice.
        for tool in tools[1...] {
            try await until { tool.errors.text.contains("resuming when a server is reachable") }
        }
        let second = try await ZooKeeperServer.start(configuration)
        #expect(await console.run("commands", "publish", "/c", "two").status == 0)
        for tool in tools[1...] { _ = try await MembersProgressAndCommandsToolTests.lines(tool, 2) }
        for tool in tools[1...] { try await until { tool.errors.text.contains("connected again") } }
        #expect(tools[3].output.text == "one\ntwo\n")
        try await until { await console.run("inspect", "/m").output.contains("held by") }
        for tool in tools { tool.interrupts.deliver(15) }
        for task in running { #expect(await task.value.status == 143) }
        await second.stop()
    }

    @Test("`lock` returns its command's status without waiting for the session timeout when the server is down")
    func releasedInOutage() async throws {
        let server = try await ZooKeeperServer.startTemporary()
        let tool = ToolFixture(server: server.connectString)
        let (started, finish) = (StartMark(), StartMark())
        defer {
            started.remove()
            finish.remove()
        }
        let script = started.command + "while ! test -e '\(finish.path)'; do sleep 0.01; done; exit 7"
        let running = Task { await tool.run("lock", "/l", "--session-timeout", "40s", "--", "sh", "-c", script) }
        try await started.wait()
        await server.stop()
        let start = ContinuousClock.now
        finish.set()
        #expect(await running.value.status == 7)
        // The session would have lasted for forty seconds.
        #expect(ContinuousClock.now - start < .seconds(20))
    }

    @Test("`queue consume` passes empty, binary and large items unchanged to its command's standard input")
    func items() async throws {
        try await withServer { server in
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            let items: [[UInt8]] = [
                Array("small".utf8), [UInt8](repeating: 0x78, count: 100_000), [0x63, 0xE9, 0, 0xFF, 0x0A],
                [UInt8](repeating: 0xFF, count: 900_000), [],
            ]
            let queue = DistributedQueue<[UInt8]>(client, at: "/q")
            for item in items { try await queue.put(item) }
            let tool = ToolFixture(server: server.connectString)
            let folder = try TemporaryDirectory(prefix: "conclave-test")
            defer { folder.remove() }
            let script =
                "cat > '\(folder.path)'/$CONCLAVE_FENCING_TOKEN; echo ${#CONCLAVE_ITEM} >> '\(folder.path)'/lengths"
            let result = await tool.run("queue", "consume", "/q", "--count", "5", "--", "sh", "-c", script)
            #expect(result == .init(status: 0, output: "", errors: ""))
            let lengths = try String(contentsOfFile: folder.path + "/lengths", encoding: .utf8)
            #expect(lengths == "5\n100000\n0\n0\n0\n")
            let names = try FileManager.default.contentsOfDirectory(atPath: folder.path).filter { $0 != "lengths" }
            let found = try names.map { try Data(contentsOf: URL(filePath: folder.path + "/" + $0)) }
            #expect(Set(found) == Set(items.map { Data($0) }))
            await client.close()
        }
    }

    @Test("`config get` and `queue take` print a binary value unchanged, without adding a newline")
    func values() async throws {
        try await withServer { server in
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            let bytes: [UInt8] = [0x63, 0xE9, 0, 0xFF, 0x0A]
            try await client.create("/c", bytes)
            try await DistributedQueue<[UInt8]>(client, at: "/q").put(bytes)
            for words in [["config", "get", "/c"], ["queue", "take", "/q"]] {
                let output = ByteSink()
                let context = ToolContext(
                    console: Console(output: output, errors: MemorySink()),
                    environment: ["CONCLAVE_SERVER": server.connectString])
                #expect(await Tool(context: context).run(words) == 0)
                #expect(output.bytes == bytes, "\(words)")
            }
            await client.close()
        }
    }
}
