import ConclaveConsensus
import ConclaveCore
import ConclaveIdentity
import ConclaveReplica
import ConclaveSystem
import ConclaveTLS
import ConclaveTransport
import ConclaveTree
import RecipeLayouts

/// Every metric of a server. The names are Apache's, but for those that begin with `conclave_` or `process_`.
final class MetricsCollector {
    /// Percentiles cover the last one to two of these.
    private static let windowMilliseconds: Int64 = 60_000

    private let context: AdminContext
    /// The counts from which percentiles begin.
    private(set) var earlier = ServerMetrics()
    private var survey: RecipeSurvey?
    private var nextSurvey = Instant.start

    init(_ context: AdminContext) {
        self.context = context
    }

    /// Moves the window of the percentiles from now on.
    func start() {
        var last = ServerMetrics()
        context.repeating(everyMilliseconds: Self.windowMilliseconds) { [unowned self] in
            (earlier, last) = (last, context.server.metrics)
            return false
        }
    }

    func exposition(_ request: HTTPRequest) throws(HTTPError) -> HTTPResponse {
        try request.require("GET")
        let text = all().exposition(of: Set(request.texts(of: "name[]")))
        return HTTPResponse(type: "text/plain; version=0.0.4; charset=utf-8", body: Array(text.utf8))
    }

    /// The last whole survey; `nil` before the first has ended. Begins the next one, which in a small tree ends at once.
    func recipes() -> RecipeSurvey? {
        let begun = context.loop.now
        guard begun >= nextSurvey else { return survey }
        nextSurvey = .distantFuture
        var next = RecipeSurvey()
        context.repeating(everyMilliseconds: 1) { [unowned self] in
            // A tree that is being replaced is not whole.
            let isServing = context.server.role != .none
            if isServing, !next.advance(in: context.server.tree, at: context.host.moment.wall) { return false }
            survey = isServing ? next : nil
            nextSurvey = begun.advanced(byMilliseconds: 10 * context.loop.now.milliseconds(since: begun))
            return true
        }
        return survey
    }

    func all(version: String = ServerVersion.text) -> [Metric] {
        let head = [Metric("version", .text(version)), Metric("server_state", .text(context.server.mode.description))]
        return Array([head, gauges, ofEnsemble, counters, durations, ofSecurity, ofRecipes, ofProcess].joined())
    }

    private var gauges: [Metric] {
        let (server, statistics) = (context.server, context.server.statistics)
        return [
            Metric("ephemerals_count", .gauge(server.tree.ephemeralCount)),
            Metric("num_alive_connections", .gauge(statistics.connections)),
            Metric("avg_latency", .gauge(statistics.latency.average)),
            Metric("min_latency", .gauge(statistics.latency.minimum)),
            Metric("max_latency", .gauge(statistics.latency.maximum)),
            Metric("outstanding_requests", .gauge(server.load.outstanding)),
            Metric("znode_count", .gauge(server.reportedNodeCount)),
            Metric("global_sessions", .gauge(server.tree.sessions.count)),
            Metric("local_sessions", .gauge(server.load.localSessions)),
            Metric("non_mtls_remote_conn_count", .gauge(0)),
            Metric("non_mtls_local_conn_count", .gauge(0)),
            Metric("last_client_response_size", .gauge(statistics.lastResponseBytes)),
            Metric("max_client_response_size", .gauge(statistics.largestResponseBytes)),
            Metric("min_client_response_size", .gauge(statistics.smallestResponseBytes)),
            Metric("packets_sent", .gauge(statistics.sent)),
            Metric("packets_received", .gauge(statistics.received)),
            Metric("connection_drop_probability", .gauge(server.load.dropChance)),
            Metric("watch_count", .gauge(server.watches.entryCount)),
            Metric("uptime", .gauge(context.uptimeMilliseconds)),
            // As with the nodes, the reference counts the root's name twice.
            Metric("approximate_data_size", .gauge(server.tree.approximateDataSize + 1)),
        ]
    }

    private var ofEnsemble: [Metric] {
        guard let report = context.server.ensemble else { return [] }
        var metrics = [
            Metric("peer_state", .text(report.activity.map { "\($0) - \(context.server.zabState)" } ?? "looking")),
            Metric("quorum_size", .gauge(report.configuration.voters.count)),
        ]
        if let observers = report.syncedObservers { metrics.append(Metric("synced_observers", .gauge(observers))) }
        guard let leading = report.leading else { return metrics }
        let followers = context.server.learners.count { !$0.isObserver }
        return metrics + [
            Metric("learners", .gauge(leading.learners)),
            Metric("followers", .gauge(followers)),
            Metric("synced_followers", .gauge(leading.syncedFollowers)),
            Metric("synced_non_voting_followers", .gauge(leading.syncedNonVoters)),
            Metric("synced_observers", .gauge(leading.syncedObservers)),
            Metric("pending_syncs", .gauge(leading.pendingSyncs)),
            Metric("leader_uptime", .gauge(SystemClock.now().milliseconds(since: leading.started))),
            Metric("last_proposal_size", .gauge(report.proposalSizes.last)),
            Metric("max_proposal_size", .gauge(report.proposalSizes.maximum)),
            Metric("min_proposal_size", .gauge(report.proposalSizes.minimum)),
        ]
    }

