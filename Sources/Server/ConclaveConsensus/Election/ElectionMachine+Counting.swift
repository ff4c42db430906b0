import ConclaveCore
import ConclaveWire

/// How votes are counted while this server is looking for a leader.
extension ElectionMachine {
    /// Counts a vote that a voter has sent.
    mutating func count(_ notification: ElectionNotification, from server: ServerID, now: Instant) {
        joinEarlierRound(of: notification)
        guard case .looking(var looking) = phase else { return }
        // A server that is looking again no longer leads or follows, even if its vote names no candidate.
        if notification.state == .looking, looking.settled[server] != nil {
            looking.settled[server] = nil
            if looking.ballots[server]?.state != .looking { looking.ballots[server] = nil }
            phase = .looking(looking)
        }
        // Tell a sender in an older round about the current round. Non-voters stay silent, because their votes do not
        // count and the replies would loop.
        if notification.state == .looking, notification.round < round, configuration.isVoter(options.myID) {
            send(looking.proposal, round: round, state: .looking, to: server)
        }
        // A sender that is not a candidate also ignored the votes that arrived before it began looking, so resend this
        // server's vote once.
        if notification.state == .looking, notification.round == round, notification.leader == Vote.none.leader,
            configuration.isVoter(options.myID), !looking.told.contains(server)
        {
            looking.told.append(server)
            phase = .looking(looking)
            send(looking.proposal, round: round, state: .looking, to: server)
        }
        guard isVoter(notification.leader), !greetings.isOfAnotherHistory(notification.leader) else { return }
        let ballot = Ballot(notification)
        switch notification.state {
        case .looking: countLooking(ballot, from: server, now: now)
        case .following, .leading: countSettled(ballot, from: server, now: now)
        case .observing: break
        }
    }

    /// Returns to the other servers' earlier round if this server has withdrawn its candidacy. They would never advance
    /// to its round, because they ignore the round of a vote without a candidate.
    private mutating func joinEarlierRound(of notification: ElectionNotification) {
        guard hasWithdrawn, case .looking(var looking) = phase, looking.proposal == .none,
            notification.state == .looking,
            notification.round < round, notification.leader != options.myID, isVoter(notification.leader)
        else { return }
        round = notification.round
        looking.ballots.removeAll()
        phase = .looking(looking)
    }

    /// Counts the ballot of a voter that is still looking for a leader.
    private mutating func countLooking(_ ballot: Ballot, from server: ServerID, now: Instant) {
        guard case .looking(var looking) = phase, configuration.isVoter(options.myID) else { return }
        // A zxid of -1 says that there is no database.
        guard looking.own.zxid.rawValue != -1, ballot.vote.zxid.rawValue != -1, ballot.round >= round else { return }
        let isNewRound = ballot.round > round
        let rival = isNewRound ? looking.own : looking.proposal
        let isBetter = ballot.vote.beats(rival, in: configuration)
        if isNewRound {
            round = ballot.round
            looking.ballots.removeAll()
        }
        if isNewRound || isBetter {
            looking.proposal = isBetter ? ballot.vote : looking.own
            looking.finalAt = nil
        }
        if looking.ballots[server] != ballot { resetResendBackoff(&looking, now: now) }
        looking.ballots[server] = ballot
        phase = .looking(looking)
        if isNewRound || isBetter {
            broadcast()
        } else if !looking.told.contains(server) {
            // Resend this server's vote, because the sender ignored votes that arrived before it began looking.
            looking.told.append(server)
            phase = .looking(looking)
            send(looking.proposal, round: round, state: .looking, to: server)
        }
        considerEnd(now: now)
    }

    /// Counts the ballot of a voter that already follows or leads.
    private mutating func countSettled(_ ballot: Ballot, from server: ServerID, now: Instant) {
        guard case .looking(var looking) = phase else { return }
        if ballot.round == round { looking.ballots[server] = ballot }
        if looking.settled[server] != ballot { resetResendBackoff(&looking, now: now) }
        looking.settled[server] = ballot
        phase = .looking(looking)
        guard ballot.state == .leading || !awaitsOtherCopy else { return }
        let ballots = looking.ballots
        let settled = looking.settled
        // An empty candidate could only reject a server with data, and would count as a voter from then on.
        let isFutile = ballot.vote.end <= .empty && looking.own.end > .empty && looking.own.peerEpoch > 0
        if ballot.round == round, !isFutile, isQuorum({ ballots[$0]?.agreesInRound(with: ballot) == true }),
            leads(ballot, in: ballots), !hasForgotten, peerHistories.allows(ballot.vote),
            !awaitsAllVoters(before: ballot.vote)
        {
            return decide(ballot.vote, round: round, now: now)
        }
        // A server that votes with copied files must not complete the quorum of a leader that is behind the newest
        // known history.
        guard !peerHistories.isStrict || peerHistories.allows(ballot.vote) else { return }
        if isQuorum({ settled[$0]?.agreesSettled(with: ballot) == true }), leads(ballot, in: settled),
            mayFollow(ballot.vote.leader, now: now)
        {
            decide(ballot.vote, round: ballot.round, now: now)
        }
    }

