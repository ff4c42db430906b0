import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import ConclaveTLS
import Foundation
import TestLanes
import Testing
import ToolFixtures

@testable import ConclaveReplica

@Suite("Access control changes on a running server", .live)
struct AccessControlChangeTests {
    private func untilSuspended(_ client: ZooKeeperClient) async {
        for await state in client.states where state != .connected { break }
    }

    @Test("Revoking a certificate with the tool disconnects that client, keeps other clients, and is audited", .openSSL)
    func revocation() async throws {
        let (folder, other) = (try Folder(), try Authority())
        let keys = folder.path + "/keys"
        func run(_ words: String...) async -> Int32 {
            let context = ToolContext(console: Console(output: MemorySink(), errors: MemorySink()), environment: [:])
            return await Tool(context: context).run(["certificates", keys] + words)
        }
        #expect(await run("--revoke", other.trust) == 1 && PrivateFile.stamp(keys) == nil)
        #expect(await run("--host", "127.0.0.1", "--client", "shop", "--client", "thief") == 0)
        for file in [try other.issue("stranger"), keys + "/ca.pem", keys + "/none"] {
            #expect(await run("--revoke", file) == 1)
        }
        let lines = [
            "secureClientPort=0", "ssl.keyStore.location=\(keys)/server-127.0.0.1.pem",
            "ssl.trustStore.location=\(keys)/ca-crl.pem", "conclave.certReloadIntervalMs=20", "audit.enable=true",
        ]
        try await folder.serve(lines) { server, heard in
            func connect(_ name: String) async throws -> ZooKeeperClient {
                try await .connect(
                    to: server.connectString,
                    tls: .init(trustFile: keys + "/ca.pem", certificateFile: "\(keys)/client-\(name).pem"))
            }
            let (shop, thief) = (try await connect("shop"), try await connect("thief"))
            let another = try other.key.certificatePEM + other.key.revocationList(of: [], at: other.now)
            try folder.write("keys/ca-crl.pem", folder.read("keys/ca-crl.pem") + another)
            #expect(await run("--revoke", keys + "/client-thief.pem") == 0)
            #expect(try folder.read("keys/ca-crl.pem").hasSuffix(another))
            await untilSuspended(thief)
            await heard.until(saying: "(CN=thief) is refused: certificate revoked")
            _ = try await shop.create("/a")
            #expect(shop.state == .connected)
            for client in [shop, thief] { await client.close() }
        }
        let log = try folder.read("data/audit.log")
        #expect(log.contains("user=CN=shop,127.0.0.1\tip=127.0.0.1\toperation=login\tresult=success\tport=client"))
        #expect(
            log.contains(
                "operation=login\tresult=failure\tport=client\treason=the certificate of the client (CN=thief)"))
    }

    @Test(
        "A server loads its key and certificate from two files, and can use a DNS name as a client's identity",
        .openSSL)
    func twoFiles() async throws {
        let authority = try Authority()
        let folder = authority.folder
        try authority.issue("server", hosts: ["127.0.0.1"])
        let halves = try folder.read("server.pem").split(separator: "-----BEGIN CERTIFICATE")
        let lines = [
            "secureClientPort=0", "ssl.keyStore.location=\(try folder.write("tls.key", String(halves[0])))",
            "conclave.ssl.certificateFile=\(try folder.write("tls.crt", "-----BEGIN CERTIFICATE" + halves[1]))",
            "ssl.trustStore.location=" + authority.trust, "conclave.x509Identity=dns",
        ]
        try await folder.serve(lines) { server, _ in
            let file = try authority.issue("pod", hosts: ["Shop.example"])
            let client = try await ZooKeeperClient.connect(
                to: server.connectString, tls: .init(trustFile: authority.trust, certificateFile: file))
            _ = try await client.create("/own")
            #expect(try await client.acl(of: "/own").acl.text == "x509:DNS:shop.example:cdrwa")
            await client.close()
        }
    }

    @Test("Reloading the users file rotates a password, ignores a broken file, and disconnects a removed user")
    func users() async throws {
        let folder = try Folder()
        let lines = [
            "clientPort=0", "conclave.users=\(try folder.write("users", "bob:old"))",
            "conclave.certReloadIntervalMs=20",
        ]
        try await folder.serve(lines) { server, heard in
            func connect(_ password: String) async throws -> ZooKeeperClient {
                try await .connect(
                    to: server.connectString, options: .init(credentials: [.sasl(user: "bob", password: password)]))
            }
            func write(_ text: String) async throws -> [Bool] {
                let count = { (events: [ServerEvent]) in events.count { $0.message.contains("logins use") } }
                let before = count(heard.values)
                try folder.write("users", text)
                await heard.until { count($0) > before }
                return [
                    await code { try await connect("old").close() } == .ok,
                    await code { try await connect("new").close() } == .ok,
                ]
            }
            let client = try await connect("old")
            #expect(try await write("bob:new\n+bob:old") == [true, true])
            for broken in ["", "bob", "# nobody"] { #expect(try await write(broken) == [true, true]) }
            #expect(try await write("bob:new") == [false, true])
            #expect(try await client.exists("/") != nil && client.state == .connected)
            #expect(try await write("eve:new") == [false, false])
            await untilSuspended(client)
            await heard.until(saying: "the user bob has been removed")
            await client.close()
        }
    }

    @Test("A new data directory is private, and a directory that other users can read causes a warning")
    func dataDirectory() async throws {
        let folder = try Folder()
        let (data, disk) = (folder.path + "/data", FileDisk())
        try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: folder.path)
        try await folder.serve(["clientPort=0"]) { server, _ in
            #expect(
                server.startWarnings.allSatisfy { $0.contains("begins a new history") } && !disk.isOpenToOthers(data))
        }
        for path in [data, data + "/version-2", data + "/version-2/snapshot.0"] {
            try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: path)
        }
        try await folder.serve(["clientPort=0"]) { server, _ in
            #expect(
                server.startWarnings.contains { $0.contains("may read the data") } == disk.isOpenToOthers(folder.path))
        }
    }

    @Test(
        "An admin authorization header without a colon is refused, and the error does not repeat its text",
        arguments: ["sasl a hush", "digest a hush", "hush"])
    func header(_ text: String) {
        var caller = AdminCaller(address: "a", ServerOptions())
        let reason = complaint { try caller.prove(text, ServerOptions()) }
        #expect(reason != "" && !reason.contains("hush") && !caller.isSignedIn)
    }

    @Test("Refusals are logged at most 10 times a second and 100 times a minute per port, and the rest are counted")
    func ledger() {
        var ledger = RefusalLogLimiter()
        func written(_ port: AccessPort, second: Int64) -> [String] {
            (0..<20).compactMap { _ in
                ledger.reason(
                    for: AccessRefusal(at: port, address: "a", "why"), now: Instant(milliseconds: second * 1_000))
            }
        }
        #expect((0..<12).map { written(.client, second: $0).count } == [Int](repeating: 10, count: 10) + [0, 0])
        #expect(written(.admin, second: 12).count == 10)
        #expect(
            written(.client, second: 60).prefix(2) == ["why (refusals before this one that are not logged: 50)", "why"])
    }
}
