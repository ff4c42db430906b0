import ConclaveCommandKit
import ConclaveCore
import ConclaveTLS
import TestLanes
import Testing

@testable import ConclaveIdentity

@Suite("Distinguished names and certificate parsing", .aside)
struct CertificateNameTests {
    private func attribute(_ type: [UInt8], _ text: String, tag: UInt8 = 0x0C) -> [UInt8] {
        DER.make(0x30, DER.make(6, type.count == 1 ? [0x55, 4] + type : type), DER.make(tag, Array(text.utf8)))
    }

    private func name(_ relatives: [UInt8]...) throws -> String {
        try DistinguishedName.text(of: DER(DER.make(0x30, relatives.flatMap { DER.make(0x31, $0) })[...]))
    }

    @Test("Certificate subjects are formatted as Java formats them, and that format is already canonical")
    func subjects() throws {
        let mail: [UInt8] = [0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 1, 9, 1]
        let user: [UInt8] = [9, 0x92, 0x26, 0x89, 0x93, 0xF2, 0x2C, 0x64, 1, 1]
        let rows: [(String, String)] = try [
            (
                name(attribute([3], "alice"), attribute([11], "Ops, North"), attribute([6], "DE")),
                #"C=DE,OU=Ops\, North,CN=alice"#
            ),
            (name(attribute(mail, "a@example.org", tag: 0x16)), "1.2.840.113549.1.9.1=#160d61406578616d706c652e6f7267"),
            (name(attribute([5], "42", tag: 0x13)), "2.5.4.5=#13023432"),
            (name(attribute([4], "Müller")), "2.5.4.4=#0c074dc3bc6c6c6572"),
            (name(attribute([9], "Main St 1")), "STREET=Main St 1"),
            (name(attribute([3], #"#hash;<x>=y\z"#)), ##"CN=\#hash\;\<x\>\=y\\z"##),
            (name(attribute([10], "Acme, \"Inc\" ")), #"O=Acme\, \"Inc\"\ "#),
            (name(attribute([7], "München")), "L=München"),
            (name(attribute([3], "b") + attribute(user, "c")), "CN=b+UID=c"),
            (name(attribute([3], "admin\0x")), #"CN=admin\00x"#),
        ]
        for (found, wanted) in rows { #expect(found == wanted && DistinguishedName.canonical(wanted) == wanted) }
    }

    @Test("A typed distinguished name is converted to its canonical form, or refused if it is malformed")
    func typed() {
        #expect(DistinguishedName.canonical(#" cn = alice ; o="Ops, North" "#) == #"CN=alice,O=Ops\, North"#)
        #expect(DistinguishedName.canonical(#"2.5.4.7=M\C3\BCnchen"#) == "L=München")
        #expect(DistinguishedName.canonical("emailAddress=a") == "1.2.840.113549.1.9.1=#160161")
        for text in ["", "alice", "CN=a,", "XY=a", "CN=\"a", "CN=a\\", "CN=#1", "CN=\\FF", "2.5.4.4=text"] {
            #expect(DistinguishedName.canonical(text) == nil, "\(text)")
        }
    }

    @Test("Canonicalising a fuzzed distinguished name a second time does not change it")
    func fuzzedNames() {
        for bytes in mutations(of: Array(#"cn=a\, b+UID=\20c ,O="x;y",2.5.4.5=#13023432"#.utf8), count: 2_000) {
            guard let name = DistinguishedName.canonical(String(decoding: bytes, as: UTF8.self)) else { continue }
            #expect(DistinguishedName.canonical(name) == name)
        }
    }

    @Test("A certificate is parsed into its subject, hosts and validity, and a corrupted copy never traps")
    func certificate() throws {
        let der = try #require(PEM(StoreFile.read(stored("leaf.pem")))).blocks("CERTIFICATE")[1]
        let certificate = try Certificate(der: der)
        #expect(certificate.subject == "CN=leaf" && certificate.hosts == ["localhost", "127.0.0.1"])
        #expect(certificate.start.seconds == 1_577_836_800 && "\(certificate.end)" == "2080-01-01 00:00:00 UTC")
        for time in [certificate.start, certificate.end] { #expect(try CalendarTime(DER(time.der[...])) == time) }
        #expect(mutations(of: der, count: 2_000).count { (try? Certificate(der: $0).end.description) == nil } > 400)
    }

    @Test("A JKS key store with any corruption fails to open, even with the right password")
    func fuzzedStores() throws {
        let bytes = try StoreFile.read(stored("leaf.jks"))
        #expect(try JavaKeyStore(bytes, password: "secret").entries.map(\.chain.count) == [2])
        for changed in mutations(of: bytes, count: 40) where changed != bytes {
            #expect(throws: SecurityError.self) { try JavaKeyStore(changed, password: "secret") }
        }
    }

    @Test("A truncated PEM block is an error that names the block")
    func pem() throws {
        let text = Array(PEM.text("CERTIFICATE", Array(0..<100)).utf8)
        #expect(try PEM(text)?.blocks("CERTIFICATE") == [Array(0..<100)])
        #expect(
            complaint { try PEM(text + text.prefix(60))?.blocks("CERTIFICATE") }
                == "its CERTIFICATE number 2 is damaged")
    }

    @Test("A certificate's identity is its subject or the selected alternative name, in the form that ACLs use")
    func identities() throws {
        let certificate = try Certificate(der: StoreFile.read(seeds("der") + "/certificate"))
        #expect(certificate.identity(from: nil) == certificate.subject)
        #expect(certificate.identity(from: .uri) == "URI:spiffe://a.example/b")
        #expect(certificate.identity(from: .email) == "EMAIL:a@b.example")
        #expect(DistinguishedName.canonical("dns:A.Example") == certificate.identity(from: .dns))
        #expect(certificate.allows(.client) && !certificate.allows(.server))
    }

    @Test(
        "ACL text accepts x509 ids that contain colons and commas",
        arguments: ["CN=system:node:w1,O=system:nodes", #"CN=a:r\,b,O=c"#, "URI:spiffe://a/b", "CN=a"])
    func entries(id: String) throws {
        let list = try ACLText.parse("x509:\(id):cdrwa,world:anyone:r,x509:\(id):r")
        #expect(list.map(\.identity.id) == [id, "anyone", id])
    }
}
