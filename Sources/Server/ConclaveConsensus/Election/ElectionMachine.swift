import ConclaveCore
import ConclaveStorage

/// Finds out who leads: fast leader election as one server of the ensemble sees it.
///
/// ```
///             start                 quorum for one candidate, or a leader that is followed already
///   idle ───────────────▶ looking ─────────────────────────────────────────────────────────▶ settled
///                            ▲                              start                              │
///                            └─────────────────────────────────────────────────────────────────┘
/// ```
///
/// Any outcome is safe, because a leader serves only after a quorum that is not ahead of it has promised it a new
/// epoch. The election affects only how soon that happens, so it may decide sooner than Apache ZooKeeper's. The
/// module's README lists the differences.
package struct ElectionMachine: Sendable {
    /// The state of an election in progress.
    private struct Looking: Equatable, Sendable {
        /// This server's vote for itself.
        var own: Vote
        var proposal: Vote
        /// The voters' ballots in the current round.
        var ballots = BallotBox()
        /// The ballots of servers that already follow or lead, from any round.
        var settled = BallotBox()
        /// The voters that were sent the current proposal after they were seen looking in this round.
        var told: [ServerID] = []
        var startedAt: Instant
        var resendAt: Instant
        var resendMilliseconds: Int64
        /// When the proposal, which a quorum supports, becomes final unless a better vote arrives.
        var finalAt: Instant?
    }

    private enum Phase: Equatable, Sendable {
        case idle
        case looking(Looking)
        /// The election is over. The ballot holds the winning vote, this server's role and the deciding round.
        case settled(Ballot)
    }

    /// What is known of the connection to another voter.
    private struct Peer: Equatable, Sendable {
        let id: ServerID
        /// Whether the voter is reachable; `nil` until a dial has succeeded or failed.
        var isReachable: Bool?
        /// Whether the voter has revealed, since this server started, whether it has data.
        var hasSpoken = false
        /// Whether the latest dial to the voter failed.
        var isAbsent = false
    }

    /// The limit on entries in `askers`.
    private static let maximumAskers = 256
    /// The minimum interval between replies to a non-voter. Two servers that each consider the other a non-voter could
    /// otherwise answer each other forever (ZOOKEEPER-1807).
    private static let answerGapMilliseconds: Int64 = 100
    /// The minimum time for which a proposal with a quorum waits for better votes, while other voters may still send
    /// one.
    private static let leastFinalWaitMilliseconds: Int64 = 20
    /// How long a candidate that cannot reach a quorum waits for more connections before it withdraws.
    private static let withdrawalMilliseconds: Int64 = 1_000
    /// How long an empty server waits for the other voters before it says so.
    private static let quietStartMilliseconds: Int64 = 2_000

    private let options: EnsembleOptions
    package private(set) var role: EnsembleMember.Role
    package private(set) var configuration: EnsembleConfiguration
    /// A proposed configuration that is not known to be committed. Its voters get votes too, because they may know that
    /// it was committed.
    package private(set) var pending: EnsembleConfiguration?
    /// The encoded configuration that is attached to every vote.
    private var configurationText: [UInt8]
    /// The voters of the current and the pending configuration, sorted.
    private var voters: [ServerID]
    /// The voters other than this server, sorted by id.
    private var peers: [Peer]
    /// The previous leader, which fell silent. The election does not wait for its vote unless it sends a message.
    private var silent: ServerID?
    /// The number of the election, the logical clock.
    package private(set) var round: Int64 = 0
    private var phase = Phase.idle
    /// The epoch in the vote that won the last election, or `nil` if that vote had a quorum without this server.
    package private(set) var epochOfSupportedLeader: Int64?
    /// When the last election ended.
    private var settledAt = Instant.start
    /// The servers to notify when the vote changes: non-voters that asked during the election, and servers that were
    /// answered before the new epoch was known. The list is sorted by id.
    private var askers: [(server: ServerID, answeredAt: Instant)] = []
    private var actions: [ElectionAction] = []
    /// Whether this server's data are intact. A change affects its vote from the next election on.
    package var memory = Memory.whole
    /// The epoch of the data with which this embedded server has started, if it has only assumed its list.
    private var epochOfAssumedList: Int64?
    private var peerHistories = PeerHistories()
    private(set) var greetings = Greetings()
    private var firstStart: Instant?
    /// The round-trip time to the farthest voter; 0 if it is unknown.
    private(set) var roundTripMilliseconds: Int64 = 0
    /// Whether this server has withdrawn its candidacy until it can reach a quorum again.
    private var hasWithdrawn = false

    /// - Parameter role: this server's role if the configuration does not list it.
    package init(
        options: EnsembleOptions, configuration: EnsembleConfiguration, pending: EnsembleConfiguration? = nil,
        role: EnsembleMember.Role = .participant
    ) {
        self.options = options
        self.role = configuration.member(options.myID)?.role ?? role
        self.configuration = configuration
        self.pending = pending
        configurationText = Array(configuration.text.utf8)
        voters = []
        peers = []
        listVoters()
    }

    /// Returns and clears the pending actions, which the caller must perform in order.
    package mutating func takeActions() -> [ElectionAction] { exchange(&actions, with: []) }

    /// What this server is doing; `nil` before the first ``start(zxid:currentEpoch:lostLeader:standsAside:now:)``.
    package var state: PeerState? {
        switch phase {
        case .idle: nil
        case .looking: .looking
        case .settled(let ballot): ballot.state
        }
    }

    /// The leader this server settled on.
    package var leader: ServerID? {
        if case .settled(let ballot) = phase { ballot.vote.leader } else { nil }
    }

    /// Whether the election has ended, or another voter takes part in it. If not, this server may just be cut off.
    package var isAnswered: Bool {
        guard case .looking(let looking) = phase else { return phase != .idle }
        return peers.contains { looking.ballots[$0.id] != nil }
    }

    /// The voters whose latest dial failed and that have not connected since.
    package var absentVoters: [ServerID] { peers.filter { $0.isAbsent && $0.isReachable != true }.map(\.id) }

    /// When ``tick(now:)`` is due next.
    package var nextDeadline: Instant {
        guard case .looking(let looking) = phase else { return .distantFuture }
        return min(looking.resendAt, looking.finalAt ?? .distantFuture)
    }

    // MARK: What the elector knows

    mutating func assumeList(in epoch: Int64) { epochOfAssumedList = epoch }
    mutating func awaitHistory() { peerHistories.needsHistory = true }
    mutating func permitFirstStart() { peerHistories.isFounder = true }
    mutating func forgetPeerHistories() { peerHistories = PeerHistories() }
    mutating func updateGreetings(_ change: (inout Greetings) -> Void) { change(&greetings) }
    mutating func measured(by monitor: PeerMonitor) {
        roundTripMilliseconds = monitor.roundTripMilliseconds(toFarthest: isVoter)
    }

    // MARK: Events

    mutating func stop() { phase = .idle }

    /// Starts an election, or restarts the one in progress.
    ///
    /// - Parameters:
    ///   - zxid: the last transaction in this server's log.
    ///   - currentEpoch: the epoch whose history that log holds.
    ///   - lostLeader: the previous leader. Its connections may look alive although it hangs, so the election does not
    ///     wait for its vote unless it sends a message.
    ///   - standsAside: whether this server only votes for others, because it could not begin to lead soon.
    package mutating func start(
        zxid: Zxid, currentEpoch: Int64, lostLeader: ServerID? = nil, standsAside: Bool = false, now: Instant
    ) {
        silent = lostLeader
        firstStart = firstStart ?? now
        let own = Vote(leader: options.myID, zxid: zxid, peerEpoch: currentEpoch)
        (peerHistories.ownVote, greetings.currentEpoch) = (own, currentEpoch)
        hasWithdrawn = false
        begin(standsAside ? Self.standingAside(own) : own, now: now)
        considerVoting(now: now)
    }

    /// Handles a vote. `server` is the id that the peer claimed for its connection.
    package mutating func received(_ notification: ElectionNotification, from server: ServerID, now: Instant) {
        guard phase != .idle, server != options.myID else { return }
        if server == silent { silent = nil }
        // A vote from between the sender's first election and its first epoch may be resent at any time, so it does not
        // reveal whether the sender has data now.
        let isForeign = hasOtherList(notification)
        let revealsHistory = !isForeign && (notification.state == .looking || notification.peerEpoch > 0)
        if revealsHistory, let index = peers.firstIndex(where: { $0.id == server }) { peers[index].hasSpoken = true }
        let wasOfAnother = greetings.isOfAnotherHistory(server)
        if isListed(server) { greetings.hear(notification, from: server) }
        if let greeting = notification.greeting, greeting.fork != nil, greeting.id != greetings.own?.id, isVoter(server)
        {
            actions.append(.recoveredHistory(of: server))
        }
        if greetings.excludes(server) || greetings.isRival(notification.greeting) {
            return ignoreOtherHistory(server, notification, isNews: isListed(server) && !wasOfAnother, now: now)
        }
        if isForeign { return answerOlderList(notification, from: server, now: now) }
        let isOutdated = learnsConfiguration(from: notification, sentBy: server, now: now)
        learnAboutHistory(notification, from: server, now: now)
        if isOutdated || refusesLoneLeader(notification, from: server) { return }
        guard configuration.isVoter(server) else { return receivedFromNonVoter(notification, server, now: now) }
        switch phase {
        case .idle: break
        case .looking:
            count(notification, from: server, now: now)
            if memory != .whole || peerHistories.isAwaited { considerEnd(now: now) }
        case .settled(let ballot):
            guard notification.state == .looking else { return }
            if ballot.state == .leading {
                actions.append(.lookingSeen(server))
            } else if server == ballot.vote.leader {
                let isLate = now.milliseconds(since: settledAt) >= lateMilliseconds
                if isLate || ballot.vote.leader != notification.leader || ballot.round != notification.round {
                    actions.append(.leaderLooking(isLate: isLate))
                }
            }
            answer(server, now: now)
        }
    }

    /// Records that another server has become reachable or unreachable.
    package mutating func peerReachable(_ server: ServerID, _ isReachable: Bool, now: Instant) {
        guard let index = peers.firstIndex(where: { $0.id == server }) else { return }
        let isNews = peers[index].isReachable != isReachable
        peers[index].isReachable = isReachable
        guard case .looking(var looking) = phase else { return }
        if hasWithdrawn, reachesQuorum {
            hasWithdrawn = false
            return begin(peerHistories.ownVote, now: now)
        }
        if isNews, isReachable {
            resetResendBackoff(&looking, now: now)
            phase = .looking(looking)
        }
        if isReachable { considerEnd(now: now) } else { discardBallots(server, now: now) }
    }

    /// Records whether a dial to `server` succeeded.
    package mutating func dialled(_ server: ServerID, isThere: Bool, now: Instant) {
        guard let index = peers.firstIndex(where: { $0.id == server }) else { return }
        peers[index].isAbsent = !isThere
        if peerHistories.isAwaited { considerEnd(now: now) }
    }

    package mutating func tick(now: Instant) {
        guard case .looking(var looking) = phase else { return }
        if let finalAt = looking.finalAt, finalAt <= now {
            return decide(looking.proposal, round: round, now: now)
        }
        guard looking.resendAt <= now else { return }
        logAwaitedVoters(before: looking.proposal, now: now)
        if let ballot = leaderLackingQuorum(looking) { return decide(ballot.vote, round: ballot.round, now: now) }
        if shouldWithdraw(from: looking, now: now) {
            hasWithdrawn = true
            return begin(Self.standingAside(looking.own), now: now)
        }
        let polls = hasForgotten || greetings.awaitedFork != nil
        let limit = polls ? Self.recoveryResendMilliseconds : options.electionMaximumMilliseconds
        let wait = looking.resendMilliseconds
        looking.resendMilliseconds = wait > limit / 2 ? limit : wait * 2
        looking.resendAt = now.advanced(byMilliseconds: looking.resendMilliseconds)
        phase = .looking(looking)
        broadcast()
        if peers.contains(where: { $0.isReachable != true }) { actions.append(.connectAll) }
    }

    /// Puts the leader's new epoch into this server's vote once it serves, so that servers that join at different times
    /// receive the same vote.
    package mutating func updateVote(peerEpoch: Int64, now: Instant) {
        guard case .settled(var ballot) = phase else { return }
        (ballot.vote.peerEpoch, greetings.currentEpoch) = (peerEpoch, peerEpoch)
        phase = .settled(ballot)
        peerHistories = PeerHistories()
        tellAskers(now: now)
        askers.removeAll()
    }

    /// Accepts the leader that a reconfiguration designates, without an election.
    package mutating func designate(leader: ServerID, zxid: Zxid, peerEpoch: Int64, now: Instant) {
        decide(Vote(leader: leader, zxid: zxid, peerEpoch: peerEpoch), round: round, now: now)
    }

    /// Switches to another configuration. An election in progress restarts if the members changed.
    package mutating func reconfigured(
        _ configuration: EnsembleConfiguration, pending: EnsembleConfiguration?, now: Instant
    ) {
        let before = self.configuration
        let hadPending = self.pending
        self.configuration = configuration
        self.pending = pending
        configurationText = Array(configuration.text.utf8)
        // A removed server continues as a follower, so that a later reconfiguration can make it a voter again. The role
        // `.participant` only makes it follow rather than observe. It has no vote, because the configuration omits it.
        role = configuration.member(options.myID)?.role ?? (before.member(options.myID) == nil ? role : .participant)
        listVoters()
        greetings.forget { configuration.member($0) != nil || pending?.member($0) != nil }
        let isSame = before.hasSameServers(as: configuration) && hadPending == pending
        if !isSame, case .looking(let looking) = phase { begin(looking.own, now: now) }
    }

    // MARK: Shared helpers

    /// Returns the vote of a server that does not want to be elected.
    ///
    /// Empty servers treat ``Vote/none`` as proof that the ensemble has data, so a server without data instead casts a
    /// vote that loses to all others. A server with data from running standalone must remain a candidate, because no
    /// other server has those data.
    private static func standingAside(_ own: Vote) -> Vote {
        if own.peerEpoch > 0 { return .none }
        return own.zxid == .zero ? Vote(leader: own.leader, zxid: .zero, peerEpoch: -1) : own
    }

    /// Whether to give up the candidacy. A candidate that cannot reach a quorum may still be elected through a server
    /// that relays its vote, but it could never lead.
    private func shouldWithdraw(from looking: Looking, now: Instant) -> Bool {
        guard !reachesQuorum, memory == .whole || looking.own.end == .empty, looking.own == peerHistories.ownVote,
            Self.standingAside(looking.own) != looking.own, configuration.isVoter(options.myID)
        else { return false }
        return peers.contains { $0.isReachable == true }
            && now.milliseconds(since: looking.startedAt) >= Self.withdrawalMilliseconds
    }

    /// Whether this server and the voters that are not known to be unreachable form a quorum.
    private var reachesQuorum: Bool {
        isQuorum { server in !peers.contains { $0.id == server && $0.isReachable == false } }
    }

    /// Whether the other voters that are connected, and meet a condition, form a quorum without this server.
    package func othersFormQuorum(where isSuitable: (ServerID) -> Bool = { _ in true }) -> Bool {
        isQuorum { server in peers.contains { $0.id == server && $0.isReachable == true } && isSuitable(server) }
    }

    /// Discards the ballots of a server that is unreachable or has a different history.
    private mutating func discardBallots(_ server: ServerID, now: Instant) {
        guard case .looking(var looking) = phase else { return }
        let isGone = looking.ballots[server] != nil || greetings.isOfAnotherHistory(server)
        looking.ballots[server] = nil
        looking.settled[server] = nil
        looking.told.removeAll { $0 == server }
        phase = .looking(looking)
        // If that server is the proposed leader, start a new round, so that votes in transit cannot elect it.
        if isGone, looking.proposal.leader == server { begin(looking.own, now: now) } else { considerEnd(now: now) }
    }

    /// Ignores the vote of a server with a different history, and replies so that it learns this server's id. While
    /// this server is looking it replies only once, so that the two do not answer each other forever.
    private mutating func ignoreOtherHistory(
        _ server: ServerID, _ notification: ElectionNotification, isNews: Bool, now: Instant
    ) {
        actions.append(.otherHistory(notification.greeting?.id, of: server))
        if isListed(server) { peerHistories.noteNotLeading(server) }
        if isNews, greetings.excludes(server) {
            // The last vote is sent again on every new connection, so it must be replaced even if no answer is due.
            sendState(to: server)
        } else if isNews || state != .looking {
            receivedFromNonVoter(notification, server, now: now)
        }
        discardBallots(server, now: now)
    }

    /// Begins a new round with this server as its own candidate.
    private mutating func begin(_ own: Vote, now: Instant) {
        let own = permittedVote(own)
        // Saturate instead of trapping on overflow, because the round may have come from another server.
        round = round == .max ? .max : round + 1
        let looking = Looking(
            own: own, proposal: ownProposal(own), startedAt: now,
            resendAt: now.advanced(byMilliseconds: options.electionMinimumMilliseconds),
            resendMilliseconds: options.electionMinimumMilliseconds)
        phase = .looking(looking)
        broadcast()
        considerEnd(now: now)
    }

    /// Returns this server's initial proposal, which is empty for a non-voter.
    private func ownProposal(_ own: Vote) -> Vote { configuration.isVoter(options.myID) ? own : .none }

    /// Sends the proposal to every other voter, and records this server's own ballot.
    private mutating func broadcast() {
        guard case .looking(var looking) = phase else { return }
        if configuration.isVoter(options.myID) {
            looking.ballots[options.myID] = Ballot(
                vote: looking.proposal, round: round, state: .looking, version: ElectionNotification.currentVersion)
        }
        looking.told = voters.filter { looking.ballots[$0]?.state == .looking }
        phase = .looking(looking)
        for peer in peers { send(looking.proposal, round: round, state: .looking, to: peer.id) }
    }

    /// Ends the election and takes a role.
    private mutating func decide(_ vote: Vote, round: Int64, now: Instant) {
        let state: PeerState =
            vote.leader == options.myID ? .leading : role == .observer ? .observing : .following
        var voted: [ServerID] = []
        if case .looking(let looking) = phase {
            voted = voters.filter { $0 != options.myID && looking.ballots[$0]?.state == .looking }
            let isEstablished = isQuorum { looking.settled[$0]?.vote.leader == vote.leader }
            epochOfSupportedLeader = isEstablished && state != .leading ? nil : vote.peerEpoch
            let duration = now.milliseconds(since: looking.startedAt)
            actions.append(
                .log(
                    ServerEvent(
                        .info, "server \(vote.leader) was elected leader in round \(round) after \(duration) ms")))
        }
        self.round = round
        settledAt = now
        if vote.leader != options.myID { greetings.own?.meet(vote.leader) }
        phase = .settled(
            Ballot(vote: vote, round: round, state: state, version: ElectionNotification.currentVersion))
        actions.append(.decided(leader: vote.leader, state: state))
        // The voters may still be waiting for better votes. The leader's announcement ends that wait.
        if state == .leading { for voter in voted { sendState(to: voter) } }
        tellAskers(now: now)
    }

    /// Resets the resend backoff after a change, because the peers may now answer differently.
    ///
    /// Otherwise a server that has waited for long could take up to a minute to notice that the others have a leader.
    private func resetResendBackoff(_ looking: inout Looking, now: Instant) {
        looking.resendMilliseconds = options.electionMinimumMilliseconds
        looking.resendAt = min(looking.resendAt, now.advanced(byMilliseconds: options.electionMinimumMilliseconds))
    }

    /// How long an elected server may still be looking without being faulty. This covers an Apache server's wait for
    /// better votes, the same time again for its message, and one round trip.
    private var lateMilliseconds: Int64 {
        2 * max(0, min(options.finalizeWaitMilliseconds, .max / 4)) + roundTripMilliseconds
    }

    private func isVoter(_ server: ServerID) -> Bool {
        configuration.isVoter(server) || pending?.isVoter(server) == true
    }

    private func isListed(_ server: ServerID) -> Bool { isVoter(server) || configuration.member(server) != nil }

    /// Only the committed configuration elects, because joining servers may not know that they are voters. They follow
    /// the leader that the others elect, which needs quorums of both configurations before it serves.
    private func isQuorum(_ has: (ServerID) -> Bool) -> Bool { configuration.isQuorum(has) }

    /// Whether a voter is disconnected, is the silent previous leader, or has a different history.
    private func isKnownUnreachable(_ server: ServerID) -> Bool {
        server == silent || peers.contains { $0.id == server && $0.isReachable == false }
            || greetings.isOfAnotherHistory(server)
    }

    private mutating func listVoters() {
        var all = configuration.voters
        for voter in pending?.voters ?? [] where !configuration.isVoter(voter) { all.append(voter) }
        voters = all.sorted()
        let known = peers
        peers = voters.filter { $0 != options.myID }
            .map { id in known.first { $0.id == id } ?? Peer(id: id) }
    }

    // MARK: Counting ballots

    // How votes are counted while this server is looking for a leader.

    /// Counts a vote that a voter has sent.
    private mutating func count(_ notification: ElectionNotification, from server: ServerID, now: Instant) {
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
    private func leaderLackingQuorum(_ looking: Looking) -> Ballot? {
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
    private mutating func considerEnd(now: Instant) {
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

    // MARK: Answering other servers

    // Answers servers that ask who leads, and adopts newer configurations from their votes.

    private mutating func send(_ vote: Vote, round: Int64, state: PeerState, to server: ServerID) {
        // A server without a cluster id would support any candidate with a higher epoch, so it is told of none.
        let vote = greetings.excludes(server) || yieldsToOlderData ? .none : vote
        var notification = ElectionNotification(
            state: state, leader: vote.leader, zxid: vote.zxid, round: round, peerEpoch: vote.peerEpoch,
            configuration: configurationText)
        notification.greeting = greeting
        actions.append(.send(notification, to: server))
    }

    /// Answers a non-voter. Observers send votes only to find out who leads.
    private mutating func receivedFromNonVoter(_ notification: ElectionNotification, _ server: ServerID, now: Instant) {
        // Only a voter answers, because two non-voters have nothing to tell each other.
        guard notification.state == .looking, isVoter(options.myID) else { return }
        if let asker = askers.first(where: { $0.server == server }),
            now.milliseconds(since: asker.answeredAt) < Self.answerGapMilliseconds
        {
            return
        }
        answer(server, now: now)
    }

    /// Sends this server's current vote to `server`, and remembers to notify that server when the vote changes.
    private mutating func answer(_ server: ServerID, now: Instant) {
        sendState(to: server)
        let index = askers.firstIndex { $0.server >= server } ?? askers.count
        if index < askers.count, askers[index].server == server {
            askers[index].answeredAt = now
        } else if askers.count < Self.maximumAskers {
            askers.insert((server, now), at: index)
        }
    }

    /// Sends the changed vote to all servers that asked earlier.
    private mutating func tellAskers(now: Instant) {
        for index in askers.indices {
            sendState(to: askers[index].server)
            askers[index].answeredAt = now
        }
    }

    private mutating func sendState(to server: ServerID) {
        switch phase {
        case .idle: break
        case .looking(let looking): send(looking.proposal, round: round, state: .looking, to: server)
        case .settled(let ballot): send(ballot.vote, round: ballot.round, state: ballot.state, to: server)
        }
    }

    /// Whether a vote in an embedded ensemble carries neither this server's list nor the one that it knows as proposed.
    /// The same id may then mean different replicas to the two servers.
    private func hasOtherList(_ notification: ElectionNotification) -> Bool {
        options.isEmbedded && notification.configuration != configurationText
            && pending?.text.utf8.elementsEqual(notification.configuration) != true
    }

    /// Answers a server that may only have missed the commit of this server's list, and then adopts it.
    private mutating func answerOlderList(_ notification: ElectionNotification, from server: ServerID, now: Instant) {
        // A list that cannot be read gets no answer.
        let list = try? EnsembleConfiguration(text: String(decoding: notification.configuration, as: UTF8.self))
        if let list, list.version < configuration.version { receivedFromNonVoter(notification, server, now: now) }
    }

    /// Adopts a newer configuration from a listed server's vote, if this server is looking and reconfiguration is
    /// enabled.
    ///
    /// - Returns: whether the election restarted, in which case the caller must ignore the vote.
    private mutating func learnsConfiguration(
        from notification: ElectionNotification, sentBy server: ServerID, now: Instant
    ) -> Bool {
        guard options.reconfigEnabled, case .looking = phase, notification.configuration != configurationText,
            !notification.configuration.isEmpty, isVoter(server) || configuration.member(server) != nil
        else { return false }
        guard let text = String(validating: notification.configuration, as: UTF8.self) else {
            actions.append(.log(ServerEvent(.warning, "server \(server) sent a configuration that is not valid text")))
            return false
        }
        do {
            let newer = try EnsembleConfiguration(text: text)
            guard newer.version > configuration.version, !newer.voters.isEmpty else { return false }
            let isSame = configuration.hasSameServers(as: newer)
            actions.append(.adopt(newer))
            reconfigured(newer, pending: pending.flatMap { $0.version > newer.version ? $0 : nil }, now: now)
            return !isSame
        } catch {
            actions.append(
                .log(ServerEvent(.warning, "server \(server) sent a configuration that cannot be read: \(error)")))
            return false
        }
    }

    // MARK: Lost data

    // Election rules for a server that may have lost its acknowledged transactions or promised epochs. Such a server
    // does not vote, and follows only a leader that has a quorum without it.
    //
    // - Source: Michael, Ports, Sharma, Szekeres: Recovering Shared Objects Without Stable Storage (DISC 2017), on
    //   promises that others still rely on after their sender has forgotten them.

    package enum Memory: Equatable, Sendable {
        case whole
        /// The server is empty, and votes only until it hears of a server with data. This is how an ensemble
        /// bootstraps.
        case empty
        /// The server is empty, and votes even if other servers have data.
        case new
        /// The server runs on files copied from another server. It votes once it knows every other voter's last zxid,
        /// and never for a candidate that is behind any of them.
        case borrowed
        /// The server has lost data.
        /// - Parameter hadHistory: whether its disk shows that it once had data. Empty servers that learn this do not
        ///   bootstrap a new ensemble.
        case lost(hadHistory: Bool)
        /// The operator has replaced the server's history with another. The server only exchanges greetings, which keep
        /// empty servers from beginning a history, but not from voting for its successor.
        case superseded
    }

    /// The longest resend interval of a server that has lost data or has been recovered. It must poll, because it is
    /// not notified when the others elect a leader or become ready to join it.
    private static let recoveryResendMilliseconds: Int64 = 500

    package var hasForgotten: Bool { memory != .whole && memory != .empty && memory != .new }

    /// Returns the vote that this server may cast for itself. After data loss the vote has zxid -1, which all servers
    /// ignore, including Apache's.
    private func permittedVote(_ own: Vote) -> Vote {
        guard hasForgotten else { return own }
        return Vote(
            leader: options.myID, zxid: QuorumPacket.noZxid,
            peerEpoch: memory == .lost(hadHistory: true) || memory == .borrowed ? 1 : 0)
    }

    /// The description of this server's history that is attached to each of its votes.
    private var greeting: HistorySummary? {
        var greeting = greetings.own
        greeting?.lastWrite = greetings.lastWrite
        // Pass on that a single voter wrote the history, because this server may relay the vote for that voter.
        if peerHistories.hadOneVoter { greeting?.hadOneVoter = true }
        if memory == .borrowed || memory == .whole || memory == .superseded {
            greeting?.end = peerHistories.ownVote.end
        }
        return greeting
    }

    /// Learns from a voter's message whether the ensemble has data. This matters only while this server's data are not
    /// known to be intact.
    private mutating func learnAboutHistory(_ notification: ElectionNotification, from server: ServerID, now: Instant) {
        guard memory != .whole, isVoter(server) else { return }
        if notification.state != .leading { peerHistories.noteNotLeading(server) }
        guard case .looking(let looking) = phase else { return }
        if case .lost = memory { return }
        guard memory != .superseded else { return }
        peerHistories.noteEnd(in: notification, from: server)
        considerVoting(now: now)
        guard memory != .borrowed, memory != .whole else { return }
        peerHistories.noteHistory(in: notification)
        if notification.greeting?.hadOneVoter == true { return peerHistories.hadOneVoter = true }
        // A vote without a candidate also proves that there are data, because only a server that has served sends one.
        let hasHistory = notification.peerEpoch > 0 || notification.leader == Vote.none.leader
        guard memory == .empty, hasHistory, !hasWitness else { return }
        (memory, peerHistories.hadOneVoter) = (.lost(hadHistory: false), false)
        actions.append(.foundHistory)
        begin(looking.own, now: now)
    }

    /// Whether a message comes from a server that continues alone, while this server's list lets the other voters
    /// decide without it. Following that leader would give both sides one history, which each could then continue by
    /// itself.
    private mutating func refusesLoneLeader(_ notification: ElectionNotification, from server: ServerID) -> Bool {
        guard case .looking = phase, notification.greeting?.ancestors.isEmpty == false,
            configuration.isVoter(options.myID), isQuorum({ $0 != server }),
            // A malformed server list is ignored here. The code that adopts configurations reports it.
            let list = try? EnsembleConfiguration(text: String(decoding: notification.configuration, as: UTF8.self)),
            list.voters == [server]
        else { return false }
        if !exchange(&peerHistories.hasLoggedListMismatch, with: true) {
            let text =
                "this server does not follow server \(server), which lists itself as the only voter, because the other voters in this "
                + "server's list could form a second ensemble. Give all servers the same list, and restart server \(server)"
            actions.append(.log(ServerEvent(.error, text, .cannotHeal)))
        }
        return true
    }

    /// Whether this server's history has been recovered although another voter has newer writes, or has had a leader
    /// since, on which holders may rely. The recovered history gets no leader until that voter has left the earlier
    /// one, even while the voter is stopped for the operator's decision. The same holds for ``yieldsToOlderData``.
    private var awaitsOtherCopy: Bool {
        if yieldsToOlderData { return true }
        guard let fork = greetings.awaitedFork else { return false }
        return peers.contains {
            greetings.last(of: $0.id)?.hasWrites(after: fork) == true || greetings.hasServed($0.id, in: fork.parent)
        }
    }

    /// Whether only this server has its history, while a voter without a cluster id has older data. This server is then
    /// no candidate, because an empty Apache member would follow it and later outvote that voter. A recovered server
    /// stays a candidate, or the empty members that have joined it would elect the stale voter instead.
    private var yieldsToOlderData: Bool {
        state == .looking && greetings.own?.hadOneVoter == true && greetings.awaitedFork == nil
            && configuration.voters.contains(where: greetings.excludes)
    }

    /// Whether another voter is part of every quorum, and so has everything that was acknowledged.
    private var hasWitness: Bool {
        guard isVoter(options.myID) else { return false }
        if voters.count == 2, !configuration.isHierarchical { return true }
        return voters == configuration.voters && peers.contains { peer in !isQuorum { $0 != peer.id } }
    }

    /// Lets a server with copied files vote once every other voter is looking and has reported its last zxid. No newer
    /// history than the newest reported one can then exist.
    private mutating func considerVoting(now: Instant) {
        guard memory == .borrowed, configuration.isVoter(options.myID),
            peers.allSatisfy({ peerHistories.hasShownEnd($0.id) })
        else { return }
        (memory, peerHistories.isStrict) = (.whole, true)
        actions.append(.heardAllVoters)
        begin(peerHistories.ownVote, now: now)
    }

    /// Whether the proposed candidate has the history that this server has heard of. If not, a warning may be logged
    /// once.
    private mutating func mayElect(_ proposal: Vote) -> Bool {
        guard !awaitsOtherCopy else { return false }
        if peerHistories.allows(proposal) { return true }
        let isComing = peers.allSatisfy { $0.isReachable == true }
        if !isComing, peerHistories.furthest != .empty, !exchange(&peerHistories.hasLoggedWait, with: true) {
            let text = "waiting for the server that has transactions up to \(peerHistories.furthest.zxid)"
            actions.append(.log(ServerEvent(.warning, text)))
        }
        return false
    }

    /// Whether this server must hear every voter before it completes the quorum of a candidate.
    ///
    /// An empty candidate needs that, because a majority that has lost its disks looks like a new ensemble, and the
    /// missing voter may have the data. It holds even if the candidate already leads, because it may have heard that
    /// voter before the voter had data. An assumed list demands it until the candidate has a later epoch, because
    /// restored copies may have assumed different lists whose majorities do not overlap.
    private func awaitsAllVoters(before candidate: Vote) -> Bool {
        guard memory != .new, peers.contains(where: { !$0.hasSpoken }) else { return false }
        if let epoch = epochOfAssumedList, candidate.peerEpoch <= epoch { return true }
        if memory == .empty, peerHistories.isFounder { return false }
        return memory != .whole && candidate.end <= .empty
    }

    /// Tells the operator for which voters an empty server waits, once that has lasted longer than an ordinary start.
    private mutating func logAwaitedVoters(before proposal: Vote, now: Instant) {
        guard memory == .empty, configuration.isVoter(options.myID), !peerHistories.needsHistory,
            awaitsAllVoters(before: proposal), now.milliseconds(since: firstStart ?? now) >= Self.quietStartMilliseconds
        else { return }
        let awaited = peers.filter { !$0.hasSpoken }.map(\.id)
        guard exchange(&peerHistories.loggedAwaited, with: awaited) != awaited else { return }
        let names = (awaited.count == 1 ? "server " : "servers ") + awaited.map { "\($0)" }.joined(separator: ", ")
        let text =
            "this server has no data, and waits for \(names), because a voter that it has not heard may have the "
            + "ensemble's data. Their logs say whether they refuse this server. Only if the ensemble is to begin empty, as at "
            + "its first start, the file 'initialize' permits it without \(names): "
            + "create that file in the dataLogDir (or else the dataDir) of each server that runs, and restart them"
        actions.append(.log(ServerEvent(.warning, text)))
    }

    /// Returns until when to delay a first election, because a voter that has not been heard yet may have data or
    /// another list; `nil` for no delay. A founder does not need all voters, and counts one that stays silent for the
    /// connect timeout as absent.
    private func bootstrapDeadline(before proposal: Vote, now: Instant) -> Instant? {
        if awaitsAllVoters(before: proposal) { return .distantFuture }
        guard memory != .whole, proposal.end <= .empty else { return nil }
        guard peers.contains(where: { !$0.hasSpoken && !$0.isAbsent }) else { return nil }
        let end = (firstStart ?? now).advanced(byMilliseconds: options.connectTimeoutMilliseconds)
        return now < end ? end : nil
    }

    /// Whether this server may follow `leader`, because no other candidate can still rely on a promise that this server
    /// has forgotten. A candidate is ruled out if it was heard not to lead, if no quorum can have elected it, or after
    /// `initLimit`, the longest time for which a candidate collects promises.
    private mutating func mayFollow(_ leader: ServerID, now: Instant) -> Bool {
        guard hasForgotten else { return true }
        guard leader != options.myID, memory != .superseded else { return false }
        // Wait a tenth longer, to allow for clock drift.
        let end = (firstStart ?? now).advanced(byMilliseconds: options.initMilliseconds)
            .advanced(byMilliseconds: options.initMilliseconds / 10)
        let unheard = peers.map(\.id).first { server in
            server != leader && !peerHistories.wasNotLeading(server) && isQuorum { !greetings.hasNeverMet($0, server) }
        }
        guard isVoter(options.myID), now < end, let unheard else { return true }
        if isKnownUnreachable(unheard), !exchange(&peerHistories.hasLoggedWait, with: true) {
            let text =
                "this server will follow server \(leader) when server \(unheard) is back, or in \(end.milliseconds(since: now)) ms"
            actions.append(.log(ServerEvent(.info, text)))
        }
        return false
    }
}

extension EnsembleConfiguration {
    /// Whether the two configurations are equal apart from their versions.
    package func hasSameServers(as other: EnsembleConfiguration) -> Bool { with(version: 0) == other.with(version: 0) }
}
