import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// The behaviour of the paths that only large fleets take. `CostTableTests` counts what they cost.
@Suite("Recipes with many commands or members", .virtualOnly)
struct LargeFleetTests {
    @Test("A client that is far behind gets every command in order, except a withdrawn one")
    func backlog() async throws {
        try await Live.run { live in
            let channel = CommandChannel(try await live.connect(), at: live.path)
            var numbers: [Int32] = []
            for _ in 0..<30 { numbers.append(try await channel.publish("old")) }
            let (withdrawn, seen) = (numbers.remove(at: 5), Shared([Int32]()))
            let client = startTask {
                try await channel.run(as: "late", startingAt: .oldest) { command in
                    if seen.value.isEmpty { _ = try await channel.withdraw(withdrawn) }
                    seen.change { $0.append(command.number) }
                    return CommandOutcome()
                }
            }
            for _ in 0..<20 { numbers.append(try await channel.publish("new")) }
            try await until { seen.value.count == 49 }
            client.cancel()
            _ = await client.result
            #expect(seen.value == numbers)
        }
    }

    @Test("Of the clients that count a large latch down together, few read all count-downs")
    func latch() async throws {
        try await Live.run { live in
            let relay = try Relay()
            defer { relay.stop() }
            let client = try await live.connect(to: relay.connectString)
            let latch = CountDownLatch(client, at: live.path, count: 200)
            let tasks = (0..<200).map { _ in
                startTask {
                    try await latch.countDown()
                    try await latch.wait()
                }
            }
            for task in tasks { try await task.value }
            #expect(relay.answerBytes < 200 * 2_000)
            await client.close()
        }
    }

    @Test(
        "A waiter opens a large latch whose last client has died before opening it",
        arguments: [0, 200, 10_000])
    func abandonedLatch(timeoutMilliseconds: Int) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let latch = CountDownLatch(client, at: live.path, count: 101)
            try await latch.countDown()
            try await client.transaction((0..<100).map { .create("\(live.path)/\($0)", []) })
            try await latch.wait(timeout: .milliseconds(timeoutMilliseconds))
            #expect(try await client.exists(live.path)?.version == 1)
        }
    }
}
