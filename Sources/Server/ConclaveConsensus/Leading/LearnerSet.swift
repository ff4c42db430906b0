import ConclaveCore
import ConclaveStorage

/// A leader's connections to its learners. A packet for all learners is encoded only once.
///
/// A closed connection keeps its slot until ``removeClosed()``, so that indices stay valid during loops. Loops on the
/// write path use indices, because iterating over the learners would copy each one.
struct LearnerSet: Sendable {
    /// The approximate number of proposal bytes that are combined into one send action.
    private static let joinedBytes = 256 << 10

    private var learners: [ConnectedLearner] = []
    /// The last id given to a learner that sent none. These ids count downwards.
    private var anonymousSerial: Int64 = -1
    /// The connection that forwarded the latest client write.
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

    // MARK: Connecting and disconnecting

    mutating func accept(_ link: LinkID, _ options: EnsembleOptions, now: Instant, into actions: inout [LeaderAction]) {
        guard slot(of: link) == nil else { return }
        if learners.count >= options.learnerLinkLimit {
            let end = LinkCloseReason.tooManyLinks(options.learnerLinkLimit)
            // Real learners identify themselves at once, so evict the oldest connection that has not.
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

    /// Stops counting ACKs up to `zxid` on other connections with the same server id.
    ///
    /// Either the server has reconnected and those ACKs are stale, or an impostor uses its id. A server closes one
    /// connection before it opens another, so a ping reply on the old connection tells the two cases apart.
    ///
    /// - Returns: whether there are such connections.
    mutating func doubtOtherLinks(of slot: Int, through zxid: Zxid) -> Bool {
        let others = indices.filter { $0 != slot && learners[$0].serverID == learners[slot].serverID }
        for other in others { learners[other].doubt(through: zxid) }
        return !others.isEmpty
    }

    /// Closes a server's older connections once it has synchronised on this one. Closing them sooner would let any peer
    /// disconnect a follower with one packet that claims its id.
    mutating func closeEarlierLinks(of slot: Int, into actions: inout [LeaderAction]) {
        for other in indices where learners[other].link < learners[slot].link && learners[other].isKnown {
            guard learners[other].serverID == learners[slot].serverID else { continue }
            learners[other].stream.close(.replaced, into: &actions)
        }
    }

    /// Removes the closed connections, and returns whether there were any.
    mutating func removeClosed() -> Bool {
        guard contains(where: { $0.stream.isClosed }) else { return false }
        learners.removeAll { $0.stream.isClosed }
        return true
    }

    /// Returns the limit on concurrent observer snapshots or DIFFs, whichever `plan` needs, if that limit is reached.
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
        // The learner that replies to the client gets the commit last, so that the other servers already show the write
        // when the client has its reply.
        let answering = lastForwarder.flatMap { slot(of: $0) }
        for slot in indices where slot != answering { tell(slot) }
        if let answering { tell(answering) }
    }

    /// Announces a move. The learner on `owner` has the session now, and so is told only the count.
    mutating func announce(_ move: SessionMove, owner: LinkID?, into actions: inout [LeaderAction]) {
        for slot in indices where learners[slot].stage == .serving && learners[slot].moves != nil {
            let told = learners[slot].link == owner ? SessionMove(count: move.count) : move
            learners[slot].stream.send(QuorumPacket(.moved, data: told.data).bytes, into: &actions)
        }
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

    /// Sends the leader's commits to the observers of this follower.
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
