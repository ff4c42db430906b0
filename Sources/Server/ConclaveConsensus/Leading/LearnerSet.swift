import ConclaveCore
import ConclaveWire

/// A leader's connections, and the fan-out to them: a packet for all learners is encoded once.
///
/// A closed connection keeps its slot until ``removeClosed()``, so that loops go on undisturbed. Loops on the path of a write
/// go over slots, because a loop over learners copies each.
struct LearnerSet: Sendable {
    /// How many bytes of proposals are joined for one order to send, about.
    private static let joinedBytes = 256 << 10

    private var learners: [ConnectedLearner] = []
    /// Given to learners without a number, downwards.
    private var anonymousSerial: Int64 = -1
    /// Who has sent the latest write of a client.
    var lastForwarder: LinkID?
    private var proposalPackets = ByteWriter()
    private var commitPackets = ByteWriter()

    var indices: Range<Int> { learners.indices }

    subscript(slot: Int) -> ConnectedLearner {
        _read { yield learners[slot] }
        _modify { yield &learners[slot] }
    }

    func slot(of link: LinkID) -> Int? { indices.first { learners[$0].link == link } }

    func contains(where isMeant: (borrowing ConnectedLearner) -> Bool) -> Bool {
        indices.contains { isMeant(learners[$0]) }
    }

    func hasFollower(_ server: ServerID, where isMeant: (borrowing ConnectedLearner) -> Bool) -> Bool {
        contains { $0.serverID == server && !$0.isObserver && isMeant($0) }
    }

    // MARK: Coming and going

    mutating func accept(_ link: LinkID, _ options: EnsembleOptions, now: Instant, into actions: inout [LeaderAction]) {
        guard slot(of: link) == nil else { return }
        if learners.count >= options.learnerLinkLimit {
            let end = LinkEnd.tooManyLinks(options.learnerLinkLimit)
            // Whoever belongs here says so at once: the oldest one that is silent makes room.
            guard let silent = learners.firstIndex(where: { $0.stage == .connected }) else {
                return actions.append(.close(link, end))
            }
            learners[silent].stream.close(end, into: &actions)
        }
        learners.append(ConnectedLearner(link, options: options, now: now))
    }

    mutating func takeAnonymousID() -> ServerID {
        anonymousSerial -= 1
        return ServerID(rawValue: anonymousSerial)
    }

    /// A server has come back over this connection, and what it said over others may still be on its way. Or a stranger has come
    /// under its number. Servers leave a connection before they make another, so an answered ping tells the two apart.
    ///
    /// - Returns: whether there are other connections.
    mutating func doubtOtherLinks(of slot: Int, through zxid: Zxid) -> Bool {
        let others = indices.filter { $0 != slot && learners[$0].serverID == learners[slot].serverID }
        for other in others { learners[other].doubt(through: zxid) }
        return !others.isEmpty
    }

    /// The server uses this connection now. Not sooner: a first packet with its number can come from anybody, and must not
    /// part the leader from its follower.
    mutating func closeEarlierLinks(of slot: Int, into actions: inout [LeaderAction]) {
        for other in indices where learners[other].link < learners[slot].link && learners[other].isKnown {
            guard learners[other].serverID == learners[slot].serverID else { continue }
            learners[other].stream.close(.replaced, into: &actions)
        }
    }

    /// - Returns: whether there were any.
    mutating func removeClosed() -> Bool {
        guard contains(where: { $0.stream.isClosed }) else { return false }
        learners.removeAll { $0.stream.isClosed }
        return true
    }

    /// The limit on observers that catch up in the same way, if it is reached.
    func exceededSyncLimit(_ plan: SyncPlan, _ options: EnsembleOptions) -> Int? {
        let isSnapshot = plan == .snapshot
        let limit = isSnapshot ? options.concurrentSnapshotLimit : options.concurrentDifferenceLimit
        let count = learners.count {
            $0.isObserver && $0.stage == .synchronising && $0.stream.isTakingSnapshot == isSnapshot
        }
        return count >= limit ? limit : nil
    }

    // MARK: Fan-out

