import ConclaveClient
import ConclaveCore
import RecipeLayouts
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Command channels at the end of their sequence numbers", .virtual)
struct CommandExhaustionTests {
    private static let last = QueueItemName.lastSequence

    @Test("No command is published or run beyond the channel's last sequence number")
    func commands() async throws {
        try await CountersNearTheEnd.run(["/c": 0, "/c/commands": Self.last]) { connect in
            let client = try await connect()
            let channel = CommandChannel(client, at: "/c")
            #expect(try await channel.publish("last") == Self.last)
            await #expect(throws: ZooKeeperError(.sequenceExhausted, path: "/c/commands")) {
                try await channel.publish("refused")
            }
            // As a refused one is until its publisher has removed it.
            try await client.create("/c/commands/cmd-", [], mode: .persistentSequential)
            #expect(try await channel.statuses().map(\.number) == [Self.last])
            let follower = CommandFollower("a", on: channel)
            try await follower.enrol(startingAt: .oldest)
            let (command, node) = try await follower.next()
            try await follower.acknowledge(command.number, at: node, with: CommandOutcome())
            let running = startTask { try await channel.run(as: "a") { _ in CommandOutcome() } }
            try await until { try await channel.clients().first?.isOnline == true }
            // Many more round trips than it takes to begin a command.
            for _ in 0..<50 { try await client.sync() }
            running.cancel()
            _ = await running.result
            #expect(try await channel.clients().map(\.started) == [Self.last])
        }
    }
}
