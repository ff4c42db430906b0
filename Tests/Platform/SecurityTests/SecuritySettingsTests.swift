import ConclaveClient
import ConclaveCore
import ConclaveReplica
import ConclaveSystem
import TestLanes
import Testing

@testable import ConclaveServer

@Suite("Security settings, logins and the audit log", .live)
struct SecuritySettingsTests {
    let folder: Folder

    init() throws { folder = try Folder() }

    @Test(
        "An invalid or unsupported security setting is refused with its file, line and key",
        arguments: [
            "ssl.clientAuth=required", "ssl.hostnameVerification=yes", "ssl.crl=on", "ssl.ocsp=true",
            "ssl.protocol=TLSv1.1",
            "ssl.enabledProtocols=TLSv1", "ssl.context.supplier.class=A", "ssl.keyStore.type=BCFKS",
            "ssl.authProvider=mine", "ssl.server.trustStore.location=clients.pem",
            "ssl.trustStore.location=", "conclave.openNodes=no", "conclave.x509Identity=cn", "conclave.wordsFrom=here",
            "enforce.auth.schemes=x509,other\nenforce.auth.enabled=true",
            "enforce.auth.schemes=x509\nenforce.auth.enabled=true\nssl.clientAuth=none",
        ])
    func refused(line: String) throws {
        let base = ["secureClientPort=0", "ssl.keyStore.location=k", "ssl.trustStore.location=t"]
        #expect(try !folder.configuration(base).hasPlainPort)
        #expect(
            complaint { try folder.configuration(base + [line]) }.contains("zoo.cfg:7: " + line.prefix { $0 != "=" }))
    }

    @Test("Apache 3.10's separate trust store for other servers is refused, and its other new keys are explained")
    func separateStores() throws {
        let base = [
            "clientPort=1", "initLimit=1", "syncLimit=1", "server.1=a:1:2", "server.2=b:1:2", "sslQuorum=true",
            "ssl.quorum.keyStore.location=k", "ssl.quorum.trustStore.location=t",
        ]
        for key in ["ssl.quorum.server.trustStore.location", "zookeeper.ssl.quorum.server.trustStore.location"] {
            #expect(complaint { try folder.configuration(base + [key + "=s"]) }.contains("only one trust store"))
        }
        let text = (base + ["dataDir=/d", "ssl.quorum.client.keyStore.location=c"]).joined(separator: "\n")
        let warnings = try ServerConfiguration.parse(text: text, file: "f").warnings
        #expect(warnings.joined().contains("use the keys conclave.ssl.quorum.clientKeyStore"))
    }

    @Test(
        "A server line with Apache 3.10's secure port is refused with the key to use instead",
        arguments: [
            ";2181;2281", ";;2281", ";;a:2281", ";2181;a:2281", ";a:2181;a:2281", ";a:2181;2281", ";;[::]:2281",
        ])
    func securePortInLine(ports: String) {
        let alone = ["initLimit=1", "syncLimit=1", "server.1=a:1:2" + ports]
        for lines in [alone, alone + ["server.2=b:1:2"]] {
            #expect(complaint { try folder.configuration(lines) }.contains("secureClientPort names the secure port"))
        }
    }

    @Test("Dumps of the server configuration, its warnings and the client's TLS options contain no password")
    func secrets() throws {
        let keys = [
            "ssl.keyStore.password", "ssl.quorum.trustStore.password", "SASLAuthenticationProvider.superPassword",
            "ssl.keystore.password",
        ]
        let text = "dataDir=/d\nclientPort=1\n" + (keys + keys).map { "\($0)=\"hush\" # hush\n" }.joined()
        var printed = ""
        dump(try ServerConfiguration.parse(text: text, file: "f"), to: &printed)
        dump(ZooKeeperClient.Options(tls: .init(password: "hush", trustPassword: "hush")), to: &printed)
        #expect(printed.contains("given again") && !printed.contains("hush"))
    }

    @Test("A server warns of exposed ports and readable secrets")
    func exposure() throws {
        let open = try ServerSecurity(folder.configuration(["clientPort=1"]))
        #expect(open.exposure(plain: [.loopback(port: 1)], secure: [], peers: [.loopback(port: 2)]) == [])
        let text = open.exposure(plain: [.any(port: 1)], secure: [], peers: [.any(port: 2), .any(port: 3)]).joined()
        #expect(text.contains("port 1 as a client") && text.contains("port 2 or 3 as a server"))
        let users = try folder.write("users", "bob:secret", mode: 0o644)
        let configuration = try folder.configuration([
            "clientPort=1", "conclave.users=" + users, "sessionRequireClientSASLAuth=true",
        ])
        let closed = try ServerSecurity(configuration)
        #expect(closed.exposure(plain: [.any(port: 1)], secure: [], peers: []) == [])
        #expect(closed.warnings.joined().contains("every user") == PrivateFile.stamp(users)?.isPublic)
    }

    @Test("A client logs in with SASL, again after a lost connection, and the audit log records logins and changes")
    func login() async throws {
        let file = try folder.write("jaas", "Server { M required user_bob=secret; };")
        let lines = [
            "clientPort=0", "conclave.loginFile=" + file, "sessionRequireClientSASLAuth=true", "audit.enable=true",
        ]
        try await folder.serve(lines) { server, _ in
            func connect(_ password: String) async throws -> ZooKeeperClient {
                try await .connect(
                    to: server.connectString, options: .init(credentials: [.sasl(user: "bob", password: password)]))
            }
            #expect(await code { try await connect("wrong") } == .authenticationFailed)
            let client = try await connect("secret")
            _ = try await client.create("/a")
            await server.cutClients()
            for await state in client.states where state == .reconnected { break }
            #expect(try await client.acl(of: "/a").acl.text == "sasl:bob:cdrwa")
            await client.close()
        }
        let all = try folder.read("data/audit.log").split(separator: "\n")
        let (logins, log) = (all.filter { $0.contains("=login") }, all.filter { !$0.contains("=login") })
        #expect(
            logins.first?.hasSuffix("result=failure\tport=client\treason=SASL: the password of bob is wrong") == true)
        #expect(logins.dropFirst().count { $0.contains("user=bob,") && $0.contains("result=success") } >= 2)
        try #require(log.count == 3)
        #expect(log[0].hasSuffix("operation=serverStart\tresult=success") && log[2].contains("serverStop"))
        #expect(log[1].contains("user=bob,127.0.0.1\tip=127.0.0.1\toperation=create\tznode=/a\t"))
    }

    @Test("The audit log rotates through ten private files, and counts the lines that overflow its backlog")
    func auditLimits() async throws {
        var file = try AuditFile(folder.path + "/log", limitBytes: 2)
        for number in 10...21 { try file.append(Array("\(number)".utf8)) }
        #expect(try [folder.read("log"), folder.read("log.9")] == ["21", "12"])
        #expect(PrivateFile.stamp(folder.path + "/log.10") == nil && PrivateFile.stamp(file.path)?.isPublic == false)
        let log = try AuditLog(file, backlogBytes: 200, log: ServerLog())
        log.record(
            [AuditEntry(String(repeating: "x", count: 200), .success), AuditEntry("short", .success)],
            at: WallTime(milliseconds: 7))
        log.finish()
        await log.isDone.outcome()
        #expect(try log.lostLines == 1 && folder.read("log").hasPrefix("1970-01-01 00:00:00,007 INFO audit: user="))
    }
}
