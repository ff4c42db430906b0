import ConclaveClient
import ConclaveCore
import ConclaveWire
import Foundation
import TestLanes
import Testing
import VirtualTime

/// Whether an answered write extends the hold window at once, for each kind of server. Without ping confirmation and
/// with a timeout of 10 s, the client waits 2 s before it counts a write, which is far longer than these tests take.
@Suite(.virtual) struct HoldWindowTests {
    private static let margin = Duration.milliseconds(500)

    /// Asks for something harmless until so much time has passed that a later window can be told from an earlier one.
    private static func pass(_ request: () async throws -> Void) async throws {
        let begin = TestClock.now
        while TestClock.now < begin + .milliseconds(50) { try await request() }
    }

    @Suite struct Live {
        @Test("An answered write extends the hold window at once on a Conclave server, but not yet on Apache's")
        func write() async throws {
            let isOurs = !LiveServer.isForeign
            try await withClient(options: .init(sessionTimeout: .seconds(10))) { client, _ in
                try #require(client.sessionTimeout == .seconds(10))
                let first = TestClock.now + client.sessionTimeout - HoldWindowTests.margin
                try await HoldWindowTests.pass { _ = try await client.exists("/a") }
                try await client.create("/a")
                // This reply arrives after the reply to the client's ping confirmation request.
                _ = try await client.exists("/a")
                if isOurs {
                    // A pause while it is computed makes it earlier.
                    for _ in 0..<100 where client.validUntil <= first { _ = try await client.exists("/a") }
                    #expect(client.validUntil > first)
                } else {
                    #expect(client.validUntil <= first)
                }
            }
        }
    }

    @Test("An answered write does not extend the hold window at once if the server does not confirm pings")
    func unknownServer() async throws {
        let server = try FakeServer()
        let (client, peer) = try await server.client(timeout: 10_000)
        let first = TestClock.now + client.sessionTimeout - Self.margin
        func answer(_ request: @escaping @Sendable () async throws -> Void) async throws {
            async let done: Void = request()
            peer.reply(try await peer.request().xid)
            try await done
        }
        try await Self.pass { try await answer { try await client.delete("/a") } }
        // Once this reply has arrived, the earlier ping confirmation request has been answered too.
        try await answer { try await client.delete("/a") }
        #expect(client.validUntil <= first)
        #expect(client.isHolding)
        peer.cut()
        server.stop()
    }
}
