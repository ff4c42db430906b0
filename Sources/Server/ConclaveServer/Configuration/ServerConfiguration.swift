import ConclaveAdmin
import ConclaveCore
import ConclaveReplica

/// How a server behaves: where it keeps its data, where it listens, and its limits.
///
/// ``parse(text:file:)`` and ``load(file:)`` read every setting from the keys of Apache ZooKeeper's configuration file.
/// Each property names its key, and says so if its default differs from Apache's. Sizes are in bytes and times in
/// milliseconds, whatever unit the key has.
public struct ServerConfiguration: Sendable {
    private static let defaults = ServerOptions()

    // MARK: Directories and addresses

    /// Where snapshots are kept. Key `dataDir`, required.
    public var dataDirectory: String
    /// Where transaction logs are kept; `nil` for the data directory. Key `dataLogDir`.
    package var separateLogDirectory: String?
    /// The port for clients; 0 picks a free one. Key `clientPort`, required in a file.
    public var clientPort: Int
    /// The address that clients connect to: a host name, an IPv4 or an IPv6 address; `0.0.0.0` and `::` stand for all
    /// of the machine's. Key `clientPortAddress`.
    ///
    /// Apache listens on all addresses by default; Conclave listens on loopback unless told otherwise.
    public var clientAddress = ServerConfiguration.loopback
    /// How many connections the system may hold that have not been accepted yet; `nil` leaves it to the server. Key
    /// `clientPortListenBacklog`, -1 for `nil`.
    package var listenBacklog: Int?

    // MARK: Time

    /// The unit of other timeouts, in milliseconds, at least 1. Key `tickTime`, 3000.
    public var tickTimeMilliseconds = Int(defaults.tickMilliseconds)
    /// The shortest session timeout a client gets, in milliseconds; `nil` for 2 ticks. Key `minSessionTimeout`.
    public var minimumSessionTimeoutMilliseconds: Int?
    /// The longest session timeout a client gets, in milliseconds; `nil` for 20 ticks. Key `maxSessionTimeout`.
    public var maximumSessionTimeoutMilliseconds: Int?
    /// How long a connection may stay without a session, in milliseconds. Key `nio.sessionlessCnxnTimeout`, 10,000.
    package var sessionlessTimeoutMilliseconds = Int(defaults.sessionlessTimeoutMilliseconds)

    // MARK: Limits

    /// The limit on connections from one address; 0 for no limit. Key `maxClientCnxns`, 60.
    public var maximumConnectionsPerAddress = 60
    /// The limit on all connections; 0 for as many as there are file descriptors. Key `maxCnxns`, 0.
    package var maximumConnections = 0
    /// The limit on all sessions, including disconnected ones. Key `conclave.maxSessions`, 4,000,000.
    package var maximumSessions = defaults.sessionLimit
    /// Paths that one connection may watch; 0 for as many as ``maximumWatchBytesPerConnection`` allows. Key
    /// `conclave.maxWatchesPerConnection`, 0.
    package var maximumWatchesPerConnection = 0
    /// Memory for the watches of one connection, in bytes: each counts its path and 200 bytes. Key
    /// `conclave.maxWatchBytesPerConnection`, 256 MiB.
    package var maximumWatchBytesPerConnection = Limits.watchBytesPerConnection.value
    /// The memory limit for all watches, in bytes. Each watch counts as its path plus 200 bytes. Key
    /// `conclave.maxWatchBytes`, 2 GiB.
    package var maximumWatchBytes = Limits.watchBytes.value
    /// Operations in one multi; 0 for as many as fit into ``maximumFrameBytes``. Key `conclave.maxMultiOperations`, 0.
    package var maximumMultiOperations = 0
    /// Bytes of events waiting for one connection that does not read; beyond it the connection is closed. Key
    /// `conclave.maxOutputBytesPerConnection`, 64 MiB.
    package var maximumOutputBytesPerConnection = defaults.outputLimitBytes
    /// The number of requests in progress at which the server holds back clients that already wait for a reply. Key
    /// `globalOutstandingLimit`, 1000.
    package var outstandingRequestLimit = defaults.backPressure.outstandingLimit
    /// The number of requests in progress at which the throttle holds back all clients; 0 disables the throttle. Key
    /// `request_throttle_max_requests`, 0.
    package var requestsInProgress = defaults.backPressure.requestsInProgress
    /// How long the throttle may hold a request before it is refused; 0 for no limit. Key `throttled_op_wait_time`, 0.
    package var longestWaitMilliseconds = Int(defaults.backPressure.longestWaitMilliseconds)
    /// Whether to close a connection whose request the throttle has held for longer than its session timeout. This
    /// needs both keys: `request_stale_latency_check`, `false`, and `request_throttle_drop_stale`, `true`.
    package var checksLateRequests = defaults.backPressure.dropsLateRequests
    package var dropsLateRequests = true
    /// The rate limit for connect requests. Keys `connection_throttle_…`.
    package var connectionThrottle = ThrottleOptions()
    /// The size limit for a client request, in bytes; replies may be larger. All servers of an ensemble should use the
    /// same value. Key `jute.maxbuffer`, 1,048,575.
    public var maximumFrameBytes = Limits.request.value

