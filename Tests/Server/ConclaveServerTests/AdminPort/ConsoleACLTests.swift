import ConclaveClient
import ConclaveCore
import ConclaveServer
import TestFixtures
import TestLanes
import Testing

@Suite(.live) struct ConsoleACLTests {
    @Test("The console refuses a password in place of its hash, and does not repeat the password")
    func password() async throws {
        try await WatchedServer.run { admin in
            try await withZooKeeperClient(connectedTo: admin.server.connectString) { client in
                try await client.create("/a", [])
                let target = "/console/acl?path=/a&version=0&entries=digest:"
                let refused = try admin.ask(target + "shop:long-password:cdrwa", as: WatchedServer.anna, body: [])
                #expect(refused.status == 400 && refused.body.contains("USER:HASH"))
                #expect(!refused.body.contains("long-password"))
                let hashed = target + "bob:fyVmFCwVbTJYrznoSu1koqYEYF0%3D:cdrwa"
                #expect(try admin.ask(hashed, as: WatchedServer.anna, body: []).status == 200)
            }
        }
    }
}
