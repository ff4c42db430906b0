import ConclaveClient
import ConclaveConsensus
import ConclaveCore
import ConclaveIdentity
import ConclaveReplica
import ConclaveSystem
import ConclaveTransport
import TestLanes
import Testing

@testable import ConclaveAdmin
@testable import ConclaveServer

@Suite("What a server shows to strangers", .live)
struct StrangerTests {
    private let folder: Folder
    private let stranger = SocketAddress.ipv4(192, 0, 2, 1, port: 1)
    private let member = SocketAddress.ipv4(192, 0, 2, 2, port: 1)

    init() throws { folder = try Folder() }

    private func requiringSASL() throws -> [String] {
        ["conclave.users=" + (try folder.write("users", "bob:secret")), "sessionRequireClientSASLAuth=true"]
    }

    @Test(
        "Sensitive commands are for loopback, members and logged-in callers, unless conclave.wordsFrom says otherwise",
        arguments: [
            ("", [true, true, true, false]), ("conclave.wordsFrom=any", [true, true, true, true]),
            ("conclave.wordsFrom=loopback", [true, false, false, false]),
        ])
    func trust(line: String, expected: [Bool]) throws {
        let settings = try folder.configuration(["clientPort=1", line]).security
        let callers = [(SocketAddress.loopback(port: 1), false), (member, false), (stranger, true), (stranger, false)]
        #expect(callers.map { peer, isIn in settings.trusts(peer, isLoggedIn: isIn) { $0 == member } } == expected)
    }

    @Test("A member's addresses are its literal address, or those from the last lookup of its name")
    func memberAddresses() {
        let found = [member]
        let resolver = FallbackResolver(lookup: { _, _, completion in completion(.success(found)) })
        #expect(resolver.knownAddresses(of: "zk2").isEmpty)
        resolver.refresh(host: "zk2", unlessAskedWithinMilliseconds: 0)
        #expect(resolver.knownAddresses(of: "zk2") == found)
        #expect(resolver.knownAddresses(of: "192.0.2.1") == [stranger.with(port: 0)])
    }

    @Test("The whitelist alone decides about four-letter words, unless a login is enforced or wordsFrom is set")
    func words() throws {
        let cases = [
            [], ["conclave.wordsFrom=loopback"], try requiringSASL(), try requiringSASL() + ["conclave.wordsFrom=any"],
        ]
        let restricted = try cases.map { try folder.configuration(["clientPort=1"] + $0).security.restrictsWords }
        #expect(restricted == [false, true, true, false])
    }

    @Test("Only admin commands that show health and statistics, or that demand the super user, are open to strangers")
    func openCommands() {
        let open = """
            dirs files get_trace_mask hash is_read_only last_snapshot leader monitor observers restore ruok \
            server_stats snapshot watch_summary zabstate
            """
        #expect(
            AdminCommand.allCases.filter { !$0.isSensitive }.map(\.rawValue).sorted().joined(separator: " ") == open)
    }

    @Test("A certificate or a known password is a login at the admin port, but an invented digest identity is not")
    func logins() throws {
        var options = ServerOptions()
        options.access.logins = [Login(user: "bob", password: "secret")]
        let callers = try ["ip", "digest bob:secret", "sasl bob:secret"].map { proof in
            var caller = AdminCaller(address: "192.0.2.1", options)
            try caller.prove(proof, options)
            return caller
        }
        #expect(callers.map(\.isLoggedIn) == [false, false, true])
        #expect(AdminCaller(address: "192.0.2.1", subject: "CN=shop", options).isLoggedIn)
    }

    @Test("An ensemble that demands a login from its clients refuses unlisted servers, unless it is told otherwise")
    func unlistedRule() throws {
        let (sasl, reconfig) = (try requiringSASL(), ["reconfigEnabled=true"])
        let rules = try [[], reconfig, sasl, sasl + reconfig, sasl + ["conclave.refuseUnlisted=false"]].map(rule)
        #expect(rules == [.admitted, .admitted, .refused, .admittedBySingleVoter, .admitted])
    }

    @Test("Client certificates count as a demanded login only if no port admits clients without one", .openSSL)
    func unlistedRuleWithTLS() async throws {
        let authority = try Authority()
        let (secure, quorum) = (try authority.lines() + ["secureClientPort=0"], try authority.lines("ssl.quorum"))
        let cases = [
            secure, secure + ["clientPort=1"], secure + ["ssl.clientAuth=want"],
            secure + quorum + ["sslQuorum=true", "reconfigEnabled=true"],
        ]
        #expect(try cases.map(rule) == [.refused, .admitted, .admitted, .admitted])
        withExtendedLifetime(authority) {}
    }

    private func rule(_ lines: [String]) throws -> PeerAdmission.Unlisted {
        let port = lines.contains("secureClientPort=0") ? [] : ["clientPort=1"]
        var configuration = try folder.configuration(
            ["initLimit=1", "syncLimit=1", "server.1=127.0.0.1:3:4", "server.2=127.0.0.1:5:6"] + port + lines)
        _ = try configuration.identify(as: ServerID(rawValue: 1))
        return try ServerSecurity(configuration).peers.admission.unlisted
    }

    @Test("A single voter admits the servers that it needs to grow, and a larger ensemble only the listed ones")
    func singleVoter() throws {
        var admission = PeerAdmission()
        admission.unlisted = .admittedBySingleVoter
        func admitsNine(_ lines: [Int64: String]) throws -> Bool {
            let members = try lines.map { try EnsembleMember(id: ServerID(rawValue: $0), specification: $1) }
            return admission.objection(to: ServerID(rawValue: 9), among: members, isCertified: nil) == nil
        }
        #expect(try admitsNine([1: "a:1:2", 2: "b:1:2:observer"]))
        #expect(try !admitsNine([1: "a:1:2", 2: "b:1:2"]))
        #expect(try admitsNine([1: "a:1:2", 2: "b:1:2", 9: "c:1:2"]))
    }

    @Test("An ensemble that requires SASL gives a new server no data until a reconfiguration has added it")
    func joining() async throws {
        let (heard, ports) = (Heard<ServerEvent>(), try (0..<9).map { _ in try ReservedPort() })
        for port in ports { port.lend() }
        let list = (0..<3).map {
            "server.\($0 + 1)=127.0.0.1:\(ports[$0].number):\(ports[$0 + 3].number);127.0.0.1:\(ports[$0 + 6].number)"
        }
        let common = try requiringSASL() + ["initLimit=20", "syncLimit=20", "reconfigEnabled=true", "superUser=bob"]
        func start(_ id: Int) async throws -> ZooKeeperServer {
            var configuration = try folder.configuration(common + list.prefix(max(id, 2)))
            configuration.dataDirectory += "\(id)"
            _ = try configuration.identify(as: ServerID(rawValue: Int64(id)))
            configuration.onEvent = { heard.put($0) }
            return try await ZooKeeperServer.start(configuration)
        }
        let members = [try await start(1), try await start(2)]
        for server in members { await server.untilServing() }
        let newcomer = try await start(3)
        await heard.until(saying: "there is no server.3")
        #expect(!newcomer.isServing)
        let options = ZooKeeperClient.Options(credentials: [.sasl(user: "bob", password: "secret")])
        let client = try await ZooKeeperClient.connect(to: members[0].connectString, options: options)
        _ = try await client.reconfigure(joining: list[2])
        await newcomer.untilServing()
        #expect(newcomer.isServing)
        await client.close()
        for server in members + [newcomer] { await server.stop() }
        withExtendedLifetime(ports) {}
    }
}
