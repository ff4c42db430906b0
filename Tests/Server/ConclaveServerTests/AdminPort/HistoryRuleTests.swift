import ConclaveClient
import ConclaveCore
import ConclaveServer
import ConclaveSystem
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
                    try await client.setData(at: "/c", to: [step])
                    continue
                case 2 where limit > 0:
                    try await SharedConfiguration<[UInt8]>(client, at: "/c").publish([step])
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

    @Test(
        "Whoever may write a value and read an entry can restore it, and no entry has a reader that its value had not",
        arguments: UInt64(1)...effort(3, full: 30))
    func changedPasswords(seed: UInt64) async throws {
        try await WatchedServer.run { admin in
            var random = SeededRandom(seed: seed)
            // The first client is the super user. The others have one or two logins, with a present or a former password.
            let logins = [
                ["super:test"], ["anna:0"], ["anna:1"], ["deploy:0"], ["deploy:1"], ["shared:0"],
                ["deploy:0", "shared:0"],
                ["anna:0", "deploy:1"], ["anna:0", "anna:1"],
            ]
            var clients: [ZooKeeperClient] = []
            for secrets in logins {
                let credentials = secrets.map { Credential(scheme: "digest", secret: Array($0.utf8)) }
                let options = ZooKeeperClient.Options(
                    sessionTimeout: .seconds(30), credentials: credentials, instruments: .silent)
                clients.append(try await ZooKeeperClient.connect(to: admin.server.connectString, options: options))
            }
            func drawList() -> [ACL] {
                [("anna", Permissions.all), ("deploy", [.read, .write, .create, .delete])].map { user, permissions in
                    let id = DigestIdentity.make(credential: Array("\(user):\(random.next() % 2)".utf8))
                    return ACL(permissions, for: Identity(scheme: "digest", id: id))
                }
            }
            func readers(of path: String) async -> Set<Int> {
                var readers: Set<Int> = []
                for index in clients.indices where (try? await clients[index].data(at: path)) != nil {
                    readers.insert(index)
                }
                return readers
            }
            func setting(_ index: Int) -> SharedConfiguration<[UInt8]> {
                SharedConfiguration(clients[index], at: "/c", options: .init(historyLimit: 6))
            }
            try await clients[0].create("/c", [0], acl: drawList())
            var (recorded, restored) = (0, 0)
            for step in UInt8(1)...30 {
                if step > 1, random.next() % 4 == 0 {
                    let list = drawList()
                    try await clients[0].setACL(of: "/c", to: list)
                    if random.next() % 2 == 0 { try await clients[0].setACL(of: "/c/history", to: list) }
                }
                // Every client that may read this value may write it too.
                let (allowed, before) = (await readers(of: "/c"), try await clients[0].data(at: "/c").stat.mzxid)
                let writer = try #require(step == 1 ? 0 : allowed.sorted().randomElement(using: &random))
                let old = step % 2 == 0 ? try await setting(0).history().randomElement(using: &random) : nil
                let entry = "/c/history/" + VersionName(old?.version ?? 0).text
                let mayRestore = await readers(of: entry).contains(writer)
                let mayRecord = await readers(of: "/c/history").contains(writer)
                if let old, mayRestore {
                    #expect(try await setting(writer).rollBack(to: old.version).value == old.value, "step \(step)")
                    restored += 1
                } else if step == 1 || mayRecord {
                    try await setting(writer).publish([step])
                }
                for entry in try await setting(0).history() where entry.zxid > before {
                    let found = await readers(of: "/c/history/" + VersionName(entry.version).text)
                    #expect(found.isSubset(of: allowed), "step \(step), written by \(logins[writer])")
                    recorded += 1
                }
            }
            #expect(recorded > 5 && restored > 1)
            for client in clients { await client.close() }
        }
    }

    @Test("The console marks an entry that was written after its creation, and refuses to restore it")
    func alteredEntry() async throws {
        try await WatchedServer.run { admin in
            try await withZooKeeperClient(connectedTo: admin.server.connectString) { client in
                let setting = SharedConfiguration<[UInt8]>(client, at: "/c", options: .init(historyLimit: 9))
                for byte in UInt8(1)...2 { try await setting.publish([byte]) }
                try await client.setData(at: "/c/history/0000000000", to: [9])
                let target = "/console/rollback?path=/c&version=1&to=0"
                #expect(try admin.ask(target, as: WatchedServer.anna, body: []).status == 409)
                #expect(try admin.ask("/console/recipes?path=/c", as: WatchedServer.anna).text.contains("altered"))
                #expect(try await setting.current()?.value == [2])
            }
        }
    }

    @Test("With openNodes=refuse, a value that has been open since before can be published with its history")
    func openValue() async throws {
        let folder = try TemporaryDirectory(prefix: "conclave-history")
        defer { folder.remove() }
        for (byte, rule) in [(UInt8(1), "allow"), (2, "refuse")] {
            let text = "dataDir=\(folder.path)\nclientPort=\(try UnsharedPort.unused())\nadmin.enableServer=false\n"
            let server = try await ZooKeeperServer.start(
                ServerConfiguration.parse(text: text + "conclave.openNodes=\(rule)", file: "zoo.cfg").configuration)
            let client = try await ZooKeeperClient.connect(
                to: server.connectString, options: .init(sessionTimeout: .seconds(30), instruments: .silent))
            let setting = SharedConfiguration<[UInt8]>(client, at: "/c", options: .init(historyLimit: 9), acl: .open)
            let entry = "/c/history/" + VersionName(try await setting.publish([byte]).version).text
            #expect(try await client.acl(of: entry).acl == [ACL(byte == 1 ? .all : .read, for: .anyone)])
            #expect(try await setting.rollBack(to: 0).value == [1])
            await client.close()
            await server.stop()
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
        "An entry that a former writer of the value can still replace is restored, and the console warns of that",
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
            try await until {
                try admin.ask("/console/recipes?path=/c", as: WatchedServer.anna).text.contains(
                    "digest:former may change")
            }
            #expect(try consoleStatus() == 200)
            for client in [owner, service] { #expect(try await setting(client).rollBack(to: 0).value == [0]) }
            for client in [owner, service, former] { await client.close() }
        }
    }
}
