import ConclaveClient
import ConclaveCore
import ConclaveIdentity
import TestFixtures
import TestLanes
import Testing

@testable import ConclaveServer
@testable import ConclaveTLS

@Suite("Certificate reloads", .openSSL, .aside)
struct CertificateReloadTests: AuthoritySuite {
    let root: Authority

    init() throws { root = try Authority() }

    @Test(
        "Changed TLS files reload once, broken files keep the old context, and expiry is warned of once a day",
        .openSSL)
    func reload() throws {
        let authority = try Authority()
        let (source, now) = (try TLSSource(authority.client().settings), authority.now)
        #expect(source.refresh() == .none)
        try authority.folder.write("alice.pem", "half")
        #expect(source.refresh().problem != nil && source.refresh() == .none)
        #expect(source.context.certificate?.end == now.adding(days: 30))
        try authority.issue("alice", days: 0...20)
        #expect(source.refresh() == .reloaded)
        var watch = CertificateWatch(.init(name: "client", source: source, reloads: false))
        let levels = [5, 6, 6, 7, 21, 70].map { watch.warnings(at: now.adding(days: $0)).map(\.level) }
        #expect(levels == [[], [.warning], [], [.warning], [.error], [.error, .warning]])
    }

    @Test("A CRL that is not yet valid refuses clients after a restart, but a reload keeps the current CRL")
    func earlyList() throws {
        let source = try peer { $0.hostsExpectedByPeers = nil }
        let alice = try root.issue("alice")
        let early = try root.key.revocationList(of: [], at: now.adding(days: 5))
        try root.folder.write("ca.pem", root.key.certificatePEM + early)
        #expect(source.refresh().remarks.joined().contains("is not valid before"))
        #expect(try EnginePair(root.context(alice), source.context, host: "zk1").failures == "")
        let restarted = try TLSContext(source.context.settings)
        #expect(try EnginePair(root.context(alice), restarted, host: "zk1").server.failure.contains("not valid before"))
    }

    @Test(
        "A reload keeps a working certificate in place of an unusable one, and still applies a new CRL",
        arguments: ["expired on", "not valid before", "expect zk1", "not for use as a server", "not signed by a CA"])
    func worseKey(text: String) throws {
        let source = try peer()
        let before = source.context.certificate
        #expect(TLSProblem.all(in: source.context, at: now) == [])
        switch text {
        case "expired on": try root.issue("own", hosts: ["zk1"], days: -9 ... -2)
        case "not valid before": try root.issue("own", hosts: ["zk1"], days: 2...9)
        case "expect zk1": try root.issue("own", hosts: ["zk2"])
        case "not for use as a server": try root.issue("own")
        default: try root.folder.write("own.pem", key("own", .server([.name("zk1")]), by: nil).pem())
        }
        try root.revoke(root.issue("thief"))
        let change = source.refresh()
        #expect(change.problem?.description.contains(text) == true, "\(change)")
        #expect(source.context.certificate == before && source.context.trust.revocations?.firstToEnd?.count == 1)
        #expect(source.refresh() == .none)
        #expect(source.refresh(at: now.adding(days: 3)) != .none || text != "not valid before")
    }

    @Test("A trust store without the server's own CA is reloaded only once a matching certificate is installed")
    func newAuthority() throws {
        let (source, other) = (try peer { $0.requiresCurrentLists = false }, try Authority("other"))
        try root.folder.write("ca.pem", other.key.certificatePEM)
        #expect(source.refresh().problem != nil && source.context.trust.certificates == [root.key.certificate])
        try root.folder.write("own.pem", key("own", .server([.name("zk1")]), by: other.key).pem())
        #expect(source.refresh() == .reloaded && source.context.trust.certificates == [other.key.certificate])
    }

