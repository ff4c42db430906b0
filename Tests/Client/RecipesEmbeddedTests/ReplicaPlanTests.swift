import ConclaveConsensus
import ConclaveServer
import Testing

@testable import RecipesEmbedded

@Suite("The arguments of an embedded ensemble")
struct ReplicaPlanTests {
    private static let shops = ["shop-0.shop", "shop-1.shop", "shop-2.shop"]
    private static let local = ["127.0.0.1:7110", "127.0.0.1:7113", "127.0.0.1:7116"]
    private static let secret = "sixteen-letters!"

    private func plan(
        _ members: [String] = Self.shops, secret: String? = Self.secret, on hostName: String = "shop-1",
        options: EmbeddedEnsembleOptions = .init()
    ) throws -> ReplicaPlan {
        let plan = try ReplicaPlan(
            members: members, dataDirectory: "/data #1", secret: secret, options: options, hostName: hostName)
        // A replica with a new data directory throws this error.
        if let error = plan.unlistedError { throw error }
        return plan
    }

    private func expectRefusal(
        naming part: String, sourceLocation: SourceLocation = #_sourceLocation, _ make: () throws -> ReplicaPlan
    ) {
        let error = #expect(throws: ZooKeeperError.self, sourceLocation: sourceLocation) { try make() }
        #expect(error?.code == .badConfiguration, sourceLocation: sourceLocation)
        #expect(error?.message.contains(part) == true, "\(error?.message ?? "")", sourceLocation: sourceLocation)
    }

