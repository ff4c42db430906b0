import ConclaveIdentity
import ConclaveSystem
import TestLanes
import Testing

@testable import ConclaveTLS

@Suite("Key stores", .aside)
struct KeyStoreTests {
    private func context(_ key: StoreFile, trust: String = "trust.pem", revokes: Bool = false) throws -> TLSContext {
        var settings = TLSSettings()
        (settings.keyStore, settings.trustStore) = (key, StoreFile(stored(trust), password: "secret"))
        settings.requiresCurrentLists = revokes
        return try TLSContext(settings)
    }

    @Test(
        "PEM, PKCS12 and JKS key stores open only with the right password, and complete a TLS handshake", .openSSL,
        arguments: [
            ("leaf.pem", "trust.pem"), ("leaf-old.pem", "trust.pem"), ("leaf.p12", "trust.p12"),
            ("leaf.jks", "trust.jks"),
        ])
    func formats(key: String, trust: String) throws {
        let (folder, path) = (try Folder(), stored(key))
        let both = try context(
            StoreFile(path, password: "x", passwordPath: folder.write("word", "secret\r\n")), trust: trust)
        let pair = try EnginePair(both, both)
        #expect(pair.failures == "" && pair.server.engine.peer?.subject == "CN=leaf")
        #expect(complaint { try context(StoreFile(path, password: "x")) } == "the password does not open \(path)")
        #expect(complaint { try context(StoreFile(path)) } == "\(path) needs a password")
    }

    @Test("An unusable key store or trust store causes an error that gives the reason", .openSSL)
    func unusable() throws {
        let authority = try Authority()
        let (key, other) = (try authority.issue("a"), try authority.issue("b"))
        #expect(
            complaint { try authority.context(key) { $0.certificateFile = other } }
                == "the private key in \(key) does not belong to its certificate")
        #expect(complaint { try authority.context(authority.trust) } == "\(authority.trust) has no private key")
        #expect(complaint { try authority.context(key + "x") }.hasPrefix("\(key)x: No such file"))
        for text in ["", "0123"] {
            #expect(
                complaint { try authority.context(authority.folder.write("x", text)) }.contains(
                    "not PEM, PKCS12 or JKS"))
        }
        #expect(
            complaint { try authority.context(key) { $0.trustStore = nil } } == "ssl.trustStore.location is missing")
        #expect(
            complaint { try authority.context(key) { $0.requiresCurrentLists = true } }.contains("no revocation list"))
    }

    @Test(
        "A PEM key store loads even if it is indented or its blocks are joined without newlines",
        .openSSL, arguments: ["leaf.pem", "leaf-old.pem"])
    func untidy(name: String) throws {
        let text = String(decoding: try StoreFile.read(stored(name)), as: UTF8.self)
        let folder = try Folder()
        for changed in [
            text.replacing("\n-----BEGIN", with: "-----BEGIN"), "  " + text.replacing("\n", with: "\r\n  "),
        ] {
            let both = try context(StoreFile(folder.write("key", changed), password: "secret"))
            #expect(try EnginePair(both, both).failures == "")
        }
    }

    @Test(
        "A key store that is used as a trust store trusts its own certificate but not the rest of its chain", .openSSL,
        arguments: ["p12", "jks"])
    func ownChain(format: String) throws {
        let store = try KeyStore(StoreFile(stored("leaf." + format), password: "secret"), OpenSSL.shared.get())
        #expect(try store.trusted.map { try Certificate(der: $0).subject } == ["CN=leaf"])
    }

    @Test("A certificate's chain contains its issuers and no unrelated certificate from the store", .openSSL)
    func chain() throws {
        let (authority, other) = (try Authority(), try Authority())
        let leaf = try CertifiedKey(file: authority.issue("a")).certificate
        #expect(
            leaf.chain(among: [other.key.certificate, authority.key.certificate]) == [leaf, authority.key.certificate])
    }

    @Test("A cipher suite that OpenSSL lacks is skipped and reported", .openSSL)
    func javasSuites() throws {
        let authority = try Authority()
        let suites = [
            "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "SSL_RSA_WITH_RC4_128_MD5", "TLS_EMPTY_RENEGOTIATION_INFO_SCSV",
        ]
        let server = try authority.server { $0.cipherSuites = suites }
        #expect(try EnginePair(authority.client(), server).server.engine.agreement.hasPrefix("TLSv1.2"))
        #expect(TLSProblem.all(in: server, at: authority.now).map { $0.description.contains("RC4_128_MD5;") } == [true])
    }

    @Test("A private file is read if it is exactly at the size limit, and refused if it is larger")
    func limit() throws {
        let folder = try Folder()
        let path = try folder.write("four", "1234")
        #expect(try PrivateFile.read(path, limitBytes: 4).count == 4)
        #expect(complaint { try PrivateFile.read(path, limitBytes: 3) }.contains("more than 3 bytes"))
    }

    @Test("A revoked certificate is refused whether or not current CRLs are demanded", .openSSL)
    func revocation() throws {
        let (good, revoked) = (
            StoreFile(stored("leaf.pem"), password: "secret"), try context(StoreFile(stored("revoked.pem")))
        )
        #expect(try EnginePair(revoked, context(good)).server.failure.hasSuffix("certificate revoked"))
        #expect(try EnginePair(context(good), context(good, revokes: true)).failures == "")
        #expect(try EnginePair(revoked, context(good, revokes: true)).server.failure.hasSuffix("certificate revoked"))
    }

    @Test("If OpenSSL cannot be loaded, the error names the paths tried and the package to install")
    func missingLibrary() {
        let text = complaint { try OpenSSL.load(["/nowhere/libssl.so"]).get() }
        #expect(text.contains("/nowhere/libssl.so") && text.contains("or set CONCLAVE_LIBSSL"))
        #if os(Linux)
        #expect(text.contains("libssl3"))
        #endif
    }
}
