import ConclaveCore
import ConclaveServer

/// The types, and what they conform to.
@available(*, deprecated)
func nameAddedServer() {
    let _: [any CaseIterable.Type] = [DigestAlgorithm.self]
    let _: [any Hashable.Type] = [DigestAlgorithm.self]
    let _: [any RawRepresentable.Type] = [DigestAlgorithm.self]
    let _: [any Sendable.Type] = [DigestAlgorithm.self]
}

@available(*, deprecated)
func useDigestAlgorithm() {
    let _: DigestAlgorithm? = DigestAlgorithm(rawValue: value() as String)
    let _: DigestAlgorithm? = DigestAlgorithm(rawValue: "a")
    let it: DigestAlgorithm = value()
    let _: [DigestAlgorithm] = [.sha1, .sha256, .sha384, .sha512]
    switch it {
    case .sha1: break
    case .sha256: break
    case .sha384: break
    case .sha512: break
    }
}

@available(*, deprecated)
func useLocalQuorumAdditions() {
    let it: LocalQuorum = value()
    do throws(ZooKeeperError) {
        try it.stopDisk(of: value() as ServerID)
        try it.stopDisk(of: 1)
        try it.resumeDisk(of: value() as ServerID)
        try it.resumeDisk(of: 1)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useServerConfigurationAdditions() {
    _ = ServerConfiguration(
        dataDirectory: value() as String, separateLogDirectory: value() as String?, clientPort: value() as Int,
        clientAddress: value() as String, listenBacklog: value() as Int?, tickTimeMilliseconds: value() as Int,
        minimumSessionTimeoutMilliseconds: value() as Int?, maximumSessionTimeoutMilliseconds: value() as Int?,
        sessionlessTimeoutMilliseconds: value() as Int, maximumConnectionsPerAddress: value() as Int,
        maximumConnections: value() as Int, maximumSessions: value() as Int,
        maximumWatchesPerConnection: value() as Int, maximumWatchBytesPerConnection: value() as Int,
        maximumWatchBytes: value() as Int, maximumMultiOperations: value() as Int,
        maximumOutputBytesPerConnection: value() as Int, outstandingRequestLimit: value() as Int,
        maximumFrameBytes: value() as Int, snapshotEvery: value() as Int, snapshotEveryBytes: value() as Int64?,
        preallocateBytes: value() as Int64, logSizeLimitBytes: value() as Int64?, retainedSnapshots: value() as Int,
        purgeIntervalSeconds: value() as Int, forceSync: value() as Bool, maximumBatchSize: value() as Int,
        trustsMissingSnapshot: value() as Bool, createsDirectories: value() as Bool, createsDatabase: value() as Bool,
        slowSyncMilliseconds: value() as Int, digestEnabled: value() as Bool, extendedTypesEnabled: value() as Bool,
        containerCheckIntervalMilliseconds: value() as Int, containerMaximumPerMinute: value() as Int,
        containerMaximumNeverUsedMilliseconds: value() as Int64, enforcesQuota: value() as Bool,
        skipsACL: value() as Bool, checksReadOnExistsAndEvents: value() as Bool,
        digestAuthenticationEnabled: value() as Bool, digestAlgorithm: value() as DigestAlgorithm,
        superDigest: value() as String?, fourLetterWords: value() as ServerConfiguration.FourLetterWords
    ) { (_: ServerEvent) in value() }
    _ = ServerConfiguration(
        dataDirectory: "a", separateLogDirectory: "a", clientPort: 1, clientAddress: "a", listenBacklog: 1,
        tickTimeMilliseconds: 1, minimumSessionTimeoutMilliseconds: 1, maximumSessionTimeoutMilliseconds: 1,
        sessionlessTimeoutMilliseconds: 1, maximumConnectionsPerAddress: 1, maximumConnections: 1, maximumSessions: 1,
        maximumWatchesPerConnection: 1, maximumWatchBytesPerConnection: 1, maximumWatchBytes: 1,
        maximumMultiOperations: 1, maximumOutputBytesPerConnection: 1, outstandingRequestLimit: 1, maximumFrameBytes: 1,
        snapshotEvery: 1, snapshotEveryBytes: 1, preallocateBytes: 1, logSizeLimitBytes: 1, retainedSnapshots: 1,
        purgeIntervalSeconds: 1, forceSync: true, maximumBatchSize: 1, trustsMissingSnapshot: true,
        createsDirectories: true, createsDatabase: true, slowSyncMilliseconds: 1, digestEnabled: true,
        extendedTypesEnabled: true, containerCheckIntervalMilliseconds: 1, containerMaximumPerMinute: 1,
        containerMaximumNeverUsedMilliseconds: 1, enforcesQuota: true, skipsACL: true,
        checksReadOnExistsAndEvents: true, digestAuthenticationEnabled: true, digestAlgorithm: .sha256,
        superDigest: "a", fourLetterWords: .only(["ruok"])
    ) { _ in value() }
    _ = ServerConfiguration(dataDirectory: "a")
    var it: ServerConfiguration = value()
    let _: Int? = it.adminPort
    it.adminPort = value() as Int?
    let _: Int? = it.metricsPort
    it.metricsPort = value() as Int?
    let _: Int = it.maximumWatchBytesPerConnection
    it.maximumWatchBytesPerConnection = value() as Int
    let _: Int = it.maximumWatchBytes
    it.maximumWatchBytes = value() as Int
    let _: Bool = it.snapshotsInProportion
    it.snapshotsInProportion = value() as Bool
    let _: Bool = it.purgesAfterSnapshots
    it.purgesAfterSnapshots = value() as Bool
    let _: Bool = it.createsDatabase
    it.createsDatabase = value() as Bool
    let _: DigestAlgorithm = it.digestAlgorithm
    it.digestAlgorithm = value() as DigestAlgorithm
    let _: (@Sendable (ServerEvent) -> Void)? = it.onEvent
    it.onEvent = value() as (@Sendable (ServerEvent) -> Void)?
}

@available(*, deprecated)
func useZooKeeperServerAdditions() {
    let it: ZooKeeperServer = value()
    let _: Int? = it.adminPort
    let _: Int? = it.metricsPort
    let _: Int? = it.securePort
}
