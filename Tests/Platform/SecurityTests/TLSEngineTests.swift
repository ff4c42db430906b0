import ConclaveCore
import ConclaveIdentity
import ConclaveTLS
import TestLanes
import Testing

@Suite("TLS in memory", .openSSL, .aside)
struct TLSEngineTests {
    static let versions: [TLSSettings.Version] = [.tls12, .tls13]
    let authority: Authority

    init() throws { authority = try Authority() }

    @Test(
        "A byte-by-byte TLS handshake identifies both peers, and long messages arrive intact across key updates",
        arguments: versions)
    func conversation(version: TLSSettings.Version) throws {
        var pair = try EnginePair(authority.client { $0.versions = version...version }, authority.server(), pieces: 1)
        #expect(pair.server.engine.peer?.subject == "CN=alice" && pair.client.engine.isPeer(at: "127.0.0.1"))
        #expect(!pair.server.engine.isPeer(at: "alice") && !pair.client.engine.isPeer(at: "127.0.0.2"))
        #expect(pair.client.engine.agreement.hasPrefix(version == .tls12 ? "TLSv1.2 ECDHE" : "TLSv1.3"))
        let long = Array(String(repeating: "0123456789abcdefg", count: 62_000).utf8)
        pair.client.engine.recordsPerKey = 1
        for pieces in [16_405, 999, 1 << 21] {
            try pair.client.send(long)
            try pair.server.send([7])
            pair.settle(pieces: pieces)
        }
        let isWhole =
            pair.server.plaintext.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
            == String(decoding: long + long + long, as: UTF8.self)
        #expect(isWhole && pair.client.plaintext == [7, 7, 7] && pair.failures == "")
    }

    @Test(
        "A TLS session is resumed with the client's identity, but not by a different server context",
        arguments: versions)
    func resumption(version: TLSSettings.Version) throws {
        let (client, server) = (try authority.client { $0.versions = version...version }, try authority.server())
        for (server, isResumed) in [(server, false), (server, true), (try authority.server(), false)] {
            var pair = try EnginePair(client, server)
            #expect(pair.server.engine.isResumed == isResumed && pair.server.engine.peer?.subject == "CN=alice")
            pair.client.engine.end(records: &pair.client.records)
            pair.settle()
            #expect(pair.server.engine.hasEnded)
        }
    }

    @Test("A server certificate for another host is refused, unless host verification is off")
    func hosts() throws {
        let server = try authority.context(authority.issue("zk1", hosts: ["elsewhere.example"]))
        for host in ["zk1", "127.0.0.1"] {
            let failure = try EnginePair(authority.client(), server, host: host).client.failure
            #expect(failure == "the certificate of \(host):2281 is not for \"\(host)\": it names elsewhere.example")
        }
        #expect(try EnginePair(authority.client { $0.verifiesHost = false }, server).failures == "")
        #expect(throws: SecurityError.self) { try EnginePair(authority.client(), server, host: "") }
    }

    @Test(
        "Client and server both refuse a certificate from an untrusted CA, and the errors explain why",
        arguments: versions)
    func strangers(version: TLSSettings.Version) throws {
        let other = try Authority("other")
        let stranger = try authority.context(other.issue("eve", hosts: ["localhost"])) {
            $0.versions = version...version
        }
        let asClient = try EnginePair(stranger, authority.server { $0.clientAuthentication = .want })
        #expect(
            asClient.server.failure
                == "the certificate of the client (CN=eve) is not signed by a CA in \(authority.trust); its issuer is CN=other"
        )
        #expect(asClient.client.failure.hasPrefix("localhost:2281 refused our certificate: "))
        let asServer = try EnginePair(authority.client { $0.verifiesHost = false }, stranger)
        #expect(
            asServer.client.failure.hasSuffix("is not signed by a CA in \(authority.trust); its issuer is CN=other"))
    }

    @Test("A certificate that has expired or is not yet valid is refused, and the error gives the date")
    func times() throws {
        let old = try EnginePair(authority.context(authority.issue("old", days: -9 ... -2)), authority.server())
        #expect(old.server.failure.hasSuffix("(CN=old) expired on \(authority.now.adding(days: -2))"))
        let early = try authority.context(authority.issue("early", hosts: ["localhost"], days: 2...9))
        #expect(
            try EnginePair(authority.client(), early).client.failure.hasSuffix(
                "is not valid before \(authority.now.adding(days: 2))"))
    }

    @Test(
        "A client without a certificate is refused if clientAuth is need, and accepted if it is want",
        arguments: versions)
    func anonymous(version: TLSSettings.Version) throws {
        let client = try authority.context(nil) { $0.versions = version...version }
        let needed = try EnginePair(client, authority.server())
        #expect(needed.server.failure == "the client sent no certificate, and ssl.clientAuth=need")
        #expect(needed.client.failure.contains("wants a certificate"))
        let wanted = try EnginePair(client, authority.server { $0.clientAuthentication = .want })
        #expect(wanted.server.isOpen && wanted.server.engine.peer == nil)
    }

    @Test("TLS uses only the configured versions and cipher suites, and an unknown suite alone is an error")
    func agreement() throws {
        let suite = try authority.server { $0.cipherSuites = ["TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"] }
        #expect(
            try EnginePair(authority.client(), suite).client.engine.agreement == "TLSv1.2 ECDHE-ECDSA-AES256-GCM-SHA384"
        )
        let pair = try EnginePair(authority.client { $0.versions = .tls13 ... .tls13 }, suite)
        #expect(pair.client.failure == "no common TLS version with localhost:2281: we speak 1.3")
        #expect(
            complaint { try authority.server { $0.cipherSuites = ["ROT13"] } }
                == "ssl.ciphersuites: OpenSSL does not know ROT13")
    }

    @Test("Plain HTTP sent to a TLS server fails with an error that says that it is not TLS")
    func plain() throws {
        let pair = try EnginePair(authority.client(), authority.server()) { $0 = Array("GET / HTTP/1.1\r\n".utf8) }
        #expect(pair.server.failure == "not TLS: is this a client without TLS?")
    }

    @Test("No plaintext reaches the client if any flight of TLS records is corrupted in transit", arguments: versions)
    func meddling(version: TLSSettings.Version) throws {
        let (client, server) = (try authority.client { $0.versions = version...version }, try authority.server())
        var random = SeededRandom(seed: 7)
        for round in 0..<50 {
            var flight = 0
            func meddle(_ bytes: inout [UInt8]) {
                defer { flight += 1 }
                guard flight == round % 5 else { return }
                let start = Int.random(in: 0..<(bytes.count - 8), using: &random)
                for index in start..<(start + 8) { bytes[index] ^= UInt8.random(in: 1...255, using: &random) }
            }
            var pair = try EnginePair(client, server, meddle: meddle)
            try? pair.server.send([1, 2, 3])
            pair.settle(meddle: meddle)
            #expect(pair.client.plaintext == [], "round \(round)")
        }
    }
}
