public import ConclaveCore

extension ServerConfiguration {
    /// Creates a configuration in one call. Each parameter sets the property of the same name.
    ///
    /// This initialiser turns ``purgesAfterSnapshots`` off, because it cannot tell an omitted `purgeIntervalSeconds`
    /// from an explicit 0, which means never to purge.
    public init(
        dataDirectory: String,
        separateLogDirectory: String? = nil,
        clientPort: Int = 2181,
        clientAddress: String = ServerConfiguration.loopback,
        listenBacklog: Int? = nil,
        tickTimeMilliseconds: Int = 3000,
        minimumSessionTimeoutMilliseconds: Int? = nil,
        maximumSessionTimeoutMilliseconds: Int? = nil,
        sessionlessTimeoutMilliseconds: Int = 10_000,
        maximumConnectionsPerAddress: Int = 60,
        maximumConnections: Int = 0,
        maximumSessions: Int = 4_000_000,
        maximumWatchesPerConnection: Int = 0,
        maximumWatchBytesPerConnection: Int = 256 << 20,
        maximumWatchBytes: Int = 2 << 30,
        maximumMultiOperations: Int = 0,
        maximumOutputBytesPerConnection: Int = 64 << 20,
        outstandingRequestLimit: Int = 1000,
        maximumFrameBytes: Int = 1_048_575,
        snapshotEvery: Int = 100_000,
        snapshotEveryBytes: Int64? = 4 << 30,
        preallocateBytes: Int64 = 4 << 20,
        logSizeLimitBytes: Int64? = nil,
        retainedSnapshots: Int = 3,
        purgeIntervalSeconds: Int = 0,
        forceSync: Bool = true,
        maximumBatchSize: Int = 1000,
        trustsMissingSnapshot: Bool = false,
        createsDirectories: Bool = true,
        createsDatabase: Bool = true,
        slowSyncMilliseconds: Int = 1000,
        digestEnabled: Bool = true,
        extendedTypesEnabled: Bool = false,
        containerCheckIntervalMilliseconds: Int = 60_000,
        containerMaximumPerMinute: Int = 2_147_483_647,
        containerMaximumNeverUsedMilliseconds: Int64 = 0,
        enforcesQuota: Bool = false,
        skipsACL: Bool = false,
        checksReadOnExistsAndEvents: Bool = true,
        digestAuthenticationEnabled: Bool = true,
        digestAlgorithm: DigestAlgorithm = .sha1,
        superDigest: String? = nil,
        fourLetterWords: FourLetterWords = .only([]),
        onEvent: (@Sendable (ServerEvent) -> Void)? = nil
    ) {
        self.init(dataDirectory: dataDirectory, clientPort: clientPort)
        self.separateLogDirectory = separateLogDirectory
        self.clientAddress = clientAddress
        self.listenBacklog = listenBacklog
        self.tickTimeMilliseconds = tickTimeMilliseconds
        self.minimumSessionTimeoutMilliseconds = minimumSessionTimeoutMilliseconds
        self.maximumSessionTimeoutMilliseconds = maximumSessionTimeoutMilliseconds
        self.sessionlessTimeoutMilliseconds = sessionlessTimeoutMilliseconds
        self.maximumConnectionsPerAddress = maximumConnectionsPerAddress
        self.maximumConnections = maximumConnections
        self.maximumSessions = maximumSessions
        self.maximumWatchesPerConnection = maximumWatchesPerConnection
        self.maximumWatchBytesPerConnection = maximumWatchBytesPerConnection
        self.maximumWatchBytes = maximumWatchBytes
        self.maximumMultiOperations = maximumMultiOperations
        self.maximumOutputBytesPerConnection = maximumOutputBytesPerConnection
        self.outstandingRequestLimit = outstandingRequestLimit
        self.maximumFrameBytes = maximumFrameBytes
        self.snapshotEvery = snapshotEvery
        self.snapshotEveryBytes = snapshotEveryBytes
        self.preallocateBytes = preallocateBytes
        self.logSizeLimitBytes = logSizeLimitBytes
        self.retainedSnapshots = retainedSnapshots
        self.purgeIntervalSeconds = purgeIntervalSeconds
        purgesAfterSnapshots = false
        snapshotsInProportion = snapshotEvery == 100_000 && snapshotEveryBytes == 4 << 30
        self.forceSync = forceSync
        self.maximumBatchSize = maximumBatchSize
        self.trustsMissingSnapshot = trustsMissingSnapshot
        self.createsDirectories = createsDirectories
        self.createsDatabase = createsDatabase
        self.slowSyncMilliseconds = slowSyncMilliseconds
        self.digestEnabled = digestEnabled
        self.extendedTypesEnabled = extendedTypesEnabled
        self.containerCheckIntervalMilliseconds = containerCheckIntervalMilliseconds
        self.containerMaximumPerMinute = containerMaximumPerMinute
        self.containerMaximumNeverUsedMilliseconds = containerMaximumNeverUsedMilliseconds
        self.enforcesQuota = enforcesQuota
        self.skipsACL = skipsACL
        self.checksReadOnExistsAndEvents = checksReadOnExistsAndEvents
        self.digestAuthenticationEnabled = digestAuthenticationEnabled
        self.digestAlgorithm = digestAlgorithm
        self.superDigest = superDigest
        self.fourLetterWords = fourLetterWords
        self.onEvent = onEvent
    }
}