    /// Returns the ballot of an elected leader that lacks only this server for a quorum, if no other candidate has a
    /// quorum.
    ///
    /// Such a leader was elected in a round that this server left because a connection was missing. Without this rule
    /// both would wait until `initLimit` expires. A leader whose log is behind this server's is skipped, because it
    /// would reject this server. A server that cannot reach a quorum cannot hear the leader's other followers, so it
    /// trusts the leader's claim.
    func leaderLackingQuorum(_ looking: Looking) -> Ballot? {
        guard configuration.isVoter(options.myID), looking.finalAt == nil, !hasForgotten else { return nil }
        let settled = looking.settled
        var best: Ballot?
        for server in voters {
            guard let ballot = settled[server], ballot.state == .leading, ballot.vote.leader == server,
                !isKnownUnreachable(server), peerHistories.allows(ballot.vote), !awaitsAllVoters(before: ballot.vote),
                (looking.own.peerEpoch, looking.own.zxid) <= (ballot.vote.peerEpoch, ballot.vote.zxid),
                !reachesQuorum || isQuorum({ $0 == options.myID || settled[$0]?.agreesSettled(with: ballot) == true })
            else { continue }
            if best.map({ ballot.vote.beats($0.vote, in: configuration) }) ?? true { best = ballot }
        }
        return best
    }

    /// Whether the ballot's leader itself confirms that it leads. If the ballot names this server, it must be from the
    /// current round.
    private func leads(_ ballot: Ballot, in box: BallotBox) -> Bool {
        let leader = ballot.vote.leader
        return leader == options.myID ? ballot.round == round : box[leader]?.state == .leading
    }

    /// Ends the election when a quorum supports the proposal: at once if no better vote can arrive, otherwise after a
    /// short wait.
    mutating func considerEnd(now: Instant) {
        // A server that is not a candidate starts with the empty proposal, which cannot win.
        guard case .looking(var looking) = phase, configuration.isVoter(options.myID), looking.proposal != .none,
            !hasForgotten
        else {
            return
        }
        let mine = Ballot(
            vote: looking.proposal, round: round, state: .looking, version: ElectionNotification.currentVersion)
        let ballots = looking.ballots
        let agrees = { (server: ServerID) in ballots[server]?.agreesInRound(with: mine) == true }
        guard isQuorum(agrees), mayElect(looking.proposal) else {
            looking.finalAt = nil
            phase = .looking(looking)
            return
        }
        if let end = bootstrapDeadline(before: looking.proposal, now: now) {
            looking.finalAt = end
            phase = .looking(looking)
            peerHistories.isAwaited = true
            return
        }
        if exchange(&peerHistories.isAwaited, with: false) { looking.finalAt = nil }
        if agrees(looking.proposal.leader), voters.allSatisfy({ agrees($0) || isOutOfReach($0) }) {
            return decide(looking.proposal, round: round, now: now)
        }
        guard looking.finalAt == nil else { return }
        looking.finalAt = now.advanced(byMilliseconds: finalWait(since: looking.startedAt, now: now))
            // The better vote of a distant server may be on its way.
            .advanced(byMilliseconds: roundTripMilliseconds)
        phase = .looking(looking)
    }

    /// Whether `server` is unreachable or has weight 0, so that its vote is not worth waiting for.
    private func isOutOfReach(_ server: ServerID) -> Bool {
        isKnownUnreachable(server) || configuration.isVoter(server) && configuration.weight(of: server) == 0
    }

    /// How long a proposal with a quorum waits for better votes: three times the duration of the election so far,
    /// within bounds.
    ///
    /// If votes arrive quickly, the network is not what delays the missing ones, so a long wait would not help.
    private func finalWait(since start: Instant, now: Instant) -> Int64 {
        let most = options.finalizeWaitMilliseconds
        let least = min(Self.leastFinalWaitMilliseconds, most)
        let elapsed = max(0, now.milliseconds(since: start))
        // Wait the full time if this server lacks data or a reconfiguration is pending. The missing voter may be the
        // only one that has data, or that knows that the reconfiguration was committed.
        return elapsed > most / 3 || memory != .whole || voters != configuration.voters ? most : max(least, elapsed * 3)
    }
}