    // MARK: Storage

    /// The number of transactions between snapshots, at least 2. A snapshot is due at a random point between half of
    /// this number and the full number. Key `snapCount`, 100,000.
    package var snapshotEvery = 100_000 { didSet { snapshotsInProportion = false } }
    /// The bytes of log between snapshots, randomised like ``snapshotEvery``; `nil` for no such limit. Key
    /// `snapSizeLimitInKb`, 4 GiB; 0 or less for `nil`.
    package var snapshotEveryBytes: Int64? = 4 << 30 { didSet { snapshotsInProportion = false } }
    /// Whether a due snapshot is postponed until the last snapshot and the log after it are about 1.5 times the size of
    /// the tree. It is `true` until ``snapshotEvery`` or ``snapshotEveryBytes`` is set.
    package var snapshotsInProportion = StorageRules().snapshotsInProportion
    /// How many bytes of a log file are preallocated; 0 disables preallocation. Key `preAllocSize` (in KiB), 4 MiB
    /// (Apache: 64 MiB).
    package var preallocateBytes: Int64 = 4 << 20
    /// The size at which a new log file is begun, in bytes; `nil` for only at snapshots.
    /// Key `txnLogSizeLimitInKb`, `nil`.
    package var logSizeLimitBytes: Int64?
    /// How many snapshots a purge keeps, at least 3. Key `autopurge.snapRetainCount`, 3.
    package var retainedSnapshots = StorageRules().retainedSnapshots
    /// Seconds between two purges of old snapshots and logs; 0 for never. Key `autopurge.purgeInterval` (hours, or a
    /// number with `d`, `h`, `m` or `s`), 0.
    package var purgeIntervalSeconds = 0 { didSet { purgesAfterSnapshots = false } }
    /// Whether old snapshots and logs are purged after each snapshot. `true` until ``purgeIntervalSeconds`` is set.
    package var purgesAfterSnapshots = StorageRules().purgesAfterSnapshots
    /// Whether writes are acknowledged only when they are on the disk. Key `forceSync`, `yes`.
    ///
    /// With `no` a crash of the machine can lose acknowledged writes.
    public var forceSync = true
    /// The most requests that share one sync. Key `maxBatchSize`, 1000.
    package var maximumBatchSize = StorageRules().batchLimit
    /// Whether to replay logs although there is no snapshot. Key `snapshot.trust.empty`, `false`.
    package var trustsMissingSnapshot = false
    /// Whether missing directories are made. Key `datadir.autocreate`, `true`.
    package var createsDirectories = true
    /// Whether an empty member of an ensemble votes as long as it hears of no server with data. Key `db.autocreate`,
    /// `true`.
    ///
    /// This is how a new ensemble bootstraps, once all its voters have been heard. With `false`, the server does not
    /// vote until it has received the data from a leader. A file named `initialize` in its log directory permits a
    /// new ensemble in any case, and with only a majority.
    package var createsDatabase = true
    /// Selects the error code with which a standalone server refuses a reconfiguration. Key `reconfigEnabled`, `false`.
    package var isReconfigurationEnabled = defaults.reconfigEnabled
    /// A disk sync that takes longer than this many milliseconds is reported. Key `fsync.warningthresholdms`, 1000.
    package var slowSyncMilliseconds = 1000
    /// Whether a digest of the tree is kept in logs and snapshots and checked against. Key `digest.enabled`, `true`.
    package var digestEnabled = defaults.digestEnabled

    // MARK: Nodes

    /// Whether nodes with a time to live can be created. Key `extendedTypesEnabled`, `false`.
    public var extendedTypesEnabled = defaults.extendedTypes
    /// How often containers and nodes with a time to live are looked at, in milliseconds. Key
    /// `znode.container.checkIntervalMs`, 60,000.
    package var containerCheckIntervalMilliseconds = Int(defaults.containerCheckMilliseconds)
    /// The limit on container and TTL nodes that are removed per minute. Key `znode.container.maxPerMinute`,
    /// 2,147,483,647, which limits nothing.
    package var containerMaximumPerMinute = defaults.containerDeletesPerMinute
    /// When to delete a container that never had a child, in milliseconds after its creation; 0 for never. Key
    /// `znode.container.maxNeverUsedIntervalMs`, 0.
    package var containerMaximumNeverUsedMilliseconds: Int64 = defaults.containerNeverUsedMilliseconds
    /// Whether hard quotas are enforced. Key `enforceQuota`, `false`.
    package var enforcesQuota = defaults.enforceQuota

