import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import ConclaveTransport
import TestFixtures
import TestLanes
import Testing
import ToolFixtures

@testable import ConclaveClient

/// The code that the body throws.
func code<Value>(_ body: () async throws -> Value) async -> ZooKeeperError.Code? {
    do { _ = try await body() } catch { return (error as? ZooKeeperError)?.code }
    return .ok
}

@Suite("Servers and clients with TLS", .openSSL, .live)
struct SecureServerTests {
    let authority: Authority
    var folder: Folder { authority.folder }

    init() throws { authority = try Authority() }

    @Test("A node created with a client certificate is open only to that identity, its ACL and the super user")
    func identities() async throws {
        let lines = ["secureClientPort=0", "X509AuthenticationProvider.superUser=cn = root"]
        try await folder.serve(lines + authority.lines()) { server, _ in
            #expect(server.port == server.securePort)
            let alice = try await ZooKeeperClient.connect(to: server.connectString, tls: authority.tls("alice"))
            let bob = try await ZooKeeperClient.connect(to: server.connectString, tls: authority.tls("bob"))
            let root = try await ZooKeeperClient.connect(to: server.connectString, tls: authority.tls("root"))
            _ = try await alice.create("/own")
            #expect(try await root.acl(of: "/own").acl.text == "x509:CN=alice:cdrwa")
            #expect(await code { try await bob.data(at: "/own") } == .noAuth)
            _ = try await alice.setACL(of: "/own", to: [ACL(.read, for: Identity(scheme: "x509", id: "cn = bob"))])
            #expect(await code { try await bob.data(at: "/own") } == .ok)
            for client in [alice, bob, root] { await client.close() }
        }
    }

    @Test("Concurrent large reads and writes over TLS complete although they exceed the socket buffers")
    func load() async throws {
        try await folder.serve(["secureClientPort=0"] + authority.lines()) { server, _ in
            let client = try await ZooKeeperClient.connect(
                to: server.connectString, tls: authority.tls("alice"), options: .init(sessionTimeout: .seconds(60)))
            _ = try await client.create("/long", [UInt8](repeating: 7, count: 300_000))
            try await withThrowingDiscardingTaskGroup { group in
                for _ in 0..<30 {
                    group.addTask {
                        let bytes = try await client.data(at: "/long").data ?? []
                        #expect(bytes.count == 300_000)
                        #expect(await code { try await client.create("/long", bytes) } == .nodeExists)
                    }
                }
            }
            await client.close()
        }
    }

    @Test("The probe for whether a server has a quorum works over TLS")
    func probe() async throws {
        try await folder.serve(["secureClientPort=0", "4lw.commands.whitelist=isro"] + authority.lines()) { server, _ in
            let (loop, source, answers) = (try ClientLoop.shared(), try authority.tls("alice").load(), Mailbox<Bool>())
            loop.submit {
                _ = Prober(
                    loop: loop, address: .loopback(port: UInt16(server.port)), host: "127.0.0.1",
                    asking: .quorum(tls: source),
                    timeoutMilliseconds: 600_000
                ) { if case .answered(let hasQuorum) = $0 { answers.put(hasQuorum) } else { answers.put(false) } }
            }
            let hasQuorum = try await answers.next()
            #expect(hasQuorum)
        }
    }

    @Test("A TLS port shows that its server runs by closing a connection that says farewell in place of a handshake")
    func sign() async throws {
        try await folder.serve(["secureClientPort=0"] + authority.lines()) { server, _ in
            let (loop, answers) = (try ClientLoop.shared(), Mailbox<Bool>())
            loop.submit {
                _ = Prober(
                    loop: loop, address: .loopback(port: UInt16(server.port)), host: "127.0.0.1", asking: .farewell,
                    timeoutMilliseconds: 600_000
                ) { if case .closed = $0 { answers.put(true) } else { answers.put(false) } }
            }
            let isClosed = try await answers.next()
            #expect(isClosed)
        }
    }

