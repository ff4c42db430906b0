import ConclaveConsensus
import ConclaveCore
import ConclaveIdentity
import ConclaveReplica
import ConclaveSystem
import ConclaveTLS
import ConclaveTree
import RecipeLayouts

/// All metrics of a server at one moment. The names are Apache ZooKeeper's, except those that begin with `conclave_` or
/// `process_`.
///
/// Building the table does no I/O, and its cost does not grow with nodes, watches or connections. Every new metric
/// needs a scenario that changes its value in `Tests/Interop/interop/metric_causes.py`.
struct MetricTable {
    let context: AdminContext
    let server: ServerInspector
    /// The histograms as they were at the start of the percentile window.
    let earlier: ServerMetrics
    let earlierSyncs: Histogram
    /// `recipes`, `disk` and `process` are each `nil` until their first measurement has finished.
    let recipes: [RecipeKind: RecipeScan.Total]?
    let disk: DiskUsage?
    let process: ProcessStatistics?

    func all(version: String) -> [Metric] {
        let head = [
            Metric("version", .text(version), "The protocol's version and the server's."),
            Metric("server_state", .text(server.mode.description), "The server's role."),
        ]
        let groups = [
            head, gauges, ofEnsemble, counters, durations, ofSecurity, ofRecipes, ofProcess, ofRole, lags, ofDisk,
        ]
        return Array(groups.joined())
    }

    private var ofRole: [Metric] {
        let modes: [ServerStatus.Mode] = [.standalone, .leader, .follower, .observer, .readOnly, .looking]
        let roles = modes.map {
            Metric("conclave_role", .flag($0 == server.mode), "1 for the server's present role, 0 for the others.")
                .labelled("role", $0.description)
        }
        let zxid = server.tree.lastProcessed
        return roles + [
            Metric(
                "conclave_serving", .flag(server.role.hasQuorum),
                "1 if the server has a quorum or is standalone, so that writes can succeed."),
            Metric(
                "conclave_healing", .flag(server.needsData),
                "1 while the server needs others to replace its missing or corrupt data."),
            Metric(
                "conclave_epoch", .gauge(Int(zxid.epoch)),
                "Epoch of the last applied zxid. It grows with each new leader."),
            Metric(
                "conclave_epoch_transactions", .gauge(Int(zxid.counter)),
                "Transactions applied in this epoch: the lower half of the zxid."),
            Metric("conclave_build_info", .gauge(1), "Always 1. The label names the server's release.").labelled(
                "version", Release.version),
        ]
    }

    private var lags: [Metric] {
        guard server.role == .leader else { return [] }
        // A follower that has reconnected may be listed twice, so keep its highest zxid.
        let newest = Dictionary(server.learners.filter { !$0.isObserver }.map { ($0.id, $0.lastZxid) }) { max($0, $1) }
        return newest.sorted { $0.key < $1.key }.map { id, zxid in
            var status = ServerStatus(mode: .follower)
            status.zxid = zxid
            return Metric(
                "conclave_follower_lag_transactions", .gauge(status.lag(behind: server.tree.lastProcessed) ?? 0),
                "Committed transactions of this epoch that a follower has not acknowledged to this leader."
            ).labelled("server", "\(id)", key: "conclave_follower_\(id)_lag_transactions")
        }
    }

    private var ofDisk: [Metric] {
        let waited = server.diskWaitsSince.map { SystemClock.now().milliseconds(since: $0) } ?? 0
        var metrics = [
            Metric(
                "conclave_disk_wait_seconds", .gauge(Double(waited) / 1_000),
                "Age of the oldest write that still waits for its sync."),
            Metric(
                "conclave_snapshot_postponed", .flag(server.snapshot == .lacksRoom),
                "1 while a snapshot waits for disk space or file descriptors."),
        ]
        guard let disk else { return metrics }
        func add(_ name: String, _ help: String, _ value: (DiskUsage.Folder) -> Int64?) {
            for case (let label, let bytes?) in [("data", value(disk.data)), ("log", value(disk.log))] {
                let metric = Metric("conclave_\(name)_bytes", .gauge(bytes), help)
                metrics.append(metric.labelled("directory", label, key: "conclave_\(label)_\(name)_bytes"))
            }
        }
        add("directory", "Length of all files in dataDir/version-2 or dataLogDir/version-2. The two may be the same.") {
            $0.bytes
        }
        add("disk_free", "Available space on the directory's file system.") { $0.space?.freeBytes }
        add("disk_size", "Size of the directory's file system.") { $0.space?.totalBytes }
        return metrics
    }