    @Test("A CRL needs its CA's signature, and a reload keeps the current CRL if the new one is missing or forged")
    func signatures() throws {
        let source = try peer { $0.hostsExpectedByPeers = nil }
        let (alice, forger) = (try root.issue("alice"), try Authority())
        let victim = try CertifiedKey(file: alice).certificate
        let forged = try RevocationList.der(of: root.key.certificate, revoking: [victim], after: [], at: now) { _ in [1]
        }
        let (good, bad) = (try root.folder.read("ca.pem"), PEM.text(RevocationList.label, forged))
        for lists in [bad, try forger.key.revocationList(of: [], at: now)] {
            try root.folder.write("ca.pem", root.key.certificatePEM + lists)
            #expect(source.refresh().remarks.joined().contains("no CRL with the signature of CN=root"))
            #expect(try EnginePair(root.context(alice), source.context, host: "zk1").failures == "")
            #expect(
                try EnginePair(root.context(alice), TLSContext(source.context.settings), host: "zk1").server.failure
                    .contains("no CRL"))
        }
        try root.folder.write("ca.pem", good + bad)
        #expect(source.refresh() == .reloaded)
        #expect(try EnginePair(root.context(alice), source.context, host: "zk1").failures == "")
    }

    @Test("A reload succeeds despite an unrelated CA's expired CRL, and can replace an expired certificate")
    func noWorse() throws {
        let (source, stranger) = (try peer(), try key("stranger", .authority, by: nil, days: -2))
        try root.revoke(root.issue("thief"))
        try root.folder.write(
            "ca.pem", root.folder.read("ca.pem") + stranger.revocationList(of: [], at: now.adding(days: -3)))
        #expect(source.refresh().isReloaded)
        func selfSign(days: Int) throws {
            try root.folder.write("own.pem", key("own", .server([.name("zk1")]), by: nil, days: days).pem())
        }
        try selfSign(days: -1)
        let expired = try TLSSource(source.context.settings)
        try selfSign(days: 9)
        #expect(expired.refresh().isReloaded)
    }

    @Test("A renewed certificate is refused without its issuing CA, and causes a warning if it drops a host name")
    func losses() throws {
        let issuing = try key("issuing", .authority, by: root.key)
        func renew(_ host: String, chain: String) throws -> String {
            try root.folder.write("own.pem", key("own", .server([.name(host)]), by: issuing).pem() + chain)
        }
        let source = try TLSSource(
            root.context(renew("zk1", chain: issuing.certificatePEM)) { $0.uses = [.server] }.settings)
        _ = try renew("zk1", chain: "")
        #expect(source.refresh().problem?.description.hasSuffix("without the certificate of its CA CN=issuing") == true)
        _ = try renew("zk2", chain: issuing.certificatePEM)
        #expect(source.refresh().remarks.map { $0.hasSuffix("is no longer for zk1") } == [true])
    }
}

@Suite("Certificate reloads of running servers and clients", .openSSL, .live)
struct RunningCertificateReloadTests {
    @Test("Client and server reload renewed certificates without a restart, and existing connections stay open")
    func renewal() async throws {
        let authority = try Authority()
        let lines = try ["secureClientPort=0", "conclave.certReloadIntervalMs=20"] + authority.lines()
        try await authority.folder.serve(lines) { server, heard in
            let tls = try authority.tls("alice")
            try authority.issue("alice", days: -9 ... -2)
            let (client, failures) = try retryingClient(server.connectString, tls)
            await failures.until(saying: "refused our certificate")
            try authority.issue("alice")
            _ = try await client.session.create("/before")

            try authority.issue("127.0.0.1", hosts: ["elsewhere"], days: -1...3)
            await heard.until { Set($0.map(\.kind)).isSuperset(of: [.certificateReloaded, .certificateEnding]) }
            let (late, told) = try retryingClient(server.connectString, tls)
            await told.until(saying: "it names elsewhere")
            _ = try await client.session.create("/after")
            for client in [client, late] { await client.close() }
        }
    }
}
