import ConclaveCore
import ConclaveIdentity
import TestLanes
import Testing

@testable import ConclaveTLS

@Suite("Revocation lists and certificate reloads", .openSSL, .aside)
struct RevocationTests {
    let root: Authority
    var now: CalendarTime { root.now }

    init() throws { root = try Authority() }

    private func key(_ name: String, _ use: CertificateDraft.Use, by signer: CertifiedKey?, days: Int = 50) throws
        -> CertifiedKey
    {
        try CertifiedKey(
            .init(name: name, use: use, validity: now.adding(days: -9)...now.adding(days: days)), signedBy: signer)
    }

    private func list(_ signer: CertifiedKey, _ revoked: CertifiedKey...) throws -> RevocationList {
        let text = try signer.revocationList(of: revoked.map(\.certificate), at: now)
        return try RevocationList(der: #require(PEM(Array(text.utf8))).blocks(RevocationList.label)[0])
    }

    @Test("Each certificate below the trust anchor needs a current CRL, and is refused if any CRL names it")
    func paths() throws {
        let issuing = try key("issuing", .authority, by: root.key)
        let (leaf, namesake) = (try key("leaf", .client, by: issuing), try key("issuing", .authority, by: root.key))
        func reason(_ lists: [RevocationList], anchor: Int, days: Int = 0) -> CertificateRefusal.Reason? {
            let path = CertificatePath([leaf, issuing, root.key].map(\.certificate), anchorIndex: anchor)
            return Revocations(lists) { _, _ in true }.objection(to: path, at: now.adding(days: days))?.reason
        }
        #expect(try reason([list(issuing)], anchor: 1) == nil)
        #expect(try reason([list(issuing)], anchor: 2) == .noList)
        #expect(try reason([list(issuing), list(root.key)], anchor: 2) == nil)
        #expect(try reason([list(namesake, leaf)], anchor: 1) == .noList)
        #expect(try reason([list(issuing, leaf), list(issuing)], anchor: 1) == .revoked)
        #expect(try reason([list(issuing), list(root.key, issuing)], anchor: 1) == .revoked)
        #expect(try reason([list(issuing)], anchor: 1, days: 51) == .listExpired(issuing.certificate.end))
    }

    @Test("A CRL is valid only from its start time, and only if its CA may sign CRLs")
    func currentLists() throws {
        let (leaf, empty) = (try key("leaf", .client, by: root.key), try list(root.key))
        func reason(_ authority: Certificate, at time: CalendarTime) -> CertificateRefusal.Reason? {
            let path = CertificatePath([leaf.certificate, authority], anchorIndex: 1)
            return Revocations([empty]) { _, _ in true }.objection(to: path, at: time)?.reason
        }
        #expect(reason(root.key.certificate, at: empty.start) == nil)
        #expect(reason(root.key.certificate, at: empty.start.adding(seconds: -1)) == .listNotYetValid(empty.start))
        // These are the encoded key usages keyCertSign with cRLSign, and keyCertSign alone.
        let (both, one): ([UInt8], [UInt8]) = ([4, 4, 3, 2, 1, 6], [4, 4, 3, 2, 2, 4])
        let restricted = try Certificate(der: root.key.certificate.der.replacing(both, with: one))
        #expect(reason(restricted, at: now) == .listNotAllowed)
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

    @Test("A new CRL keeps the entries and revocation times of the earlier CRLs")
    func accumulates() throws {
        let (one, two) = (try key("one", .client, by: root.key), try key("two", .client, by: root.key))
        let text = try root.key.revocationList(
            of: [two.certificate], after: [list(root.key, one)], at: now.adding(days: 1))
        let both = try RevocationList(der: #require(PEM(Array(text.utf8))).blocks(RevocationList.label)[0])
        #expect([one, two].map { both.revocationTime(of: $0.certificate) } == [now, now.adding(days: 1)])
    }

    private func peer(_ change: (inout TLSSettings) -> Void = { _ in }) throws -> TLSSource {
        try root.revoke()
        let context = try root.context(root.issue("own", hosts: ["zk1"])) {
            ($0.uses, $0.hostsExpectedByPeers, $0.checksRevocation) = ([.server, .client], ["zk1"], true)
            change(&$0)
        }
        return try TLSSource(context.settings)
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
        let (source, other) = (try peer { $0.checksRevocation = false }, try Authority("other"))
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

    @Test("A CRL that revokes the server's own certificate is loaded, with a warning")
    func ownRevoked() throws {
        let source = try peer()
        try root.revoke(root.folder.path + "/own.pem")
        let change = source.refresh()
        #expect(change.isReloaded && change.remarks.map { $0.contains("revoked") } == [true])
    }

    @Test("Cipher suites that do not fit the key, and an expired CRL, are reported as TLS problems")
    func flaws() throws {
        let context = try peer { $0.cipherSuites = ["TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"] }.context
        #expect(TLSProblem.all(in: context, at: now).map(\.kind) == [.noHandshake])
        #expect(
            TLSProblem.all(in: context, at: now.adding(days: 100)).map(\.kind).contains(.noList(issuer: "cn=root")))
        #expect(TLSDeadline.all(in: context).map(\.end) == [30, 99, 99].map(now.adding(days:)))
    }
}