    // MARK: Access

    /// Whether access control lists are ignored. Key `skipACL`, `no`.
    package var skipsACL = defaults.skipACL
    /// Whether `exists` needs READ on a node that exists, and events are kept from those who may not read the node. Key
    /// `conclave.checkReadOnExistsAndEvents`, `true`: as Apache since 3.8.4 (ZOOKEEPER-2590, CVE-2024-23944); `false`
    /// is what 3.8.0 does.
    package var checksReadOnExistsAndEvents = defaults.existsRequiresRead
    /// Whether clients may authenticate with the scheme `digest`. Key `DigestAuthenticationProvider.enabled`, `true`.
    package var digestAuthenticationEnabled = defaults.digestAuthentication
    /// The hash function with which the `digest` scheme derives an id from a name and a password. Key
    /// `DigestAuthenticationProvider.digestAlg`, `SHA1`.
    ///
    /// All servers of an ensemble need the same function. ACL entries that were made with another function match no
    /// client.
    package var digestAlgorithm = defaults.digestAlgorithm
    /// The super user's id, as `user:base64(hash of user:password)`. Key `DigestAuthenticationProvider.superDigest`,
    /// none.
    public var superDigest: String?
    /// The four-letter words that are answered. Key `4lw.commands.whitelist`: words separated by commas, or `*`; `srvr`
    /// is always among them.
    package var fourLetterWords = FourLetterWords.only([])
    /// The settings for TLS, logins and the audit log. They can be set only through a configuration file.
    var security = SecuritySettings()
    var http = HTTPSettings()

    // MARK: Events

    /// Receives the server's events, such as elections, snapshots and reached limits, for logs and metrics. It has no
    /// key, and defaults to `nil`.
    ///
    /// The handler is called in order, one event at a time, in its own task, so a slow handler does not delay the
    /// server. If 1,000 events are waiting, the oldest are dropped.
    public var onEvent: (@Sendable (ServerEvent) -> Void)?

    /// Replaces the wall clock for the timestamps of nodes, for tests.
    package var timeOfDay: (@Sendable () -> WallTime)?

    // MARK: Ensemble

    /// How the server takes part in an ensemble; `nil` for a server that stands alone. Key `server.N` and many others.
    package var ensemble: EnsembleSettings?

    /// Makes a configuration with the defaults; the server listens on loopback.
    public init(dataDirectory: String, clientPort: Int = 2181) {
        self.dataDirectory = dataDirectory
        self.clientPort = clientPort
    }

    /// A configuration for tests and demonstrations: a free port on loopback, session timeouts from a fifth of a
    /// second to a minute, no limit on connections from one address.
    package static func temporary(dataDirectory: String) -> ServerConfiguration {
        var configuration = ServerConfiguration(dataDirectory: dataDirectory, clientPort: 0)
        configuration.tickTimeMilliseconds = 100
        configuration.maximumSessionTimeoutMilliseconds = 60_000
        configuration.maximumConnectionsPerAddress = 0
        configuration.preallocateBytes = 1 << 20
        configuration.fourLetterWords = .all
        return configuration
    }

    /// The address that is used where none is given.
    package static let loopback = "127.0.0.1"
}

extension ServerConfiguration {
    /// Where transaction logs are kept.
    package var logDirectory: String { separateLogDirectory ?? dataDirectory }

    /// The range of session timeouts, in milliseconds. A client's requested timeout is clamped to it.
    package var sessionTimeoutMilliseconds: ClosedRange<Int> {
        // A tick is at most a 32-bit number, so twenty of them cannot overflow; the wire carries 32 bits.
        let lowest = min(minimumSessionTimeoutMilliseconds ?? 2 * tickTimeMilliseconds, Int(Int32.max))
        let highest = min(maximumSessionTimeoutMilliseconds ?? 20 * tickTimeMilliseconds, Int(Int32.max))
        return lowest...max(lowest, highest)
    }
}

extension ServerConfiguration {
    /// Which four-letter words a server answers.
    package enum FourLetterWords: Hashable, Sendable {
        /// The server answers every word that it knows.
        case all
        /// The server answers only these words and `srvr`.
        case only(Set<String>)

        /// Whether a word is answered.
        package func allows(_ word: String) -> Bool {
            switch self {
            case .all: true
            case .only(let words): word == "srvr" || words.contains(word)
            }
        }
    }
}

/// Printing a configuration must not show the digest of the super user.
extension ServerConfiguration: CustomStringConvertible, CustomReflectable {
    /// Where the server keeps its data and where it listens.
    public var description: String {
        "ServerConfiguration(dataDirectory: \(dataDirectory), address: \(clientAddress):\(clientPort))"
    }

    /// Shows no more than the description.
    public var customMirror: Mirror { Mirror(self, children: ["description": description]) }
}
