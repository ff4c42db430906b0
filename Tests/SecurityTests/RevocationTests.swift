import ConclaveCore
import ConclaveIdentity
import TestLanes
import Testing

@testable import ConclaveTLS

@Suite("Revocation lists, flaws and reloads", .openSSL, .aside)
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

    @Test("Each certificate below the anchor needs a list, and what any list names is refused")
    func paths() throws {
        let issuing = try key("issuing", .authority, by: root.key)
        let (leaf, namesake) = (try key("leaf", .client, by: issuing), try key("issuing", .authority, by: root.key))
        func reason(_ lists: [RevocationList], anchor: Int, days: Int = 0) -> CertificateRefusal.Reason? {
            let path = CertificatePath([leaf, issuing, root.key].map(\.certificate), anchorIndex: anchor)
            return Revocations(lists).objection(to: path, at: now.adding(days: days))?.reason
        }
        #expect(try reason([list(issuing)], anchor: 1) == nil)
        #expect(try reason([list(issuing)], anchor: 2) == .noList)
        #expect(try reason([list(issuing), list(root.key)], anchor: 2) == nil)
        #expect(try reason([list(namesake, leaf)], anchor: 1) == .noList)
        #expect(try reason([list(issuing, leaf), list(issuing)], anchor: 1) == .revoked)
        #expect(try reason([list(issuing), list(root.key, issuing)], anchor: 1) == .revoked)
        #expect(try reason([list(issuing)], anchor: 1, days: 51) == .listExpired(issuing.certificate.end))
    }

    @Test("A list that is made names what earlier ones did")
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
            ($0.uses, $0.peersExpect, $0.checksRevocation) = ([.server, .client], ["zk1"], true)
            change(&$0)
        }
        return try TLSSource(context.settings)
    }

    @Test(
        "A certificate that cannot do the job does not replace one that can, and holds no list back",
        arguments: ["expired on", "not valid before", "expect zk1", "not for use as a server", "not signed by a CA"])
    func worseKey(text: String) throws {
        let source = try peer()
        let before = source.context.certificate
        #expect(TLSFlaw.all(in: source.context, at: now) == [])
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

    @Test("A trust store without the own CA waits for the certificate that goes with it")
    func newAuthority() throws {
        let (source, other) = (try peer { $0.checksRevocation = false }, try Authority("other"))
        try root.folder.write("ca.pem", other.key.certificatePEM)
        #expect(source.refresh().problem != nil && source.context.trust.certificates == [root.key.certificate])
        try root.folder.write("own.pem", key("own", .server([.name("zk1")]), by: other.key).pem())
        #expect(source.refresh() == .reloaded && source.context.trust.certificates == [other.key.certificate])
    }

    @Test("A list that revokes the own certificate counts, and says so")
    func ownRevoked() throws {
        let source = try peer()
        try root.revoke(root.folder.path + "/own.pem")
        let change = source.refresh()
        #expect(change.isReloaded && change.remarks.map { $0.contains("revoked") } == [true])
    }

    @Test("Suites that do not fit the key, and a list that has ended, are flaws")
    func flaws() throws {
        let context = try peer { $0.cipherSuites = ["TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"] }.context
        #expect(TLSFlaw.all(in: context, at: now).map(\.kind) == [.noHandshake])
        #expect(
            TLSFlaw.all(in: context, at: now.adding(days: 100)).map(\.kind).contains(.listExpired(issuer: "CN=root")))
        #expect(TLSDeadline.all(in: context).map(\.end) == [30, 99, 99].map(now.adding(days:)))
    }
}
