import ConclaveClient
import ConclaveCore
import ConclaveServer
import RecipeLayouts
import Recipes
import TestFixtures
import TestLanes
import Testing

/// The interop check `earlier-histories` mixes the tools of real releases in the same way.
@Suite("The history of a value under mixed writers", .live)
struct HistoryRuleTests {
    private static let users = ["operator", "service", "reader", "anna"]

    @Test(
        "Each recorded change can be undone, keeps the limit, and shows its entries to no further client",
        arguments: UInt64(1)...effort(3, full: 30))
    func mixedWriters(seed: UInt64) async throws {
        try await WatchedServer.run { admin in
            var random = SeededRandom(seed: seed)
            var clients: [ZooKeeperClient] = []
            for logins in Self.users.map({ [Credential.digest(user: $0, password: "secret")] }) + [[]] {
                let options = ZooKeeperClient.Options(sessionTimeout: .seconds(30), credentials: logins)
                clients.append(try await ZooKeeperClient.connect(to: admin.server.connectString, options: options))
            }
            var identities: [Identity] = []
            for client in clients.prefix(Self.users.count) {
                let node = try await client.create("/who-", [], mode: .persistentSequential, acl: .creatorOnly)
                identities.append(try await client.acl(of: node.path).acl[0].identity)
            }
            // The service may not administer the value, so the servers hide the others' password hashes from it.
            let writers = [
                ACL(.all, for: identities[0]), ACL([.read, .write], for: identities[1]), ACL(.all, for: identities[3]),
            ]
            let lists = [writers, writers + [ACL(.read, for: identities[2])], writers + [ACL(.read, for: .anyone)]]
            func readers(of path: String) async -> Set<Int> {
                var readers: Set<Int> = []
                for (index, client) in clients.enumerated() where (try? await client.data(at: path)) != nil {
                    readers.insert(index)
                }
                return readers
            }
            func entry(_ version: Int32) -> String { "/c/history/" + VersionName(version).text }

            let owner = clients[0]
            try await owner.create("/c", [0], acl: lists[0])
            var limit = 0
            for step in UInt8(1)...40 {
                if Int.random(in: 0..<4, using: &random) == 0 {
                    try await owner.setACL(of: "/c", to: lists[Int.random(in: lists.indices, using: &random)])
                }
                let (old, writer) = (try await owner.data(at: "/c"), limit == 0 ? 0 : Int(random.next() % 2))
                var client = clients[writer]
                switch random.next() % 4 {
                case 0:
                    try await SharedConfiguration<[UInt8]>(client, at: "/c").publish([step])
                    continue
                case 1 where limit > 0:
                    let target = "/console/set?path=/c&version=\(old.stat.version)"
                    #expect(try admin.ask(target, as: WatchedServer.anna, body: [step]).status == 200)
                    client = owner
                default:
                    limit = Int.random(in: 2...6, using: &random)
                    try await SharedConfiguration<[UInt8]>(client, at: "/c", options: .init(historyLimit: limit))
                        .publish([step])
                }
                #expect(try await client.data(at: entry(old.stat.version)).bytes == old.bytes, "step \(step)")
                #expect(try await owner.children(of: "/c/history").names.count <= limit, "step \(step)")
                let allowed = await readers(of: "/c")
                #expect(await readers(of: entry(old.stat.version + 1)).isSubset(of: allowed), "step \(step)")
                if try await client.exists(entry(old.stat.version))?.czxid ?? .zero > old.stat.mzxid {
                    #expect(await readers(of: entry(old.stat.version)).isSubset(of: allowed), "step \(step)")
                }
            }
            for client in clients { await client.close() }
        }
    }

    @Test("A writer without the admin permission takes no entry away, and its own entries hide no others")
    func narrowWriter() async throws {
        try await WatchedServer.run { admin in
            func connect(_ user: String) async throws -> (ZooKeeperClient, SharedConfiguration<[UInt8]>) {
                let options = ZooKeeperClient.Options(
                    sessionTimeout: .seconds(30), credentials: [.digest(user: user, password: "secret")])
                let client = try await ZooKeeperClient.connect(to: admin.server.connectString, options: options)
                return (client, SharedConfiguration(client, at: "/c", options: .init(historyLimit: 9)))
            }
            let ((owner, owners), (service, services)) = (try await connect("operator"), try await connect("service"))
            try await owners.publish([0])
            try await service.create("/who", [], acl: .creatorOnly)
            let (first, second) = (try await owner.acl(of: "/c").acl, try await service.acl(of: "/who").acl[0].identity)
            try await owner.setACL(of: "/c", to: first + [ACL([.read, .write], for: second)])
            try await owner.setACL(of: "/c/history", to: first + [ACL(.all, for: second)])
            try await services.publish([1])
            #expect(try await owners.history().map(\.value) == [[0]])
            try await owners.rollBack(to: 0)
            #expect(try await owners.history().map(\.value) == [[0], [1], [0]])
            for client in [owner, service] { await client.close() }
        }
    }

    @Test(
        "No entry is restored while a former writer of the value can still replace it",
        arguments: ["/c/history", "/c/history/0000000000"])
    func formerWriter(forgotten: String) async throws {
        try await WatchedServer.run { admin in
            func connect(_ user: String) async throws -> (ZooKeeperClient, Identity) {
                let options = ZooKeeperClient.Options(
                    sessionTimeout: .seconds(30), credentials: [.digest(user: user, password: "secret")])
                let client = try await ZooKeeperClient.connect(to: admin.server.connectString, options: options)
                try await client.create("/" + user, [], acl: .creatorOnly)
                return (client, try await client.acl(of: "/" + user).acl[0].identity)
            }
            let ((owner, first), (service, second)) = (try await connect("anna"), try await connect("service"))
            let (former, third) = try await connect("former")
            let kept = [ACL(.all, for: first), ACL([.read, .write], for: second)]
            func setting(_ client: ZooKeeperClient) -> SharedConfiguration<[UInt8]> {
                SharedConfiguration(client, at: "/c", options: .init(historyLimit: 9))
            }
            func consoleStatus() throws -> Int {
                try admin.ask("/console/rollback?path=/c&version=1&to=0", as: WatchedServer.anna, body: []).status
            }
            try await owner.create("/c", [0], acl: kept + [ACL([.read, .write], for: third)])
            try await setting(owner).publish([1])
            for path in ["/c", "/c/history", "/c/history/0000000000"] where path != forgotten {
                try await owner.setACL(of: path, to: kept)
            }
            if forgotten == "/c/history" {
                try await former.delete("/c/history/0000000000")
                try await former.create("/c/history/0000000000", [66], acl: kept)
            } else {
                try await former.setData(at: forgotten, to: [66])
            }
            for client in [owner, service] {
                let error = await #expect(throws: ZooKeeperError.self) { try await setting(client).rollBack(to: 0) }
                #expect(error?.code == .noAuth && error?.message.hasPrefix("digest:former:x may change") == true)
            }
            #expect(try consoleStatus() == 409)
            #expect(try await owner.data(at: "/c").bytes == [1])

            try await owner.setData(at: "/c/history/0000000000", to: [0])
            for path in ["/c/history", "/c/history/0000000000"] {
                try await owner.setACL(of: path, to: [ACL(.all, for: first), ACL(.all, for: second)])
            }
            #expect(try consoleStatus() == 200)
            for client in [owner, service] { #expect(try await setting(client).rollBack(to: 0).value == [0]) }
            for client in [owner, service, former] { await client.close() }
        }
    }
}
