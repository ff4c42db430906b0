import ConclaveCore
import ConclaveTree
import Testing

@testable import ConclaveServer

@Suite("Java options and security settings")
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

    @Test("Java options in SERVER_JVMFLAGS and JVMFLAGS take effect, and JVMFLAGS wins, as in Apache's scripts")
    func effect() throws {
        // Loading does not read the login file.
        let login = "/login"
        let (configuration, warnings) = try load(
            "", "-Xmx1g -Dzookeeper.sessionRequireClientSASLAuth=true -Dzookeeper.superUser=a -Djute.maxbuffer=2000000",
            "'-Djava.security.auth.login.config==\(login)' -Dzookeeper.superUser=b -Dword=x")
        let security = configuration.security
        #expect(security.requiredSchemes == [.sasl] && security.superUsers == ["b"] && security.loginFile == login)
        #expect(configuration.maximumFrameBytes == 2_000_000 && security.javaProperties["word"] == "x")
        #expect(warnings == [])
    }

    @Test(
        "A Java option or setting that has no effect causes one warning with the reason, and loading succeeds",
        arguments: [
            (
                "audit.enable=false", "-Dzookeeper.audit.enable=true",
                "audit.enable in line 4 of the file takes precedence"
            ),
            ("", "-Dzookeeper.sslQuorum=true", "only in the file; without it servers talk to each other without TLS"),
            ("", "-Dzookeeper.audit.enable=no", "counts as false"),
            ("", "-Dzookeeper.snapCount=many", "the default is used"),
            ("", "-Dzookeeper.tickTime=1", "tickTime works only in the file"),
            ("", "-Dzookeeper.log.dir=/l", "SERVER_JVMFLAGS: unknown key zookeeper.log.dir"),
            ("", "-Dzookeeper.skipACL=yes", "skipACL works only in the file"),
            ("", "-Djavax.net.ssl.trustStorePassword=hush", "there is no Java"),
            ("enforce.auth.enable=false", "", "did you mean enforce.auth.enabled?"),
            ("ssl.crl=true", "", "ssl.crl has no effect"),
        ])
    func named(line: String, options: String, text: String) throws {
        let (configuration, warnings) = try load(line, options)
        #expect(warnings.count == 1 && warnings[0].contains(text) && !warnings[0].contains("hush"), "\(warnings)")
        #expect(
            configuration.security.requiredSchemes == [] && !configuration.security.audits && !configuration.skipsACL)
    }

    /// Returns the lines that make the server the only member of an ensemble.
    private func memberLines() throws -> String {
        try folder.write("myid", "1")
        return "dataDir=\(folder.path)\nstandaloneEnabled=false\ninitLimit=5\nsyncLimit=2\nserver.1=127.0.0.1:2:3\n"
    }

    @Test(
        "A security option in either Java variable stops the server's start if it cannot be applied",
        arguments: [
            ("", "-Dzookeeper.sessionRequireClientSASLAuth=true", "SASL needs conclave.loginFile"),
            ("", "\"-Dzookeeper.sessionRequireClientSASLAuth=true -Xmx1g\"", "SASL needs conclave.loginFile"),
            ("", "-Djava.security.auth.login.config=/none -Dzookeeper.sessionRequireClientSASLAuth=true", "/none"),
            ("", "'-Djava.security.auth.login.config=/none'", "/none"),
            ("", "-Dzookeeper.enforce.auth.enabled=true -Dzookeeper.enforce.auth.schemes=sals", "no scheme sals"),
            ("", "-Dzookeeper.enforce.auth.enabled=yes", "must be true or false"),
            ("", "-Dzookeeper.audit.enable=\"true\"", "must be true or false"),
            ("", "-Dzookeeper.enforce.auth.enable=true", "did you mean enforce.auth.enabled?"),
            ("", "-Dzookeeper.enforce.auth.enable=yes", "did you mean enforce.auth.enabled?"),
            ("", "-Dzookeper.enforce.auth.enabled=true", "did you mean -Dzookeeper.enforce.auth.enabled?"),
            ("", "-DsessionRequireClientSASLAuth=true", "did you mean -Dzookeeper.session"),
            ("", "-Dzookeeper.admin.forceHTTPS=true", "did you mean admin.forceHttps?"),
            ("", "-Dzookeeper.sslQuorum=true", "only in the file"),
            ("", "-Dzookeeper.sslQuorom=true", "did you mean sslQuorum in the configuration file?"),
            ("", "-Dquorum.auth.enableSasl=true", "did you mean quorum.auth.enableSasl in the configuration file?"),
            ("", "-Dzookeeper.quorum.auth.serverRequireSasl=true", "only in the file"),
            ("", "-Dzookeeper.conclave.openNodes=refuse", "only in the file"),
            ("secureClientPort=4", "-Dzookeeper.ssl.keyStore.location=/none", "trustStore.location"),
            (
                "secureClientPort=4\nssl.keyStore.location=/k\nssl.trustStore.location=/t",
                "-Dcom.sun.net.ssl.checkRevocation=true", "set ssl.crl=true"
            ),
        ])
    func stopsTheStart(line: String, options: String, text: String) throws {
        let lines = try memberLines() + line
        for (server, common) in [(options, ""), ("", options)] {
            let error = #expect(throws: ZooKeeperError.self) { _ = try ServerSecurity(load(lines, server, common).0) }
            #expect(error?.message.contains(text) == true, "\(String(describing: error))")
        }
    }

    @Test("The refusal of a mistyped Java option advises the file for every key that an option cannot set")
    func adviceCanBeFollowed() throws {
        let lines = try memberLines()
        for key in ConfigurationKey.all where key.protection?.request == .on {
            let error = #expect(throws: ZooKeeperError.self) { try load(lines, "-Dzookeper.\(key.name)=true") }
            var worksAsOption = true
            do { _ = try load(lines, "-Dzookeeper.\(key.name)=true") } catch {
                worksAsOption = !"\(error)".contains("only in the file")
            }
            let advice = worksAsOption ? "-Dzookeeper.\(key.name)?" : "\(key.name) in the configuration file?"
            #expect(error?.message.contains(advice) == true, "\(key.name): \(String(describing: error))")
        }
    }

    @Test(
        "A misspelt security key causes only a warning if another line gives the same protection",
        arguments: [
            ("enforce.auth.scheme=sasl", "sessionRequireClientSASLAuth=true"),
            ("enforce.auth.enable=true", "sessionRequireClientSASLAuth=true"),
            ("sessionRequireClientSASLAut=true", "enforce.auth.enabled=true\nenforce.auth.schemes=sasl"),
            ("audit.enabled=true", "audit.enable=true"),
        ])
    func harmlessSlip(slip: String, protection: String) throws {
        let login = "-Djava.security.auth.login.config=/login"
        #expect(throws: ZooKeeperError.self) { try load(slip, login) }
        let warnings = try load(slip + "\n" + protection, login).1
        #expect(warnings.contains { $0.contains("unknown key") })
    }

    @Test("Contradictory election intervals in the Java options are ignored with a warning, and other options apply")
    func intervals() throws {
        let (configuration, warnings) = try load(
            memberLines(), "-Dzookeeper.fastleader.maxNotificationInterval=1 -Dzookeeper.audit.enable=true")
        #expect(configuration.security.audits)
        #expect(warnings.contains { $0.contains("maxNotificationInterval has no effect") })
    }

    @Test("conclave.loginFile overrides the login file in the Java options, with a warning")
    func replacedLoginFile() throws {
        let login = try folder.write("login", #"Server { M required user_b="c"; };"#)
        let (configuration, warnings) = try load(
            "conclave.loginFile=" + login, "-Djava.security.auth.login.config=/other")
        #expect(configuration.security.loginFile == login)
        #expect(warnings.contains { $0.contains("SERVER_JVMFLAGS has no effect: conclave.loginFile takes precedence") })
    }

    @Test("An unusable Java option causes a warning, and the other options still take effect")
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
