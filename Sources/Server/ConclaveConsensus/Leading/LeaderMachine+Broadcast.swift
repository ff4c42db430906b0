import ConclaveCore
import ConclaveWire

/// Proposals and commits, of changes to the configuration too: QuorumProtocol.md, sections 7.4 and 11.
extension LeaderMachine {
    /// Sends proposals to all followers; the zxid of the first is ``nextZxid``. Only after
    /// ``LeaderAction/activate(epoch:)``.
    ///
    /// The caller logs them as well and reports that with ``synced(through:now:)``.
    package mutating func propose(_ proposals: [Proposal], now: Instant) {
        guard phase == .leading, !proposals.isEmpty else { return }
        for proposal in proposals { tracker.append(proposal) }
        learners.propose(proposals, now: now, into: &actions)
        sweep()
    }

    /// The own log is durable up to here: the own acknowledgement.
    package mutating func synced(through zxid: Zxid, now: Instant) {
        guard phase == .leading else { return }
        tracker.acknowledge(zxid, by: options.myID)
        commitAcknowledged(now: now)
        sweep()
    }

    /// - Returns: whether it acknowledges a proposal.
    mutating func acknowledge(_ zxid: Zxid, slot: Int, now: Instant) -> Bool {
        if zxid == epochStart { acknowledgeNewLeader(slot, now: now) }
        // Nobody can have logged what was not proposed.
        guard zxid.counter != 0, zxid <= tracker.lastProposed else { return false }
        learners[slot].acknowledged(zxid)
        return true
    }

    mutating func commitAfterAcknowledgements(of slot: Int, now: Instant) {
        // What was logged before the new epoch was adopted does not count yet: after a crash the learner would stand for its
        // old epoch, and lose against servers that never saw the proposal.
        guard learners[slot].stage == .acknowledged || learners[slot].stage == .serving else { return }
        countAcknowledgement(slot)
        // Every follower acknowledges; for most of them the quorum was there before.
        if learners[slot].acknowledgedThrough > tracker.lastCommitted { commitAcknowledged(now: now) }
    }

    mutating func countAcknowledgement(_ slot: Int) {
        guard let zxid = learners[slot].trustedAcknowledgement, let voter = voter(slot) else { return }
        tracker.acknowledge(zxid, by: voter)
    }

    // MARK: Commits

    /// Takes the next ``commitStep``.
    package mutating func commitMore(now: Instant) {
        guard hasMoreToCommit else { return }
        commitAcknowledged(now: now)
        sweep()
    }

    /// Commits what a quorum has, strictly in order.
    mutating func commitAcknowledged(now: Instant) {
        hasMoreToCommit = false
        guard phase == .leading, !isRelay else { return }
        var batch = CommitBatch(hasObservers: learners.contains { $0.isObserver && $0.takesTraffic })
        let hasSyncs = learners.contains { $0.awaitedBySync != nil }
        let change = quorum.pending?.zxid
        var (step, point) = (commitStep, tracker.commitPoint(under: quorum))
        while tracker.lastCommitted < point, !step.isUsedUp {
            // A quorum has acknowledged a proposal that was made after they came.
            if hasSyncs { answerSyncs(askedThrough: .distantFuture) }
            guard let first = tracker.commitFirst() else { break }
            step.count(bytes: first.byteCount)
            window.arrived(first.byteCount, now: now)
            history.append(first)
            if first.zxid == change {
                flush(&batch, now: now)
                activate(first, now: now)
                guard phase == .leading else { return }
                point = tracker.commitPoint(under: quorum)
            } else {
                batch.add(first)
                if hasSyncs, isSyncAwaited { flush(&batch, now: now) }
            }
        }
        hasMoreToCommit = tracker.lastCommitted < point
        flush(&batch, now: now)
        if tracker.lastCommitted.successor == nil { stepDown("zxid rollover: the zxids of epoch \(epoch) are used up") }
    }

    private mutating func flush(_ batch: inout CommitBatch, now: Instant) {
        guard batch.count > 0 else { return }
        learners.commit(batch, now: now, into: &actions)
        actions.append(.commit(through: batch.last))
        answerSyncs(askedThrough: leadsThrough)
        batch = CommitBatch(hasObservers: batch.hasObservers)
    }

    // MARK: Reconfiguration

    /// Announces that the next proposal changes the configuration. Until it is committed, it and everything behind it needs
    /// a quorum of both.
    ///
    /// The caller has checked the change, and that there is none under way.
    package mutating func reconfigure(to configuration: EnsembleConfiguration, at zxid: Zxid) {
        guard phase == .leading else { return }
        precondition(pending == nil && zxid == nextZxid, "a change at \(zxid) behind \(tracker.lastProposed)")
        quorum.propose(configuration, at: zxid)
        updateLease()
    }

    /// Nothing is proposed behind a change before that is in force: whoever has a later transaction knows that it is.
    package var takesProposals: Bool { phase == .leading && quorum.pending?.zxid == nil }

    /// The proposal of the pending configuration is committed.
    private mutating func activate(_ proposal: Proposal, now: Instant) {
        let servers = pending?.configuration.voters.filter { tracker.acknowledged(by: $0) ?? .zero >= proposal.zxid }
        let leader = quorum.designatedLeader(among: servers ?? []) { tracker.acknowledged(by: $0) ?? .zero }
        learners.activate(proposal, leader: leader, into: &actions)
        actions.append(.commit(through: proposal.zxid))
        answerSyncs(askedThrough: leadsThrough)
        adoptPending(leader: leader, now: now)
    }

    /// If another server leads from now on, this one commits nothing more, and waits until the learners have left.
    mutating func adoptPending(leader: ServerID, now: Instant) {
        guard let coming = pending?.configuration else { return }
        quorum.install(coming)
        tracker.forget { !coming.isVoter($0) }
        updateLease()
        actions.append(.adopt(coming, leader: leader))
        guard leader != options.myID else { return }
        (phase, phaseDeadline) = (.retiring, now.advanced(byMilliseconds: options.syncMilliseconds))
    }
}