    private var gauges: [Metric] {
        let statistics = server.statistics
        return [
            Metric("ephemerals_count", .gauge(server.tree.ephemeralCount), "Ephemeral nodes in the tree."),
            Metric(
                "num_alive_connections", .gauge(statistics.connections),
                "Open client connections, including those of four-letter words."),
            Metric(
                "avg_latency", .gauge(statistics.latency.average),
                "Mean milliseconds from a request to its reply, since the start or srst."),
            Metric(
                "min_latency", .gauge(statistics.latency.minimum),
                "Least milliseconds from a request to its reply, since the start or srst; rounded down."),
            Metric(
                "max_latency", .gauge(statistics.latency.maximum),
                "Most milliseconds from a request to its reply, since the start or srst; rounded up."),
            Metric(
                "outstanding_requests", .gauge(server.load.outstanding),
                "Requests that this server has taken from its own clients and not answered yet."),
            Metric(
                "znode_count", .gauge(server.reportedNodeCount),
                "Nodes in the tree. The root counts twice, as in Apache ZooKeeper."),
            Metric(
                "global_sessions", .gauge(server.tree.sessions.count),
                "Sessions of the whole ensemble, without local ones."),
            Metric("local_sessions", .gauge(server.load.localSessions), "Sessions that only this server knows."),
            Metric(
                "non_mtls_remote_conn_count", .gauge(statistics.plainConnections.remote),
                "Client connections opened without TLS from other than a loopback address."),
            Metric(
                "non_mtls_local_conn_count", .gauge(statistics.plainConnections.local),
                "Client connections opened without TLS from a loopback address."),
            Metric(
                "last_client_response_size", .gauge(statistics.lastResponseBytes),
                "Bytes of the last reply since the start or srst; -1 before the first."),
            Metric(
                "max_client_response_size", .gauge(statistics.largestResponseBytes),
                "Bytes of the largest reply since the start or srst; -1 before the first."),
            Metric(
                "min_client_response_size", .gauge(statistics.smallestResponseBytes),
                "Bytes of the smallest reply since the start or srst; -1 before the first."),
            Metric(
                "packets_sent", .gauge(statistics.sent),
                "Replies and watch events sent to clients, since the start or srst."),
            Metric(
                "packets_received", .gauge(statistics.received),
                "Requests and four-letter words taken from clients, since the start or srst."),
            Metric(
                "connection_drop_probability", .gauge(server.load.dropChance),
                "Share of connect requests that the throttle refuses by chance, from 0 to 1."),
            Metric(
                "watch_count", .gauge(server.watches.entryCount),
                "Watches of this server's clients. A persistent watch counts twice, unless it is recursive."),
            Metric("uptime", .gauge(context.uptimeMilliseconds), "Milliseconds since the server started."),
            // Add one byte to match Apache ZooKeeper, which counts the root under two names.
            Metric(
                "approximate_data_size", .gauge(server.tree.approximateDataSize + 1),
                "Bytes of all paths and data in the tree."),
        ]
    }

    private var ofEnsemble: [Metric] {
        guard let report = server.ensemble else { return [] }
        var metrics = [
            Metric(
                "peer_state", .text(report.activity.map { "\($0) - \(server.zabState)" } ?? "looking"),
                "Activity and phase in the replication protocol."),
            Metric(
                "quorum_size", .gauge(report.configuration.voters.count),
                "Voters in the configuration, whether they run or not."),
        ]
        if let observers = report.syncedObservers ?? report.leading?.syncedObservers {
            metrics.append(
                Metric(
                    "synced_observers", .gauge(observers), "Observers that learn from this server and have caught up."))
        }
        guard let leading = report.leading else { return metrics }
        let followers = server.learners.count { !$0.isObserver }
        return metrics + [
            Metric("learners", .gauge(leading.learners), "Followers and observers that are connected to this leader."),
            Metric("followers", .gauge(followers), "Followers that are connected to this leader, up to date or not."),
            Metric(
                "synced_followers", .gauge(leading.syncedFollowers),
                "Voters that follow this leader and have caught up."),
            Metric(
                "synced_non_voting_followers", .gauge(leading.syncedNonVoters),
                "Servers that follow this leader but are no voters in its configuration."),
            Metric(
                "pending_syncs", .gauge(leading.pendingSyncs), "Sync requests of learners that wait at this leader."),
            Metric(
                "leader_uptime", .gauge(SystemClock.now().milliseconds(since: leading.started)),
                "Milliseconds since this leader was elected."),
            Metric(
                "last_proposal_size", .gauge(report.proposalSizes.last),
                "Bytes of this leader's last transaction; -1 before the first."),
            Metric(
                "max_proposal_size", .gauge(report.proposalSizes.maximum),
                "Bytes of this leader's largest transaction; -1 before the first."),
            Metric(
                "min_proposal_size", .gauge(report.proposalSizes.minimum),
                "Bytes of this leader's smallest transaction; -1 before the first."),
        ]
    }

