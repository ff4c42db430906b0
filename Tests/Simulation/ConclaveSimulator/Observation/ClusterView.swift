import ConclaveCore

/// The state of all servers, built from their observations. The invariants are checked against this view.
package struct ClusterView: Sendable {
    package struct ServerView: Sendable {
        /// The end of the server's history, including transactions that are not yet durable.
        package internal(set) var tip = HistoryTree.root
        package internal(set) var durable = HistoryTree.root
        /// The state that the server shows to clients, or `nil` while it does not serve.
        package internal(set) var applied: HistoryTree.Place?
        package internal(set) var acceptedEpoch: Int64 = 0
        package internal(set) var currentEpoch: Int64 = 0
        /// The epoch in which the server is the established leader of a quorum.
        package internal(set) var leads: Int64?
        package internal(set) var isUp = false
        /// Whether the server's disk was damaged on purpose. The server must then notice the damage or have lost
        /// nothing.
        package internal(set) var isDamaged = false
        /// What was durable on the server when it lost its data. Other servers may still rely on it, so it is kept here
        /// until the server has healed.
        package internal(set) var owed: HistoryTree.Place?
        /// The number of voters in the configuration that the server adopted last.
        var knownVoters = 0
    }

    package internal(set) var servers: [ServerView]
    /// Bit n is set if the acknowledgements of server n count. A quorum is a majority of these servers.
    package internal(set) var voters: UInt64
    package internal(set) var tree = HistoryTree()
    /// The committed history, in order: the place at n has depth n + 1.
    package private(set) var committed: [HistoryTree.Place] = []
    /// For each session, the client that believes it to be alive, and the true time at which that belief ends. The
    /// order of this dictionary is never used.
    package internal(set) var holds: [SessionID: (until: Int64, client: Int)] = [:]
    package private(set) var lastLeader: Int?
    package private(set) var elections = 0
    /// The version of ``voters``, and how often they have changed.
    package private(set) var version: Int64 = 0
    package private(set) var resizings = 0
    private(set) var healings = (byLeader: 0, byEntries: 0)

    /// The effect of one observation on the view, which the invariants check.
    struct Step {
        let observation: Observation
        let server: Int
        let time: Int64
        /// The view of the server before the observation.
        let before: ServerView
        /// The place of the observation's zxid, or `nil` if no server ever logged it.
        var place: HistoryTree.Place?
        /// The indices in the committed history of the transactions that this observation committed.
        var newlyCommitted = 0..<0
        /// The digest that another server reported at the same place, if it differs.
        var otherDigest: UInt64?
    }

    init(servers: Int, voters: UInt64) {
        self.servers = [ServerView](repeating: ServerView(), count: servers)
        self.voters = voters
    }

    package var committedTip: HistoryTree.Place { committed.last ?? HistoryTree.root }
    package var lastCommitted: Zxid { tree[committedTip].zxid }
    /// The committed transactions, in order.
    package var committedEntries: [LogEntry] { committed.map { tree[$0] } }

    /// The server that leads the newest epoch and is up.
    package var leader: Int? {
        // A standalone server is not elected.
        if servers.count == 1 { return servers[0].applied == nil ? nil : 0 }
        guard let lastLeader, servers[lastLeader].leads != nil else { return nil }
        return lastLeader
    }

    func isCommitted(_ place: HistoryTree.Place) -> Bool {
        let depth = Int(tree.depth(of: place))
        return depth == 0 || (depth <= committed.count && committed[depth - 1] == place)
    }

    /// Whether a quorum would still have everything up to `place` if all servers crashed now.
    func isDurableOnQuorum(_ place: HistoryTree.Place, without absent: Int? = nil) -> Bool {
        var holding = 0
        for server in servers.indices where voters & (1 << UInt64(server)) != 0 && server != absent {
            let isOwed = servers[server].owed.map { tree.contains(place, in: $0) } ?? false
            if isOwed || tree.contains(place, in: servers[server].durable) { holding += 1 }
        }
        return holding * 2 > voters.nonzeroBitCount
    }

    // MARK: Changes

    mutating func record(_ observation: Observation, by server: Int, at time: Int64) -> Step {
        var step = Step(
            observation: observation, server: server, time: time,
            before: server < servers.count ? servers[server] : ServerView())
        switch observation {
        case .recovered(let zxid):
            step.place = tree.place(of: zxid)
            let place = step.place ?? HistoryTree.root
            servers[server].tip = place
            servers[server].durable = place
            servers[server].isUp = true
            // A standalone server has no peers and no epochs, so the zxids that it lost in a crash may be used again.
            if servers.count == 1 { tree.forget(after: zxid) }
        case .logged(let entry):
            let place = tree.add(entry, behind: servers[server].tip)
            step.place = place
            servers[server].tip = place
        case .durable(let zxid):
            servers[server].durable = tree.place(of: zxid, below: servers[server].tip)
            step.place = servers[server].durable
        case .truncated(let zxid):
            let place = tree.place(of: zxid, below: servers[server].tip)
            step.place = place
            servers[server].tip = place
            servers[server].durable = tree.place(of: zxid, below: servers[server].durable)
        case .installed(let zxid):
            step.place = tree.place(of: zxid)
            servers[server].tip = step.place ?? HistoryTree.root
            // Until the snapshot is durable, the disk holds the old history. Only the prefix that both share counts as
            // durable.
            while !tree.contains(servers[server].durable, in: servers[server].tip) {
                servers[server].durable = tree.parent(of: servers[server].durable)
            }
        case .forgot:
            servers[server].owed = step.before.owed ?? step.before.durable
            (servers[server].tip, servers[server].durable) = (HistoryTree.root, HistoryTree.root)
            (servers[server].acceptedEpoch, servers[server].currentEpoch) = (0, 0)
        case .healed(let byLeader):
            (servers[server].owed, servers[server].isDamaged) = (nil, false)
            if byLeader { healings.byLeader += 1 } else { healings.byEntries += 1 }
        case .adopted(let version, let voters):
            servers[server].knownVoters = voters.nonzeroBitCount
            guard version > self.version else { break }
            if voters != self.voters { resizings += 1 }
            (self.version, self.voters) = (version, voters)
        case .acceptedEpoch(let epoch): servers[server].acceptedEpoch = epoch
        case .currentEpoch(let epoch): servers[server].currentEpoch = epoch
        case .acknowledged(let zxid): step.place = tree.place(of: zxid)
        case .activated(let epoch):
            let place = servers[server].tip
            step.place = place
            tree.begin(epoch: epoch, at: place)
            servers[server].leads = epoch
            // A leader that was paused may become active after its successor has.
            if servers.allSatisfy({ $0.leads ?? 0 <= epoch }) { lastLeader = server }
            elections += 1
            commit(through: place, &step)
        case .serving(let zxid, let digest):
            let place = tree.place(of: zxid, below: servers[server].tip)
            step.place = place
            servers[server].applied = place
            // A leader may have committed this state without any other server having reported it yet.
            if tree.contains(committedTip, in: place), isDurableOnQuorum(place) { commit(through: place, &step) }
            if let digest { step.otherDigest = tree.compare(digest, at: place) }
        case .applied(let zxid, let digest):
            step.place = tree.place(of: zxid)
            guard let place = step.place else { break }
            servers[server].applied = place
            if tree.parent(of: place) == committedTip { commit(through: place, &step) }
            if let digest { step.otherDigest = tree.compare(digest, at: place) }
        case .stoppedServing:
            servers[server].applied = nil
            servers[server].leads = nil
        case .answered(_, _, let zxid): step.place = tree.place(of: zxid)
        case .released(let session): holds[session] = nil
        case .held: break
        }
        return step
    }

    /// Forgets the sessions that a killed client believed to be alive.
    mutating func recordEnd(client: Int) { holds = holds.filter { $0.value.client != client } }

    mutating func crashed(_ server: Int) {
        servers[server].applied = nil
        servers[server].leads = nil
        servers[server].isUp = false
    }

    /// Marks everything up to `place` as committed, unless that conflicts with the committed history.
    private mutating func commit(through place: HistoryTree.Place, _ step: inout Step) {
        guard tree.contains(committedTip, in: place) else { return }
        let first = committed.count
        let last = Int(tree.depth(of: place))
        guard last > first else { return }
        committed.append(contentsOf: repeatElement(place, count: last - first))
        var at = tree.parent(of: place)
        var index = last - 2
        while index >= first {
            committed[index] = at
            at = tree.parent(of: at)
            index -= 1
        }
        step.newlyCommitted = first..<last
    }
}
