import ConclaveCore
import ConclaveTree
import Testing

@testable import ConclaveServer

@Suite("Options for Java, and settings that protect")
struct JavaOptionsTests {
    let folder: Folder

    init() throws { folder = try Folder() }

    private func load(_ lines: String = "", _ server: String, _ common: String = "") throws -> (
        ServerConfiguration, [String]
    ) {
        let file = try folder.write("zoo.cfg", "dataDir=/d\nclientPort=1\nclientPortAddress=0.0.0.0\n" + lines)
        let source = ConfigurationSource(file: file, environment: ["SERVER_JVMFLAGS": server, "JVMFLAGS": common])
        var warnings: [String] = []
        let loaded = try source.load(warnings: &warnings)
        return (loaded.configuration, warnings)
    }

    @Test("They take effect in the order of Apache's scripts")
    func effect() throws {
        let login = try folder.write("login", #"Server { M required user_b="${word}"; };"#)
        let (configuration, warnings) = try load(
            "", "-Xmx1g -Dzookeeper.sessionRequireClientSASLAuth=true -Dzookeeper.superUser=a -Djute.maxbuffer=2000000",
            "'-Djava.security.auth.login.config==\(login)' -Dzookeeper.superUser=b -Dword=x")
        let security = configuration.security
        #expect(security.requiredSchemes == [.sasl] && security.superUsers == ["b"] && security.loginFile == login)
        #expect(configuration.maximumFrameBytes == 2_000_000 && security.javaProperties["word"] == "x")
        #expect(warnings == [])
    }

    @Test(
        "What does not count is named with what is open, and the file stays usable",
        arguments: [
            (
                "", "-Dzookeeper.sessionRequireClientSASLAuth=true",
                "SASL needs conclave.loginFile or conclave.users; without it clients get in"
            ),
            ("audit.enable=false", "-Dzookeeper.audit.enable=true", "audit.enable in line 4 of the file counts"),
            ("", "-Dzookeeper.sslQuorum=true", "only in the file; without it servers talk to each other without TLS"),
            (
                "", "-Dzookeeper.audit.enable=\"true\"",
                "counts as false: only true is true; without it there is no audit log"
            ),
            ("", "-Dzookeeper.log.dir=/l", "SERVER_JVMFLAGS: unknown key zookeeper.log.dir"),
            ("", "-Dzookeeper.skipACL=yes", "skipACL counts only in the file"),
            ("", "-Djavax.net.ssl.trustStorePassword=hush", "there is no Java"),
            ("enforce.auth.enabled=yes", "", "without it clients get in without authentication"),
            ("enforce.auth.enable=true", "", "without it clients get in without authentication; did you mean"),
            ("", "'-Djava.security.auth.login.config=/none'", "login.config has no effect: /none: No such file"),
            ("ssl.crl=true", "", "ssl.crl has no effect"),
        ])
    func named(line: String, options: String, text: String) throws {
        let (configuration, warnings) = try load(line, options)
        #expect(warnings.count == 1 && warnings[0].contains(text) && !warnings[0].contains("hush"), "\(warnings)")
        #expect(
            configuration.security.requiredSchemes == [] && !configuration.security.audits && !configuration.skipsACL)
    }

    @Test("A login file that the configuration replaces is named")
    func replacedLoginFile() throws {
        let login = try folder.write("login", #"Server { M required user_b="c"; };"#)
        let (configuration, warnings) = try load(
            "conclave.loginFile=" + login, "-Djava.security.auth.login.config=/other")
        #expect(configuration.security.loginFile == login)
        #expect(warnings.contains { $0.contains("SERVER_JVMFLAGS has no effect: conclave.loginFile counts") })
    }

    @Test("One that cannot be used takes no other with it")
    func others() throws {
        let options =
            "-Dzookeeper.enforce.auth.enabled=true -Dzookeeper.admin.serverPort=0 -Dzookeeper.enforce.auth.schemes=sasl"
        let (configuration, warnings) = try load(
            "conclave.users=" + folder.write("users", "a:b"),
            options + " -Dzookeeper.DigestAuthenticationProvider.digestAlg=MD4")
        #expect(
            configuration.security.requiredSchemes == [.sasl] && warnings.map { $0.contains("digestAlg") } == [true])
    }
}
