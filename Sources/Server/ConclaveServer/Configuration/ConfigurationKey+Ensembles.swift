import ConclaveConsensus

/// The keys that concern members of ensembles.
extension ConfigurationKey {
    static let ensembleSections: [(title: String, keys: [ConfigurationKey])] = [
        ("Ensembles", kind), ("Connections between servers", connections), ("Catching up", learners),
    ]

    /// The keys for an ensemble's timeouts, membership and optional features.
    private static let kind: [ConfigurationKey] = [
        .member(
            "initLimit", .file, .number(\.initLimitTicks, 1...int32, unit: "ticks"), "required",
            "ticks allowed for followers to connect to the leader and catch up"),
        .member(
            "syncLimit", .file, .number(\.syncLimitTicks, 1...int32, unit: "ticks"), "required",
            "ticks after which a silent server counts as dead"),
        .member(
            "conclave.leaderTimeout", .property,
            .number(\.consensus.leaderTimeoutMilliseconds.asInt, 0...int32, unit: "milliseconds, 0 off"), "800 ms",
            "failover timeout: the time after which a hung leader is replaced; 0 uses `syncLimit`, as Apache does"),
        .member(
            "conclave.leaseTime", .property,
            .number(\.consensus.leaseMilliseconds.asInt, 0...1_000, unit: "milliseconds, 0 off"),
            "20 ms",
            "leader lease: for how long a leader answers linearizable reads and hands locks over early without "
                + "asking its followers. An election can take this much longer. 0 disables the lease, so that reads do "
                + "not depend on clocks"),
        .file(
            "standaloneEnabled", .special(.standaloneEnabled), "`true`",
            "a single voter runs standalone, without leader election"),
        .member(
            "reconfigEnabled", .file, .flag(\.reconfigEnabled),
            alone: .flag(\.isReconfigurationEnabled), "`false`",
            "the members can be changed while the ensemble runs"),
        .file(
            "dynamicConfigFile", .special(.dynamicFile), "none",
            "a file with the list of members; the servers set it themselves"),
        .member(
            "peerType", .file, .special(.peerType), "none",
            "`participant` or `observer`; the value is only checked against the `server.N` line"
        ),
        .member(
            "leaderServes", .property, .word("no", \.leaderServesClients, sets: false), "`yes`",
            "if the value is exactly `no`, the leader serves no clients"),
        .member(
            "readonlymode.enabled", .property, .flag(\.readOnlyModeEnabled), "`false`",
            "without a quorum, serve reads to clients that accept stale data. Apache accepts this only as a Java property"
        ),
        .member(
            "localSessionsEnabled", .file, .flag(\.localSessionsEnabled), alone: noLocalSessions, "`false`",
            "use local sessions, which are cheaper but cannot own ephemeral nodes or move to another server"
        ),
        .member(
            "localSessionsUpgradingEnabled", .file, .flag(\.localSessionsUpgradingEnabled), alone: noLocalSessions,
            "`false`", "upgrade a local session to a global session when it creates an ephemeral node"),
        .file("electionAlg", .special(.electionAlgorithm), "3", "no other value is accepted"),
    ]

    private static let noLocalSessions = Effect<ServerConfiguration>.ignored(
        because: "the sessions of a standalone server are ordinary ones", harmless: off)

    private static let connections: [ConfigurationKey] = [
        .member(
            "observerMasterPort", .file, .optionalNumber(\.observerPort, unit: "a port"), "off",
            "followers serve observers on this port, and observers prefer them to the leader. Use the same value "
                + "on all servers"),
        .member(
            "quorumListenOnAllIPs", .file, .flag(\.listensOnAllAddresses), "`false`",
            "listen for other servers at all addresses of the machine"),
        .member(
            "electionPortBindRetry", .property, .number(\.addressTries, 0...int32, unit: "tries"), "30",
            "how many times, a second apart, a server retries binding to its own address; 0 for "
                + "no limit. Apache's default is 3"),
        .member(
            "multiAddress.enabled", .file, .flag(\.multipleAddressesEnabled), "`false`",
            "members may have several addresses"),
        .member(
            "cnxTimeout", .property,
            .number(\.consensus.connectTimeoutMilliseconds.asInt, 1...int32, unit: "milliseconds"), "5000 ms",
            "the connect timeout for each address of another server"),
        .member(
            "quorumCnxnTimeoutMs", .property, .optionalNumber(\.handshakeTimeoutMilliseconds, unit: "milliseconds"),
            "`syncLimit`", "the timeout for the handshake on an election connection"),
        .member(
            "tcpKeepAlive", .property, .flag(\.keepsConnectionsAlive), "`false`",
            "enable TCP keepalive between servers"),
        .member(
            "fastleader.minNotificationInterval", .property,
            .number(\.consensus.electionMinimumMilliseconds.asInt, 1...int32, unit: "milliseconds"), "200 ms",
            "initial backoff before a vote is sent again"),
        .member(
            "fastleader.maxNotificationInterval", .property,
            .number(\.consensus.electionMaximumMilliseconds.asInt, 1...int32, unit: "milliseconds"), "60000 ms",
            "maximum backoff before a vote is sent again"),
        .member(
            "leader.maxTimeToWaitForEpoch", .property,
            .number(\.consensus.maximumWaitForEpochMilliseconds.asInt, -1...int32, unit: "milliseconds, -1 off"),
            "1000 ms",
            "how long a new leader waits for voters that are still electing; -1 for `initLimit`, Apache's default"),
    ]

    private static let learners: [ConfigurationKey] = [
        .member(
            "connectToLearnerMasterLimit", .file, .optionalNumber(\.connectToLeaderLimitTicks, unit: "ticks"),
            "`initLimit`", "ticks in which a server tries to reach its leader"),
        .member(
            "leaderConnectDelayDuringRetryMs", .property,
            .number(\.consensus.connectRetryMilliseconds.asInt, 0...int32, unit: "milliseconds"), "100 ms",
            "the delay between attempts to connect to the leader"),
        .member(
            "commitLogCount", .property, .special(.committedLogCount), "500",
            "recent transactions kept in memory for servers that catch up; at least 500"),
        .member(
            "snapshotSizeFactor", .property, .special(.snapshotSizeFactor), "0.33",
            "send logs if they are no larger than this share of a snapshot; 0 for always, below 0 for never"),
        .member(
            "forceSnapshotSync", .property, .flag(\.consensus.forceSnapshotSync), "`false`", "always send a snapshot"),
        .member(
            "leader.maxConcurrentSnapSyncs", .property,
            .number(\.consensus.concurrentSnapshotLimit, 1...int32, unit: "observers"),
            "10", "how many observers may receive a snapshot at the same time"),
        .member(
            "leader.maxConcurrentDiffSyncs", .property,
            .number(\.consensus.concurrentDifferenceLimit, 1...int32, unit: "observers"),
            "100", "how many observers may receive missing transactions at the same time"),
        .member(
            "jute.maxbuffer.extrasize", .property, .optionalNumber(\.extraPacketBytes, unit: "bytes"),
            "`jute.maxbuffer`", "bytes by which a packet between servers may exceed the maximum request size"),
    ]
}

extension Int64 {
    /// Lets a numeric key, whose value is parsed as an `Int`, set an `Int64` property through a key path.
    fileprivate var asInt: Int {
        get { Int(self) }
        set { self = Int64(newValue) }
    }
}
