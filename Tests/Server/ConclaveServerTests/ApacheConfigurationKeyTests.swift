import ConclaveConsensus
import ConclaveCore
import Testing

@testable import ConclaveServer

/// Files with which Apache ZooKeeper 3.9.5 starts.
@Suite("Apache's keys")
struct ApacheConfigurationKeyTests {
    private func parse(_ line: String) throws -> (configuration: ServerConfiguration, warnings: [String]) {
        try ServerConfiguration.parse(text: "dataDir=/d\nclientPort=2181\n\(line)", file: "zoo.cfg")
    }

    @Test("Every key in Apache's 3.9.5 administrator's guide is recognised and listed in the manual")
    func guide() {
        let page = ConfigurationPage.markdown.joined(separator: "\n")
        for name in Self.names.split(whereSeparator: \.isWhitespace).map(String.init) {
            #expect(ConfigurationKey.find(name) != nil || ConfigurationKey.misnamed[name] != nil, "\(name)")
            #expect(page.contains("`\(name)`"), "\(name)")
        }
        for (name, key) in ConfigurationKey.misnamed {
            #expect(ConfigurationKey.find(name) == nil && ConfigurationKey.find(key)?.name == key, "\(name)")
        }
    }

    @Test("A key without effect causes a warning with the reason, unless its value requests nothing")
    func absent() throws {
        for key in ConfigurationKey.withoutEffect where key.ensemble == nil {
            let name = key.name.hasSuffix(".") ? key.name + "x" : key.name
            let warnings = try parse("\(name)=17").warnings
            #expect(warnings.count == 1 && warnings[0].hasPrefix("zoo.cfg:3: \(name) has no effect: "), "\(warnings)")
        }
        let silent = [
            "admin.enableServer=false", "audit.enable=false", "jvm.pause.monitor=false",
            "request_throttle_max_requests=0",
            "authProvider.1=org.apache.zookeeper.server.auth.DigestAuthenticationProvider", "syncEnabled=true",
            "metricsProvider.className=org.apache.zookeeper.metrics.impl.DefaultMetricsProvider", "sslQuorum=false",
        ]
        for line in silent { #expect(try parse(line).warnings == [], "\(line)") }
        #expect(
            try parse("requestThrottleLimit=5").warnings == [
                "zoo.cfg:3: unknown key requestThrottleLimit has no effect; the key is request_throttle_max_requests"
            ])
    }

    @Test(
        "Any spelling other than exactly skipACL=yes or forceSync=no has no effect and causes a warning",
        arguments: [
            "skipACL=true", "skipACL=YES", "skipACL=Yes", "skipACL=\"yes\"", "skipACL=yes # for a test", "skipACL=1",
            "zookeeper.skipACL=yes", "SKIPACL=yes", "skipAcl=yes", "skipACL=",
            "forceSync=false", "forceSync=NO", "forceSync=No", "forceSync='no'", "forceSync=no # fast", "forceSync=0",
            "zookeeper.forceSync=no", "forcesync=no",
        ])
    func protection(line: String) throws {
        let (configuration, warnings) = try parse(line)
        #expect(!configuration.skipsACL && configuration.forceSync)
        #expect(warnings.count == 1 && warnings[0].contains("has no effect"), "\(warnings)")
    }

    @Test("The values skipACL=yes and forceSync=no take effect, and their opposites cause no warning")
    func opposites() throws {
        #expect(try parse("skipACL=no\nforceSync=yes").warnings == [])
        #expect(try parse("skipACL=yes").configuration.skipsACL)
        #expect(try !parse("forceSync=no").configuration.forceSync)
    }

    @Test("Empty, zero and negative values that Apache's server reads as off or as the default are accepted")
    func off() throws {
        #expect(try parse("autopurge.purgeInterval=-1").configuration.purgeIntervalSeconds == 0)
        #expect(try parse("clientPortAddress=").configuration.clientAddress == "127.0.0.1")
        #expect(try parse("fsync.warningthresholdms=-1").configuration.slowSyncMilliseconds == .max)
        #expect(try parse("globalOutstandingLimit=0").configuration.outstandingRequestLimit == 0)
        #expect(try parse("DigestAuthenticationProvider.superDigest=").configuration.superDigest == nil)
        #expect(try parse("server.1=localhost:34998:34999;").configuration.clientPort == 2181)
        #expect(try parse("minSessionTimeout=-1").configuration.sessionTimeoutMilliseconds.lowerBound == 6000)
        #expect(try parse("minSessionTimeout=0").configuration.sessionTimeoutMilliseconds.lowerBound == 1)
        let names = "quorum.auth.enableSasl=false\nquorum.auth.learner.saslLoginContext=QuorumLearner\n"
        #expect(try parse(names + "quorum.auth.kerberos.servicePrincipal=zkquorum/localhost").warnings == [])
    }

