import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing

@testable import ConclaveServer

@Suite("Settings that protect a server", .aside)
final class SecuritySettingTests {
    enum Source: CaseIterable { case file, variable, imageVariable, javaOption, program }

    private static let protectingKeys = ConfigurationKey.all.filter { $0.protection != nil }
    /// The settings of an ensemble's only member, to which every protecting key applies.
    private static let member = [
        "standaloneEnabled": "false", "initLimit": "5", "syncLimit": "2", "server.1": "127.0.0.1:2:3;4",
    ]

    private let folder: TemporaryDirectory

    init() throws { folder = try TemporaryDirectory(prefix: "conclave-protection") }
    deinit { folder.remove() }

    /// Loads a member's configuration whose file begins with `line`. Returns the error's message, or `nil`.
    private func refusal(line: String = "", _ variables: [String: String] = [:]) throws -> String? {
        let lines = ["# A byte order mark in the first line would be removed.", line, "dataDir=" + folder.path]
        let text = (lines + Self.member.map { "\($0)=\($1)" }).joined(separator: "\n")
        try AtomicFile.write(Array(text.utf8), to: folder.path + "/zoo.cfg")
        return refusal(file: folder.path + "/zoo.cfg", variables)
    }

    private func refusal(file: String?, _ variables: [String: String]) -> String? {
        let source = ConfigurationSource(file: file, environment: variables.merging(["CONCLAVE_MY_ID": "1"]) { $1 })
        var warnings: [String] = []
        do { _ = try source.load(warnings: &warnings) } catch { return error.message }
        return nil
    }

    /// Gives a member one more setting. Returns the error's message, and the place that such a message must name.
    private func refusal(_ name: String, _ value: String, from source: Source) throws -> (String?, place: String) {
        switch source {
        case .file: return (try refusal(line: "\(name)=\(value)"), folder.path + "/zoo.cfg:2")
        case .variable:
            let variable = ServerEnvironment.variable(for: name)
            return (try refusal([variable: value]), variable)
        case .imageVariable:
            let lines = (Self.member.map { "\($0)=\($1)" } + ["\(name)=\(value)"]).joined(separator: " ")
            return (refusal(file: nil, ["ZOO_DATA_DIR": folder.path, "ZOO_CFG_EXTRA": lines]), "ZOO_CFG_EXTRA")
        case .javaOption: return (try refusal(["JVMFLAGS": "-Xmx1g -Dzookeeper.\(name)=\(value)"]), "JVMFLAGS")
        case .program:
            do {
                _ = try ServerConfiguration.parse(
                    settings: Self.member.merging([name: value]) { $1 }, origin: "serverSettings",
                    dataDirectory: folder.path, id: ServerID(rawValue: 1))
            } catch {
                return (error.message, "serverSettings")
            }
            return (nil, "serverSettings")
        }
    }

    /// A value that asks for the key's protection. No message may repeat the one for keys that take any text.
    private static func request(for key: ConfigurationKey) -> String {
        key.protection?.request == .on ? "true" : key.protection?.request == .off ? "false" : "hush"
    }

    /// Returns misspellings of a name. The first three also change the name of its variable.
    private static func slips(of name: String) -> [String] {
        let typos = [String(name.dropLast()), name + "d", String(name.prefix(1)) + name]
        let forms = [name.uppercased(), name.replacing(".", with: "_") + "_", "\"\(name)\"", name + "\u{FEFF}"]
        return typos + forms + ["\u{200B}" + name, "-Dzookeeper." + name]
    }

    @Test("Every kind of misspelling of every security key is matched to the intended key")
    func misspellings() {
        for key in Self.protectingKeys {
            for slip in Self.slips(of: key.name) + ["zookeper." + key.name] {
                #expect(NearMiss.match(slip)?.key.name == key.name, "\(slip)")
            }
        }
    }

    @Test(
        "Every misspelt security key stops the start, and the error says where the key was set",
        arguments: Source.allCases)
    func misspeltKeys(source: Source) throws {
        #expect(try refusal("snapCount", "100", from: source).0 == nil)
        for (index, key) in Self.protectingKeys.enumerated()
        where sample(of: Source.allCases, turn: index).contains(source) {
            // The keys take the kinds of misspelling in turn, because a debug build needs minutes for all pairs.
            let slips = Self.slips(of: key.name)
            let slip = slips[index % (source == .variable ? 3 : slips.count)]
            let (message, place) = try refusal(slip, Self.request(for: key), from: source)
            #expect(message?.hasPrefix(place + ": ") == true, "\(slip): \(message ?? "the server starts")")
            #expect(message?.contains("hush") != true)
            guard source != .program else { continue }
            let meant = source == .variable ? ServerEnvironment.variable(for: key.name) : key.name
            let file = source == .javaOption && !key.isJavaOption ? " in the configuration file" : ""
            #expect(message?.contains("did you mean \(meant)\(file)?") == true, "\(slip): \(message ?? "")")
        }
    }

