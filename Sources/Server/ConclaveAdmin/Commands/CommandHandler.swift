import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveSystem
import ConclaveTree

/// Implements Apache ZooKeeper's admin commands. Source: the responses of a running 3.8.0 server.
struct CommandHandler {
    private let context: AdminContext
    private let worker: AdminWorker
    private let metrics: MetricsCollector
    private let access: AdminAccess
    private let lists: ListCommands
    private let snapshots: SnapshotCommands

    init(_ context: AdminContext, _ worker: AdminWorker, _ metrics: MetricsCollector) {
        self.context = context
        self.worker = worker
        self.metrics = metrics
        access = AdminAccess(context)
        lists = ListCommands(context, worker)
        snapshots = SnapshotCommands(context, worker)
    }

    func handle(_ request: HTTPRequest, _ connection: HTTPConnection) throws(HTTPError) {
        let base = context.configuration.http.commandPath
        guard (request.path + "/").hasPrefix(base + "/") else {
            if request.path == "/", request.isFromBrowser, context.configuration.http.console != .off {
                return connection.respond(ConsolePage.redirection)
            }
            throw HTTPError(404, "this port has \(ConsolePage.path), /metrics and \(base)")
        }
        let name = String(request.path.dropFirst(base.count + 1))
        let command = AdminCommand(name: name)
        do throws(HTTPError) {
            try request.require(command == .restore ? "POST" : "GET")
            guard !name.isEmpty else { return connection.respond(AdminCommand.index(below: base)) }
            guard let command else { throw HTTPError(200, "Unknown command: \(name)") }
            try perform(command, request, connection)
        } catch {
            connection.respond(error.response(command: command?.rawValue ?? name))
        }
    }

    private func perform(_ command: AdminCommand, _ request: HTTPRequest, _ connection: HTTPConnection)
        throws(HTTPError)
    {
        let caller = try access.caller(request, connection)
        if command.isSensitive { try access.requireTrust(caller, connection) }
        // Refuse all browsers: over plain HTTP, their headers do not show whether an image tag on another site caused
        // the request.
        guard !command.resets || !request.isFromBrowser else {
            throw HTTPError(403, "a browser may not reset statistics")
        }
        guard !command.needsService || context.server.role != .none else {
            // Use an error status for transfers, so that a script does not save the error message as a snapshot.
            let status = command == .snapshot || command == .restore ? 503 : 200
            throw HTTPError(status, "This ZooKeeper instance is not currently serving requests")
        }
        let answer = { (object: JSONObject) in connection.respond(command.response(object)) }
        func onWorker(_ job: @escaping ResponseJob) {
            worker.run(
                { command.response(try job()) },
                failed: { connection.respond($0.response(command: command.rawValue)) }, then: connection.respond)
        }
        switch command {
        case .ruok, .resetObservers: answer([:])
        case .isReadOnly: answer(["read_only": context.server.role == .readOnly])
        case .monitor: metrics.refresh { answer(metrics.all(version: ServerVersion.forHTTP).object) }
        case .configuration: answer(configuration())
        case .leader: answer(try leader())
        case .zabstate: answer(zabState())
        case .votingView: answer(votingView())
        case .observers: answer(observers())
        case .hash: answer(digests())
        case .traceMask: answer(["tracemask": 0])
        case .setTraceMask:
            throw HTTPError(200, "this server has no trace log; conclave server --verbose logs more detail")
        case .resetConnections:
            context.host.resetConnectionStatistics()
            answer([:])
        case .resetStatistics:
            context.host.resetServerStatistics()
            answer([:])
        case .environment: onWorker { JSONObject(AdminFacts.environment()) }
        case .systemProperties: onWorker { JSONObject(AdminFacts.environment().sorted { $0.key < $1.key }) }
        // Return the effective settings instead of the configuration file, which may contain passwords.
        case .initialConfiguration:
            onWorker { [facts = context.facts] in
                ["initial_configuration": WordCommands.configuration(facts, .measure(facts.configuration))]
            }
        case .dirs:
            onWorker { [facts = context.facts] in
                let disk = DiskUsage.measure(facts.configuration)
                return ["datadir_size": disk.data.bytes, "logdir_size": disk.log.bytes]
            }
        case .lastSnapshot:
            onWorker { [folder = context.configuration.snapshotFolder] in try SnapshotDownload(newestIn: folder).summary
            }
        case .serverStatistics: onWorker(statistics())
        case .stats:
            let (statistics, connections) = (statistics(), try lists.connections(isBrief: true))
            onWorker { try statistics().adding(connections()) }
        case .connections: onWorker(try lists.connections(isBrief: false))
        case .watchSummary: onWorker(lists.watchSummary())
        case .watches, .watchesByPath:
            try lists.watches(byPath: command == .watchesByPath, caller, to: (connection, onWorker))
        case .dump: try lists.dump(caller, to: (connection, onWorker))
        case .files: try serveFiles(request, caller, connection)
        case .snapshot, .restore:
            try access.requireSuperUser(for: command, request, caller)
            try snapshots.perform(command, request, caller, connection)
        }
    }

