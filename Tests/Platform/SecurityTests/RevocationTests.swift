import ConclaveCore
import ConclaveIdentity
import TestLanes
import Testing

@testable import ConclaveTLS

@Suite("Revocation lists", .openSSL, .aside)
struct RevocationTests: AuthoritySuite {
    let root: Authority

    init() throws { root = try Authority() }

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

    @Test("A CRL in the trust store revokes clients and servers without ssl.crl")
    func alwaysApplied() throws {
        let (server, alice) = (try root.issue("server", hosts: ["localhost"]), try root.issue("alice"))
        func failures(revoking file: String) throws -> (client: String, server: String) {
            try root.revoke(file)
            let pair = try EnginePair(root.context(alice), root.context(server))
            return (pair.client.failure, pair.server.failure)
        }
        #expect(try failures(revoking: alice).server.contains("certificate revoked"))
        #expect(try failures(revoking: server).client.contains("certificate revoked"))
        let others = try failures(revoking: root.issue("thief"))
        #expect(others.client == "" && others.server == "")
    }

    @Test("Without ssl.crl, a CA needs no current CRL, and an expired CRL causes no warning")
    func noCurrentList() throws {
        let expired = try key("other", .authority, by: nil, days: -2).revocationList(of: [], at: now.adding(days: -3))
        try root.folder.write("ca.pem", root.key.certificatePEM + expired)
        let server = try root.server()
        #expect(try EnginePair(root.client(), server).failures == "")
        #expect(TLSProblem.all(in: server, at: now) == [] && !TLSDeadline.all(in: server).contains { $0.kind == .crl })
    }

    @Test("A trust store with an unreadable CRL is refused, because that CRL may revoke certificates")
    func unreadableList() throws {
        try root.folder.write("ca.pem", root.key.certificatePEM + PEM.text(RevocationList.label, [0x30, 0]))
        #expect(complaint { try root.server() }.contains("a revocation list in it cannot be read"))
    }

    @Test("A new CRL keeps the entries and revocation times of the earlier CRLs")
    func accumulates() throws {
        let (one, two) = (try key("one", .client, by: root.key), try key("two", .client, by: root.key))
        let text = try root.key.revocationList(
            of: [two.certificate], after: [list(root.key, one)], at: now.adding(days: 1))
        let both = try RevocationList(der: #require(PEM(Array(text.utf8))).blocks(RevocationList.label)[0])
        #expect([one, two].map { both.revocationTime(of: $0.certificate) } == [now, now.adding(days: 1)])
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
