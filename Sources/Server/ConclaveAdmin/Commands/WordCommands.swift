import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveTree

/// The four-letter words.
///
/// Source: ClientProtocol.md, section 13, and the output of a running 3.8.0 server. Lines end with LF unless said
/// otherwise.
package enum WordCommands {
    /// The words that are recognised as the first bytes of a connection. Apache's words for trace masks and digests are
    /// not included, so the server reads them as a frame length.
    package static let words: Set<String> = [
        "ruok", "srvr", "stat", "mntr", "conf", "cons", "envi", "isro", "wchs", "wchc", "wchp", "dump", "dirs", "crst",
        "srst",
    ]

    /// Executes a four-letter word and passes the reply to `send`. A word that needs disk I/O replies asynchronously,
    /// or not at all if the server stops first.
    static func answer(
        _ word: String, _ context: AdminContext, _ metrics: MetricsCollector, then send: @escaping (String) -> Void
    ) {
        guard context.configuration.words.contains(word) else {
            return send("\(word) is not executed because it is not in the whitelist.\n")
        }
        let finish = { send(text(of: word, context, metrics)) }
        if ["mntr", "conf", "dirs"].contains(word) { metrics.refresh(then: finish) } else { finish() }
    }

    private static func text(of word: String, _ context: AdminContext, _ metrics: MetricsCollector) -> String {
        // This is a computed variable, so that no view of the server's state is held while the statistics are reset.
        var server: ServerInspector { context.server }
        let (role, facts, disk) = (server.role, context.facts, metrics.disk.last ?? DiskUsage())
        if role == .none, !["ruok", "isro", "conf", "envi"].contains(word) {
            return "This ZooKeeper instance is not currently serving requests\n"
        }
        switch word {
        case "ruok": return "imok"
        case "isro": return role == .readOnly ? "ro" : role == .none ? "null" : "rw"
        case "srvr": return serverStatistics(server, facts, clients: nil)
        case "stat": return serverStatistics(server, facts, clients: server.connections())
        case "cons": return server.connections().map { fullLine($0) + "\n" }.joined() + "\n"
        case "crst":
            context.host.resetConnectionStatistics()
            return "Connection stats reset.\n"
        case "srst":
            context.host.resetServerStatistics()
            return "Server stats reset.\n"
        case "conf": return configuration(facts, disk)
        case "envi":
            return "Environment:\n" + AdminFacts.environment().map { "\($0.key)=\($0.value)\n" }.joined()
        case "dirs": return "datadir_size: \(disk.data.bytes)\nlogdir_size: \(disk.log.bytes)\n"
        case "wchs":
            let summary = server.watches.summary
            return "\(summary.watchers) connections watching \(summary.paths) paths\nTotal watches:\(summary.watches)\n"
        case "wchc": return watchesByConnection(server)
        case "wchp": return watchesByPath(server)
        case "dump": return dump(server, facts)
        case "mntr": return metrics.all().wordText
        default: return ""
        }
    }

    /// Returns the reply to `stat`, or to `srvr` if `clients` is `nil`.
    private static func serverStatistics(
        _ server: ServerInspector, _ facts: AdminFacts, clients: [ConnectionReport]?
    ) -> String {
        var text = "Zookeeper version: \(ServerVersion.text)\n"
        if server.role == .readOnly { text += "READ-ONLY mode; serving only read-only clients\n" }
        if let clients {
            text += "Clients:\n" + clients.map { briefLine($0) + "\n" }.joined() + "\n"
        }
        let latency = server.statistics.latency
        text += "Latency min/avg/max: \(latency.minimum)/\(latency.average.json.text)/\(latency.maximum)\n"
        text += "Received: \(server.statistics.received)\n"
        text += "Sent: \(server.statistics.sent)\n"
        text += "Connections: \(server.statistics.connections)\n"
        text += "Outstanding: \(server.load.outstanding)\n"
        text += "Zxid: \(server.tree.lastProcessed)\n"
        text += "Mode: \(server.mode.description)\n"
        text += "Node count: \(server.reportedNodeCount)\n"
        if server.role == .leader, let sizes = facts.ensemble?.proposalSizes {
            text += "Proposal sizes last/min/max: \(sizes.last)/\(sizes.minimum)/\(sizes.maximum)\n"
        }
        if clients == nil, let admin = AdminEndpoint(facts.configuration.http) { text += "Admin port: \(admin.text)\n" }
        if clients == nil, let history = server.history { text += "History: \(history)\n" }
        return text
    }

    // MARK: Connections

    /// Formats a connection's address, I/O interest flags and counters: `
    /// /127.0.0.1:5000[1](queued=0,recved=3,sent=3)`.
    private static func briefLine(_ report: ConnectionReport) -> String { " /\(report.peer)" + counters(report) + ")" }

    private static func counters(_ report: ConnectionReport) -> String {
        "[\(String(report.interest, radix: 16))](queued=\(report.outstanding),"
            + "recved=\(report.statistics.received),sent=\(report.statistics.sent)"
    }

    private static func fullLine(_ report: ConnectionReport) -> String {
        guard let session = report.session else { return briefLine(report) }
        let statistics = report.statistics
        var line = " /\(report.peer)" + counters(report)
        line += ",sid=\(session),lop=\(statistics.lastOperation),est=\(report.established.milliseconds)"
        line += ",to=\(report.sessionTimeoutMilliseconds)"
        if statistics.lastXid >= 0 { line += ",lcxid=0x\(String(statistics.lastXid, radix: 16))" }
        line += ",lzxid=\(statistics.lastZxid),lresp=\(statistics.lastResponse.milliseconds)"
        line += ",llat=\(statistics.lastLatencyMilliseconds),minlat=\(statistics.latency.minimum)"
        line += ",avglat=\(Int64(statistics.latency.average)),maxlat=\(statistics.latency.maximum))"
        return line
    }

    // MARK: Configuration and watches

    static func configuration(_ facts: AdminFacts, _ disk: DiskUsage) -> String {
        let configuration = facts.configuration
        let timeouts = configuration.sessionTimeoutMilliseconds
        let lines: [(String, String)] = [
            ("clientPort", "\(configuration.port ?? -1)"), ("secureClientPort", "\(configuration.securePort ?? -1)"),
            ("dataDir", configuration.snapshotFolder), ("dataDirSize", "\(disk.data.bytes)"),
            ("dataLogDir", configuration.logFolder), ("dataLogSize", "\(disk.log.bytes)"),
            ("tickTime", "\(configuration.tickTimeMilliseconds)"),
            ("maxClientCnxns", "\(configuration.maximumConnectionsPerAddress)"),
            ("minSessionTimeout", "\(timeouts.lowerBound)"), ("maxSessionTimeout", "\(timeouts.upperBound)"),
            ("clientPortListenBacklog", "\(configuration.listenBacklog ?? -1)"),
            ("serverId", "\(facts.ensemble?.myID.rawValue ?? 0)"),
        ]
        return lines.map { "\($0)=\($1)\n" }.joined() + (facts.ensemble.map { ensemble($0) } ?? "")
    }

    /// Returns the ensemble settings that end the reply to `conf`.
    private static func ensemble(_ report: ReplicaReport) -> String {
        let address = report.configuration.member(report.myID)?.addresses.first
        return """
            initLimit=\(report.options.initLimit)
            syncLimit=\(report.options.syncLimit)
            electionAlg=3
            electionPort=\(address?.electionPort ?? -1)
            quorumPort=\(address?.quorumPort ?? -1)
            peerType=\(report.role == .observer ? 1 : 0)
            membership:\u{20}
            \(report.configuration.text)
            """
    }

    private static func watchesByConnection(_ server: ServerInspector) -> String {
        let sessions = server.sessionsOfWatchers()
        var text = ""
        for (watcher, paths) in server.watches.pathsByWatcher {
            if let session = sessions[watcher] { text += list("\(session)", paths) }
        }
        return text + "\n"
    }

    private static func watchesByPath(_ server: ServerInspector) -> String {
        let sessions = server.sessionsOfWatchers()
        return server.watches.watchersByPath.map { list("\($0.path)", $0.watchers.compactMap { sessions[$0] }) }
            .joined() + "\n"
    }

    private static func list(_ title: String, _ entries: [some Any]) -> String {
        title + "\n" + entries.map { "\t\($0)\n" }.joined()
    }

    // MARK: Sessions

    /// Formats the sessions for `dump`. Only the leader knows when global sessions expire, so followers and observers
    /// list their timeouts instead. Each server knows when its own local sessions expire.
    private static func sessions(_ server: ServerInspector, _ facts: AdminFacts) -> String {
        let expiries = server.expiries()
        let local = expiries.local.map { sets("Local Session Sets", $0, facts) } ?? ""
        switch server.role {
        case .follower, .observer, .readOnly:
            let sessions = server.tree.sessions.sorted { $0.key < $1.key }
            return local + "Global Sessions(\(sessions.count)):\n"
                + sessions.map { "\($0.key)\t\($0.value)ms\n" }.joined()
        case .standalone, .leader, .none:
            return local + sets(expiries.local != nil ? "Global Session Sets" : "Session Sets", expiries.global, facts)
        }
    }

    private static func sets(
        _ title: String, _ buckets: ServerInspector.Expiries, _ facts: AdminFacts
    ) -> String {
        let count = buckets.reduce(0) { $0 + $1.sessions.count }
        var text = "\(title) (\(buckets.count))/(\(count)):\n"
        for bucket in buckets {
            let date = facts.date(of: bucket.deadline)
            text += "\(bucket.sessions.count) expire at \(date):\n"
            text += bucket.sessions.map { "\t\($0)\n" }.joined()
        }
        return text
    }

    private static func dump(_ server: ServerInspector, _ facts: AdminFacts) -> String {
        var text = "SessionTracker dump:\n" + sessions(server, facts)
        let tree = server.tree
        let owners = tree.sessionsWithEphemerals.filter { tree.sessions[$0] != nil }
        text += "ephemeral nodes dump:\nSessions with Ephemerals (\(owners.count)):\n"
        for session in owners { text += list("\(session):", tree.ephemerals(of: session)) }
        return text + connectionsDump(server, facts)
    }

    /// Formats the connections, grouped by the time at which they will be closed if they stay idle. In this server,
    /// that is when their session expires.
    private static func connectionsDump(_ server: ServerInspector, _ facts: AdminFacts) -> String {
        let (reports, expiries) = (server.connections(), server.expiries())
        let deadlines = Dictionary(
            (expiries.global + (expiries.local ?? [])).flatMap { bucket in
                bucket.sessions.map { ($0, bucket.deadline) }
            },
            uniquingKeysWith: { first, _ in first })
        let fallback = facts.now.advanced(byMilliseconds: server.options.sessionlessTimeoutMilliseconds)
        let sets = Dictionary(grouping: reports) { report in
            report.session.flatMap { deadlines[$0] } ?? fallback
        }
        var text = "Connections dump:\nConnections Sets (\(sets.count))/(\(reports.count)):\n"
        for (deadline, members) in sets.sorted(by: { $0.key < $1.key }) {
            let date = facts.date(of: deadline)
            text += "\(members.count) expire at \(date):\n"
            for member in members.sorted(by: { $0.id < $1.id }) {
                text += "\tip: /\(member.peer) sessionId: \(member.session ?? .none)\n"
            }
        }
        return text
    }
}