    mutating func propose(_ proposals: [Proposal], now: Instant, into actions: inout [LeaderAction]) {
        var start = 0
        while start < proposals.count {
            var (end, bytes) = (start, 0)
            while end < proposals.count, bytes < Self.joinedBytes {
                bytes += proposals[end].byteCount + QuorumPacket.minimumBytes
                end += 1
            }
            proposalPackets.reset(expecting: bytes)
            for proposal in proposals[start..<end] {
                proposal.encode(as: .proposal, into: &proposalPackets)
            }
            for slot in indices where learners[slot].takesTraffic && !learners[slot].isObserver {
                learners[slot].sentProposal(proposals[start].zxid, now: now)
                if end - start > 1 { learners[slot].sentProposal(proposals[end - 1].zxid, now: now) }
                learners[slot].stream.send(proposalPackets.bytes, into: &actions)
            }
            start = end
        }
    }

    mutating func commit(_ batch: CommitBatch, now: Instant, into actions: inout [LeaderAction]) {
        commitPackets.reset(expecting: batch.count * QuorumPacket.minimumBytes)
        for zxid in batch.last.rawValue - Int64(batch.count - 1)...batch.last.rawValue {
            QuorumPacket.encode(.commit, zxid: Zxid(rawValue: zxid), into: &commitPackets)
        }
        func tell(_ slot: Int) {
            guard learners[slot].takesTraffic else { return }
            if learners[slot].isObserver { return learners[slot].inform(batch.informs.bytes, now: now, into: &actions) }
            learners[slot].stream.send(commitPackets.bytes, into: &actions)
        }
        // Whoever answers a client hears of it last: when the client has its answer, the others show what it has written.
        let answering = lastForwarder.flatMap { slot(of: $0) }
        for slot in indices where slot != answering { tell(slot) }
        if let answering { tell(answering) }
    }

    /// Commits a change of the configuration, under which `leader` leads.
    mutating func activate(_ proposal: Proposal, leader: ServerID, into actions: inout [LeaderAction]) {
        let commit = QuorumPacket(
            .commitAndActivate, zxid: proposal.zxid, data: Activation(leader: leader, body: nil).data)
        let inform = QuorumPacket(
            .informAndActivate, zxid: proposal.zxid, data: Activation(leader: leader, body: proposal.body).data)
        for slot in indices where learners[slot].takesTraffic {
            learners[slot].stream.send(learners[slot].isObserver ? inform.bytes : commit.bytes, into: &actions)
        }
    }

    /// Tells observers of what another leader has committed.
    mutating func relay(
        _ proposals: [Proposal], activating leader: ServerID?, now: Instant, into actions: inout [LeaderAction]
    ) {
        guard contains(where: { $0.takesTraffic }) else { return }
        var informs = ByteWriter()
        for (index, proposal) in proposals.enumerated() {
            if let leader, index == proposals.count - 1 {
                let data = Activation(leader: leader, body: proposal.body).data
                QuorumPacket.encode(.informAndActivate, zxid: proposal.zxid, data: data, into: &informs)
            } else {
                proposal.encode(as: .inform, into: &informs)
            }
        }
        for slot in indices where learners[slot].takesTraffic {
            learners[slot].inform(informs.bytes, now: now, into: &actions)
        }
    }

    // MARK: Reports

    var syncedFollowers: [ServerID] { learners.filter { $0.stage == .serving && !$0.isObserver }.map(\.serverID) }

    func report(under configuration: EnsembleConfiguration, started: Instant) -> LeaderReport {
        var report = LeaderReport()
        report.started = started
        for learner in learners where learner.stage < .closed {
            report.learners += 1
            report.pendingSyncs += learner.syncCount
            guard learner.stage == .serving else { continue }
            if learner.isObserver {
                report.syncedObservers += 1
            } else if configuration.isVoter(learner.serverID) {
                report.syncedFollowers += 1
            } else {
                report.syncedNonVoters += 1
            }
        }
        return report
    }

    func reports(epochStart: Zxid) -> [LearnerReport] {
        learners.filter(\.isKnown).map {
            LearnerReport(
                id: $0.serverID, isObserver: $0.isObserver, isUpToDate: $0.stage == .serving,
                lastZxid: $0.stage == .serving
                    ? max($0.acknowledgedThrough, $0.stream.sentThrough, epochStart) : $0.lastZxid,
                queuedPackets: $0.stream.queuedPackets, queuedBytes: $0.stream.queuedBytes)
        }
    }
}

/// Consecutive commits that go out together.
struct CommitBatch {
    let hasObservers: Bool
    private(set) var informs = ByteWriter()
    private(set) var last = Zxid.zero
    private(set) var count = 0

    mutating func add(_ proposal: Proposal) {
        (last, count) = (proposal.zxid, count + 1)
        if hasObservers { proposal.encode(as: .inform, into: &informs) }
    }
}
