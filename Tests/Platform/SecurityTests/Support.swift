import ConclaveClient
import ConclaveCore
import ConclaveIdentity
import ConclaveServer
import ConclaveSystem
import Foundation
import TestLanes
import Testing

@testable import ConclaveTLS

extension Trait where Self == ConditionTrait {
    static var openSSL: Self { .enabled(if: (try? OpenSSL.shared.get()) != nil, "there is no OpenSSL on this machine") }
}

/// A file that `openssl` or `keytool` has made.
func stored(_ name: String) -> String {
    URL(filePath: #filePath).deletingLastPathComponent().path + "/../../Vectors/keys/" + name
}

/// The folder with the inputs from which the fuzzing of a parser starts.
func seeds(_ parser: String) -> String { stored("../../Fuzz/seeds/" + parser) }

/// What the body throws, as text; empty if it throws nothing.
func complaint<Value>(_ body: () throws -> Value) -> String {
    do { _ = try body() } catch { return "\(error)" }
    return ""
}

/// The sample cut at some lengths, and with a few bytes changed, from a seed.
func mutations(of sample: [UInt8], count: Int = 500) -> [[UInt8]] {
    var random = SeededRandom(seed: 16)
    return (0..<count).map { round in
        var bytes = sample
        for _ in 0...(round % 3) {
            let other = round.isMultiple(of: 2) ? sample.randomElement(using: &random) : nil
            bytes[Int.random(in: bytes.indices, using: &random)] = other ?? UInt8.random(in: 0...255, using: &random)
        }
        return round % 5 == 0 ? Array(bytes.prefix(Int.random(in: bytes.indices, using: &random))) : bytes
    }
}

/// A temporary folder, removed with the value.
final class Folder: Sendable {
    private let directory: TemporaryDirectory
    var path: String { directory.path }

    init() throws { directory = try TemporaryDirectory(prefix: "conclave-security") }
    deinit { directory.remove() }

    @discardableResult
    func write(_ name: String, _ text: String, mode: UInt16 = 0o600) throws -> String {
        try PrivateFile.write(text, to: "\(path)/\(name)", mode: mode)
        // The umask may have removed permissions.
        try FileManager.default.setAttributes([.posixPermissions: mode], ofItemAtPath: "\(path)/\(name)")
        return "\(path)/\(name)"
    }

    func read(_ name: String) throws -> String { try String(contentsOfFile: "\(path)/\(name)", encoding: .utf8) }

    func configuration(_ lines: [String]) throws -> ServerConfiguration {
        let text = (["dataDir=\(path)/data", "preAllocSize=64", "forceSync=no"] + lines).joined(separator: "\n")
        return try ServerConfiguration.parse(text: text, file: "zoo.cfg").configuration
    }

    /// Runs a body with a server of these lines, and what that tells.
    func serve(_ lines: [String], _ body: (ZooKeeperServer, Heard<ServerEvent>) async throws -> Void) async throws {
        let heard = Heard<ServerEvent>()
        var configuration = try configuration(lines)
        configuration.onEvent = { heard.put($0) }
        let server = try await ZooKeeperServer.start(configuration)
        do { try await body(server, heard) } catch { Issue.record(error) }
        await server.stop()
    }
}

extension Heard<ServerEvent> {
    func until(saying text: String) async {
        await until { $0.contains { $0.message.contains(text) } }
        #expect(values.contains { $0.message.contains(text) })
    }
}

/// A new authority in a folder.
struct Authority: Sendable {
    let folder: Folder
    let trust: String
    let key: CertifiedKey
    let now = CalendarTime(SystemClock.wallTime())

    init(_ name: String = "root") throws {
        folder = try Folder()
        key = try CertifiedKey(
            .init(name: name, use: .authority, validity: now.adding(days: -99)...now.adding(days: 99)), signedBy: nil)
        trust = try folder.write("ca.pem", key.certificatePEM)
    }

    /// - Parameter hosts: none for a client.
    @discardableResult
    func issue(_ name: String, hosts: [String] = [], days: ClosedRange<Int> = -1...30) throws -> String {
        let draft = CertificateDraft(
            name: name, use: hosts.isEmpty ? .client : .server(hosts.map { .init($0) }),
            validity: now.adding(days: days.lowerBound)...now.adding(days: days.upperBound))
        return try folder.write(name + ".pem", CertifiedKey(draft, signedBy: key).pem())
    }

    /// Writes the trust store with a list that revokes the certificates in these files.
    func revoke(_ files: String...) throws {
        let certificates = try files.map { try CertifiedKey(file: $0).certificate }
        try folder.write("ca.pem", key.certificatePEM + key.revocationList(of: certificates, at: now))
    }

    func context(_ file: String?, _ change: (inout TLSSettings) -> Void = { _ in }) throws -> TLSContext {
        var settings = TLSSettings()
        (settings.keyStore, settings.trustStore) = (file.map { StoreFile($0) }, StoreFile(trust))
        settings.clientAuthentication = .need
        change(&settings)
        return try TLSContext(settings)
    }

    func server(_ change: (inout TLSSettings) -> Void = { _ in }) throws -> TLSContext {
        try context(issue("server", hosts: ["localhost", "127.0.0.1"]), change)
    }

    func client(_ change: (inout TLSSettings) -> Void = { _ in }) throws -> TLSContext {
        try context(issue("alice"), change)
    }

    func lines(_ prefix: String = "ssl", host: String = "127.0.0.1") throws -> [String] {
        ["\(prefix).keyStore.location=\(try issue(host, hosts: [host]))", "\(prefix).trustStore.location=\(trust)"]
    }

    func tls(_ name: String?) throws -> ZooKeeperClient.TLS {
        .init(trustFile: trust, certificateFile: try name.map { try issue($0) })
    }
}

/// Two engines that talk in memory.
struct EnginePair {
    struct Side {
        let engine: TLSEngine
        var records: [UInt8] = []
        var plaintext: [UInt8] = []
        var isOpen = false
        var failure = ""

        mutating func take(_ bytes: [UInt8]) {
            guard failure.isEmpty else { return }
            do {
                let rest = isOpen ? bytes : []
                if !isOpen { isOpen = try engine.continueHandshake(bytes.span, records: &records) }
                if isOpen { plaintext += try engine.open(rest.span, records: &records) }
            } catch {
                failure = error.description
            }
        }

        mutating func send(_ bytes: [UInt8]) throws { try engine.seal(bytes[...], records: &records) }
    }

    var client: Side
    var server: Side

    /// - Parameter meddle: sees each flight on its way.
    init(
        _ client: TLSContext, _ server: TLSContext, host: String = "localhost", pieces: Int = 1 << 20,
        meddle: (inout [UInt8]) -> Void = { _ in }
    ) throws {
        self.client = Side(engine: try TLSEngine(client, .dialling(host: host, port: 2281)))
        self.server = Side(engine: try TLSEngine(server, .accepting))
        self.client.take([])
        settle(pieces: pieces, meddle: meddle)
    }

    var failures: String { client.failure + server.failure }

    mutating func settle(pieces: Int = 1 << 20, meddle: (inout [UInt8]) -> Void = { _ in }) {
        func move(_ from: inout Side, _ to: inout Side) {
            var bytes = from.records
            from.records = []
            if !bytes.isEmpty { meddle(&bytes) }
            for start in stride(from: 0, to: bytes.count, by: pieces) { to.take(Array(bytes[start...].prefix(pieces))) }
        }
        for _ in 0..<4 {
            move(&client, &server)
            move(&server, &client)
        }
    }
}
