import ConclaveCore
import ConclaveServer

/// The types, and what they conform to.
@available(*, deprecated)
func nameServer() {
    let _: [any CustomReflectable.Type] = [ServerConfiguration.self]
    let _: [any CustomStringConvertible.Type] = [ServerConfiguration.self]
    let _: [any Hashable.Type] = [LocalQuorum.Modes.self, ServerConfiguration.FourLetterWords.self]
    let _: [any OptionSet.Type] = [LocalQuorum.Modes.self]
    let _: [any Sendable.Type] = [
        LocalQuorum.self, LocalQuorum.Modes.self, ServerConfiguration.self, ServerConfiguration.FourLetterWords.self,
        ZooKeeperServer.self,
    ]
}

@available(*, deprecated)
func useLocalQuorum() async throws {
    let it: LocalQuorum = value()
    await it.killAll()
    await it.heal()
    let _: Int = LocalQuorum.maximumServers
    let _: String = it.connectString
    let _: [ServerID] = it.servers
    let _: [ServerID] = it.running
    let _: ServerID? = it.leader
    await it.stop()
    do throws(ZooKeeperError) {
        try await it.kill(value() as ServerID)
        try await it.kill(1)
        try await it.restart(value() as ServerID)
        try await it.restart(1)
        try await it.restartAll()
        try await it.pause(value() as ServerID)
        try await it.pause(1)
        try it.resume(value() as ServerID)
        try it.resume(1)
        try await it.partition(value() as Set<ServerID>, from: value() as Set<ServerID>?)
        try await it.partition([1, 2], from: [1, 2])
        try await it.partition([1, 2])
        try await it.cutClients(of: value() as ServerID?)
        try await it.cutClients(of: 1)
        try await it.cutClients()
        try await it.expire(value() as SessionID)
        try await it.expire(.none)
        let _: Bool = try it.isReadOnly(value() as ServerID)
        let _: Bool = try it.isReadOnly(1)
        try await it.untilReadOnly(value() as ServerID)
        try await it.untilReadOnly(1)
        let _: LocalQuorum = try await LocalQuorum.start(
            servers: value() as Int, observers: value() as Int, modes: value() as LocalQuorum.Modes,
            dataDirectory: value() as String?
        ) { (_: inout ServerConfiguration) in value() }
        let _: LocalQuorum = try await LocalQuorum.start(servers: 1, observers: 1, modes: .readOnly, dataDirectory: "a")
        { (_: inout ServerConfiguration) in value() }
        let _: LocalQuorum = try await LocalQuorum.start()
        let _: String = try it.connectString(of: value() as ServerID)
        let _: String = try it.connectString(of: 1)
        let _: Bool = try it.isServing(value() as ServerID)
        let _: Bool = try it.isServing(1)
        let _: ServerID = try await it.untilLeader(otherThan: value() as ServerID?)
        let _: ServerID = try await it.untilLeader(otherThan: 1)
        let _: ServerID = try await it.untilLeader()
        try await it.untilServing()
        try await it.untilNotServing(value() as ServerID)
        try await it.untilNotServing(1)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useLocalQuorumModes() {
    var it = LocalQuorum.Modes(rawValue: value() as Int)
    it = LocalQuorum.Modes(rawValue: 1)
    let _: [LocalQuorum.Modes] = [.readOnly, .localSessions, .localSessionsUpgrading]
    let _: Int = it.rawValue
}

@available(*, deprecated)
func useServerConfiguration() async throws {
    var it = ServerConfiguration(dataDirectory: value() as String, clientPort: value() as Int)
    it = ServerConfiguration(dataDirectory: "a", clientPort: 1)
    it = ServerConfiguration(dataDirectory: "a")
    let _: [ServerConfiguration] = [.temporary(dataDirectory: value() as String), .temporary(dataDirectory: "a")]
    let _: String = it.dataDirectory
    it.dataDirectory = value() as String
    let _: String? = it.separateLogDirectory
    it.separateLogDirectory = value() as String?
    let _: Int = it.clientPort
    it.clientPort = value() as Int
    let _: String = it.clientAddress
    it.clientAddress = value() as String
    let _: Int? = it.listenBacklog
    it.listenBacklog = value() as Int?
    let _: Int = it.tickTimeMilliseconds
    it.tickTimeMilliseconds = value() as Int
    let _: Int? = it.minimumSessionTimeoutMilliseconds
    it.minimumSessionTimeoutMilliseconds = value() as Int?
    let _: Int? = it.maximumSessionTimeoutMilliseconds
    it.maximumSessionTimeoutMilliseconds = value() as Int?
    let _: Int = it.sessionlessTimeoutMilliseconds
    it.sessionlessTimeoutMilliseconds = value() as Int
    let _: Int = it.maximumConnectionsPerAddress
    it.maximumConnectionsPerAddress = value() as Int
    let _: Int = it.maximumConnections
    it.maximumConnections = value() as Int
    let _: Int = it.maximumSessions
    it.maximumSessions = value() as Int
    let _: Int = it.maximumWatchesPerConnection
    it.maximumWatchesPerConnection = value() as Int
    let _: Int = it.maximumMultiOperations
    it.maximumMultiOperations = value() as Int
    let _: Int = it.maximumOutputBytesPerConnection
    it.maximumOutputBytesPerConnection = value() as Int
    let _: Int = it.outstandingRequestLimit
    it.outstandingRequestLimit = value() as Int
    let _: Int = it.maximumFrameBytes
    it.maximumFrameBytes = value() as Int
    let _: Int = it.snapshotEvery
    it.snapshotEvery = value() as Int
    let _: Int64? = it.snapshotEveryBytes
    it.snapshotEveryBytes = value() as Int64?
    let _: Int64 = it.preallocateBytes
    it.preallocateBytes = value() as Int64
    let _: Int64? = it.logSizeLimitBytes
    it.logSizeLimitBytes = value() as Int64?
    let _: Int = it.retainedSnapshots
    it.retainedSnapshots = value() as Int
    let _: Int = it.purgeIntervalSeconds
    it.purgeIntervalSeconds = value() as Int
    let _: Bool = it.forceSync
    it.forceSync = value() as Bool
    let _: Int = it.maximumBatchSize
    it.maximumBatchSize = value() as Int
    let _: Bool = it.trustsMissingSnapshot
    it.trustsMissingSnapshot = value() as Bool
    let _: Bool = it.createsDirectories
    it.createsDirectories = value() as Bool
    let _: Int = it.slowSyncMilliseconds
    it.slowSyncMilliseconds = value() as Int
    let _: Bool = it.digestEnabled
    it.digestEnabled = value() as Bool
    let _: Bool = it.extendedTypesEnabled
    it.extendedTypesEnabled = value() as Bool
    let _: Int = it.containerCheckIntervalMilliseconds
    it.containerCheckIntervalMilliseconds = value() as Int
    let _: Int = it.containerMaximumPerMinute
    it.containerMaximumPerMinute = value() as Int
    let _: Int64 = it.containerMaximumNeverUsedMilliseconds
    it.containerMaximumNeverUsedMilliseconds = value() as Int64
    let _: Bool = it.enforcesQuota
    it.enforcesQuota = value() as Bool
    let _: Bool = it.skipsACL
    it.skipsACL = value() as Bool
    let _: Bool = it.checksReadOnExistsAndEvents
    it.checksReadOnExistsAndEvents = value() as Bool
    let _: Bool = it.digestAuthenticationEnabled
    it.digestAuthenticationEnabled = value() as Bool
    let _: String? = it.superDigest
    it.superDigest = value() as String?
    let _: ServerConfiguration.FourLetterWords = it.fourLetterWords
    it.fourLetterWords = value() as ServerConfiguration.FourLetterWords
    let _: String = ServerConfiguration.loopback
    let _: String = it.logDirectory
    let _: ClosedRange<Int> = it.sessionTimeoutMilliseconds
    let _: String = it.description
    let _: Mirror = it.customMirror
    do throws(ZooKeeperError) {
        let _: (configuration: ServerConfiguration, warnings: [String]) = try ServerConfiguration.load(
            file: value() as String)
        let _: (configuration: ServerConfiguration, warnings: [String]) = try ServerConfiguration.load(file: "a")
        let _: (configuration: ServerConfiguration, warnings: [String]) = try ServerConfiguration.parse(
            text: value() as String, file: value() as String)
        let _: (configuration: ServerConfiguration, warnings: [String]) = try ServerConfiguration.parse(
            text: "a", file: "a")
        let _: (configuration: ServerConfiguration, warnings: [String]) = try ServerConfiguration.parse(
            bytes: value() as [UInt8], file: value() as String)
        let _: (configuration: ServerConfiguration, warnings: [String]) = try ServerConfiguration.parse(
            bytes: [1], file: "a")
        let _: ServerConfiguration = try ServerConfiguration.parse(arguments: value() as [String])
        let _: ServerConfiguration = try ServerConfiguration.parse(arguments: ["a"])
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useServerConfigurationFourLetterWords() {
    let it: ServerConfiguration.FourLetterWords = value()
    let _: [ServerConfiguration.FourLetterWords] = [.all, .only(value() as Set<String>)]
    switch it {
    case .all: break
    case .only(let part):
        let _: Set<String> = part
    }
    let _: Bool = it.allows(value() as String)
    let _: Bool = it.allows("a")
}

@available(*, deprecated)
func useZooKeeperServer() async throws {
    let it: ZooKeeperServer = value()
    let _: ServerConfiguration = it.configuration
    let _: Int = it.port
    let _: [String] = it.startWarnings
    let _: String = it.connectString
    let _: Bool = it.isServing
    await it.untilServing()
    await it.stop()
    do throws(ZooKeeperError) {
        let _: ZooKeeperServer = try await ZooKeeperServer.start(value() as ServerConfiguration)
        let _: ZooKeeperServer = try await ZooKeeperServer.startTemporary()
        try await it.untilStopped()
    } catch { let _: ZooKeeperError = error }
}
