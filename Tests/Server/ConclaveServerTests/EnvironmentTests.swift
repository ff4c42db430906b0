import ConclaveAdmin
import ConclaveConsensus
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing

@testable import ConclaveServer

@Suite("Configuration from the environment", .aside)
final class EnvironmentTests {
    private let folder: TemporaryDirectory
    private var warnings: [String] = []

    init() throws { folder = try TemporaryDirectory(prefix: "conclave-environment") }
    deinit { folder.remove() }

    private static func servers(_ ids: ClosedRange<Int>) -> String {
        ids.map { "server.\($0)=zk-\($0 - 1).zk:2888:3888;2181\n" }.joined()
    }

    private func load(_ variables: [String: String], file: String? = nil, host: String = "") throws
        -> LoadedConfiguration
    {
        warnings = []
        return try ConfigurationSource(file: file.map(write), environment: variables, hostName: host).load(
            warnings: &warnings)
    }

    private func write(_ text: String) throws -> String {
        try AtomicFile.write(Array(text.utf8), to: folder.path + "/zoo.cfg")
        return folder.path + "/zoo.cfg"
    }

    private func pod(_ host: String, _ more: [String: String] = [:]) throws -> LoadedConfiguration {
        let variables = ["ZOO_DATA_DIR": folder.path, "ZOO_SERVERS": Self.servers(1...3), "CONCLAVE_MY_ID": "ordinal"]
        return try load(variables.merging(more) { $1 }, host: host)
    }

    private func refusal(_ body: () throws -> LoadedConfiguration) -> String {
        #expect(throws: ZooKeeperError.self) { try body() }?.message ?? ""
    }

    @Test("Every configuration key has its own environment variable, and two variables for one key are refused")
    func everyKey() throws {
        let families = ["server.12", "group.1", "weight.3", "authProvider.1", "superUser.a"]
        for key in ConfigurationKey.all.map(\.name).filter({ !$0.hasSuffix(".") }) + families {
            let found = try ServerEnvironment([ServerEnvironment.variable(for: key): "x\n"]).overrides(
                warnings: &warnings)
            #expect(found.map { [$0.key, $0.value] } == [[key, "x"]])
        }
        let twice = refusal { try load(["CONCLAVE_CFG_DATADIR": "/a", "CONCLAVE_CFG_DATA_DIR": "/b"]) }
        #expect(twice == "CONCLAVE_CFG_DATADIR and CONCLAVE_CFG_DATA_DIR both set dataDir")
    }

    @Test("The image purges after each snapshot, also as the pod of a StatefulSet, unless an interval is set")
    func purging() throws {
        #expect(try load(["ZOO_MY_ID": "1"]).configuration.purgesAfterSnapshots)
        #expect(try !load(["ZOO_AUTOPURGE_PURGEINTERVAL": "0"]).configuration.purgesAfterSnapshots)
        #expect(try pod("zk-0").configuration.purgesAfterSnapshots)
        #expect(try !pod("zk-0", ["ZOO_AUTOPURGE_PURGEINTERVAL": "0"]).configuration.purgesAfterSnapshots)
    }

    @Test("A ZOO_ variable selects the defaults of Apache's official image, and a CONCLAVE_ variable does not")
    func defaults() throws {
        let image = try load(["ZOO_MY_ID": "1"]).configuration
        #expect([image.dataDirectory, image.logDirectory, image.clientAddress] == ["/data", "/datalog", "0.0.0.0"])
        #expect([image.clientPort, image.adminPort, image.tickTimeMilliseconds] == [2181, 8080, 2000])
        #expect(image.ensemble == nil && warnings.isEmpty)
        let own = try load(["CONCLAVE_CFG_DATA_DIR": "/a"]).configuration
        #expect(own.clientAddress == "127.0.0.1" && own.clientPort == 2181 && own.adminPort == nil)
    }

