import ConclaveReplica

/// The keys that apply to every server. ``ConfigurationPage`` generates the manual's reference page from these tables.
extension ConfigurationKey {
    static let int32 = Int(Int32.max)
    /// The upper bound for memory limits, in bytes. It exceeds any real machine's memory and is far from overflowing.
    private static let largestMemory = 1 << 50

    /// Every key, as the manual's page orders them.
    static let all: [ConfigurationKey] = sections.flatMap(\.keys) + withoutEffect

    /// The keys that have an effect, grouped by section of the manual.
    static let sections: [(title: String, keys: [ConfigurationKey])] =
        [
            ("Directories and ports", places), ("Sessions and time", sessions), ("Storage", storage),
            ("Limits", limits),
            ("Clients that connect", connecting),
            ("Nodes and access", access),
        ] + ensembleSections + securitySections + httpSections

    private static let places: [ConfigurationKey] = [
        .file("dataDir", .text(\.dataDirectory), "required", "the directory for snapshots, epochs and `myid`"),
        .file(
            "dataLogDir", .optionalText(\.separateLogDirectory), "`dataDir`", "the directory for transaction logs"),
        .property("datadir.autocreate", .flag(\.createsDirectories), "`true`", "create missing directories"),
        .property(
            "db.autocreate", .flag(\.createsDatabase), "`true`",
            "whether empty servers that hear of no history begin a new ensemble; a file `initialize` in `dataLogDir` lets an "
                + "empty server vote in any case"),
        .file(
            "clientPort", .number(\.clientPort, 0...65_535, unit: "a port, 0 picks a free one"), "required",
            "the port for clients; 0 picks a free one"),
        .file(
            "clientPortAddress", .special(.clientAddress), "`127.0.0.1`",
            "the address for clients, or a name: the server listens at every address of it. `0.0.0.0` or `::` for all of "
                + "the machine's, which is Apache's default"),
        .file(
            "clientPortListenBacklog", .optionalNumber(\.listenBacklog, unit: "connections"), "-1",
            "the listen backlog: connections that the system may hold before they are accepted"),
        .property(
            "4lw.commands.whitelist", .special(.words), "`srvr`",
            "the four-letter words that are answered, or `*`; see [Monitoring](Monitoring.md)"),
    ]

    private static let sessions: [ConfigurationKey] = [
        .file(
            "tickTime", .number(\.tickTimeMilliseconds, 1...int32, unit: "milliseconds"), "3000 ms",
            "the unit of session expiry and of the limits in ticks"),
        .file(
            "minSessionTimeout", .bound(\.minimumSessionTimeoutMilliseconds), "2 ticks",
            "the shortest timeout of a session that is created at this server"),
        .file(
            "maxSessionTimeout", .bound(\.maximumSessionTimeoutMilliseconds), "20 ticks",
            "the longest. A session keeps its timeout at other servers and when the limits change"),
        .property(
            "nio.sessionlessCnxnTimeout", .number(\.sessionlessTimeoutMilliseconds, 1...int32, unit: "milliseconds"),
            "10000 ms", "how long a connection may stay without a session"),
    ]

