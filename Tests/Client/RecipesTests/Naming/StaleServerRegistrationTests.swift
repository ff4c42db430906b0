import ConclaveClient
import ConclaveCore
import ConclaveServer
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("A service registration whose next session starts on a stale server", .live)
struct StaleServerRegistrationTests {
    /// Offers the first of its sessions that is not over.
    private struct SessionSeries: SessionSource {
        let clients: Shared<[ZooKeeperClient]>

        var session: ZooKeeperClient { clients.value.first { !$0.state.isOver } ?? clients.value[0] }
    }

    @Test("A registration does not mistake its own earlier node on a read-only server for that of another client")
    func ownEarlierNode() async throws {
        try await withQuorum(modes: .readOnly) { quorum in
            let leader = try await quorum.untilLeader()
            let stale = try #require(quorum.servers.first { $0 != leader })
            let majority = try quorum.servers.filter { $0 != stale }.map { try quorum.connectString(of: $0) }
            try await LiveServer.$servers.withValue(majority.joined(separator: ",")) {
                try await Live.run { try await loseTwoSessions($0, quorum, stale) }
            }
        }
    }

    private func loseTwoSessions(_ live: Live, _ quorum: LocalQuorum, _ stale: ServerID) async throws {
        let recorder = ClientRecorder()
        var options = ZooKeeperClient.Options(sessionTimeout: .seconds(60), connectTimeout: .seconds(60))
        let (first, second) = (try await live.connect(options: options), try await live.connect(options: options))
        let sessions = SessionSeries(clients: Shared([first, second]))
        let services = Services<String>(sessions, at: live.path)
        let registration = try await services.register(ServiceInstance(service: "a", address: "h"))
        // A read can fail while the client reconnects, and the caller then polls again.
        func isOwner(_ owner: ZooKeeperClient, seenBy client: ZooKeeperClient) async -> Bool {
            (try? await client.exists(registration.path))?.ephemeralOwner == owner.sessionID
        }
        let reader = try await live.connect(to: quorum.connectString(of: stale), options: options)
        try await until { await isOwner(first, seenBy: reader) }
        try await quorum.partition([stale])
        try await quorum.untilReadOnly(stale)
        (options.allowsReadOnly, options.instruments) = (true, recorder)
        let third = try await live.connect(to: quorum.connectString(of: stale), options: options)
        sessions.clients.change { $0.append(third) }

        try await Live.expire(first)
        try await until { await isOwner(second, seenBy: second) }
        try await Live.expire(second)
        try await until {
            !registration.isRegistered || recorder.ended.values.contains { $0.error?.code == .notReadOnly }
        }
        try #require(registration.isRegistered)

        await quorum.heal()
        try await until { await isOwner(third, seenBy: third) }
        await registration.release()
    }
}
