import ConclaveCore
import ConclaveWire

/// How votes are counted while this server is looking for a leader.
extension ElectionMachine {
    /// Takes a vote of a voter.
    mutating func count(_ notification: ElectionNotification, from server: ServerID, now: Instant) {
        joinEarlierRound(of: notification)
        guard case .looking(var looking) = phase else { return }
        // Who looks again leads or follows no longer, also if it votes for nobody.
        if notification.state == .looking, looking.settled[server] != nil {
            looking.settled[server] = nil
            if looking.ballots[server]?.state != .looking { looking.ballots[server] = nil }
            phase = .looking(looking)
        }
        // Of a server without a vote nobody wants to know, and the answers would go round in circles.
        if notification.state == .looking, notification.round < round, configuration.isVoter(options.myID) {
            send(looking.proposal, round: round, state: .looking, to: server)
        }
        // One that stands aside has not counted what was sent before it was looking either.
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

    /// Nobody takes a round from a vote for nobody. So a server that has withdrawn goes back to that of the others.
    private mutating func joinEarlierRound(of notification: ElectionNotification) {
        guard hasWithdrawn, case .looking(var looking) = phase, looking.proposal == .none,
            notification.state == .looking,
            notification.round < round, notification.leader != options.myID, isVoter(notification.leader)
        else { return }
        round = notification.round
        looking.ballots.removeAll()
        phase = .looking(looking)
    }

    /// A voter that is looking proposes somebody.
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
        if looking.ballots[server] != ballot { askSoon(&looking, now: now) }
        looking.ballots[server] = ballot
        phase = .looking(looking)
        if isNewRound || isBetter {
            broadcast()
        } else if !looking.told.contains(server) {
            // What was sent before the other one was looking, it did not count.
            looking.told.append(server)
            phase = .looking(looking)
            send(looking.proposal, round: round, state: .looking, to: server)
        }
        considerEnd(now: now)
    }

    /// A voter that is settled says whom it follows, or that it leads.
    private mutating func countSettled(_ ballot: Ballot, from server: ServerID, now: Instant) {
        guard case .looking(var looking) = phase else { return }
        if ballot.round == round { looking.ballots[server] = ballot }
        if looking.settled[server] != ballot { askSoon(&looking, now: now) }
        looking.settled[server] = ballot
        phase = .looking(looking)
        let ballots = looking.ballots
        let settled = looking.settled
        if ballot.round == round, isQuorum({ ballots[$0]?.agreesInRound(with: ballot) == true }),
            leads(ballot, in: ballots), !hasForgotten, hearsay.allows(ballot.vote)
        {
            return decide(ballot.vote, round: round, now: now)
        }
        // One that votes with borrowed files must not complete the quorum of a leader that lacks what it has heard of.
        guard !hearsay.isStrict || hearsay.allows(ballot.vote) else { return }
        if isQuorum({ settled[$0]?.agreesSettled(with: ballot) == true }), leads(ballot, in: settled),
            mayFollow(ballot.vote.leader, now: now)
        {
            decide(ballot.vote, round: ballot.round, now: now)
        }
    }

    /// A leader that only needs this server to have a quorum, if nobody else has found one until now.
    ///
    /// It was elected in a round that this server has left, for want of a connection. It would wait for this server, and
    /// this server for others, until `initLimit` has passed. Not for one that this server is ahead of: it would be sent
    /// away. A server that reaches no quorum cannot hear of the leader's other followers, and takes its word for them.
    func leaderInNeed(_ looking: Looking) -> Ballot? {
        guard configuration.isVoter(options.myID), looking.finalAt == nil, !hasForgotten else { return nil }
        let settled = looking.settled
        var best: Ballot?
        for server in voters {
            guard let ballot = settled[server], ballot.state == .leading, ballot.vote.leader == server,
                !isKnownUnreachable(server), hearsay.allows(ballot.vote),
                (looking.own.peerEpoch, looking.own.zxid) <= (ballot.vote.peerEpoch, ballot.vote.zxid),
                !reachesQuorum || isQuorum({ $0 == options.myID || settled[$0]?.agreesSettled(with: ballot) == true })
            else { continue }
            if best.map({ ballot.vote.beats($0.vote, in: configuration) }) ?? true { best = ballot }
        }
        return best
    }

    /// Whether the leader that a ballot names says so itself; this server only if it is in the same round.
    private func leads(_ ballot: Ballot, in box: BallotBox) -> Bool {
        let leader = ballot.vote.leader
        return leader == options.myID ? ballot.round == round : box[leader]?.state == .leading
    }

    /// Ends the election when a quorum supports the proposal: at once if no better vote can come, else after a while.
    mutating func considerEnd(now: Instant) {
        // Whoever stands aside proposes nobody at first.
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
        if let end = patience(before: looking.proposal, now: now) {
            looking.finalAt = end
            phase = .looking(looking)
            hearsay.isAwaited = true
            return
        }
        if exchange(&hearsay.isAwaited, with: false) { looking.finalAt = nil }
        if agrees(looking.proposal.leader), voters.allSatisfy({ agrees($0) || isOutOfReach($0) }) {
            return decide(looking.proposal, round: round, now: now)
        }
        guard looking.finalAt == nil else { return }
        looking.finalAt = now.advanced(byMilliseconds: finalWait(since: looking.startedAt, now: now))
            // The better vote of a distant server may be on its way.
            .advanced(byMilliseconds: roundTripMilliseconds)
        phase = .looking(looking)
    }

    /// Whether a vote of this server cannot come, or would not matter.
    private func isOutOfReach(_ server: ServerID) -> Bool {
        isKnownUnreachable(server) || configuration.isVoter(server) && configuration.weight(of: server) == 0
    }

    /// How long a supported proposal waits: three times as long as the election took so far, within bounds.
    ///
    /// Where votes come quickly the missing ones are late for another reason than the network.
    private func finalWait(since start: Instant, now: Instant) -> Int64 {
        let most = options.finalizeWaitMilliseconds
        let least = min(Self.leastFinalWaitMilliseconds, most)
        let elapsed = max(0, now.milliseconds(since: start))
        // The voter that is missing may be the only one that knows of a history, or that a change is in force.
        return elapsed > most / 3 || memory != .whole || voters != configuration.voters ? most : max(least, elapsed * 3)
    }
}