    private var counters: [Metric] {
        let (counted, statistics) = (server.metrics, server.statistics)
        return [
            Metric(
                "digest_mismatches_count",
                .counter(counted.digestMismatches + Int64(context.host.storageStatistics.digestMismatches)),
                "Digest mismatches found while applying transactions or replaying them at the start."),
            Metric(
                "stale_sessions_expired", .counter(statistics.sessionsExpired),
                "Sessions that this server has ended because their timeout passed."),
            Metric("looking_count", .counter(counted.searches), "Times that this server began to look for a leader."),
            Metric(
                "proposal_count", .counter(counted.proposals), "Transactions that this server has proposed as a leader."
            ),
            Metric(
                "commit_count", .counter(counted.quorums.count),
                "Transactions that this server has committed as a leader."),
            Metric(
                "diff_count", .counter(counted.sentDifferences),
                "Learners that this server has brought up to date without a snapshot."),
            Metric(
                "snap_count", .counter(counted.sentSnapshots), "Snapshots that learners have needed from this server."),
            Metric(
                "connection_request_count", .counter(statistics.connectRequests),
                "Connect requests, including refused ones."),
            Metric(
                "connection_rejected", .counter(statistics.rejectedConnections),
                "Connections refused for a limit, by the throttle, or for want of file descriptors."),
            Metric(
                "connection_drop_count", .counter(statistics.lostConnections),
                "Connections that the client or the network ended without closing a session."),
            Metric(
                "connection_revalidate_count", .counter(statistics.returningSessions),
                "Connect requests that ask to resume a session."),
            Metric(
                "revalidate_count", .counter(counted.revalidations),
                "Resumed sessions that learners have asked this server about."),
            Metric(
                "sessionless_connections_expired", .counter(statistics.silentConnections),
                "Connections closed because they asked for no session in time."),
            Metric(
                "bytes_received_count", .counter(statistics.receivedBytes),
                "Bytes received from clients, after decryption."),
            Metric("response_bytes", .counter(statistics.responseBytes), "Bytes of replies, without length prefixes."),
            Metric("watch_bytes", .counter(statistics.eventBytes), "Bytes of watch events, without length prefixes."),
            Metric(
                "unrecoverable_error_count", .counter(0),
                "Always 0, for dashboards of Apache ZooKeeper. Such an error ends the server."),
        ]
    }

    private var durations: [Metric] {
        let (now, storage) = (server.metrics, context.host.storageStatistics)
        // A transaction is applied in the same step that commits it, so these durations are always zero and only their
        // counts are meaningful.
        let own = { (counted: ServerMetrics) in Histogram(zeros: counted.updates.count) }
        let foreign = { (counted: ServerMetrics) in Histogram(zeros: counted.applied - counted.updates.count) }
        return [
            Metric(
                "readlatency", .durations(now.reads, since: earlier.reads),
                "Milliseconds that each read waited for earlier writes of its connection, or 0 if it did not wait."),
            Metric(
                "updatelatency", .durations(now.updates, since: earlier.updates),
                "Milliseconds that this server took to answer each write of its clients."),
            Metric(
                "proposal_latency", .durations(now.arrivals, since: earlier.arrivals),
                "Whole milliseconds that a proposal took to reach this learner, plus any clock skew."),
            Metric(
                "quorum_ack_latency", .durations(now.quorums, since: earlier.quorums),
                "Whole milliseconds that this leader took to commit a transaction after creating it."),
            Metric(
                "local_write_committed_time_ms", .durations(own(now), since: own(earlier)),
                "Counts applied writes that this server has answered. The time is always 0."),
            Metric(
                "server_write_committed_time_ms", .durations(foreign(now), since: foreign(earlier)),
                "Counts all other applied transactions. The time is always 0."),
            Metric(
                "election_time", .durations(now.elections, since: nil),
                "Milliseconds from looking for a leader to the decision."),
            Metric(
                "follower_sync_time", .durations(now.followerSyncs, since: nil),
                "Milliseconds from an election to serving as a follower."),
            Metric(
                "observer_sync_time", .durations(now.observerSyncs, since: nil),
                "Milliseconds from an election to serving as an observer."),
            Metric(
                "unavailable_time", .durations(now.outages, since: nil),
                "Milliseconds until this server served with a quorum, after it started or lost its role."),
            Metric(
                "leader_unavailable_time", .durations(now.leaderOutages, since: nil),
                "Milliseconds until this server served as the leader, after it started or lost its role."),
            Metric(
                "fsynctime", .durations(storage.syncs, since: earlierSyncs, isBrief: true),
                "Milliseconds to write and sync one batch of the transaction log."),
            Metric(
                "snapshottime", .durations(storage.snapshots, since: nil),
                "Milliseconds to write and verify a snapshot, except one from a leader."),
            Metric(
                "startup_txns_loaded", .durations(storage.replayed, since: nil),
                "Transactions replayed from the log at the start."),
            Metric(
                "dbinittime", .durations(storage.loads, since: nil),
                "Milliseconds to read snapshot and log at the start."),
        ]
    }

