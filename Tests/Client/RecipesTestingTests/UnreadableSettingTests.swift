import ConclaveClient
import ConclaveCore
import Recipes
import RecipesTesting
import TestLanes
import Testing

@Suite("Live settings whose node is unreadable for a while", .live)
struct UnreadableSettingTests {
    private static let unreadable = [ACL([.admin, .write], for: .anyone)]

    /// Lets time pass, for at most ten minutes, until a condition holds.
    private func advance(_ servers: TestEnsemble, _ client: ZooKeeperClient, until isDone: () -> Bool) async throws {
        for _ in 0..<600 where !isDone() {
            try await servers.advance(by: .seconds(1))
            _ = try await client.exists("/")
        }
        // The setting's background task may not have reacted to the last jumps of the clock yet.
        try await until { isDone() }
    }

    @Test("A live setting catches up with a change for which the server sent no notification")
    func missedChange() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let client = try await servers.connect(options: .patient)
            let setting = LiveConfiguration(client, at: "/motd", default: "default")
            try await setting.shared.publish("first")
            try await advance(servers, client) { setting.value == "first" }
            _ = try await client.setACL(of: "/motd", to: Self.unreadable)
            try await client.setData(at: "/motd", to: Array("second".utf8))
            try await advance(servers, client) { setting.status != .current }
            #expect(setting.value == "first")
            _ = try await client.setACL(of: "/motd", to: .open)
            try await advance(servers, client) { setting.value == "second" && setting.status == .current }
            await setting.close()
        }
    }

    @Test("A live setting that starts without read permission throws from ready, and recovers once it is granted")
    func refusedAtFirst() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let client = try await servers.connect(options: .patient)
            try await SharedConfiguration<String>(client, at: "/motd").publish("first")
            _ = try await client.setACL(of: "/motd", to: Self.unreadable)
            let setting = LiveConfiguration(client, at: "/motd", default: "default")
            let error = await #expect(throws: ZooKeeperError.self) { try await setting.ready() }
            #expect(error?.code == .noAuth)
            _ = try await client.setACL(of: "/motd", to: .open)
            try await advance(servers, client) { setting.status == .current }
            try await setting.ready()
            #expect(setting.value == "first")
            await setting.close()
        }
    }
}
