import ConclaveCore
import ConclaveServer
import Testing

/// Making a configuration in code.
@Suite("Initialisers of a configuration")
struct ConfigurationInitialiserTests {
    /// Every property that can be set.
    private let properties: [PartialKeyPath<ServerConfiguration>] = [
        \.dataDirectory, \.separateLogDirectory, \.clientPort, \.clientAddress, \.listenBacklog, \.tickTimeMilliseconds,
        \.minimumSessionTimeoutMilliseconds, \.maximumSessionTimeoutMilliseconds, \.sessionlessTimeoutMilliseconds,
        \.maximumConnectionsPerAddress, \.maximumConnections, \.maximumSessions, \.maximumWatchesPerConnection,
        \.maximumWatchBytesPerConnection, \.maximumWatchBytes, \.maximumMultiOperations,
        \.maximumOutputBytesPerConnection, \.outstandingRequestLimit, \.maximumFrameBytes, \.snapshotEvery,
        \.snapshotEveryBytes, \.preallocateBytes, \.logSizeLimitBytes, \.retainedSnapshots, \.purgeIntervalSeconds,
        \.forceSync, \.maximumBatchSize, \.trustsMissingSnapshot, \.createsDirectories, \.createsDatabase,
        \.slowSyncMilliseconds, \.digestEnabled, \.extendedTypesEnabled, \.containerCheckIntervalMilliseconds,
        \.containerMaximumPerMinute, \.containerMaximumNeverUsedMilliseconds, \.enforcesQuota, \.skipsACL,
        \.checksReadOnExistsAndEvents, \.digestAuthenticationEnabled, \.digestAlgorithm, \.superDigest,
        \.fourLetterWords, \.onEvent,
    ]

    private func values(_ configuration: ServerConfiguration) -> [String] {
        properties.map { "\($0): \(configuration[keyPath: $0])" }
    }

    @Test("The short and the complete initialiser of a server configuration have the same defaults")
    func defaults() {
        let short = ServerConfiguration(dataDirectory: "/d")
        #expect(ServerConfiguration(dataDirectory: "/d", clientPort: 7).clientPort == 7)
        let make: (String, Int) -> ServerConfiguration = ServerConfiguration.init(dataDirectory:clientPort:)
        #expect(make("/d", 7).clientPort == 7)
        let complete = ServerConfiguration(dataDirectory: "/d", tickTimeMilliseconds: 3_000)
        #expect(values(short) == values(complete))
    }

    @Test("The complete initialiser of a server configuration sets every property from its own argument")
    func complete() {
        let chosen = ServerConfiguration(
            dataDirectory: "/d", separateLogDirectory: "102", clientPort: 103, clientAddress: "104", listenBacklog: 105,
            tickTimeMilliseconds: 106, minimumSessionTimeoutMilliseconds: 107, maximumSessionTimeoutMilliseconds: 108,
            sessionlessTimeoutMilliseconds: 109, maximumConnectionsPerAddress: 110, maximumConnections: 111,
            maximumSessions: 112, maximumWatchesPerConnection: 113, maximumWatchBytesPerConnection: 114,
            maximumWatchBytes: 115, maximumMultiOperations: 116, maximumOutputBytesPerConnection: 117,
            outstandingRequestLimit: 118, maximumFrameBytes: 119, snapshotEvery: 120, snapshotEveryBytes: 121,
            preallocateBytes: 122, logSizeLimitBytes: 123, retainedSnapshots: 124, purgeIntervalSeconds: 125,
            forceSync: false, maximumBatchSize: 127, trustsMissingSnapshot: true, createsDirectories: false,
            createsDatabase: false, slowSyncMilliseconds: 131, digestEnabled: false, extendedTypesEnabled: true,
            containerCheckIntervalMilliseconds: 134, containerMaximumPerMinute: 135,
            containerMaximumNeverUsedMilliseconds: 136, enforcesQuota: true, skipsACL: true,
            checksReadOnExistsAndEvents: false, digestAuthenticationEnabled: false, digestAlgorithm: .sha256,
            superDigest: "142", fourLetterWords: .all, onEvent: { _ in })
        let defaults = ServerConfiguration(dataDirectory: "/other")
        for (one, other) in zip(values(chosen), values(defaults)) { #expect(one != other) }
        // Each its own.
        #expect(Set(properties.map { "\(chosen[keyPath: $0])" }.filter { $0.contains("1") }).count == 30)
    }
}
