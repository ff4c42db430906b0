import ConclaveArguments
import ConclaveClient
import ConclaveCommandKit
import ConclaveServer
import ConclaveSystem
import Recipes
import TestFixtures
import TestLanes
import Testing
import ToolFixtures

@Suite("conclave inspect", .live, .runs(.conclave))
struct InspectToolTests {
    @Test(
        "`inspect` identifies the recipe at a path from its persistent nodes, in text and in JSON",
        arguments: [
            ("counter get /other", "missing", "does not exist"), ("queue put /p a b", "queue", "2 items"),
            ("queue put /p a; queue take /p", "queue", "0 items"), ("barrier close /p", "value", "closed gate"),
            ("barrier count-down /p -n 3", "latch", "1 of 3"), ("counter add /p 7", "counter", "at 7"),
            ("id /p", "ids", "sequential ids"), ("config set /p x --history 2", "value", "a configuration"),
            ("agree propose /p 1 x --to web -t 1ms", "agreement", "web  nobody serves"),
            ("once /p -- true", "once", "is done"),
            ("commands publish /p x", "commands", "command channel"),
            ("shell create /p; shell create /p/a", "node", "1 child"),
            ("shell create /p; shell create /p/queue", "node", "1 child"),
            ("shell create /p; shell create /p/entries", "node", "1 child"),
            ("shell create /p; shell create /p/slots; shell create /p/a", "node", "2 children"),
            ("shell create /p; shell create /p/ready", "double-barrier", "0 members"),
            ("shell create /p; shell create /p/control; shell create /p/state {", "schedule", "cannot be read"),
        ])
    func kinds(_ script: String, _ kind: String, _ words: String) async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            for line in script.split(separator: "; ") {
                _ = await tool.run(line.split(separator: " ").map(String.init))
            }
            let result = await tool.run("inspect", "/p")
            #expect(result.output.contains(words) && result.status == (kind == "schedule" ? 1 : 0))
            #expect(await tool.run("inspect", "/p", "--json").output.hasSuffix(#""kind":"\#(kind)"}"# + "\n"))
        }
    }

    @Test("`inspect` identifies recipes that running clients use, such as barriers, groups and elections")
    func liveKinds() async throws {
        try await withServer { server in
            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                let tool = ToolFixture(server: server.connectString)
                let calls: [(kind: String, start: @Sendable (String) async throws -> Void)] = [
                    ("barrier", { _ = try await CountBarrier(client, at: $0, count: 2).pass() }),
                    (
                        "double-barrier",
                        { path in
                            let member = try await DoubleBarrier(client, at: path, count: 1).enter()
                            try? await Self.forever()
                            try await member.leave()
                        }
                    ),
                    (
                        "group",
                        { try await Group(client, at: $0).withMembership(as: "a") { _ in try await Self.forever() } }
                    ),
                    (
                        "progress",
                        { try await ProgressBoard(client, at: $0).withWorker("a") { _ in try await Self.forever() } }
                    ),
                    ("election", { _ = try await MasterElection(client, at: $0).campaign().lost() }),
                    (
                        "partitioner",
                        {
                            try await Partitioner(client, at: $0, member: "a", shares: ["s"]).run { _ in
                                try await Self.forever()
                            }
                        }
                    ),
                    ("worker-ids", { _ = try await WorkerSlots(client, at: $0, count: 2).acquire().lost() }),
                    (
                        "configuration-set",
                        { _ = try await ConfigurationSet(client, at: $0).update { try $0.set("a", to: "b") } }
                    ),
                    (
                        "service",
                        { path in
                            let instance = ServiceInstance<[String: String]>(
                                service: String(path.dropFirst()), address: "h")
                            try await Services(client, at: "/").withRegistration(instance) { _ in
                                try await Self.forever()
                            }
                        }
                    ),
                ]
                for (kind, start) in calls {
                    let task = Task { try await start("/" + kind) }
                    defer { task.cancel() }
                    while await !tool.run("inspect", "/" + kind, "--json").output.contains(#""kind":"\#(kind)""#) {
                        try Task.checkCancellation()
                    }
                }
            }
        }
    }

    @Test("`inspect` shows the first in the queue as a waiter during a lock delay")
    func lockDelay() async throws {
        try await withServer { server in
            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                let tool = ToolFixture(server: server.connectString)
                let lock = DistributedLock(client, at: "/p", lockDelay: .seconds(600))
                let grant = try await lock.acquire()
                #expect(await tool.run("inspect", "/p", "--json").output.contains(#""holds":true"#))
                try await client.delete(try #require(try await lock.contenders().first).path)
                try await withZooKeeperClient(connectedTo: server.connectString) { other in
                    let waiter = Task { try await DistributedLock(other, at: "/p").withLock { _ in } }
                    try await tool.poll("inspect", "/p") { $0.output.hasPrefix("/p: in a lock delay, 1 waits\n") }
                    #expect(await tool.run("inspect", "/p", "--json").output.contains(#""holds":false"#))
                    waiter.cancel()
                    _ = await waiter.result
                }
                await grant.release()
            }
        }
    }

    @Test("`inspect` shows the host and process of a leader without an identity, whose JSON keeps the empty identity")
    func leaderWithoutIdentity() async throws {
        try await withServer { server in
            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                let tool = ToolFixture(server: server.connectString)
                try await MasterElection(client, at: "/p").whileLeader { term in
                    let summary = await tool.run("inspect", "/p").output.prefix { $0 != "\n" }
                    #expect(summary.hasSuffix(":\(ProcessEnvironment.processID), nobody waits"))
                    #expect(await tool.run("inspect", "/p", "--json").output.contains(#""identity":"""#))
                    try await term.announce("ann")
                    #expect(await tool.run("inspect", "/p").output.hasPrefix("/p: held by ann, nobody waits\n"))
                }
            }
        }
    }

    @Test("`inspect` names the leader of an election on a terminal, and keeps the words of a lock for scripts")
    func election() async throws {
        try await withServer { server in
            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                let tool = ToolFixture(server: server.connectString)
                try await MasterElection(client, at: "/p", identity: "ann").whileLeader { _ in
                    #expect(await tool.run("inspect", "/p").output.hasPrefix("/p: held by ann, nobody waits\n"))
                    let terminal = Console(
                        output: tool.output, errors: tool.errors, isTerminal: true, errorsAreTerminal: true,
                        colours: false)
                    let context = ToolContext(
                        console: terminal, environment: tool.environment, interrupts: tool.interrupts,
                        executable: ToolFixture.executable)
                    #expect(await Tool(context: context).run(["inspect", "/p"]) == 0)
                    #expect(tool.output.text.hasPrefix("/p: led by ann, nobody waits\n"))
                }
            }
        }
    }

    private static func forever() async throws { try await OneShot<Void>().wait() }
}