    private static let storage: [ConfigurationKey] = [
        .property(
            "forceSync", .word("no", \.forceSync, sets: false), "`yes`",
            "acknowledge writes only when they are on the disk. With `no`, and nothing but `no`, a crash of the machine "
                + "can lose them"),
        .property(
            "snapCount", .special(.snapshotEvery), "100000",
            "transactions between two snapshots; at least 2. Unless this key or the next is set, a snapshot also "
                + "waits until it shortens a restart by a third"),
        .property(
            "snapSizeLimitInKb", .optionalKibibytes(\.snapshotEveryBytes), "4194304",
            "KiB of log between two snapshots; 0 for no such rule"),
        .file(
            "autopurge.purgeInterval", .special(.purgeInterval), "after each snapshot",
            "hours between removals of old files, or a number with `d`, `h`, `m` or `s`; 0 or less for never, "
                + "Apache's default"),
        .file("autopurge.snapRetainCount", .special(.retainedSnapshots), "3", "snapshots that stay; at least 3"),
        .property(
            "preAllocSize", .special(.preallocation), "4096",
            "KiB by which a log file grows; 0 for off. Apache's default is 65536"),
        .property(
            "txnLogSizeLimitInKb", .optionalKibibytes(\.logSizeLimitBytes), "off",
            "the size in KiB at which a new log file begins"),
        .property(
            "maxBatchSize", .number(\.maximumBatchSize, 1...int32, unit: "requests"), "1000",
            "requests that share one sync"),
        .property(
            "fsync.warningthresholdms", .special(.slowSync), "1000 ms",
            "report a sync that takes longer; below 0 for never"),
        .property(
            "snapshot.trust.empty", .flag(\.trustsMissingSnapshot), "`false`",
            "replay logs although there is no snapshot"),
        .property(
            "digest.enabled", .flag(\.digestEnabled), "`true`",
            "keep a digest of the tree in logs and snapshots, and check it"),
    ]

    private static let limits: [ConfigurationKey] = [
        .property(
            "jute.maxbuffer", .number(\.maximumFrameBytes, 1024...(int32 - 1024), unit: "bytes"), "1048575",
            "bytes of the largest request; answers may be larger. Use the same value on all servers of an ensemble. Apache "
                + "takes this only as a Java property"),
        .file(
            "maxClientCnxns", .limit(\.maximumConnectionsPerAddress, unit: "connections, 0 for no limit"), "60",
            "connections from one address; 0 for no limit"),
        .property(
            "maxCnxns", .limit(\.maximumConnections, unit: "connections, 0 for no limit"), "0",
            "connections in all; 0 for as many as there are file descriptors"),
        .property(
            "globalOutstandingLimit", .limit(\.outstandingRequestLimit, unit: "requests"), "1000",
            "requests in progress; beyond that, clients with unanswered requests wait, and only their pings are answered"
        ),
        .property(
            "request_throttle_max_requests", .limit(\.requestsInProgress, unit: "requests, 0 for no limit"), "0",
            "requests in progress; while there are as many, only pings are answered. 0 for no such rule"),
        .property(
            "throttled_op_wait_time", .limit(\.longestWaitMilliseconds, unit: "milliseconds, 0 for no limit"), "0",
            "refuse a request with `ThrottledOp` if it has waited longer for that; 0 for never"),
        .property(
            "request_stale_latency_check", .flag(\.checksLateRequests), "`false`",
            "close a connection whose request has waited longer for that than its session timeout"),
        .property(
            "request_throttle_drop_stale", .flag(\.dropsLateRequests), "`true`",
            "with `false`, such a connection stays"),
        .file(
            "conclave.maxSessions", .number(\.maximumSessions, 1...int32, unit: "sessions"), "4000000",
            "sessions in all"),
        .file(
            "conclave.maxWatchesPerConnection", .limit(\.maximumWatchesPerConnection, unit: "watches, 0 for no limit"),
            "0",
            "paths that one connection may watch; 0 for as many as the next key allows"),
        .file(
            "conclave.maxWatchBytesPerConnection",
            .number(\.maximumWatchBytesPerConnection, 1024...largestMemory, unit: "bytes"), "268435456",
            "memory for the watches of one connection; each counts its path and 200 bytes"),
        .file(
            "conclave.maxWatchBytes", .number(\.maximumWatchBytes, 1024...largestMemory, unit: "bytes"), "2147483648",
            "memory for all watches"),
        .file(
            "conclave.maxMultiOperations", .limit(\.maximumMultiOperations, unit: "operations, 0 for no limit"), "0",
            "operations in one transaction; 0 for as many as fit into a request"),
        .file(
            "conclave.maxOutputBytesPerConnection",
            .number(\.maximumOutputBytesPerConnection, 65_536...int32, unit: "bytes"), "67108864",
            "bytes of events that may wait for a client that does not read; then its connection is closed"),
    ]