    @Test("Order, case, whitespace and an explicit default port in the member list do not change the members' ids")
    func order() throws {
        let first = try #require(plan(on: "shop-0").server?.ensemble)
        let second = try #require(
            plan(["shop-2.shop:2181", " Shop-0.shop", "shop-1.shop\r\n"], on: "shop-0").server?.ensemble)
        #expect(first.configuration == second.configuration)
        #expect(first.myID == second.myID)
        #expect(first.configuration.members.map(\.clientPort) == [2181, 2181, 2181])
    }

    @Test(
        "A replica finds its entry in the member list by a short or a fully qualified host name",
        arguments: ["SHOP-1", "shop-1.shop", "shop-1.shop.prod.svc"])
    func hostName(name: String) throws { #expect(try plan(on: name).server?.ensemble?.myID?.rawValue == 2) }

    @Test(
        "A member role matches its host in any accepted spelling and on any port, unless it names a wrong port",
        arguments: [
            ("[fd00::10]:3181", "[fd00::10]"), ("[fd00::10]:3181", "FD00::10"), ("a.shop:3181", "a.shop\n"),
            ("a.shop:3181", " A\r\n"),
        ])
    func spellings(entry: String, name: String) throws {
        let members = [entry, "x.shop:3181", "y.shop:3181"]
        #expect(try plan(members, options: .init(role: .member(name))).server?.ensemble?.myID?.rawValue == 1)
        expectRefusal(naming: "told to be") { try plan(members, options: .init(role: .member("x.shop:4181"))) }
    }

    @Test("A replica is a client if its host name continues the members' numbering or its role is client")
    func clients() throws {
        #expect(try plan(on: "shop-3").server == nil)
        #expect(try plan(on: "shop-10").server == nil)
        #expect(try plan(on: "worker", options: .init(role: .client)).server == nil)
    }

    @Test("A misspelt or ambiguous host name is refused instead of making the replica a client")
    func misspelling() {
        for typo in ["shpo-2.shop", "shop-22.shop", "shop2.shop", "shop-1.shpo"] {
            expectRefusal(naming: "shop-2 matches none") {
                try plan(["shop-0.shop", "shop-1.shop", typo], on: "shop-2")
            }
        }
        expectRefusal(naming: "shpo-3") { try plan(on: "shpo-3") }
        expectRefusal(naming: "shop-11") { try plan(options: .init(role: .member("shop-11"))) }
        expectRefusal(naming: "both") { try plan(["a.east", "a.west", "b"], on: "a") }
    }

    @Test("A single server runs only with the standalone role, which refuses a list of several members")
    func standalone() throws {
        expectRefusal(naming: "is empty") { try plan([]) }
        expectRefusal(naming: "only one") { try plan(["shop-1.shop"]) }
        expectRefusal(naming: "several") { try plan(options: .init(role: .standalone)) }
        let server = try #require(plan([], secret: nil, options: .init(role: .standalone)).server)
        #expect(server.ensemble == nil)
        #expect(server.listeningHosts == ["127.0.0.1"])
    }

    @Test(
        "A malformed, duplicate, wildcard or conflicting entry in the member list is refused",
        arguments: [
            "", "a,b", "a/b", "a;1", "a|b", "a b", "a:0", "a:65534", "0.0.0.0", "localhost", "shop-1", "shop-1:2183",
        ])
    func badEntry(entry: String) { expectRefusal(naming: entry) { try plan(["shop-0", "shop-1", entry]) } }

    @Test("Two to seven members are accepted, and an even number gets a warning")
    func sizes() throws {
        for count in 2...MemberList.limit {
            let notices = try plan((0..<count).map { "shop-\($0)" }).notices
            #expect(notices.contains { $0.level == .warning } == count.isMultiple(of: 2), "\(notices)")
        }
        expectRefusal(naming: "limit") { try plan((0...MemberList.limit).map { "shop-\($0)" }) }
    }

    @Test("A secret of fewer than 16 characters is refused, and trailing whitespace is ignored")
    func shortSecret() throws {
        for short in ["", "fifteen-letters", "fifteen-letters\n"] {
            expectRefusal(naming: "16") { try plan(secret: short) }
            expectRefusal(naming: "16") { try plan(options: .init(alternateSecret: short)) }
        }
        #expect(try plan(secret: Self.secret + "\r\n").client.credentials == plan().client.credentials)
    }

    @Test("Without a secret, any member or setting that would listen beyond loopback is refused")
    func loopbackOnly() throws {
        expectRefusal(naming: "secret") { try plan(secret: nil) }
        expectRefusal(naming: "secret") { try plan(["127.a", "127.b", "127.c"], secret: nil, on: "127.a") }
        var options = EmbeddedEnsembleOptions(role: .member(Self.local[0]))
        #expect(try plan(Self.local, secret: nil, options: options).server != nil)
        let addressKeys = [
            "clientPortAddress", "secureClientPortAddress", "admin.serverAddress", "metricsProvider.httpHost",
        ]
        for settings in addressKeys.map({ [$0: "0.0.0.0"] }) + [["quorumListenOnAllIPs": "true"]] {
            options.serverSettings = settings
            expectRefusal(naming: "secret") { try plan(Self.local, secret: nil, options: options) }
        }
    }

    @Test("Server settings override the embedded defaults, and old files are purged by default")
    func settings() throws {
        let options = EmbeddedEnsembleOptions(serverSettings: ["zookeeper.tickTime": "700", "admin.serverPort": "8080"])
        let server = try #require(plan(options: options).server)
        #expect(server.tickTimeMilliseconds == 700)
        #expect(server.adminPort == 8080)
        #expect(server.dataDirectory == "/data #1")
        #expect(server.purgesAfterSnapshots)
    }

    @Test(
        "A server setting that is unknown or would override the ensemble's arguments is refused",
        arguments: [
            "sslQuorom", "server.4", "dataDir", "zookeeper.sessionRequireClientSASLAuth", "quorum.auth.enableSasl",
        ])
    func refusedKey(key: String) {
        expectRefusal(naming: key) { try plan(options: .init(serverSettings: [key: "false"])) }
    }

    @Test("Client TLS options make the member's client port a TLS port, which requires a key store")
    func tls() throws {
        var options = EmbeddedEnsembleOptions(client: .init(tls: .init(trustFile: "ca.pem")))
        expectRefusal(naming: "ssl.keyStore.location") { try plan(options: options) }
        options.serverSettings = ["ssl.keyStore.location": "server.pem", "ssl.trustStore.location": "ca.pem"]
        let server = try #require(plan(options: options).server)
        #expect(!server.hasPlainPort)
        #expect(server.secureEndpoint?.port == 2181)
    }

    @Test("Printing the options reveals no secret")
    func printing() {
        let options = EmbeddedEnsembleOptions(
            alternateSecret: Self.secret, serverSettings: ["ssl.keyStore.password": Self.secret])
        var text = "\(options) \(String(reflecting: options))"
        dump(options, to: &text)
        #expect(!text.contains(Self.secret))
    }
}
