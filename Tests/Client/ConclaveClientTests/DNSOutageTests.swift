import ConclaveCore
import ConclaveServer
import ConclaveSystem
import ConclaveTransport
import TestFixtures
import TestLanes
import Testing

@testable import ConclaveClient

@Suite("A client during a DNS outage", .live)
struct DNSOutageTests {
    @Test(
        "While DNS is down, a session fails over to a server that it has never used, and logs a warning",
        arguments: [true, false])
    func failover(lookupsHang: Bool) async throws {
        let quorum = try await LocalQuorum.start(servers: 3) { $0.tolerateFreezes() }
        let ports = quorum.connectString.split(separator: ",").compactMap { $0.split(separator: ":").last }
        let servers = ports.enumerated().map { "zk\($0 + 1):\($1)" }
        let (isDown, resolved, recorder) = (OneShot<Void>(), Heard<String>(), ClientRecorder())
        let resolver = FallbackResolver { host, port, finish in
            if isDown.value == nil {
                finish(.success([.loopback(port: port)]))
                resolved.put(host)
            } else if !lookupsHang {
                finish(.failure(.init(host: host, message: "down")))
            }
        }
        let client = try await ZooKeeperClient.connect(
            to: servers.joined(separator: ","), options: .init(sessionTimeout: .seconds(30), instruments: recorder),
            on: SystemRuntime(loop: ClientLoop.shared(), resolver: resolver))
        await resolved.until { Set($0).count == 3 }
        await recorder.until(.connected)
        let first = recorder.events.values.first { $0.kind == .connected }?.server

        isDown.fire(())
        let index = try #require(servers.firstIndex { $0 == first })
        try await quorum.kill(ServerID(rawValue: Int64(index + 1)))
        await recorder.until(.reconnected)
        let events = recorder.events.values
        let second = events.last { $0.kind == .reconnected }?.server
        #expect(second != nil && second != first)
        #expect(events.filter { $0.kind == .lookupFailed && $0.server == second }.map(\.level) == [.warning])
        await client.close()
        await quorum.stop()
    }
}