    @Test("Every security switch with an unreadable value stops the start", arguments: Source.allCases)
    func unreadableValues(source: Source) throws {
        for (index, key) in Self.protectingKeys.filter({ $0.protection?.request == .on }).enumerated() {
            var values = ["yes", "1", "ture", "true;"]
            // The keys that Apache's server reads from the file lose their quotes and comments, and then take effect.
            if key.reading == .property { values += ["\"true\"", "true#since-March"] }
            if source != .variable { values.append("") }
            for value in sample(of: values, turn: index) {
                let (message, place) = try refusal(key.name, value, from: source)
                #expect(
                    message?.hasPrefix(place + ": ") == true && message?.contains(key.name) == true,
                    "\(key.name)=\(value): \(message ?? "the server starts")")
            }
        }
    }

    @Test("A Java option for a security key that works only in the file stops the start")
    func fileKeysAsJavaOptions() throws {
        for key in Self.protectingKeys where key.reading == .file {
            let message = try refusal(key.name, Self.request(for: key), from: .javaOption).0
            #expect(message?.contains("\(key.name) works only in the file") == true, "\(key.name)")
        }
    }

    @Test(
        "A malformed line that hides a security setting from the parser stops the start",
        arguments: [
            "enforce.auth.enabled=true # since March", "export audit.enable=true", "- audit.enable = true",
            "\"audit.enable=true\"", "enforce auth enabled=true", "audit.enable;true", "audit.enable\u{A0}=\u{A0}true",
            "snapCount=100 audit.enable=true", "4lw.commands.whitelist=stat,\\\naudit.enable=true", "enforce.auth=true",
            "openNodes=refuse", "sslQuorumEnabled=true", "quorum.auth.enabled=true", "requireClientSASLAuth=true",
            "zookeeper.sslQuorum=yes", "zookeeper.secureClientPort=2281 # TLS", "CONCLAVE_CFG_AUDIT_ENABLE=true",
            "export enforce.auth.enable=true", "export ENFORCE_AUTH_ENABLED=true", "- enforce.auth.enabled: true",
            "export CONCLAVE_CFG_ENFORCE_AUTH_ENABLED=\"true\"", "snapCount=100 audit.enable: true",
            "enforce.auth.active=true",
            "4lw.commands.whitelist=srvr,\\\nenforce.auth.enabled true",
        ])
    func hiddenSettings(line: String) throws {
        #expect(try refusal(line: line)?.hasPrefix(folder.path + "/zoo.cfg:2: ") == true)
    }

    @Test(
        "A security variable or Java option with a wrong prefix stops the start",
        arguments: [
            ("CONCLAVE_AUDIT_ENABLE", "true"), ("conclave_cfg_audit_enable", "true"), ("CONCLAVE_OPEN_NODES", "refuse"),
            ("CONCLAVE_CFG_OPEN_NODES", "refuse"), ("CONCLAVE_CGF_ENFORCE_AUTH_ENABLED", "true"),
            ("JVMFLAGS", "\u{2013}Dzookeeper.audit.enable=true"), ("JVMFLAGS", "-D zookeeper.audit.enable=true"),
            ("JVMFLAGS", "-Dzk.audit.enable=true"), ("CONCLAVE_ENFORCE_AUTH_ENABLE", "true"),
            ("CONCLAVE_ENFORCE_AUTH", "true"), ("CONCLAVE_AUDIT_ENABLED", "true"), ("CONCLAVE_ADUIT_ENABLE", "true"),
            ("CONCLAVE_SECURE_CLIENT_PORT", "2281"), ("JVMFLAGS", "-Denforce.auth.enable=true"),
            ("JVMFLAGS", "-Dfoo=1,-Dzookeeper.enforce.auth.enabled=true"),
            ("JVMFLAGS", "-Dzookeeper.snapCount=5-Dzookeeper.audit.enable=true"),
        ])
    func wrongPrefixes(variable: String, value: String) throws {
        #expect(try refusal([variable: value])?.hasPrefix(variable + ": ") == true)
    }

    @Test(
        "A faulty line that asks for no protection does not stop the start",
        arguments: [
            "enforce.auth.enabled=no", "enforce.auth.enabled=false # not yet", "enforce.auth.enable=false",
            "admin.restore.enable=true", "admin.restore.enabled=no", "conclave.opennodes=allow",
            "; audit.enable=true", "//audit.enable=true", "\u{FEFF}# audit.enable=true",
            "snapCount=100 # later: audit.enable=true", "ssl.quorum.cert=1", "conclave.test=1", "logFile=/var/log/zk",
            "superUsers=bob", "requireClientAuthScheme=sasl", "auth.enabled=false", "sasl.enabled=true",
            "ssl.client.enable=true", "admin.enabled=false", "export ENFORCE_AUTH_ENABLED=false",
            "4lw.commands.whitelist=stat, ruok, conf", "audit.log.file=audit.log",
        ])
    func harmlessLines(line: String) throws { #expect(try refusal(line: line) == nil) }

    @Test("Variables and Java options that are meant for other programs do not stop the start")
    func otherPrograms() throws {
        let options =
            "-Dranger.audit.enable=true -Dconsole=true -Dcom.sun.management.jmxremote.ssl.need.client.auth=true "
            + "-Dssl.keyStore.location=/x -Dssl.enabled.protocols=TLSv1.2 -Dserver.client.port=80 "
            + "-Dzookeeper.audit.logger=INFO,RFAAUDIT -agentlib:jdwp=transport=dt_socket,server=y,suspend=n"
        let variables = [
            "JVMFLAGS": options, "CONCLAVE_USER": "bob", "CONCLAVE_AUTH": "a:b", "ZOO_AUDIT_ENABLE": "true",
            "CONCLAVE_CONSOLE": "http://x", "CONCLAVE_USERS": "alice", "CONCLAVE_SERVER": "a:1",
            "CONCLAVE_PORT": "tcp://10.0.0.1:2181", "CONCLAVE_SERVICE_HOST": "10.0.0.1", "CONCLAVE_CONSOLE_PORT": "80",
            "CONCLAVE_AUDIT": "/var/log/audit", "CONCLAVE_TLS_CA": "/ca",
        ]
        #expect(try refusal(line: "admin.serverPort=8080", variables) == nil)
    }

    @Test("Setting enforce.auth.schemes without enforce.auth.enabled stops the start", arguments: Source.allCases)
    func schemesAlone(source: Source) throws {
        let (message, place) = try refusal("enforce.auth.schemes", "sasl", from: source)
        #expect(
            message?.hasPrefix(place + ": ") == true && message?.contains("enforce.auth.enabled is missing") == true)
    }

    @Test(
        "Setting enforce.auth.schemes is allowed if a switch turns enforcement on or off explicitly",
        arguments: [
            "enforce.auth.enabled=false", "zookeeper.enforce.auth.enabled=false", "sessionRequireClientSASLAuth=true",
        ])
    func schemesWithSwitch(line: String) throws {
        #expect(try refusal(line: line + "\nenforce.auth.schemes=sasl\nconclave.users=/u") == nil)
    }

    @Test(
        "A key that paraphrases a security setting stops the start, and the error names the right key",
        arguments: [
            ("enforce.sasl.enabled=true", "enforce.auth.enabled"),
            ("enforce.auth.required=true", "enforce.auth.enabled"),
            ("enforced.auth=true", "enforce.auth.enabled"), ("auth.enabled=true", "enforce.auth.enabled"),
            ("enforce.authentication=yes", "enforce.auth.enabled"),
            ("sessionRequireSASL=true", "enforce.auth.enabled"),
            ("admin.enabled=false\nadmin.serverPort=8080", "admin.enableServer"),
        ])
    func otherWords(line: String, key: String) throws {
        let message = try #require(try refusal(line: line))
        #expect(message.hasPrefix(folder.path + "/zoo.cfg:2: ") && message.contains("did you mean \(key)?"))
    }

    @Test("The warning about an unknown key that paraphrases authentication suggests enforce.auth.enabled")
    func hints() throws {
        for name in ["enforced.auth", "auth.enabled"] {
            let parsed = try ServerConfiguration.parse(text: "dataDir=/d\nclientPort=1\n\(name)=false", file: "f")
            #expect(parsed.warnings == ["f:3: unknown key \(name) has no effect; did you mean enforce.auth.enabled?"])
        }
    }

    @Test(
        "An ignored security variable stops the start only if the mounted file lacks the same protection",
        arguments: [
            ("ZOO_CFG_EXTRA", "snapCount=5 audit.enable=true", "", "audit.enable=true"),
            ("ZOO_CFG_EXTRA", "audit.enable=true", "audit.enable=false", "audit.enable=true"),
            (
                "ZOO_CFG_EXTRA", "enforce.auth.enabled=true enforce.auth.schemes=sasl", "",
                "sessionRequireClientSASLAuth=true\nconclave.users=/u"
            ),
            ("ZOO_ADMINSERVER_ENABLED", "false", "admin.serverPort=8080", ""),
            ("ZOO_ENABLE_AUTH", "yes", "", "sessionRequireClientSASLAuth=true\nconclave.users=/u"),
            ("ZOO_ENABLE_ADMIN_SERVER", "no", "admin.serverPort=8080", "admin.enableServer=false"),
            ("CONCLAVE_AUDIT_ENABLED", "true", "", "audit.enable=true"),
            ("CONCLAVE_CONSOLE", "off", "admin.serverPort=8080", "admin.serverPort=8080\nconclave.console=off"),
            ("JVMFLAGS", "-Dssl.keyStore.location=/x", "secureClientPort=2281", ""),
        ])
    func mountedFile(variable: String, value: String, losing: String, keeping: String) throws {
        func message(beside lines: String) throws -> String? {
            let text = "dataDir=\(folder.path)\nclientPort=2181\n" + lines
            try AtomicFile.write(Array(text.utf8), to: folder.path + "/zoo.cfg")
            return refusal(file: nil, ["ZOO_CONF_DIR": folder.path, variable: value])
        }
        #expect(try message(beside: losing)?.hasPrefix(variable + ": ") == true)
        #expect(try message(beside: keeping) == nil)
    }

    @Test(
        "A security switch of Bitnami's image stops the start only if it is on",
        arguments: ["ZOO_ENABLE_AUTH", "ZOO_ENABLE_QUORUM_AUTH", "ZOO_TLS_CLIENT_ENABLE", "ZOO_TLS_QUORUM_ENABLE"])
    func bitnami(variable: String) {
        var variables = [
            "ZOO_DATA_DIR": folder.path, "ZOO_SERVERS": "server.1=127.0.0.1:2:3;4", "ZOO_STANDALONE_ENABLED": "false",
            "ZOO_ENABLE_ADMIN_SERVER": "yes", "ZOO_TLS_PORT_NUMBER": "3181", "ZOO_TLS_CLIENT_AUTH": "need",
            "ZOO_SERVER_USERS": "bob", "ZOO_ENABLE_PROMETHEUS_METRICS": "yes", variable: "no",
        ]
        #expect(refusal(file: nil, variables) == nil)
        variables[variable] = "yes"
        #expect(refusal(file: nil, variables)?.hasPrefix(variable + ": ") == true)
    }

    @Test("A standalone server starts although a key for the connections between servers is misspelt")
    func standalone() throws {
        let parsed = try ServerConfiguration.parse(text: "dataDir=/d\nclientPort=1\nsslquorum=true", file: "zoo.cfg")
        #expect(parsed.warnings == ["zoo.cfg:3: unknown key sslquorum has no effect; did you mean sslQuorum?"])
    }

    @Test("No ordinary key, and no Apache property that Conclave lacks, is mistaken for a misspelt security key")
    func otherKeys() throws {
        let others = ConfigurationKey.all.filter { $0.protection == nil }.map { $0.name.uppercased() }
        for name in others + ConfigurationKey.misnamed.keys { #expect(NearMiss.match(name) == nil, "\(name)") }
        for name in Self.apachesOtherProperties.split(whereSeparator: \.isWhitespace) {
            #expect(try refusal(line: "\(name)=true") == nil)
            #expect(try refusal(["JVMFLAGS": "-Dzookeeper.\(name)=true"]) == nil)
        }
    }

    @Test("All but three default-off security switches are marked to stop the start if they cannot take effect")
    func marks() {
        let unmarked = ConfigurationKey.securitySections.flatMap(\.keys).filter { key in
            key.protection == nil && key.standard == "`false`"
        }
        #expect(
            unmarked.map(\.name) == [
                "allowSaslFailedClients", "kerberos.removeHostFromPrincipal", "kerberos.removeRealmFromPrincipal",
            ])
    }

    /// The properties that the master branch of Apache ZooKeeper or its start scripts use, and its guide leaves out.
    private static let apachesOtherProperties = """
        client.secure clientCnxnSocket controllerPort disableAutoWatchReset hostProvider.dnsSrvRefreshIntervalSeconds
        intBufferStartingSizeBytes jmx.log4j.disable kerberos.minReLoginTimeMs kinit log.dir log.file log.threshold
        root.logger pathStats.enabled pathStats.maxDepth request.timeout requireKerberosConfig sasl.client
        sasl.client.allowReverseDnsLookup sasl.client.canonicalize.hostname sasl.client.username sasl.clientconfig
        shuffleDnsResponse metricsProvider.ssl.keyStore.location metricsProvider.ssl.need.client.auth
        metricsProvider.ssl.enabledProtocols metricsProvider.ssl.ciphersuites metricsProvider.httpsPort
        """
}
