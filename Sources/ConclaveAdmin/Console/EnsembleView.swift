import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveTree

/// The console's first view. It tells no more than `srvr`, the metrics and `voting_view`, and so needs no identity.
final class EnsembleView {
    private static let changeLimit = 100

    private let context: AdminContext
    private let metrics: MetricsCollector
    private let peers: PeerWatch
    /// Of this server's role, the oldest first.
    private var changes = RingBuffer<(time: WallTime, event: ServerEvent)>()

    init(_ context: AdminContext, _ metrics: MetricsCollector) {
        self.context = context
        self.metrics = metrics
        peers = PeerWatch(loop: context.loop)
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
        return [
            "release": Release.version, "role": server.mode.description, "uptime": context.uptimeMilliseconds,
            "nodes": server.tree.nodeCount, "bytes": server.tree.approximateDataSize, "watches": server.watches.count,
            "sessions": server.tree.sessions.count + server.load.localSessions,
            "reads": now.reads.count, "transactions": now.applied, "latencies": latencies, "members": members(),
            "events": events, "history": context.server.history,
        ]
    }

    private func latency(_ name: String, _ now: Histogram, _ earlier: Histogram) -> JSONObject {
        ["name": name, "microseconds": [0.5, 0.99, 0.999].map { now.percentile($0, since: earlier) }]
    }

    private func members() -> [JSONObject] {
        let own = ServerStatus(context.server)
        guard let report = context.server.ensemble else { return [row(own, newest: nil).adding(["isThis": true])] }
        let asked = peers.statuses(of: report, own: own, clientPort: context.configuration.port)
        let newest = report.leader.flatMap { asked[$0]?.zxid }
        let learners = context.server.learners
        return report.configuration.members.map { member in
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
            return row(status, newest: newest).adding([
                "id": "\(member.id)", "host": member.addresses.first?.host, "isThis": member.id == report.myID,
            ])
        }
    }

    private func row(_ status: ServerStatus, newest: Zxid?) -> JSONObject {
        [
            "role": status.mode.description, "zxid": status.zxid?.description, "behind": status.lag(behind: newest),
            "connections": status.connections, "latency": status.averageMilliseconds, "outstanding": status.outstanding,
        ]
    }
}