    private var ofSecurity: [Metric] {
        let security = context.host.securityStatus
        var metrics = [
            Metric(
                "auth_failed_count", .gauge(server.statistics.authenticationFailures),
                "Logins and identities refused at any port."),
            Metric(
                "outstanding_tls_handshake", .gauge(security.handshakes.outstanding),
                "Client connections whose TLS handshake has not ended."),
            Metric(
                "unsuccessful_handshake", .counter(server.statistics.failedHandshakes),
                "TLS handshakes that failed at any port."),
            Metric(
                "tls_handshake_exceeded", .counter(security.handshakes.evicted),
                "TLS handshakes of clients that were ended to make room for others."),
        ]
        for kind in TLSDeadline.Kind.allCases {
            for store in security.stores {
                guard let end = store.deadlines.first(where: { $0.kind == kind })?.end else { continue }
                let what = kind == .certificate ? "own certificate" : kind == .crl ? "first CRL" : "first CA"
                let metric = Metric(
                    "conclave_\(kind)_end_seconds", .gauge(end.seconds),
                    "When the store's \(what) expires, in seconds since 1970.")
                metrics.append(metric.labelled("store", store.name, key: "conclave_\(store.name)_\(kind)_end_seconds"))
            }
        }
        if let lost = security.lostAuditLines {
            metrics.append(
                Metric("conclave_audit_lost_lines", .gauge(lost), "Lines that the audit log could not write."))
        }
        return metrics
    }

    /// The totals for each kind of recipe. They contain no paths, because metrics are served without authentication.
    private var ofRecipes: [Metric] {
        guard let recipes else { return [] }
        let queues = recipes[.queue] ?? RecipeScan.Total()
        let items = [
            Metric("conclave_queue_paused_items", .gauge(queues.paused), "Items of all queues that wait for a retry."),
            Metric("conclave_queue_dead_letters", .gauge(queues.deadLetters), "Dead letters of all queues."),
        ]
        let totals: [Metric] = RecipeKind.contended.flatMap { kind in
            let total = recipes[kind] ?? RecipeScan.Total()
            let (holders, waiters) =
                switch kind {
                case .queue: ("Claimed items", "due, unclaimed items")
                case .election: ("Leaders", "standby candidates")
                default: ("Holders", "waiters")
                }
            return [
                Metric("conclave_\(kind)s", .gauge(total.count), "Number of \(kind)s in use in the ensemble."),
                Metric("conclave_\(kind)_holders", .gauge(total.holders), "\(holders) of all \(kind)s."),
                Metric("conclave_\(kind)_waiters", .gauge(total.waiters), "Number of \(waiters) of all \(kind)s."),
                Metric(
                    "conclave_\(kind)_longest_wait_seconds", .gauge(total.longestWaitMilliseconds / 1_000),
                    kind == .election
                        ? "Always 0, because a standby does not count as waiting. Kept for existing dashboards."
                        : "Longest present wait among the \(waiters) of all \(kind)s."),
            ]
        }
        return totals + items
    }

    private var ofProcess: [Metric] {
        guard let process else { return [] }
        let descriptors = { (open: String, most: String) in
            [
                Metric(open, .gauge(process.openDescriptors ?? 0), "Open file descriptors of the process."),
                Metric(most, .gauge(process.maximumDescriptors ?? 0), "Limit on the file descriptors of the process."),
            ]
        }
        var metrics = descriptors("open_file_descriptor_count", "max_file_descriptor_count")
        guard context.configuration.http.exportsProcess else { return metrics }
        metrics += descriptors("process_open_fds", "process_max_fds")
        metrics += [
            Metric(
                "process_cpu_seconds_total", .counter(Double(process.processorMicroseconds) / 1e6),
                "User and system CPU time of the process."),
            Metric(
                "process_start_time_seconds", .gauge(context.started.wall.milliseconds / 1_000),
                "When the server started, in seconds since 1970."),
        ]
        guard let bytes = process.residentBytes else { return metrics }
        return metrics + [Metric("process_resident_memory_bytes", .gauge(bytes), "Resident memory of the process.")]
    }
}

extension Metric.Value {
    fileprivate static func flag(_ isSet: Bool) -> Self { .gauge(isSet ? 1 : 0) }
}
