import ConclaveCore
import ConclaveWire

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
    struct Looking: Equatable, Sendable {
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

    enum Phase: Equatable, Sendable {
        case idle
        case looking(Looking)
        /// The election is over. The ballot holds the winning vote, this server's role and the deciding round.
        case settled(Ballot)
    }

    /// What is known of the connection to another voter.
    struct Peer: Equatable, Sendable {
        let id: ServerID
        /// Whether the voter is reachable; `nil` until a dial has succeeded or failed.
        var isReachable: Bool?
        /// Whether the voter has revealed, since this server started, whether it has data.
        var hasSpoken = false
        /// Whether the latest dial to the voter failed.
        var isAbsent = false
    }

    /// The limit on entries in `askers`.
    static let maximumAskers = 256
    /// The minimum interval between replies to a non-voter. Two servers that each consider the other a non-voter could
    /// otherwise answer each other forever (ZOOKEEPER-1807).
    static let answerGapMilliseconds: Int64 = 100
    /// The minimum time for which a proposal with a quorum waits for better votes, while other voters may still send
    /// one.
    static let leastFinalWaitMilliseconds: Int64 = 20
    /// How long a candidate that cannot reach a quorum waits for more connections before it withdraws.
    static let withdrawalMilliseconds: Int64 = 1_000

    let options: EnsembleOptions
    package private(set) var role: EnsembleMember.Role
    package private(set) var configuration: EnsembleConfiguration
    /// A proposed configuration that is not known to be committed. Its voters get votes too, because they may know that
    /// it was committed.
    package private(set) var pending: EnsembleConfiguration?
    /// The encoded configuration that is attached to every vote.
    var configurationText: [UInt8]
    /// The voters of the current and the pending configuration, sorted.
    private(set) var voters: [ServerID]
    /// The voters other than this server, sorted by id.
    private(set) var peers: [Peer]
    /// The previous leader, which fell silent. The election does not wait for its vote unless it sends a message.
    private var silent: ServerID?
    /// The number of the election, the logical clock.
    package internal(set) var round: Int64 = 0
    var phase = Phase.idle
    /// The epoch in the vote that won the last election, or `nil` if that vote had a quorum without this server.
    package private(set) var epochOfSupportedLeader: Int64?
    /// When the last election ended.
    private var settledAt = Instant.start
    /// The servers to notify when the vote changes: non-voters that asked during the election, and servers that were
    /// answered before the new epoch was known. The list is sorted by id.
    var askers: [(server: ServerID, answeredAt: Instant)] = []
    var actions: [ElectionAction] = []
    /// Whether this server's data are intact. A change affects its vote from the next election on.
    package var memory = Memory.whole
    /// Whether an empty server waits for all voters, even unreachable ones, before it bootstraps an ensemble. A
    /// scheduler that replaces disks and starts servers does not ensure that the server with the data starts first.
    package var beginsWithAllVoters = false
    /// The epoch of the data with which this embedded server has started, if it has only assumed its list.
    var epochOfAssumedList: Int64?
    var peerHistories = PeerHistories()
    var greetings = Greetings()
    private(set) var firstStart: Instant?
    /// The round-trip time to the farthest voter; 0 if it is unknown.
    var roundTripMilliseconds: Int64 = 0
    /// Whether this server has withdrawn its candidacy until it can reach a quorum again.
    private(set) var hasWithdrawn = false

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

    /// The voters whose latest dial failed and that have not connected since.
    package var absentVoters: [ServerID] { peers.filter { $0.isAbsent && $0.isReachable != true }.map(\.id) }

    /// When ``tick(now:)`` is due next.
    package var nextDeadline: Instant {
        guard case .looking(let looking) = phase else { return .distantFuture }
        return min(looking.resendAt, looking.finalAt ?? .distantFuture)
    }

    // MARK: Events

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
    var reachesQuorum: Bool { isQuorum { server in !peers.contains { $0.id == server && $0.isReachable == false } } }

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
    mutating func begin(_ own: Vote, now: Instant) {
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
    func ownProposal(_ own: Vote) -> Vote { configuration.isVoter(options.myID) ? own : .none }

    /// Sends the proposal to every other voter, and records this server's own ballot.
    mutating func broadcast() {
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
    mutating func decide(_ vote: Vote, round: Int64, now: Instant) {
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
    func resetResendBackoff(_ looking: inout Looking, now: Instant) {
        looking.resendMilliseconds = options.electionMinimumMilliseconds
        looking.resendAt = min(looking.resendAt, now.advanced(byMilliseconds: options.electionMinimumMilliseconds))
    }

    /// How long an elected server may still be looking without being faulty. This covers an Apache server's wait for
    /// better votes, the same time again for its message, and one round trip.
    private var lateMilliseconds: Int64 {
        2 * max(0, min(options.finalizeWaitMilliseconds, .max / 4)) + roundTripMilliseconds
    }

    func isVoter(_ server: ServerID) -> Bool { configuration.isVoter(server) || pending?.isVoter(server) == true }

    private func isListed(_ server: ServerID) -> Bool { isVoter(server) || configuration.member(server) != nil }

    /// Only the committed configuration elects, because joining servers may not know that they are voters. They follow
    /// the leader that the others elect, which needs quorums of both configurations before it serves.
    func isQuorum(_ has: (ServerID) -> Bool) -> Bool { configuration.isQuorum(has) }

    /// Whether a voter is disconnected, is the silent previous leader, or has a different history.
    func isKnownUnreachable(_ server: ServerID) -> Bool {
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
}