    @Test("Java-style properties accept hex and octal, fall back to the default if invalid, and only true is true")
    func properties() throws {
        #expect(try parse("jute.maxbuffer=0x200000").configuration.maximumFrameBytes == 2 << 20)
        #expect(try parse("snapCount=010").configuration.snapshotEvery == 8)
        #expect(try parse("maxCnxns=#ff").configuration.maximumConnections == 255)
        let defaults = ServerConfiguration(dataDirectory: "/d")
        for value in ["many", "", "1.5", "0x", "--1", "99999999999", "7 # seven", "\"7\""] {
            let (configuration, warnings) = try parse(
                "snapCount=\(value)\nmaxBatchSize=\(value)\njute.maxbuffer=\(value)")
            #expect(configuration.snapshotEvery == defaults.snapshotEvery)
            #expect(configuration.maximumBatchSize == defaults.maximumBatchSize)
            #expect(configuration.maximumFrameBytes == defaults.maximumFrameBytes)
            #expect(warnings.count == 3 && warnings.allSatisfy { $0.contains("the default is used") }, "\(warnings)")
        }
        let yes = try parse("digest.enabled=yes")
        #expect(
            !yes.configuration.digestEnabled
                && yes.warnings.map { $0.contains("only the value true enables it") } == [true])
    }

    @Test("The last value of a repeated key wins, and a plain key wins over the same key with the zookeeper prefix")
    func again() throws {
        let twice = try parse("tickTime=none\ntickTime=500")
        #expect(twice.configuration.tickTimeMilliseconds == 500 && twice.warnings.count == 1)
        let both = try parse("zookeeper.clientPort=9\nzookeeper.tickTime=none")
        #expect(both.configuration.clientPort == 2181 && both.configuration.tickTimeMilliseconds == 3000)
        #expect(both.warnings[0] == "zoo.cfg:3: zookeeper.clientPort has no effect beside clientPort in line 2")
        #expect(both.warnings.count == 2)
        let nameless = try parse("=5\nzookeeper.=6\ntickTime=500")
        #expect(nameless.configuration.tickTimeMilliseconds == 500 && nameless.warnings.count == 2)
    }

    @Test("A server line may have blanks, quotes, a comment and trailing separators")
    func list() throws {
        for line in [
            "server.1=h:1:2:;2190", "server.1=h:1:2: Observer ;", "server.1=\"h:1:2\"", "server.1=h:1:2 # the first",
        ] {
            let text = "dataDir=/d\nclientPort=2190\ninitLimit=1\nsyncLimit=1\n\(line)\nserver.2=i:1:2\nserver.3=k:1:2"
            let (configuration, _) = try ServerConfiguration.parse(text: text, file: "zoo.cfg")
            let member = try #require(configuration.ensemble?.configuration.members.first)
            #expect(member.addresses == [.init(host: "h", quorumPort: 1, electionPort: 2)])
            #expect(
                (member.role == .observer) == line.contains("Observer")
                    && (member.clientPort == 2190) == line.hasSuffix("2190"))
        }
    }

    /// The keys of the sections "Configuration Parameters" and "Metrics Providers", and the Java properties that they name.
    private static let names = """
        clientPort secureClientPort observerMasterPort dataDir tickTime dataLogDir globalOutstandingLimit
        preAllocSize snapCount commitLogCount snapSizeLimitInKb txnLogSizeLimitInKb maxCnxns maxClientCnxns
        clientPortAddress minSessionTimeout maxSessionTimeout fsync.warningthresholdms maxResponseCacheSize
        maxGetChildrenResponseCacheSize autopurge.snapRetainCount autopurge.purgeInterval syncEnabled
        extendedTypesEnabled emulate353TTLNodes watchManagerName watcherCleanThreadsNum watcherCleanThreshold
        watcherCleanIntervalInSeconds maxInProcessingDeadWatchers bitHashCacheSize
        fastleader.minNotificationInterval fastleader.maxNotificationInterval connectionMaxTokens
        connectionTokenFillTime connectionTokenFillCount connectionFreezeTime connectionDropIncrease
        connectionDropDecrease connectionDecreaseRatio connection_throttle_weight_enabled
        connection_throttle_global_session_weight connection_throttle_local_session_weight
        connection_throttle_renew_session_weight clientPortListenBacklog serverCnxnFactory flushDelay
        maxWriteQueuePollTime maxBatchSize enforceQuota requestThrottleLimit requestThrottleStallTime
        requestThrottleDropStale requestStaleLatencyCheck requestStaleConnectionCheck
        request_throttler.shutdownTimeout advancedFlowControlEnabled enableEagerACLCheck maxConcurrentSnapSyncs
        maxConcurrentDiffSyncs digest.enabled snapshot.compression.method snapshot.trust.empty audit.enable
        audit.impl.class largeRequestMaxBytes largeRequestThreshold outstandingHandshake.limit
        netty.server.earlyDropSecureConnectionHandshakes throttledOpWaitTime learner.closeSocketAsync
        leader.closeSocketAsync learner.asyncSending forward_learner_requests_to_commit_processor_disabled
        serializeLastProcessedZxid.enabled electionAlg maxTimeToWaitForEpoch initLimit connectToLearnerMasterLimit
        leaderServes syncLimit cnxTimeout quorumCnxnTimeoutMs standaloneEnabled reconfigEnabled
        4lw.commands.whitelist tcpKeepAlive clientTcpKeepAlive electionPortBindRetry observer.reconnectDelayMs
        observer.election.DelayMs localSessionsEnabled localSessionsUpgradingEnabled
        DigestAuthenticationProvider.enabled DigestAuthenticationProvider.superDigest
        DigestAuthenticationProvider.digestAlg IPAuthenticationProvider.usexforwardedfor
        X509AuthenticationProvider.superUser superUser ssl.authProvider ensembleAuthName
        sessionRequireClientSASLAuth enforce.auth.enabled enforce.auth.schemes sslQuorum ssl.keyStore.location
        ssl.keyStore.password ssl.quorum.keyStore.location ssl.quorum.keyStore.password ssl.keyStore.passwordPath
        ssl.quorum.keyStore.passwordPath ssl.keyStore.type ssl.quorum.keyStore.type ssl.trustStore.location
        ssl.trustStore.password ssl.quorum.trustStore.location ssl.quorum.trustStore.password
        ssl.trustStore.passwordPath ssl.quorum.trustStore.passwordPath ssl.trustStore.type
        ssl.quorum.trustStore.type ssl.protocol ssl.quorum.protocol ssl.enabledProtocols ssl.quorum.enabledProtocols
        ssl.ciphersuites ssl.quorum.ciphersuites ssl.context.supplier.class ssl.quorum.context.supplier.class
        ssl.hostnameVerification ssl.quorum.hostnameVerification ssl.clientHostnameVerification
        ssl.quorum.clientHostnameVerification ssl.allowReverseDnsLookup ssl.quorum.allowReverseDnsLookup ssl.crl
        ssl.quorum.crl ssl.ocsp ssl.quorum.ocsp ssl.clientAuth ssl.quorum.clientAuth
        ssl.handshakeDetectionTimeoutMillis ssl.quorum.handshakeDetectionTimeoutMillis ssl.sslProvider
        sslQuorumReloadCertFiles client.certReload client.portUnification kerberos.removeHostFromPrincipal
        kerberos.removeRealmFromPrincipal kerberos.canonicalizeHostNames multiAddress.enabled
        multiAddress.reachabilityCheckTimeoutMs fips-mode follower.skipLearnerRequestToNextProcessor forceSync
        jute.maxbuffer jute.maxbuffer.extrasize skipACL quorumListenOnAllIPs multiAddress.reachabilityCheckEnabled
        nio.numSelectorThreads nio.numWorkerThreads commitProcessor.numWorkerThreads
        commitProcessor.maxReadBatchSize commitProcessor.maxCommitBatchSize znode.container.checkIntervalMs
        znode.container.maxPerMinute znode.container.maxNeverUsedIntervalMs messageTracker.BufferSize
        messageTracker.Enabled admin.rateLimiterIntervalInMS admin.snapshot.enabled admin.restore.enabled
        admin.needClientAuth admin.forceHttps admin.portUnification admin.enableServer admin.serverAddress
        admin.serverPort admin.idleTimeout admin.commandURL metricsProvider.className metricsProvider.httpHost
        metricsProvider.httpPort metricsProvider.exportJvmInfo metricsProvider.numWorkerThreads
        metricsProvider.maxQueueSize metricsProvider.workerShutdownTimeoutMs observer.syncEnabled
        connection_throttle_tokens connection_throttle_fill_time connection_throttle_fill_count
        connection_throttle_freeze_time connection_throttle_drop_increase connection_throttle_drop_decrease
        connection_throttle_decrease_ratio request_throttle_max_requests request_throttle_stall_time
        request_throttle_drop_stale request_stale_latency_check request_stale_connection_check
        netty.advancedFlowControl.enabled leader.maxConcurrentSnapSyncs leader.maxConcurrentDiffSyncs
        netty.server.outstandingHandshake.limit throttled_op_wait_time leader.maxTimeToWaitForEpoch
        readonlymode.enabled datadir.autocreate db.autocreate
        """
}