    @Test("CONCLAVE_ variables override the file and ZOO_ variables, which in turn override Java options")
    func precedence() throws {
        var variables = [
            "ZOO_TICK_TIME": "1", "ZOO_CFG_EXTRA": "tickTime=2 snapCount=20 maxCnxns=2",
            "CONCLAVE_CFG_SNAP_COUNT": "30",
            "JVMFLAGS": "-Dzookeeper.maxCnxns=4 -Dzookeeper.maxBatchSize=4", "CONCLAVE_CFG_MAX_CNXNS": "",
        ]
        func numbers(file: String? = nil) throws -> [Int] {
            let found = try load(variables, file: file).configuration
            return [found.tickTimeMilliseconds, found.snapshotEvery, found.maximumConnections, found.maximumBatchSize]
        }
        #expect(try numbers() == [2, 30, 2, 4])
        #expect(try numbers(file: "dataDir=/a\nclientPort=1\nzookeeper.snapCount=x\nmaxCnxns=5") == [3000, 30, 5, 4])
        #expect(!warnings.contains { $0.contains("ZOO_") || $0.contains("snapCount") })
        variables["ZOO_CONF_DIR"] = folder.path
        #expect(try numbers() == [3000, 30, 5, 4])
        #expect(warnings.contains("ZOO_TICK_TIME has no effect: \(folder.path)/zoo.cfg takes precedence"))
    }