    private var counters: [Metric] {
        let (counted, statistics) = (context.server.metrics, context.server.statistics)
        return [
            Metric("digest_mismatches_count", .counter(counted.digestMismatches)),
            Metric("stale_sessions_expired", .counter(statistics.sessionsExpired)),
            Metric("looking_count", .counter(counted.searches)),
            Metric("proposal_count", .counter(counted.proposals)),
            Metric("commit_count", .counter(counted.quorums.count)),
            Metric("diff_count", .counter(counted.sentDifferences)),
            Metric("snap_count", .counter(counted.sentSnapshots)),
            Metric("connection_request_count", .counter(statistics.connectRequests)),
            Metric("connection_rejected", .counter(statistics.rejectedConnections)),
            Metric("connection_drop_count", .counter(statistics.openedConnections - statistics.connections)),
            Metric("connection_revalidate_count", .counter(statistics.returningSessions)),
            Metric("revalidate_count", .counter(counted.revalidations)),
            Metric("sessionless_connections_expired", .counter(statistics.silentConnections)),
            Metric("bytes_received_count", .counter(statistics.receivedBytes)),
            Metric("response_bytes", .counter(statistics.responseBytes)),
            Metric("watch_bytes", .counter(statistics.eventBytes)),
            // Such an error ends the server.
            Metric("unrecoverable_error_count", .counter(0)),
        ]
    }

    private var durations: [Metric] {
        let (now, storage) = (context.server.metrics, context.host.storageStatistics)
        // A transaction is applied in the step that commits it: no time passes, and only the counts tell something.
        let own = { (counted: ServerMetrics) in Histogram(zeros: counted.updates.count) }
        let foreign = { (counted: ServerMetrics) in Histogram(zeros: counted.applied - counted.updates.count) }
        return [
            Metric("readlatency", .durations(now.reads, since: earlier.reads)),
            Metric("updatelatency", .durations(now.updates, since: earlier.updates)),
            Metric("proposal_latency", .durations(now.arrivals, since: earlier.arrivals)),
            Metric("quorum_ack_latency", .durations(now.quorums, since: earlier.quorums)),
            Metric("local_write_committed_time_ms", .durations(own(now), since: own(earlier))),
            Metric("server_write_committed_time_ms", .durations(foreign(now), since: foreign(earlier))),
            Metric("election_time", .durations(now.elections, since: nil)),
            Metric("follower_sync_time", .durations(now.followerSyncs, since: nil)),
            Metric("observer_sync_time", .durations(now.observerSyncs, since: nil)),
            Metric("fsynctime", .durations(storage.syncs, since: nil)),
            Metric("snapshottime", .durations(storage.snapshots, since: nil)),
            Metric("startup_txns_loaded", .durations(storage.replayed, since: nil)),
            Metric("dbinittime", .durations(storage.loads, since: nil)),
        ]
    }

    private var ofSecurity: [Metric] {
        let security = context.host.securityStatus
        var metrics = [
            Metric("auth_failed_count", .gauge(context.server.statistics.authenticationFailures)),
            Metric("outstanding_tls_handshake", .gauge(security.handshakes.outstanding)),
            Metric("unsuccessful_handshake", .counter(context.server.statistics.failedHandshakes)),
            Metric("tls_handshake_exceeded", .counter(security.handshakes.evicted)),
        ]
        for kind in TLSDeadline.Kind.allCases {
            for store in security.stores {
                guard let end = store.deadlines.first(where: { $0.kind == kind })?.end else { continue }
                var metric = Metric("conclave_\(store.name)_\(kind)_end_seconds", .gauge(end.seconds))
                metric.family = ("conclave_\(kind)_end_seconds", "{store=\"\(store.name)\"}")
                metrics.append(metric)
            }
        }
        if let lost = security.lostAuditLines { metrics.append(Metric("conclave_audit_lost_lines", .gauge(lost))) }
        return metrics
    }

    /// Sums without paths: metrics ask for no identity.
    private var ofRecipes: [Metric] {
        guard let survey = recipes() else { return [] }
        return RecipeKind.contended.flatMap { kind in
            let total = survey.totals[kind] ?? RecipeSurvey.Total()
            return [
                Metric("conclave_\(kind)s", .gauge(total.count)),
                Metric("conclave_\(kind)_holders", .gauge(total.holders)),
                Metric("conclave_\(kind)_waiters", .gauge(total.waiters)),
                Metric("conclave_\(kind)_longest_wait_seconds", .gauge(total.longestWaitMilliseconds / 1_000)),
            ]
        }
    }

    private var ofProcess: [Metric] {
        let process = ProcessStatistics.current()
        let (open, most) = (process.openDescriptors ?? 0, process.maximumDescriptors ?? 0)
        var metrics = [
            Metric("open_file_descriptor_count", .gauge(open)), Metric("max_file_descriptor_count", .gauge(most)),
        ]
        guard context.configuration.http.exportsProcess else { return metrics }
        metrics += [
            Metric("process_open_fds", .gauge(open)), Metric("process_max_fds", .gauge(most)),
            Metric("process_cpu_seconds_total", .counter(Double(process.processorMicroseconds) / 1e6)),
            Metric("process_start_time_seconds", .gauge(context.started.wall.milliseconds / 1_000)),
        ]
        if let bytes = process.residentBytes { metrics.append(Metric("process_resident_memory_bytes", .gauge(bytes))) }
        return metrics
    }
}