    private static let connecting: [ConfigurationKey] = [
        .property(
            "connection_throttle_tokens", .limit(\.connectionThrottle.tokens, unit: "clients, 0 for no limit"), "0",
            "size of the token bucket for new connections; each takes a token, and is refused if none is left. 0 for no limit"
        ),
        .property(
            "connection_throttle_fill_time",
            .number(\.throttleFillMilliseconds, 1...int32, unit: "milliseconds"), "1 ms",
            "how long it takes until tokens come back"),
        .property(
            "connection_throttle_fill_count",
            .number(\.connectionThrottle.fillCount, 1...int32, unit: "clients"), "1", "how many come back then"),
        .property(
            "connection_throttle_freeze_time",
            .number(\.throttleFreezeMilliseconds, -1...int32, unit: "milliseconds, -1 off"), "-1",
            "turn clients away by chance, too, and judge so often how many; -1 for off"),
        .property(
            "connection_throttle_drop_increase", .share(\.connectionThrottle.dropIncrease), "0.02",
            "how much the chance grows when no token is left"),
        .property(
            "connection_throttle_drop_decrease", .share(\.connectionThrottle.dropDecrease), "0.002",
            "how much it falls when enough tokens are there"),
        .property(
            "connection_throttle_decrease_ratio", .share(\.connectionThrottle.decreaseRatio), "0",
            "the share of tokens that may be missing then"),
        .property(
            "connection_throttle_weight_enabled", .flag(\.connectionThrottle.isWeighted), "`false`",
            "new sessions, renewed ones and local ones take different numbers of tokens"),
        .property(
            "connection_throttle_global_session_weight",
            .number(\.connectionThrottle.globalWeight, 1...1_000, unit: "tokens"), "3", "for a new session"),
        .property(
            "connection_throttle_renew_session_weight",
            .number(\.connectionThrottle.renewalWeight, 1...1_000, unit: "tokens"), "2",
            "for a client that comes back"),
        .property(
            "connection_throttle_local_session_weight",
            .number(\.connectionThrottle.localWeight, 1...1_000, unit: "tokens"), "1", "for a local session"),
    ]

    private static let access: [ConfigurationKey] = [
        .property(
            "extendedTypesEnabled", .flag(\.extendedTypesEnabled), "`false`", "allow nodes with a time to live"),
        .property(
            "znode.container.checkIntervalMs",
            .number(\.containerCheckIntervalMilliseconds, 1...int32, unit: "milliseconds"), "60000 ms",
            "how often to look for empty containers and expired nodes"),
        .property(
            "znode.container.maxPerMinute", .number(\.containerMaximumPerMinute, 1...int32, unit: "nodes"), "10000",
            "how many of them to delete in a minute"),
        .property(
            "znode.container.maxNeverUsedIntervalMs", .special(.neverUsedContainers), "0",
            "delete a container that never had a child after this time; 0 for never"),
        .property("enforceQuota", .flag(\.enforcesQuota), "`false`", "refuse writes beyond a hard quota"),
        .property(
            "skipACL", .word("yes", \.skipsACL, sets: true), "`no`",
            "with `yes`, and nothing but `yes`, access control lists are ignored"),
        .property(
            "DigestAuthenticationProvider.enabled", .flag(\.digestAuthenticationEnabled), "`true`",
            "allow `digest` authentication, with a name and a password"),
        .property(
            "DigestAuthenticationProvider.superDigest", .special(.superDigest), "none",
            "the digest of [the super user](ACLsAndAuditLog.md#the-super-user), whom no ACL restricts"),
        .property(
            "DigestAuthenticationProvider.digestAlg", .special(.digestAlgorithm), "`SHA1`",
            "how a name and a password become an id: `SHA1`, `SHA-256`, `SHA-384` or `SHA-512`. The same on all servers; "
                + "ACLs made with another one let nobody in"
        ),
        .file(
            "conclave.checkReadOnExistsAndEvents", .flag(\.checksReadOnExistsAndEvents), "`true`",
            "`exists` and events need the right to read. `false` is what Apache 3.8.0 does"),
    ]
}
