/// The Apache ZooKeeper keys that Conclave accepts but ignores, each with the reason.
///
/// A name that ends in a dot matches every key with that prefix.
extension ConfigurationKey {
    static let withoutEffect: [ConfigurationKey] =
        inside + throttles + ofLearners + security + administration

    /// Keys that tune the internals of Apache's server.
    private static let inside: [ConfigurationKey] =
        absent(
            """
            nio.numSelectorThreads nio.numWorkerThreads nio.directBufferBytes nio.shutdownTimeout
            commitProcessor.numWorkerThreads commitProcessor.maxReadBatchSize commitProcessor.maxCommitBatchSize
            commitProcessor.shutdownTimeout request_throttler.shutdownTimeout
            """, "the server uses a fixed set of threads for the network and the disk")
        + absent(
            """
            serverCnxnFactory netty.advancedFlowControl.enabled netty.server.outstandingHandshake.limit
            netty.server.earlyDropSecureConnectionHandshakes netty.
            """, "the server has a single network implementation")
        + absent(
            """
            watchManagerName watcherCleanThreadsNum watcherCleanThreshold watcherCleanIntervalInSeconds
            maxInProcessingDeadWatchers bitHashCacheSize
            """, "the server has a single watch manager, which needs no cleanup")
        + absent("maxResponseCacheSize maxGetChildrenResponseCacheSize", "responses are not cached")
        + absent("flushDelay maxWriteQueuePollTime", "writes that arrive during a sync share the next one")
        + absent(
            "closeSessionTxn.enabled serializeLastProcessedZxid.enabled",
            "logs and snapshots are always written in full",
            harmless: ["true"])
        + absent(
            "snapshot.compression.method", "snapshots are written uncompressed (compressed ones are read)",
            harmless: [""])
        + absent(
            "jvm.pause.monitor jvm.pause.sleep.time.ms jvm.pause.info-threshold.ms jvm.pause.warn-threshold.ms",
            "there is no JVM that could pause")
        + absent("emulate353TTLNodes", "TTL nodes always use the format of Apache 3.5.4 and later")
        + absent("clientTcpKeepAlive", "silent clients lose their connection when their session ends")

    private static let throttles: [ConfigurationKey] =
        absent(
            "request_throttle_stall_time", "waiting requests continue as soon as there is capacity",
            harmless: off.union(["100"]))
        + absent(
            "request_stale_connection_check", "a client's queued requests are dropped when its connection closes",
            harmless: ["true"])
        + absent("largeRequestThreshold largeRequestMaxBytes", "jute.maxbuffer alone limits requests")

    private static let ofLearners: [ConfigurationKey] =
        absentInEnsembles(
            "syncEnabled observer.syncEnabled", "observers always keep logs and snapshots", harmless: ["true"])
        + absentInEnsembles("observer.reconnectDelayMs observer.election.DelayMs", "observers do not wait")
        + absentInEnsembles("observerMaster.sizeLimit", "followers bring observers up to date from their logs, too")
        + absentInEnsembles(
            "multiAddress.reachabilityCheckEnabled multiAddress.reachabilityCheckTimeoutMs",
            "the addresses of a server are tried one after the other, without a reachability check")
        + absentInEnsembles(
            "leader.closeSocketAsync learner.closeSocketAsync learner.asyncSending",
            "the server never blocks on a slow connection")
        + absentInEnsembles(
            """
            forward_learner_requests_to_commit_processor_disabled follower.skipLearnerRequestToNextProcessor
            leader.ackLoggingFrequency messageTracker.Enabled messageTracker.BufferSize
            """, "this server has no such setting")
        + absentInEnsembles("enableEagerACLCheck", "only the leader checks the ACLs for writes")
        + absentInEnsembles("oraclePath", "oracles are not supported, so two voters must both be up")

    private static let security: [ConfigurationKey] =
        absent(
            "fips-mode ssl.sslProvider ssl.quorum.sslProvider", "TLS uses the system's OpenSSL and its configuration"
        )
        + absent(
            "ssl.allowReverseDnsLookup ssl.quorum.allowReverseDnsLookup",
            "certificates are never compared with reverse DNS names")
        + absent(
            "ssl.handshakeDetectionTimeoutMillis ssl.quorum.handshakeDetectionTimeoutMillis",
            "the first byte tells whether a connection uses TLS", harmless: ["5000"])
        + absent(
            """
            ssl.server.trustStore.password ssl.server.trustStore.passwordPath ssl.server.trustStore.type
            ssl.quorum.server.trustStore.password ssl.quorum.server.trustStore.passwordPath
            ssl.quorum.server.trustStore.type
            """, "there is no separate trust store")
        + absent("ssl.client.keyStore.", "the server opens no connections to clients")
        + absent("ssl.quorum.client.keyStore.", "use the keys conclave.ssl.quorum.clientKeyStore.…")
        + absent("letAnySaslUserDoX", "an ACL entry applies to the user that it names")
        + absent("requireClientAuthScheme", "this key enforces nothing; use sessionRequireClientSASLAuth=true")
        + absentInEnsembles(
            "quorum.auth.kerberos.servicePrincipal kerberos.canonicalizeHostNames quorum.cnxn.threads.size",
            "servers log in by DIGEST-MD5, without Kerberos and without threads",
            harmless: off.union(["zkquorum/localhost"]))
        + absent("ensembleAuthName", "clients cannot ask for an ensemble by its name")

    private static let administration: [ConfigurationKey] =
        absent("admin.httpVersion admin.", "the admin port has no such setting")
        + absent("IPAuthenticationProvider.usexforwardedfor", "the connection's address is used, not a header")
        + absent(
            """
            metricsProvider.numWorkerThreads metricsProvider.maxQueueSize metricsProvider.workerShutdownTimeoutMs
            metricsProvider.
            """, "the port for Prometheus speaks plain HTTP, and has no such setting")
        + absent("audit.impl.class", "the audit log goes to conclave.auditFile")

    /// Maps the incorrect key names in Apache's administrator's guide to the real keys. Apache's server ignores the
    /// incorrect names too.
    static let misnamed: [String: String] = [
        "requestThrottleLimit": "request_throttle_max_requests",
        "requestThrottleStallTime": "request_throttle_stall_time",
        "requestThrottleDropStale": "request_throttle_drop_stale",
        "requestStaleLatencyCheck": "request_stale_latency_check",
        "requestStaleConnectionCheck": "request_stale_connection_check",
        "throttledOpWaitTime": "throttled_op_wait_time",
        "connectionMaxTokens": "connection_throttle_tokens",
        "connectionTokenFillTime": "connection_throttle_fill_time",
        "connectionTokenFillCount": "connection_throttle_fill_count",
        "connectionFreezeTime": "connection_throttle_freeze_time",
        "connectionDropIncrease": "connection_throttle_drop_increase",
        "connectionDropDecrease": "connection_throttle_drop_decrease",
        "connectionDecreaseRatio": "connection_throttle_decrease_ratio",
        "advancedFlowControlEnabled": "netty.advancedFlowControl.enabled",
        "outstandingHandshake.limit": "netty.server.outstandingHandshake.limit",
        "maxConcurrentSnapSyncs": "leader.maxConcurrentSnapSyncs",
        "maxConcurrentDiffSyncs": "leader.maxConcurrentDiffSyncs",
        "maxTimeToWaitForEpoch": "leader.maxTimeToWaitForEpoch",
    ]
}