    @Test("With port unification and enforced x509, only a client with a certificate is served")
    func enforcement() async throws {
        let lines = [
            "clientPort=0", "client.portUnification=true", "ssl.clientAuth=want", "enforce.auth.enabled=true",
            "enforce.auth.schemes=x509",
        ]
        try await folder.serve(lines + authority.lines()) { server, heard in
            for tls in [nil, try authority.tls(nil), try authority.tls("alice")] {
                let found = await code {
                    try await withZooKeeperClient(connectedTo: server.connectString, options: .init(tls: tls)) {
                        try await $0.children(of: "/")
                    }
                }
                #expect(
                    tls?.certificateFile == nil
                        ? found == .saslRequired || found == .authenticationFailed : found == .ok)
            }
            await heard.until(saying: "no identity of the scheme x509")
        }
    }

    @Test("A client on the wrong kind of port or without a certificate gets an error that names the mistake")
    func mistakes() async throws {
        try await folder.serve(["clientPort=0", "secureClientPort=0"] + authority.lines()) { server, heard in
            let secure = try #require(server.secureAddress)
            let (plain, told) = try retryingClient(secure, nil)
            await told.until(saying: "the server speaks TLS on this port")
            await heard.until(saying: "refused 127.0.0.1: not TLS")
            await plain.close()
            for (address, text) in [
                (server.connectString, "does not speak TLS on this port"), (secure, "wants a certificate"),
            ] {
                let (client, failures) = try retryingClient(address, authority.tls(nil))
                await failures.until(saying: text)
                await client.close()
            }
        }
    }

    @Test("With clientHostnameVerification, a client's certificate must name the client's address")
    func clientHosts() async throws {
        try await folder.serve(["secureClientPort=0", "ssl.clientHostnameVerification=true"] + authority.lines()) {
            server, heard in
            let (client, _) = try retryingClient(server.connectString, authority.tls("alice"))
            await heard.until(saying: "ssl.clientHostnameVerification")
            await client.close()
            let here = try authority.issue("here", hosts: ["127.0.0.1"])
            try await ZooKeeperClient.connect(
                to: server.connectString, tls: .init(trustFile: authority.trust, certificateFile: here)
            ).close()
        }
    }

    @Test("A backup over HTTPS succeeds with the super user's certificate, and fails with another certificate")
    func backup() async throws {
        let keys = folder.path + "/keys"
        func run(_ words: String...) async -> String {
            let errors = MemorySink()
            let context = ToolContext(console: Console(output: MemorySink(), errors: errors), environment: [:])
            return "\(await Tool(context: context).run(words))" + errors.take()
        }
        #expect(await run("certificates", keys).hasPrefix("0"))
        #expect(await run("certificates", keys, "--client", "shop").hasPrefix("0"))
        let lines = [
            "clientPort=0", "admin.serverPort=0", "admin.forceHttps=true",
            "X509AuthenticationProvider.superUser=CN=admin",
            "ssl.quorum.keyStore.location=\(keys)/server-localhost.pem",
            "ssl.quorum.trustStore.location=\(keys)/ca.pem",
        ]
        try await folder.serve(lines) { server, _ in
            let (address, backup) = ("https://127.0.0.1:\(server.adminPort ?? 0)", folder.path + "/backup")
            let (trust, admin) = ("--tls-ca=\(keys)/ca.pem", "--tls-cert=\(keys)/client-admin.pem")
            #expect(
                await run("backup", address, backup, trust, "--tls-cert=\(keys)/client-shop.pem").contains("super user")
            )
            #expect(
                await run("backup", address, backup, "--tls-ca=" + authority.trust, admin).contains("cannot connect"))
            #expect(await run("backup", address, backup, trust, admin) == "0")
            // A member is asked what is committed: without TLS, which only the admin port has.
            try PrivateFile.write("0", to: server.configuration.dataDirectory + "/version-2/currentEpoch")
            #expect(await run("backup", address, backup, trust, admin, "--server=" + server.connectString) == "0")
        }
    }

    @Test("The tool creates certificates, connects with them, finds nodes with open ACLs and restricts them")
    func tool() async throws {
        let keys = folder.path + "/keys"
        var environment = ["CONCLAVE_TLS_CA": keys + "/ca.pem", "CONCLAVE_TLS_CERT": keys + "/client-admin.pem"]
        nonisolated(nonsending) func run(_ words: String...) async -> (Int32, String) {
            let output = MemorySink()
            let context = ToolContext(console: Console(output: output, errors: MemorySink()), environment: environment)
            return (await Tool(context: context).run(words), output.take())
        }
        #expect(await run("certificates", keys).0 == 0)
        #expect(await run("certificates", keys, "--client", "shop").1.contains("x509:CN=shop"))
        #expect(await run("certificates", keys, "--client", "../x").0 == 2)
        #expect(await run("certificates", folder.path).0 == 1, "an authority is never replaced")
        #expect(["ca-key", "client-shop"].allSatisfy { PrivateFile.stamp("\(keys)/\($0).pem")?.isPublic == false })
        let lines = [
            "secureClientPort=0", "ssl.keyStore.location=\(keys)/server-localhost.pem",
            "ssl.trustStore.location=\(keys)/ca.pem",
        ]
        try await folder.serve(lines) { server, _ in
            environment["CONCLAVE_SERVER"] = server.connectString
            #expect(await run("counter", "add", "/a/b", "--default-acl", "world:anyone:cdrwa") == (0, "1\n"))
            #expect(await run("shell", "create", "/a/closed").0 == 0)
            #expect(await run("acl", "check", "/a") == (1, "/a\tcdrwa\n/a/b\tcdrwa\n"))
            #expect(await run("acl", "set", "-R", "/a", "x509:CN=x,O=y:r,x509:CN=shop:cdrwa").0 == 0)
            #expect(await run("acl", "check", "/a") == (1, ""), "what cannot be read is not found closed")
            #expect(await run("acl", "check", "/a", "--tls-cert", keys + "/client-shop.pem") == (0, ""))
        }
    }
}
