import ConclaveClient
import ConclaveCore
import ConclaveServer
import Foundation
import TestFixtures
import TestLanes
import Testing

/// The events that servers report through `onEvent`.
@Suite("Server events", .live)
struct ServerEventTests {
    @Test("Members emit events when they look for a leader, lead, follow, lose their leader and stop")
    func ensemble() async throws {
        let heard = Heard<ServerEvent>()
        let quorum = try await LocalQuorum.start {
            $0.tolerateFreezes()
            $0.onEvent = { heard.put($0) }
        }
        let leader = try #require(quorum.leader)
        var skipped = 0
        func kinds(_ id: ServerID) -> [ServerEvent.Kind] {
            heard.values.dropFirst(skipped).filter { $0.server == id }.map(\.kind).filter { $0 != .other }
        }
        await heard.until { $0.count { $0.kind == .serving } == 3 }
        for id in quorum.servers {
            let role: ServerEvent.Kind = id == leader ? .leading : .following
            #expect(kinds(id).first == .looking)
            #expect(kinds(id).contains(role) && kinds(id).contains(.serving))
        }
        // A pause during the first election can already have cost a server its role.
        skipped = heard.values.count
        try await quorum.kill(leader)
        #expect(!kinds(leader).contains(.stopped), "who is killed says nothing")
        let next = try await quorum.untilLeader(otherThan: leader)
        try await quorum.untilServing()
        let loss = try #require(heard.values.dropFirst(skipped).first { $0.kind == .roleLost && $0.server == next })
        #expect(loss.level == .warning && loss.message.hasPrefix("stopped following the leader: "))
        #expect(loss.description == "server \(next): \(loss.message)")
        let afterLoss = kinds(next).drop { $0 != .roleLost }
        #expect(afterLoss.dropFirst().first == .looking && afterLoss.contains(.leading))
        await quorum.stop()
        for id in quorum.servers where id != leader { #expect(kinds(id).last == .stopped) }
    }

    @Test("A standalone server emits events for snapshots, slow syncs and refused clients")
    func alone() async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "conclave-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let heard = Heard<ServerEvent>()
        var configuration = ServerConfiguration.temporary(dataDirectory: directory)
        configuration.onEvent = { heard.put($0) }
        configuration.snapshotEvery = 10
        configuration.clientPort = try UnsharedPort.unused()
        configuration.maximumConnectionsPerAddress = 1
        // Every sync takes longer.
        configuration.slowSyncMilliseconds = -1
        let server = try await ZooKeeperServer.start(configuration)
        let client = try RawClient.connected(port: server.port)
        _ = try RawClient(port: server.port)
        for index in 0..<20 { try client.create("/n\(index)") }
        await heard.until { $0.contains { $0.kind == .snapshotWritten } && $0.contains { $0.kind == .clientsRefused } }
        await server.stop()
        let events = heard.values
        #expect(events.first { $0.kind != .other }?.kind == .serving)
        #expect(events.allSatisfy { $0.server == nil })
        #expect(events.first { $0.kind == .diskSlow }?.duration != nil)
        #expect(events.first { $0.kind == .snapshotWritten }?.duration != nil)
        #expect(events.first { $0.kind == .clientsRefused }?.level == .warning)
        #expect(events.last?.kind == .stopped)
    }

    @Test("A start in a directory that is in use throws, and sends no event")
    func failedStart() async throws {
        let running = try await ZooKeeperServer.startTemporary()
        let heard = Heard<ServerEvent>()
        var configuration = running.configuration
        configuration.onEvent = { heard.put($0) }
        await #expect(throws: ZooKeeperError.self) { try await ZooKeeperServer.start(configuration) }
        #expect(heard.values.isEmpty)
        await running.stop()
    }
}
