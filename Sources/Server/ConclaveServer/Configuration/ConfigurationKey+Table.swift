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
            "whether empty servers start a new ensemble if all voters are empty; a file `initialize` in `dataLogDir` permits "
                + "that in any case, and with only a majority"),
        .file(
            "clientPort", .number(\.clientPort, 0...65_535, unit: "a port, 0 picks a free one"), "required",
            "the port for clients; 0 picks a free one"),
        .file(
            "clientPortAddress", .special(.clientAddress), "`127.0.0.1`",
            "the address or host name for clients; all addresses of a name are used. `0.0.0.0` or `::` means all "
                + "addresses of the machine, which is Apache's default"),
        .file(
            "clientPortListenBacklog", .optionalNumber(\.listenBacklog, unit: "connections"), "-1",
            "the listen backlog: connections that the system may hold before they are accepted"),
        .property(
            "4lw.commands.whitelist", .special(.words), "`srvr`",
            "the four-letter words that are answered, or `*`; see [Monitoring](../operations/Monitoring.md)"),
    ]

    private static let sessions: [ConfigurationKey] = [
        .file(
            "tickTime", .number(\.tickTimeMilliseconds, 1...int32, unit: "milliseconds"), "3000 ms",
            "the length of a tick, the unit of timeouts such as `syncLimit`"),
        .file(
            "minSessionTimeout", .bound(\.minimumSessionTimeoutMilliseconds), "2 ticks",
            "the shortest timeout of a session that is created at this server"),
        .file(
            "maxSessionTimeout", .bound(\.maximumSessionTimeoutMilliseconds), "20 ticks",
            "the longest session timeout. A session keeps its timeout when it moves to another server or "
                + "these limits change"),
        .property(
            "nio.sessionlessCnxnTimeout", .number(\.sessionlessTimeoutMilliseconds, 1...int32, unit: "milliseconds"),
            "10000 ms", "how long a connection may stay without a session"),
    ]

    private static let storage: [ConfigurationKey] = [
        .property(
            "forceSync", .word("no", \.forceSync, sets: false), "`yes`",
            "acknowledge writes only when they are on the disk. If the value is exactly `no`, a crash of the machine "
                + "can lose them"),
        .property(
            "snapCount", .special(.snapshotEvery), "100000",
            "transactions between two snapshots; at least 2. Unless this key or `snapSizeLimitInKb` is set, "
                + "the server postpones a snapshot until it would shorten a restart by a third"),
        .property(
            "snapSizeLimitInKb", .optionalKibibytes(\.snapshotEveryBytes), "4194304",
            "KiB of log between two snapshots; 0 for no limit"),
        .file(
            "autopurge.purgeInterval", .special(.purgeInterval), "after each snapshot",
            "the interval between purges of old files, in hours or with the unit `d`, `h`, `m`, `s` or `ms` in "
                + "either case, rounded up to whole seconds. 0 or less disables purging, which is Apache's default"),
        .file(
            "autopurge.snapRetainCount", .special(.retainedSnapshots), "3",
            "the number of snapshots to keep; at least 3"),
        .property(
            "preAllocSize", .special(.preallocation), "4096",
            "KiB by which a log file grows; 0 for off. Apache's default is 65536"),
        .property(
            "txnLogSizeLimitInKb", .optionalKibibytes(\.logSizeLimitBytes), "off",
            "the size in KiB at which a new log file begins"),
        .property(
            "maxBatchSize", .number(\.maximumBatchSize, 1...int32, unit: "requests"), "1000",
            "the maximum number of requests that share one disk sync"),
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
            "the maximum request size in bytes; replies may be larger. Use the same value on all servers of an ensemble. Apache "
                + "accepts this only as a Java property"),
        .file(
            "maxClientCnxns", .limit(\.maximumConnectionsPerAddress, unit: "connections, 0 for no limit"), "60",
            "the maximum number of connections from one address; 0 for no limit"),
        .property(
            "maxCnxns", .limit(\.maximumConnections, unit: "connections, 0 for no limit"), "0",
            "the maximum number of client connections; 0 for as many as there are file descriptors"),
        .property(
            "globalOutstandingLimit", .limit(\.outstandingRequestLimit, unit: "requests"), "1000",
            "the limit on requests in progress; above it, clients with unanswered requests wait, and only "
                + "their pings are answered"
        ),
        .property(
            "request_throttle_max_requests", .limit(\.requestsInProgress, unit: "requests, 0 for no limit"), "0",
            "a hard limit on requests in progress; at the limit, only pings are answered. 0 for no limit"),
        .property(
            "throttled_op_wait_time", .limit(\.longestWaitMilliseconds, unit: "milliseconds, 0 for no limit"), "0",
            "refuse a request with `ThrottledOp` if it was throttled for more milliseconds than this; 0 for never"),
        .property(
            "request_stale_latency_check", .flag(\.checksLateRequests), "`false`",
            "close a connection whose request was throttled for longer than its session timeout"),
        .property(
            "request_throttle_drop_stale", .flag(\.dropsLateRequests), "`true`",
            "with `false`, a connection with such a stale request stays open"),
        .file(
            "conclave.maxSessions", .number(\.maximumSessions, 1...int32, unit: "sessions"), "4000000",
            "the maximum number of sessions"),
        .file(
            "conclave.maxWatchesPerConnection", .limit(\.maximumWatchesPerConnection, unit: "watches, 0 for no limit"),
            "0",
            "paths that one connection may watch; 0 for as many as `conclave.maxWatchBytesPerConnection` allows"),
        .file(
            "conclave.maxWatchBytesPerConnection",
            .number(\.maximumWatchBytesPerConnection, 1024...largestMemory, unit: "bytes"), "268435456",
            "memory for the watches of one connection; a watch counts as the length of its path plus 200 bytes"),
        .file(
            "conclave.maxWatchBytes", .number(\.maximumWatchBytes, 1024...largestMemory, unit: "bytes"), "2147483648",
            "memory for all watches"),
        .file(
            "conclave.maxMultiOperations", .limit(\.maximumMultiOperations, unit: "operations, 0 for no limit"), "0",
            "operations in one transaction; 0 for as many as fit into a request"),
        .file(
            "conclave.maxOutputBytesPerConnection",
            .number(\.maximumOutputBytesPerConnection, 65_536...int32, unit: "bytes"), "67108864",
            "the maximum bytes of events queued for a client; above it, the server closes the connection"),
    ]

    private static let connecting: [ConfigurationKey] = [
        .property(
            "connection_throttle_tokens", .limit(\.connectionThrottle.tokens, unit: "clients, 0 for no limit"), "0",
            "size of the token bucket for new connections; each takes a token, and is refused if none is left. 0 for no limit"
        ),
        .property(
            "connection_throttle_fill_time",
            .number(\.throttleFillMilliseconds, 1...int32, unit: "milliseconds"), "1 ms",
            "the interval at which the token bucket is refilled"),
        .property(
            "connection_throttle_fill_count",
            .number(\.connectionThrottle.fillCount, 1...int32, unit: "clients"), "1",
            "the number of tokens added by each refill"),
        .property(
            "connection_throttle_freeze_time",
            .number(\.throttleFreezeMilliseconds, -1...int32, unit: "milliseconds, -1 off"), "-1",
            "also drop connections at random, and adjust the probability at this interval (ms); -1 for off"),
        .property(
            "connection_throttle_drop_increase", .share(\.connectionThrottle.dropIncrease), "0.02",
            "how much the drop probability grows when no token is left"),
        .property(
            "connection_throttle_drop_decrease", .share(\.connectionThrottle.dropDecrease), "0.002",
            "how much the drop probability falls when enough tokens are available"),
        .property(
            "connection_throttle_decrease_ratio", .share(\.connectionThrottle.decreaseRatio), "0",
            "the share of the bucket that may be empty while the drop probability still falls"),
        .property(
            "connection_throttle_weight_enabled", .flag(\.connectionThrottle.isWeighted), "`false`",
            "new sessions, renewed ones and local ones take different numbers of tokens"),
        .property(
            "connection_throttle_global_session_weight",
            .number(\.connectionThrottle.globalWeight, 1...1_000, unit: "tokens"), "3",
            "the tokens taken by a new session"),
        .property(
            "connection_throttle_renew_session_weight",
            .number(\.connectionThrottle.renewalWeight, 1...1_000, unit: "tokens"), "2",
            "the tokens taken by a client that reconnects"),
        .property(
            "connection_throttle_local_session_weight",
            .number(\.connectionThrottle.localWeight, 1...1_000, unit: "tokens"), "1",
            "the tokens taken by a local session"),
    ]

    private static let access: [ConfigurationKey] = [
        .property(
            "extendedTypesEnabled", .flag(\.extendedTypesEnabled), "`false`", "allow nodes with a time to live"),
        .property(
            "znode.container.checkIntervalMs",
            .number(\.containerCheckIntervalMilliseconds, 1...int32, unit: "milliseconds"), "60000 ms",
            "how often to look for empty containers and expired nodes"),
        .property(
            "znode.container.maxPerMinute", .number(\.containerMaximumPerMinute, 1...int32, unit: "nodes"), "no limit",
            "the maximum number of containers and TTL nodes deleted per minute; Apache's default is 10000"),
        .property(
            "znode.container.maxNeverUsedIntervalMs", .special(.neverUsedContainers), "0",
            "delete a container that never had a child after this time; 0 for never"),
        .property("enforceQuota", .flag(\.enforcesQuota), "`false`", "refuse writes beyond a hard quota")
            .protects(.on, otherwise: "quotas refuse no write"),
        .property(
            "skipACL", .word("yes", \.skipsACL, sets: true), "`no`",
            "if the value is exactly `yes`, ACLs are ignored"),
        .property(
            "DigestAuthenticationProvider.enabled", .flag(\.digestAuthenticationEnabled), "`true`",
            "allow `digest` authentication, with a name and a password"
        )
        .protects(.off, otherwise: "clients can authenticate by digest"),
        .property(
            "DigestAuthenticationProvider.superDigest", .special(.superDigest), "none",
            "the digest of [the super user](../operations/ACLsAndAuditLog.md#the-super-user), whom no ACL restricts"),
        .property(
            "DigestAuthenticationProvider.digestAlg", .special(.digestAlgorithm), "`SHA1`",
            "the hash function for `digest` ids: `SHA1`, `SHA-256`, `SHA-384` or `SHA-512`. Use the same on all servers; "
                + "ACLs created with another function match no client"
        ),
        .file(
            "conclave.checkReadOnExistsAndEvents", .flag(\.checksReadOnExistsAndEvents), "`true`",
            "`exists` and watch events need the read permission. `false` is what Apache 3.8.0 does"
        )
        .protects(.on, otherwise: "exists and watch events need no permission"),
    ]
}
