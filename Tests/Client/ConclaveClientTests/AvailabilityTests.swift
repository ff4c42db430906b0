import ConclaveClient
import ConclaveCore
import ConclaveServer
import Foundation
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@Suite("How a client reports the availability of its servers", .virtual)
struct AvailabilityTests {
    @Test(
        "`isConnected` becomes true without any call, is false during an outage, and stays false after closing", .live)
    func readiness() async throws {
        let quorum = try await LocalQuorum.start(servers: 1)
        let ensemble = try EnsembleClient(connectingTo: quorum.connectString, options: .init(instruments: .silent))
        #expect(try await comesTrue { ensemble.isConnected })
        try await quorum.kill(1)
        #expect(try await comesTrue { !ensemble.isConnected && !ensemble.session.isConnected })
        try await quorum.restart(1)
        #expect(try await comesTrue { ensemble.isConnected && ensemble.session.isConnected })
        await ensemble.close()
        #expect(!ensemble.isConnected && !ensemble.session.isConnected)
        await quorum.stop()
    }

    @Test("With awaitsFirstQuorum, a client waits beyond its connect timeout for its first session only", .live)
    func firstQuorum() async throws {
        let (quorum, recorder) = (try await LocalQuorum.start(servers: 1), ClientRecorder())
        try await quorum.kill(1)
        var options = ZooKeeperClient.Options(connectTimeout: .milliseconds(20), instruments: recorder)
        options.awaitsFirstQuorum = true
        let ensemble = try EnsembleClient(connectingTo: quorum.connectString, options: options)
        let first = ensemble.session
        async let root = first.exists("/")
        // The backoff before the third attempt alone is longer than the connect timeout.
        await recorder.events.until { $0.count { $0.kind == .attemptFailed } >= 3 || $0.last?.kind == .unreachable }
        try await quorum.restart(1)
        #expect(try await root != nil)

        await first.close()
        try await quorum.kill(1)
        let error = await #expect(throws: ZooKeeperError.self) { try await ensemble.ready() }
        #expect(error?.code == .unreachable)
        await ensemble.close()
        await quorum.stop()
    }

    @Test(
        "A session timeout that the server changes causes one warning with the requested and the granted value",
        arguments: [30_000, 40_000])
    func changedTimeout(granted: Int32) async throws {
        let (server, recorder) = (try FakeServer(), ClientRecorder())
        defer { server.stop() }
        let (client, peer) = try await server.client(timeout: granted) { $0.instruments = recorder }
        peer.cut()
        _ = try await server.session(timeout: granted)
        await recorder.until(.reconnected)
        let changes = recorder.events.values.filter { $0.kind == .timeoutChanged }
        #expect(changes.map(\.reason) == (granted == 30_000 ? [] : ["the client asked for 30000 ms and got 40000 ms"]))
        #expect(changes.allSatisfy { $0.level == .warning } && client.isConnected)
    }

    @Test("isUnavailable is true for an unreachable error and an error that wraps it, and false for other codes")
    func unavailable() {
        let outage = ZooKeeperError(.unreachable)
        #expect(outage.isUnavailable && ZooKeeperError(.deadlineExceeded, underlying: outage).isUnavailable)
        for code in [ZooKeeperError.Code.deadlineExceeded, .noNode, .cancelled, .closed, .authenticationFailed] {
            #expect(!ZooKeeperError(code).isUnavailable)
        }
    }

    @Test("An error's `localizedDescription` gives the message, the path and the code")
    func localized() {
        let error: any Error = ZooKeeperError(.noNode, path: "/missing")
        #expect(error.localizedDescription == "the node does not exist: /missing (NoNode)")
    }
}