    @Test("Misspelt variables cause warnings without their values, and Kubernetes and tool variables are ignored")
    func strangers() throws {
        var variables = ["ZOO_MY_ID": "1", "CONCLAVE_SERVER": "a:1", "CONCLAVE_AUTH": "secret", "CONCLAVE_TLS_CA": "a"]
        for service in ["ZOO", "ZOO_SERVERS", "CONCLAVE", "CONCLAVE_CLIENT", "CONCLAVE_CFG_CLIENT"] {
            variables[service + "_PORT"] = "tcp://10.0.0.1:2181"
            for end in ["_SERVICE_HOST", "_SERVICE_PORT_CLIENT", "_PORT_2181_TCP_ADDR"] {
                variables[service + end] = "1"
            }
        }
        for name in ["CONCLAVE_TICK_TIME", "ZOO_SEVERS", "CONCLAVE_CFG_TIK_TIME"] { variables[name] = "secret" }
        #expect(try load(variables).configuration.clientPort == 2181)
        #expect(
            warnings == [
                "unknown variable CONCLAVE_TICK_TIME has no effect; did you mean CONCLAVE_CFG_TICK_TIME?",
                "unknown variable ZOO_SEVERS has no effect; did you mean ZOO_SERVERS?",
                "unknown variable CONCLAVE_CFG_TIK_TIME has no effect; did you mean CONCLAVE_CFG_TICK_TIME?",
            ])
    }

    @Test("A ZOO_SERVERS list in the format of Bitnami's image is refused instead of starting a standalone server")
    func foreignList() {
        let message = refusal { try load(["ZOO_SERVERS": "zk1:2888:3888,zk2:2888:3888,zk3:2888:3888"]) }
        #expect(message.hasPrefix("ZOO_SERVERS names no server"))
    }

    @Test("A pod's server id is its ordinal plus one, and must agree with the server list and the stored myid")
    func ordinal() throws {
        #expect(refusal { try pod("zk") }.contains("does not end in a number"))
        #expect(refusal { try pod("zk-1", ["ZOO_SERVERS": ""]) }.contains("list all servers"))
        let fromZero = ["ZOO_SERVERS": "server.0=zk-0:1:2 server.1=zk-1:1:2"]
        #expect(refusal { try pod("zk-0", fromZero) }.contains("is listed as server.0"))
        #expect(try pod("zk-10").configuration.ensemble?.me?.addresses.map(\.host) == ["zk-10.zk"])
        try pod("zk-1.zk.a-7").storeID()
        #expect(refusal { try pod("zk-0") }.contains("makes this server 1, but \(folder.path)/myid says 2"))
        #expect(try pod("", ["CONCLAVE_MY_ID": "", "ZOO_MY_ID": "3"]).configuration.ensemble?.myID?.rawValue == 2)
        #expect(warnings == ["ZOO_MY_ID=3 has no effect: \(folder.path)/myid says 2"])
    }

    @Test("The server list stored on the volume overrides ZOO_SERVERS, and an unlisted server adds only itself")
    func storedList() throws {
        func pod(_ host: String) throws -> LoadedConfiguration {
            try self.pod(host, ["CONCLAVE_CFG_RECONFIG_ENABLED": "true"])
        }
        let files = try #require(try pod("zk-0").configuration.ensemble?.files)
        let one = try EnsembleConfiguration(text: "server.1=zk-0.zk:2888:3888;9").with(version: 7)
        let five = try EnsembleConfiguration(text: Self.servers(1...5)).with(version: 8)
        try files.activate(one, clients: .kept)
        try files.write(pending: five)
        let first = try pod("zk-0").configuration
        #expect(first.ensemble?.configuration == one && first.ensemble?.pending == five && first.clientPort == 2181)
        let joining = try #require(try pod("zk-2").configuration.ensemble?.configuration)
        #expect(joining.voters.map(\.rawValue) == [1, 3] && joining.version == 0)
        try files.activate(five, clients: .kept)
        #expect(try pod("zk-4").configuration.ensemble?.configuration == five)
        #expect(warnings.isEmpty)
    }

    @Test("A server with a stored server list refuses to start standalone or with different voters")
    func unusedList() throws {
        try pod("zk-0").storeID()
        let three = try EnsembleConfiguration(text: Self.servers(1...3)).with(version: 7)
        try ConfigurationFiles(inDataDirectory: folder.path).activate(three, clients: .kept)
        let start = "dataDir=\(folder.path)\ninitLimit=5\nsyncLimit=2\nstandaloneEnabled=false\n"
        let alone = try pod("zk-0", ["ZOO_SERVERS": ""])
        let fewer = try load([:], file: start + Self.servers(1...1))
        #expect(throws: ZooKeeperError.self) { try alone.checkStoredList() }
        #expect(throws: ZooKeeperError.self) { try fewer.checkStoredList() }
        try load([:], file: start + Self.servers(1...3)).checkStoredList()
        try pod("zk-0").checkStoredList()
        let grown = refusal { try pod("zk-0", ["ZOO_SERVERS": Self.servers(1...5)]) }
        #expect(grown.contains("with the voters 1, 2, 3,"))
    }

    @Test("A password with a blank in ZOO_CFG_EXTRA is refused without appearing in the error")
    func splitPassword() {
        let message = refusal { try load(["ZOO_CFG_EXTRA": "ssl.keyStore.password=my SECRET"]) }
        #expect(message.contains("word 2") && !message.contains("SECRET"))
    }

    @Test("Each reload lists the changed keys that need a restart, except those that a reconfiguration wrote")
    func reload() {
        func loaded(_ values: [String: String]) -> LoadedConfiguration {
            LoadedConfiguration(ServerConfiguration(dataDirectory: "/a"), values: values)
        }
        var reload = ConfigurationReload(loaded(["tickTime": "1", "server.1": "a"]))
        let changed = loaded(["maxCnxns": "2", "server.1": "b"])
        let restart = "these changes need a restart: server.1, tickTime"
        let told = [changed, changed, loaded(["tickTime": "1", "maxCnxns": "2", "dynamicConfigFile": "x"])]
            .map { reload.take($0).map(\.message) }
        let done = "configuration reloaded"
        #expect(told == [[restart, done + "; now in force: maxCnxns"], [restart, done], [done]])
    }

    @Test(
        "A Java option with an invalid value for a security switch stops the start",
        arguments: ["client.certReload", "sslQuorumReloadCertFiles", "client.portUnification", "enforceQuota"])
    func invalidSecuritySwitch(key: String) throws {
        let file = "dataDir=\(folder.path)\nclientPort=2181\n"
        let message = refusal { try load(["JVMFLAGS": "-Dzookeeper.\(key)=yes"], file: file) }
        #expect(message.contains("\(key) must be true or false"))
        for value in ["true", "false", "no"] { _ = try load(["JVMFLAGS": "-Dzookeeper.\(key)=\(value)"], file: file) }
    }

    @Test("An invalid Java option only warns if the fallback is the stricter value")
    func invalidLenientSwitch() throws {
        let file = "dataDir=\(folder.path)\nclientPort=2181\n"
        _ = try load(["JVMFLAGS": "-Dzookeeper.allowSaslFailedClients=yes"], file: file)
        #expect(warnings.contains { $0.contains("allowSaslFailedClients") })
    }
}
