import ConclaveCore
import ConclaveWire

/// A follower that serves observers in its leader's place: QuorumProtocol.md, section 9.
///
/// It does for them what a leader does. But the epoch stands already, what is committed comes from the leader, and what observers
/// ask for goes there.
extension LeaderMachine {
    /// - Parameters:
    ///   - epoch: in which this server follows.
    ///   - confirmsSessions: whether the leader does, see ``LeaderInfo``.
    ///   - lastZxid: the newest transaction that this server has applied, or the begin of the epoch.
    package init(
        relayingIn epoch: Int64, confirmsSessions: Bool, options: EnsembleOptions,
        configuration: EnsembleConfiguration, lastZxid: Zxid, history: CommittedLog, now: Instant
    ) {
        self.init(
            options: options, configuration: configuration, acceptedEpoch: epoch - 1, currentEpoch: epoch,
            lastZxid: lastZxid, history: history, now: now)
        isRelay = true
        self.confirmsSessions = confirmsSessions
        self.epoch = epoch
        phase = .leading
        actions = []
    }

    /// Tells the observers of transactions that the leader has committed, in order.
    ///
    /// - Parameter leader: who leads under the configuration that the last of them brings into force; `nil` if it brings none.
    package mutating func relay(_ proposals: [Proposal], activating leader: ServerID?, now: Instant) {
        guard phase == .leading, let last = proposals.last else { return }
        for proposal in proposals { history.append(proposal) }
        tracker.skip(to: last.zxid)
        learners.relay(proposals, activating: leader, now: now, into: &actions)
        for slot in learners.indices where learners[slot].stage == .epochAcknowledged && !isAhead(slot) {
            synchronise(slot, now: now)
        }
        sweep()
    }

    /// Whether an observer has heard from another server of transactions that have not come here yet. What was logged in this epoch
    /// will be committed as long as it lasts: the observer waits, instead of losing it.
    func isAhead(_ slot: Int) -> Bool {
        isRelay && learners[slot].lastZxid > tracker.lastCommitted && learners[slot].lastZxid.epoch == epochStart.epoch
    }

    /// The leader's answer to a sync that an observer has sent: it has everything that was committed before.
    package mutating func answerSync(on link: LinkID) {
        guard let slot = learners.slot(of: link), learners[slot].stage == .serving else { return }
        learners[slot].stream.send(ConnectedLearner.syncAnswer, into: &actions)
        sweep()
    }

    /// Another configuration is in force.
    package mutating func adopted(_ next: EnsembleConfiguration) { quorum.install(next) }

    /// Whether a connection is one of this machine's.
    package func serves(_ link: LinkID) -> Bool { learners.slot(of: link) != nil }
}
