import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveTree

/// The console's overview of the ensemble. It discloses no more than `srvr`, the metrics and the member list in
/// `/zookeeper/config` do, so it needs no authentication.
final class EnsembleView {
    private static let changeLimit = 100
    /// The interval between load samples. `sampleLimit` samples cover five minutes.
    private static let sampleMilliseconds: Int64 = 2_000
    private static let sampleLimit = 151

    private let context: AdminContext
    private let metrics: MetricsCollector
    private let peers: PeerPoller
    /// The recent changes of this server's role, oldest first.
    private var changes = RingBuffer<(time: WallTime, event: ServerEvent)>()
    /// The load samples, oldest first. Each holds the uptime, the read count and the transaction count.
    private var samples = RingBuffer<[Int64]>()

    init(_ context: AdminContext, _ metrics: MetricsCollector) {
        self.context = context
        self.metrics = metrics
        peers = PeerPoller(loop: context.loop)
    }

    /// Begins to sample the load, so that the curves show what happened before the page was opened.
    func start() {
        guard context.configuration.http.console != .off else { return }
        context.repeating(everyMilliseconds: Self.sampleMilliseconds) { [weak self] in
            guard let self else { return true }
            let now = context.server.metrics
            if samples.count == Self.sampleLimit { _ = samples.popFirst() }
            samples.append([context.uptimeMilliseconds, Int64(now.reads.count), Int64(now.applied)])
            return false
        }
    }

    func heard(_ event: ServerEvent) {
        guard [.looking, .leading, .following, .roleLost].contains(event.kind) else { return }
        if changes.count == Self.changeLimit { _ = changes.popFirst() }
        changes.append((context.host.moment.wall, event))
    }

    func page() -> JSONObject {
        let server = context.server
        let (now, earlier) = (server.metrics, metrics.earlier)
        let events: [JSONObject] = changes.map {
            ["time": $0.time.milliseconds, "kind": $0.event.kind.rawValue, "text": $0.event.message]
        }
        let latencies = [
            latency("Reads", now.reads, earlier.reads), latency("Writes", now.updates, earlier.updates),
            latency("Quorum", now.quorums, earlier.quorums),
            latency("Disk sync, since the start", context.host.storageStatistics.syncs, Histogram()),
        ]
        return members().adding([
            "release": Release.version, "role": server.mode.description, "uptime": context.uptimeMilliseconds,
            "nodes": server.tree.nodeCount, "bytes": server.tree.approximateDataSize, "watches": server.watches.count,
            "sessions": server.tree.sessions.count + server.load.localSessions,
            "reads": now.reads.count, "transactions": now.applied, "latencies": latencies,
            "events": events, "history": context.server.history,
            "znodeCount": server.reportedNodeCount, "samples": Array(samples),
        ])
    }

    private func latency(_ name: String, _ now: Histogram, _ earlier: Histogram) -> JSONObject {
        ["name": name, "microseconds": [0.5, 0.99, 0.999].map { now.percentile($0, since: earlier) }]
    }

    private func members() -> JSONObject {
        let (own, ownPort) = (ServerStatus(context.server), context.configuration.port)
        let ownPorts: JSONObject = [
            "port": ownPort ?? context.configuration.securePort, "adminPort": context.configuration.http.opened.admin,
        ]
        guard let report = context.server.ensemble else {
            return ["members": [row(own, newest: nil).adding(["isThis": true]).adding(ownPorts)]]
        }
        let asked = peers.statuses(of: report, own: own, clientPort: ownPort)
        let newest = report.leader.flatMap { asked[$0]?.zxid }
        let learners = context.server.learners
        let configuration = report.configuration
        // If even the leader's client port is unreachable, the likely cause is the network path to the client ports. A
        // failed probe then does not show that a server is down.
        let isBlind = report.leader.flatMap { asked[$0]?.mode } == .unreachable
        var (serving, unknown) = (Set<ServerID>(), Set<ServerID>())
        let rows = configuration.members.map { member -> JSONObject in
            var (status, newest) = (asked[member.id] ?? ServerStatus(mode: .unknown), newest)
            if let learner = learners.last(where: { $0.id == member.id }) {
                status.mode = !learner.isUpToDate ? .catchingUp : learner.isObserver ? .observer : .follower
                if !learner.isObserver { (status.zxid, newest) = (learner.lastZxid, own.zxid) }
            } else if member.id == report.myID {
                status.mode = own.mode
                if report.leading != nil { (status, newest) = (own, own.zxid) }
            } else if member.id == report.leader {
                status.mode = .leader
            } else if report.leading != nil, member.role == .participant {
                status = ServerStatus(mode: .notConnected)
            }
            if status.mode.hasQuorum { serving.insert(member.id) }
            if status.mode == .unknown || status.mode == .unreachable && isBlind { unknown.insert(member.id) }
            let group = configuration.groups.first { $0.members.contains(member.id) }
            return row(status, newest: newest).adding([
                "id": "\(member.id)", "host": member.addresses.first?.host, "isThis": member.id == report.myID,
                "votes": member.role == .participant, "group": group?.id, "weight": configuration.weight(of: member.id),
            ]).adding(member.id == report.myID ? ownPorts : ports(of: member, among: configuration, asked[member.id]))
        }
        let margin = QuorumMargin(configuration, serving: serving, unknown: unknown)
        return ["members": rows, "critical": margin.critical.map { "\($0)" }, "survivesFailure": margin.isSafe]
    }

    private func ports(of member: EnsembleMember, among all: EnsembleConfiguration, _ status: ServerStatus?)
        -> JSONObject
    {
        guard let status, status.zxid != nil, let own = context.configuration.port,
            let (host, port) = PeerPoller.address(of: member, among: all.members, ownPort: own)
        else { return ["port": member.clientPort] }
        let console = status.admin.flatMap { admin -> String? in
            guard admin.servesConsole(at: host) else { return nil }
            return
                "\(admin.demandsTLS ? "https" : "http")://\(HostText.joined(host, Int(admin.port)))\(ConsolePage.path)"
        }
        return ["port": Int(port), "adminPort": status.admin.map { Int($0.port) }, "console": console]
    }

    private func row(_ status: ServerStatus, newest: Zxid?) -> JSONObject {
        [
            "role": status.mode.description, "zxid": status.zxid?.description, "behind": status.lag(behind: newest),
            "connections": status.connections, "latency": status.averageMilliseconds, "outstanding": status.outstanding,
        ]
    }
}
