import ConclaveClient
import ConclaveCore
import TestFixtures
import TestLanes
import Testing

@testable import Recipes

@Suite("Boards, channels and partitioners beside other nodes", .onServer, .live)
struct SharedPathTests {
    @Test("A progress board's sums include pruned workers, even when many finish at once")
    func sums() async throws {
        try await Live.run { live in
            let board = ProgressBoard(try await live.connect(), at: live.path, keepingFinished: 2)
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 0..<12 {
                    group.addTask { try await board.withWorker("w\(number)", total: 10) { $0.advance(by: 9) } }
                }
                try await group.waitForAll()
            }
            let followed = try #require(try await board.summaries.first { _ in true })
            for summary in [try await board.summary(), followed] {
                #expect(summary.done == 108 && summary.total == 120)
                #expect(summary.workers.count == 2 && summary.invalid == 0)
            }
            #expect(try await board.clear(keeping: 1) == 1)
            #expect(try await board.summary().done == 9)
        }
    }

    @Test("A progress board neither deletes nor replaces a configuration below its path")
    func valueBelowBoard() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let value = SharedConfiguration<String>(client, at: live.path + "/rate")
            try await value.publish("100")
            let board = ProgressBoard(client, at: live.path, keepingFinished: 1)
            for name in ["a", "b"] { try await board.withWorker(name) { _ in } }
            await #expect(throws: ZooKeeperError(.nodeExists, path: live.path + "/rate")) {
                try await board.start("rate")
            }
            #expect(try await board.clear() == 1)
            #expect(try await value.current()?.value == "100")
        }
    }

    @Test("A command channel and worker slots leave a child in their container node, so that it is not removed")
    func containers() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await client.ensurePath(live.path)
            let paths = ["/channel", "/slots"].map { live.path + $0 }
            for path in paths { try await client.create(path, [], mode: .container) }
            let channel = CommandChannel(client, at: paths[0])
            try await channel.withdraw(try await channel.publish("a"))
            try await WorkerSlots(client, at: paths[1], count: 1).withSlot { _ in }
            for path in paths {
                await #expect(throws: ZooKeeperError(.notEmpty, path: path)) { try await client.delete(path) }
            }
        }
    }

    @Test(
        "Groups, boards, channels, partitioners and services refuse a name that is not a valid node name",
        arguments: ["eu/7", "", ".", "..", "a\u{0}"])
    func names(_ name: String) async throws {
        try await Live.run { live in
            let (client, path) = (try await live.connect(), live.path)
            let services = Services<[String: String]>(client, at: path)
            let calls: [() async throws -> Void] = [
                { _ = try await Group(client, at: path).join(as: name) },
                { _ = try await ProgressBoard(client, at: path).start(name) },
                { try await CommandChannel(client, at: path).run(as: name) { _ in CommandOutcome() } },
                { try await CommandChannel(client, at: path).forget(name) },
                { try await Partitioner(client, at: path, member: name, shares: ["a"]).run { _ in } },
                { try await Partitioner(client, at: path, member: "a", shares: [name]).run { _ in } },
                { _ = try await Partitioner(client, at: path, member: "a", shares: ["a"]).holders(of: name) },
                { _ = try await services.register(ServiceInstance(service: name, address: "a")) },
                { _ = try await services.instances(of: name) },
            ]
            for (number, call) in calls.enumerated() {
                let error = await #expect(throws: ZooKeeperError.self) { try await call() }
                #expect(error?.code == .badArguments, "call \(number)")
            }
            #expect(try await client.exists(path) == nil)
        }
    }

    @Test("Withdrawing a command whose node cannot be deleted throws notEmpty instead of retrying forever")
    func stuckCommand() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let channel = CommandChannel(client, at: live.path)
            let number = try await channel.publish("a")
            let name = try #require(try await channel.commands().first).text
            try await client.ensurePath(live.path + "/commands/\(name)/client/below")
            let error = await #expect(throws: ZooKeeperError.self) { try await channel.withdraw(number) }
            #expect(error?.code == .notEmpty)
        }
    }
}
