import ConclaveCore
import ConclaveSimulator

/// The state of an ensemble in the terms of the published model of ZAB, advanced by the steps of real servers.
///
/// A packet that arrives enables actions. Whatever a server sends, stores or delivers must be the effect of an enabled
/// action.
///
/// - Source: `Zab.tla` and `ZkV3_7_0.tla` in `zookeeper-specifications` of Apache ZooKeeper. The variables, actions and
///   invariants have the names that they have there. README.md in this folder lists the differences.
struct ZabModel: Hashable, Sendable {
    enum State: Hashable, Sendable { case offline, looking, following, leading }
    enum ZabState: Hashable, Sendable { case election, discovery, synchronization, broadcast }

    /// The variables that survive a crash.
    struct Persistent: Hashable, Sendable {
        var acceptedEpoch: Int64 = 0
        var currentEpoch: Int64 = 0
        var history = History()
    }

    struct Server: Hashable, Sendable {
        var state = State.offline
        var zabState = ZabState.election
        /// The persistent variables as the server has decided them.
        var memory = Persistent()
        /// The persistent variables as the disk has confirmed them.
        var disk = Persistent()
        /// The pending writes that lead from `disk` to `memory`, in order.
        var writes: ArraySlice<Write> = []
        /// The zxid by which the server knows the end of its history.
        var lastProcessed = Zxid.zero
        /// How many transactions it has delivered since its start.
        var lastCommitted = 0
        var leader = Leader()
        var follower = Follower()
    }

    /// The variables of one attempt to lead.
    struct Leader: Hashable, Sendable {
        /// The accepted epochs in FOLLOWERINFO, by sender. They may come before the server knows that it leads.
        var connecting: [Int: Set<Int64>] = [:]
        /// The servers that have promised this epoch for the first time, and have no newer history than the leader.
        var electing: Set<Int> = []
        /// The followers that have acknowledged NEWLEADER (`ackldRecv`), each with the number of transactions that it
        /// has acknowledged (`ackSid`).
        var acknowledged: [Int: Int] = [:]
    }

    /// The variables of one attempt to follow, which record what the leader has sent.
    struct Follower: Hashable, Sendable {
        var connectInfo: ServerStep.Connection?
        /// The epoch that LEADERINFO has offered.
        var epoch: Int64?
        /// Whether that epoch was higher than the accepted epoch.
        var isPromiseNew = false
        /// The zxid of TRUNC and the history of SNAP, each kept until the write to the disk is requested.
        var truncation: Zxid?
        var snapshot: History?
        /// Proposals that are not in the history yet.
        var packetsSync: ArraySlice<History.Entry> = []
        /// How many transactions the leader has declared committed.
        var committed = 0
        /// The leader's history, as far as it was sent before NEWLEADER.
        var newLeader: History.Mark?
        /// How many transactions the follower has acknowledged; `nil` before it has acknowledged NEWLEADER.
        var acknowledged: Int?
    }

    let quorums: Quorums
    var servers: [Server]
    var msgs: [ServerStep.Connection: Channel] = [:]
    var chronicle = GlobalHistory()

    init(servers: Int, quorums: Quorums) {
        self.servers = [Server](repeating: Server(), count: servers)
        self.quorums = quorums
    }

    mutating func take(_ step: ServerStep, of server: Int) throws(Rejection) {
        switch step {
        case .started(let accepted, let current, let last):
            try nodeStart(server, acceptedEpoch: accepted, currentEpoch: current, last: last)
        case .crashed: nodeCrash(server)
        case .leftRole: shutDown(server)
        case .ordered(let write): try order(write, at: server)
        case .stored(let receipt): try store(receipt, at: server)
        case .delivered(let zxid): try deliver(through: zxid, at: server)
        case .sent(let bytes, let connection, let dialled): try send(bytes, on: connection, from: server, to: dialled)
        case .streamed(let bytes, let connection): try stream(bytes, on: connection)
        case .received(let count, let connection): try receive(count, on: connection, at: server)
        case .closed(let connection): close(connection, at: server)
        case .asked, .answered, .leftModel: break
        }
    }

    /// LeaderShutdown and FollowerShutdown, which are always allowed.
    mutating func shutDown(_ server: Int) {
        (servers[server].state, servers[server].zabState) = (.looking, .election)
        (servers[server].leader, servers[server].follower) = (Leader(), Follower())
    }

    private mutating func deliver(through zxid: Zxid, at server: Int) throws(Rejection) {
        try require(servers[server].zabState == .broadcast, "StateConsistent", "serves outside of broadcast")
        guard let count = find(zxid, at: server)?.count else {
            throw Rejection("CommitConsistent", "delivers \(zxid), which is not in its history")
        }
        try commit(count, at: server)
    }

    /// Advances `lastCommitted`, after checking that the server is entitled to consider `count` transactions committed.
    mutating func commit(_ count: Int, at server: Int) throws(Rejection) {
        guard count > servers[server].lastCommitted else { return }
        let zxid = servers[server].memory.history.entries[count - 1].zxid
        if servers[server].state == .leading {
            let isAcknowledged = quorums.agree {
                ($0 == server ? servers[server].disk.history.count : servers[server].leader.acknowledged[$0] ?? 0)
                    >= count
            }
            try require(isAcknowledged, "LeaderProcessACK", "commits \(zxid), which no quorum has acknowledged")
        } else {
            try require(
                count <= servers[server].follower.committed, "FollowerProcessCOMMIT", "delivers \(zxid) without COMMIT")
        }
        let isNew = count > chronicle.delivered.count
        try chronicle.deliver(count, of: servers[server].memory.history)
        servers[server].lastCommitted = count
        if isNew { try checkDurability() }
    }

    /// Checks that everything that was ever delivered is on the disks of a quorum.
    func checkDurability() throws(Rejection) {
        let end = chronicle.delivered.end
        try require(
            quorums.agree { servers[$0].disk.history.begins(with: end) }, "CommittedLogDurability",
            "\(chronicle.delivered.last) is delivered, and not on the disks of a quorum")
    }

    func find(_ zxid: Zxid, at server: Int) -> History.Mark? {
        chronicle.find(zxid, in: servers[server].memory.history)
    }
}