    /// Serves the data files that `conclave backup` reads over the network. This command writes no snapshot, so it has
    /// no rate limit.
    private func serveFiles(_ request: HTTPRequest, _ caller: AdminCaller, _ connection: HTTPConnection)
        throws(HTTPError)
    {
        try access.requireSuperUser(for: .files, request, caller)
        guard context.configuration.http.allowsSnapshot else {
            throw HTTPError(503, "this command is off (admin.snapshot.enabled)")
        }
        // Audit only the first request of a connection, because a continuous backup polls many times a second.
        if connection.files == nil {
            context.host.record(.audited(caller.auditEntry(AdminCommand.files.rawValue, .success)))
        }
        let files = connection.files ?? ServedFiles(context.configuration)
        if connection.isOpen { connection.files = files }
        let ports = [
            ("client_port", context.configuration.port), ("secure_client_port", context.configuration.securePort),
        ]
        worker.run(
            { try files.answer(request) },
            failed: { connection.respond($0.response(command: AdminCommand.files.rawValue)) },
            then: { answer in
                var response = answer
                for case (let name, let port?) in ports { response.headers.append((name, "\(port)")) }
                connection.respond(response)
            })
    }

    private func configuration() -> JSONObject {
        let configuration = context.configuration
        return [
            "client_port": context.configuration.port ?? -1, "data_dir": configuration.snapshotFolder,
            "data_log_dir": configuration.logFolder, "tick_time": configuration.tickTimeMilliseconds,
            "max_client_cnxns": configuration.maximumConnectionsPerAddress,
            "min_session_timeout": configuration.sessionTimeoutMilliseconds.lowerBound,
            "max_session_timeout": configuration.sessionTimeoutMilliseconds.upperBound,
            "server_id": context.server.ensemble?.myID.rawValue ?? 0,
            "client_port_listen_backlog": configuration.listenBacklog ?? -1,
        ]
    }

    private func statistics() -> ResponseJob {
        let (server, counts, facts) = (context.server, context.server.statistics, context.facts)
        let sizes = { (last: Int, least: Int, most: Int) -> JSONObject in
            ["last_buffer_size": last, "min_buffer_size": least, "max_buffer_size": most]
        }
        let responses = sizes(counts.lastResponseBytes, counts.smallestResponseBytes, counts.largestResponseBytes)
        let head: JSONObject = ["version": ServerVersion.forHTTP, "read_only": server.role == .readOnly]
        let inner: JSONObject = [
            "packets_sent": counts.sent, "packets_received": counts.received,
            "fsync_threshold_exceed_count": context.host.storageStatistics.slowSyncs,
            "client_response_stats": responses,
            "provider_null": false, "server_state": server.mode.description,
            "outstanding_requests": server.load.outstanding, "min_latency": counts.latency.minimum,
            "avg_latency": counts.latency.average, "max_latency": counts.latency.maximum,
            "last_processed_zxid": server.tree.lastProcessed.rawValue,
            "num_alive_client_connections": counts.connections, "uptime": context.uptimeMilliseconds,
            "auth_failed_count": counts.authenticationFailures,
            "non_mtlsremote_conn_count": counts.plainConnections.remote,
            "non_mtlslocal_conn_count": counts.plainConnections.local,
        ]
        var tail: JSONObject = ["client_response": responses]
        if server.role == .leader, let proposed = facts.ensemble?.proposalSizes {
            tail.add(["proposal_stats": sizes(proposed.last, proposed.minimum, proposed.maximum)])
        }
        tail.add(["node_count": server.reportedNodeCount, "history": server.history])
        return { [tail] in
            let disk = DiskUsage.measure(facts.configuration)
            let files: JSONObject = ["data_dir_size": disk.data.bytes, "log_dir_size": disk.log.bytes]
            return head.adding(["server_stats": inner.adding(files)]).adding(tail)
        }
    }

