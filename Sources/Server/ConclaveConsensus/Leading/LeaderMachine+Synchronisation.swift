import ConclaveCore
import ConclaveWire

/// Bringing learners up to date, each by its ``LearnerStream``, until a quorum is: QuorumProtocol.md, sections 7.2 to 7.4.
extension LeaderMachine {
    /// Chooses how, and begins.
    mutating func synchronise(_ slot: Int, now: Instant) {
        let last = learners[slot].lastZxid
        let plan = SyncPlan(learner: last, lastProcessed: tracker.lastCommitted, log: history, options: options)
        if learners[slot].isObserver, let limit = learners.exceededSyncLimit(plan, options) {
            return drop(slot, .tooManySyncs(limit))
        }
        learners[slot].enter(.synchronising, now: now)
        if let voter = voter(slot) {
            // It may cut off again what it acknowledged over an earlier connection.
            tracker.forget { $0 == voter }
            if learners.doubtOtherLinks(of: slot, through: tracker.lastProposed) { confirm(now: now) }
        }
        learners[slot].stream.begin(plan, after: last, source(for: slot, now: now), into: &actions)
    }

    /// Everything that was sent on a connection has left this server: there is room for more of what the learner missed.
    ///
    /// Needed after at least ``EnsembleOptions/learnerBurstBytes`` were sent at one time; more often does no harm.
    package mutating func drained(_ link: LinkID, now: Instant) {
        guard let slot = slot(of: link) else { return }
        if !learners[slot].stream.isOpen,
            learners[slot].stream.drained(source(for: slot, mayOpen: false, now: now), into: &actions)
        {
            noticeProgress(slot)
        }
        sweep()
    }

    /// A part of the logs was read, see ``LeaderAction/needHistory(_:after:through:isFirst:)``.
    ///
    /// - Parameter proposals: at least two, or all there are; `nil` if they are not to be had.
    package mutating func historyRead(_ link: LinkID, proposals: [Proposal]?, now: Instant) {
        guard let slot = slot(of: link) else { return }
        let source = source(for: slot, now: now)
        if learners[slot].stream.historyRead(proposals, source, into: &actions) { noticeProgress(slot) }
        sweep()
    }

    /// A snapshot that contains exactly everything up to a transaction is at hand: the machine announces it, the caller
    /// streams it, calls ``drained(_:now:)`` now and then, and ``snapshotSent(_:now:)`` at the end.
    package mutating func snapshotReady(_ link: LinkID, zxid: Zxid, now: Instant) {
        guard let slot = slot(of: link) else { return }
        learners[slot].stream.snapshotReady(at: zxid, source(for: slot, now: now), into: &actions)
        sweep()
    }

    /// The whole snapshot was given to the connection, its signature included.
    package mutating func snapshotSent(_ link: LinkID, now: Instant) {
        guard let slot = slot(of: link) else { return }
        learners[slot].stream.snapshotSent(source(for: slot, now: now), into: &actions)
        sweep()
    }

    /// - Parameter mayOpen: whether DIFF, TRUNC or SNAP may be sent. Their offer costs the decoding of a transaction.
    private func source(for slot: Int, mayOpen: Bool = true, now: Instant) -> LearnerStream.Source {
        let learner = learners[slot]
        // What a learner is told here it brings into force, so a change that is not committed must not be in it, except for
        // one that comes into force together with this leader.
        let told = phase < .leading ? pending?.configuration ?? quorum.configuration : quorum.configuration
        // Those that do not know epochs do not know configurations either.
        let text = learner.knowsEpochs ? Array(told.text.utf8) : nil
        return LearnerStream.Source(
            history: history, lastCommitted: tracker.lastCommitted,
            outstanding: learner.isObserver ? RingBuffer() : tracker.outstanding,
            newLeader: QuorumPacket(.newLeader, zxid: epochStart, data: text),
            offer: mayOpen && learner.knowsIDs
                ? naming?.offer(to: learner.lastZxid, history, start: own.lastZxid) : nil,
            deadline: now.advanced(byMilliseconds: options.initMilliseconds))
    }

    /// The leader does not give up as long as a voter gets on.
    private mutating func noticeProgress(_ slot: Int) {
        guard phase == .awaitingAcks, learners[slot].stage == .synchronising, voter(slot) != nil else { return }
        phaseDeadline = max(phaseDeadline, learners[slot].stream.deadline)
    }

    // MARK: Activation

    mutating func acknowledgeNewLeader(_ slot: Int, now: Instant) {
        guard learners[slot].stage == .synchronising, learners[slot].stream.newLeaderSent else { return }
        learners[slot].enter(.acknowledged, now: now)
        learners.closeEarlierLinks(of: slot, into: &actions)
        if let voter = voter(slot) { supporters.insert(voter) }
        if let voter = voter(slot), learners[slot].knowsIDs { countID(of: voter) }
        countAcknowledgement(slot)
        switch phase {
        case .awaitingAcks: considerActivation(now: now)
        case .leading, .retiring:
            welcome(slot, now: now)
            commitAcknowledged(now: now)
        default: break
        }
    }

    /// Begins to lead as soon as a quorum has this server's history.
    mutating func considerActivation(now: Instant) {
        guard phase == .awaitingAcks, hasSupport else { return }
        phase = .leading
        tracker.skip(to: epochStart)
        passes = 0
        updateLease()
        let leader = quorum.designatedLeader(among: Array(supporters)) { tracker.acknowledged(by: $0) ?? .zero }
        if leader == options.myID {
            adoptPending(leader: leader, now: now)
            actions.append(.activate(epoch: epoch))
        }
        for slot in learners.indices where learners[slot].stage == .acknowledged { welcome(slot, now: now) }
        guard leader != options.myID else {
            if learners.contains(where: { $0.held != nil }) { confirm(now: now) }
            return admitHeld(now: now)
        }
        // The learners bring the change into force too, and must hear of that before this server leaves its role.
        adoptPending(leader: leader, now: now)
    }

    /// Sends UPTODATE.
    private mutating func welcome(_ slot: Int, now: Instant) {
        learners[slot].enter(.serving, now: now)
        let claim = learners[slot].knowsIDs ? naming?.claim : nil
        learners[slot].stream.send(QuorumPacket(.upToDate, data: claim?.data).bytes, into: &actions)
        actions.append(.synchronised(learners[slot].link, learners[slot].serverID))
    }
}
