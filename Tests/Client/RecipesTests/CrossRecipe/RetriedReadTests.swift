import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Retries of reads after a lost connection", .virtual)
struct RetriedReadTests {
    @Test("A read and a heartbeat are retried after a lost reply, but a publish throws connectionLoss")
    func repeated() async throws {
        try await Live.run { live in
            let relay = try Relay()
            defer { relay.stop() }
            let client = try await live.connect(to: relay.connectString)
            let value = SharedConfiguration<Int>(client, at: live.path + "/value")
            try await value.publish(1)
            relay.loseNextAnswer()
            #expect(try await value.current()?.value == 1)
            relay.loseNextAnswer()
            #expect(await #expect(throws: ZooKeeperError.self) { try await value.publish(2) }?.code == .connectionLoss)

            let member = try await Group(client, at: live.path + "/group").join(as: "a")
            try await client.sync()
            relay.loseNextAnswer()
            try await member.beat()
            #expect(try await client.data(at: member.path).stat.version >= 1)
        }
    }

    @Test("A retried read that loses every connection throws connectionLoss after connectTimeout")
    func deadline() async throws {
        try await Live.run { live in
            let client = try await live.connect(options: .init(connectTimeout: .seconds(15)))
            var start: ContinuousClock.Instant?
            let error = await #expect(throws: ZooKeeperError.self) {
                try await client.ask { client throws(ZooKeeperError) in
                    start = start ?? TestClock.now
                    try? await client.runtime.sleep(for: .seconds(1))
                    throw ZooKeeperError(.connectionLoss)
                }
            }
            #expect(error?.code == .connectionLoss)
            #expect(try #require(start) + .seconds(15) <= TestClock.now)
        }
    }
}