    private func digests() -> JSONObject {
        let digests: [JSONObject] = context.server.metrics.digests.map {
            ["zxid": $0.zxid.rawValue, "digest_version": $0.digest.version, "digest": $0.digest.value]
        }
        return ["digests": digests]
    }

    // MARK: Ensembles

    private func leader() throws(HTTPError) -> JSONObject {
        guard let report = context.server.ensemble, let leader = report.leader else {
            throw HTTPError(200, "server is not initialized")
        }
        let hosts = report.configuration.member(leader)?.addresses.map(\.host) ?? []
        return [
            "is_leader": leader == report.myID, "leader_id": leader.rawValue, "leader_ip": hosts.joined(separator: "|"),
        ]
    }

    private func zabState() -> JSONObject {
        guard let report = context.server.ensemble else { return ["voting": false, "zabstate": ""] }
        let (me, zxid) = (report.configuration.member(report.myID), context.server.tree.lastProcessed)
        let addresses = { (port: KeyPath<EnsembleMember.Address, Int>) -> JSONObject in
            let all = me?.texts(port) ?? []
            return [
                "empty": all.isEmpty, "one": all.first, "all_addresses": all,
                "all_host_strings": me?.addresses.map(\.host), "all_ports": me?.addresses.map { $0[keyPath: port] },
                "wildcard_addresses": me?.addresses.map { "0.0.0.0:\($0[keyPath: port])" },
                // These addresses belong to this server, so report all of them as reachable.
                "reachable_address": all.first, "reachable_or_one": all.first, "all_reachable_addresses": all,
                "all_reachable_addresses_or_all": all,
            ]
        }
        return [
            "myid": report.myID.rawValue, "is_leader": report.leading != nil, "quorum_address": addresses(\.quorumPort),
            "election_address": addresses(\.electionPort), "client_address": me?.clientText,
            "voting": report.configuration.isVoter(report.myID), "last_zxid": zxid.description,
            "zab_epoch": Int(zxid.epoch), "zab_counter": Int(zxid.counter),
            "zabstate": context.server.zabState,
        ]
    }

    private func votingView() -> JSONObject {
        var view: JSONObject = [:]
        for member in context.server.ensemble?.configuration.members ?? [] where member.role == .participant {
            let entry: JSONObject = [
                "server_addresses": member.texts(\.quorumPort), "election_addresses": member.texts(\.electionPort),
                "client_address": member.clientText ?? "", "learner_type": member.role.rawValue,
            ]
            view.add(["\(member.id)": entry])
        }
        return ["current_config": view]
    }

    private func observers() -> JSONObject {
        let observers = context.server.learners.filter(\.isObserver)
        let entries: [JSONObject] = observers.map {
            ["sid": $0.id.rawValue, "queued_packets": $0.queuedPackets, "queued_packets_size": $0.queuedBytes]
        }
        return ["synced_observers": observers.count(where: \.isUpToDate), "observers": entries]
    }
}

extension EnsembleMember {
    fileprivate func texts(_ port: KeyPath<Address, Int>) -> [String] {
        addresses.map { HostText.joined($0.host, $0[keyPath: port]) }
    }

    fileprivate var clientText: String? { clientPort.map { HostText.joined(clientHost ?? "0.0.0.0", $0) } }
}
