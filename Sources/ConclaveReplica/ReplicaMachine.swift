import ConclaveConsensus
import ConclaveCore
import ConclaveTree
import ConclaveWire

/// One server as one machine: clients, election, leading and following, and what its disk is to do.
///
/// ```
///        ┌──────────────── a role ends ◀───────────────────┐
///        ▼                                                 │
///     looking ─ decided, and storage idle ─▶ leading / learning
///        ▲                                                 │
///        └── settling ◀── ends while the history changes ──┘
/// ```
///
/// Whoever drives it has sockets, a disk and clocks, and decides nothing: the server's driver and the simulator do the same.
///
/// A server's vote is the end of its log; before it takes a role, everything logged is synced and applied. While it has one, it
/// applies and shows what is committed: a quorum has that on disk, whether this server's own disk has it or not. What a crash takes
/// from the own log the next leader has, and nobody is served here before this server has it again. Two things wait for the own
/// disk: acknowledgements, and snapshots, which must not be ahead of the log (``isLogged(_:)``).
package struct ReplicaMachine: Sendable {
    package enum Phase: Equatable, Sendable {
        /// Belongs to no ensemble. What the own disk has is committed.
        case alone
        /// Waits until storage has changed the history as it was asked to: only then it is known how it ends.
        case settling
        case looking
        case leading
        case learning
        case stopped
    }

    package let options: EnsembleOptions
    package let rules: StorageRules
    /// When the event happened that is being dealt with.
    var now: Instant
    private var wall = WallTime(milliseconds: 0)
    package internal(set) var configuration: EnsembleConfiguration
    package internal(set) var phase = Phase.settling
    /// The client side. Events of clients go here directly, followed by ``turn(now:wall:)``.
    package var server: ServerMachine
    package internal(set) var acceptedEpoch: Int64
    package internal(set) var currentEpoch: Int64
    /// Who leads, as far as this server knows.
    package internal(set) var leaderID: ServerID?
    /// Whom this server followed until its role ended.
    private var lostLeader: ServerID?
    /// Who leads next by the word of the leader that a change of the ensemble has removed.
    var designated: ServerID?

    var elector: Elector
    var healing = Healing()
    var lineage = Lineage()
    /// Proposed, not in force.
    var pendingConfiguration: EnsembleConfiguration?
    /// No configuration in force has listed this server yet. It must keep the list that a person has written: it could not
    /// start from one without itself.
    package internal(set) var isJoining: Bool
    /// At a leader: what waits until the pending configuration is in force.
    var behindChange: [Proposal] = []
    /// Whether a single voter may stand alone, which an ensemble must not shrink to.
    let standaloneEnabled: Bool
    var leader: LeaderMachine?
    var learner: LearnerMachine?
    var learnerLink: LinkID?
    /// Whom the learner has dialled last.
    var master: ServerID?
    /// While this server learns from one of Conclave's leaders, which make a transaction of every write.
    var forwards: ForwardQueue?
    /// Serves observers while this server follows.
    var relay: LeaderMachine?
    /// At an observer: how many servers it has tried to follow since it last did.
    var mastersTried = 0
    /// Who leads under the configuration that the next commit brings into force.
    var activating: ServerID?
    /// The connection to a leader from which nothing is read at the moment.
    var pausedLink: LinkID?
    /// What was ordered to be logged.
    package internal(set) var disk = DiskBacklog()
    var candidacy: Candidacy
    /// The end of the lease that it has given to a leader. Until then it takes no other role.
    var boundUntil: Instant
    /// Connections to the quorum port that came before this server knew that it leads, with what they sent.
    var early: [(link: LinkID, bytes: [UInt8])] = []
    /// Connections that the leader has, or a follower from its observers.
    var learnerLinks: [LinkID] = []
    /// What is to be read from the logs for learners, the first one after the one that is being read.
    var historyQuestions: [HistoryQuestion] = []
    var isReadingHistory = false
    /// What the leader has to say about sessions, and must not before it is known to have led when it was asked.
    var sessionAnswers = RingBuffer<SessionAnswer>()

    /// The newest applied transactions.
    var history: CommittedLog
    /// Logged or being logged, not applied.
    var tail = RingBuffer<Proposal>()
    var lastLogged: Zxid
    var syncedThrough: Zxid
    var committedThrough: Zxid
    /// Memory has what the disk does not, and must not be built on before it has been read again or replaced the history.
    var mustReload = false

    /// What the history on disk is yet to become.
    package internal(set) var storage = StorageQueue()
    /// What storage is to do at once.
    var orders = RingBuffer<StorageOrder>()
    /// Chores that have been ordered and not reported.
    var choreCount = 0
    var snapshot: SnapshotJob?
    var snapshotSerial = 0
    /// Learners that wait for one to begin.
    var snapshotWaiters: [LinkID] = []
    var snapshotNotBefore = Instant.start
    var isSnapshotDue = false
    /// The next snapshot, or the one being made, is a leader's tree and takes the place of the history.
    var isReplacingHistory = false
    /// What the next start would have to replay.
    var transactionsToReplay: Int
    /// What it would have to read: the last snapshot and the log behind it.
    var bytesToLoad: Int
    var nextPurge: Instant
    var isPurgeDue = false
    var isPurging = false
    var isStopping = false
    /// Storage has been asked for the last thing.
    var hasEnded = false

    /// When clients may read without a quorum, unless a leader is found before.
    var readOnlyAt: Instant?
    /// What the election has decided, and waits for storage.
    var decision: (leader: ServerID, state: PeerState)?
    var proposalSizes = ProposalSizes()
    var actions: [ReplicaAction] = []
    var scratch: [LearnerAction] = []

    var moment: Moment {
        get { Moment(now, wall) }
        set { (now, wall) = (max(now, newValue.now), newValue.wall) }
    }

    /// The end of a session is one step, however many nodes it owns. If leaders lost their office over it, none would finish it.
    static let ephemeralsPerBeat = 10_000
    /// A container's CPU limit or a busy machine holds a process up for about this long.
    private static let shortestTimeoutMilliseconds: Int64 = 200
    static let earlyLinkLimit = 64
    static let earlyByteLimit = 64 << 10

    /// Takes over what recovery has found.
    ///
    /// - Parameters:
    ///   - hasDatabase: whether there is a tree, if only an empty one. See also ``assess(_:)``.
    ///   - replayed: how many transactions recovery has replayed.
    ///   - history: the newest transactions of the log, as far as they are known.
    package init(
        options: EnsembleOptions, configuration: EnsembleConfiguration, pending: EnsembleConfiguration? = nil,
        role: EnsembleMember.Role, standaloneEnabled: Bool = true, server: ServerMachine,
        rules: StorageRules = StorageRules(), replayed: Int = 0, acceptedEpoch: Int64, currentEpoch: Int64,
        hasDatabase: Bool = true, history: [Proposal], now: Instant
    ) {
        self.rules = rules
        candidacy = Candidacy(options)
        self.now = now
        transactionsToReplay = replayed
        bytesToLoad = server.snapshotBytes
        nextPurge = now
        // It may have given one just before it was started again.
        boundUntil = now.advanced(byMilliseconds: options.leaseMilliseconds)
        pendingConfiguration = pending
        isJoining = configuration.version == 0
        self.standaloneEnabled = standaloneEnabled
        self.options = options
        self.configuration = configuration
        self.server = server
        self.acceptedEpoch = acceptedEpoch
        self.currentEpoch = currentEpoch
        lastLogged = hasDatabase ? server.tree.lastProcessed : QuorumPacket.noZxid
        syncedThrough = lastLogged
        committedThrough = lastLogged
        self.history = CommittedLog(after: history.first.map { _ in .zero } ?? lastLogged, options: options)
        if let first = history.first {
            // The log claims nothing in front of the first transaction it is given.
            self.history = CommittedLog(after: Zxid(rawValue: first.zxid.rawValue - 1), options: options)
            for proposal in history { self.history.append(proposal) }
        }
        let addresses = configuration.member(options.myID)?.addresses ?? []
        elector = Elector(
            options: options, configuration: configuration, pending: pending, role: role,
            announcing: addresses.map { PeerAddress(host: $0.host, port: $0.electionPort) }, now: now)
    }

    /// A server that stands alone: an ensemble of one, whose own receipt commits.
    ///
    /// - Parameter replayed: how many transactions recovery has replayed.
    package init(alone server: ServerMachine, rules: StorageRules = StorageRules(), replayed: Int = 0, now: Instant) {
        self.init(
            options: EnsembleOptions(myID: ServerID(rawValue: 1)), configuration: .alone, role: .participant,
            server: server, rules: rules, replayed: replayed, acceptedEpoch: 0, currentEpoch: 0, history: [], now: now)
        phase = .alone
    }

    // MARK: Events

    package mutating func handle(_ event: ReplicaEvent, at moment: Moment) {
        self.moment = moment
        switch event {
        case .start: start()
        case .tick: tick()
        case .stop: stop()
        case .accepted(let link, let port): accepted(link, port)
        case .dialled(.election, let server, let link): elector.dialled(link, to: server, now: now)
        case .dialFailed(.election, let server, let reason): elector.dialFailed(server, reason: reason, now: now)
        case .dialled(_, let server, let link): dialled(master: server, link)
        case .dialFailed(_, let server, let reason):
            if server == master { learner?.connectFailed(reason: reason, now: now) }
        case .closed(let link, .election): elector.closed(link, now: now)
        case .closed(let link, _): closed(link)
        case .drained(_, .election): break
        case .drained(let link, _): drained(link)
        case .stored(let report): stored(report)
        }
        turn()
    }

    /// Bytes on a connection to another server.
    package mutating func received(_ bytes: Span<UInt8>, on link: LinkID, _ port: PeerPort, at moment: Moment) {
        self.moment = moment
        if port == .election { elector.received(bytes, on: link, now: now) } else { received(bytes, on: link) }
        turn()
    }

    /// To be called after every event of the client side: sends its writes on their way.
    package mutating func turn(at moment: Moment) {
        self.moment = moment
        turn()
    }

    private mutating func turn() {
        while step() {}
        if isPurgeDue { purge() }
        searchEntries()
        weighDisk()
    }

    private mutating func start() {
        // Tools and backups take the newest snapshot for what the server holds.
        isSnapshotDue = transactionsToReplay > 0
        notePurge()
        guard phase != .alone else { return actions.append(.roleChanged(.standalone)) }
        server.stopServing(at: moment)
        if (1..<Self.shortestTimeoutMilliseconds).contains(options.leaderTimeoutMilliseconds) {
            let timeout = options.leaderTimeoutMilliseconds
            note(.warning, "conclave.leaderTimeout is \(timeout) ms: any pause that long causes an election")
        }
        beginLooking()
    }

    private mutating func stop() {
        guard !isStopping else { return }
        isStopping = true
        guard phase != .alone else { return }
        endRole()
        phase = .stopped
    }

    private mutating func tick() {
        server.tick(at: moment)
        // One step in any case: reads must not keep commits from getting on.
        commitMore()
        if now >= elector.nextDeadline { elector.tick(now: now) }
        let extra = extraBeats
        if let deadline = leader?.nextDeadline, now >= deadline { leader?.tick(now: now, extraBeats: extra) }
        if let deadline = learner?.nextDeadline, now >= deadline { learner?.tick(now: now, extraBeats: extra) }
        if let deadline = relay?.nextDeadline, now >= deadline { relay?.tick(now: now) }
        if let readOnlyAt, now >= readOnlyAt { serveReadOnly() }
        judgeDisk()
        judgeCandidacy()
        tickHealing()
        tickLineage()
        notePurge()
    }

    /// How many heartbeats more than usual may stay away: time-outs follow the link and the work.
    private var extraBeats: Int {
        let distance =
            learner.map { elector.monitor.roundTripMilliseconds(to: $0.leader) } ?? elector.roundTripMilliseconds
        let beat = max(1, options.beatMilliseconds)
        return server.tree.ephemeralCount / Self.ephemeralsPerBeat + Int((distance + beat / 2) / beat)
            + candidacy.extraBeats
    }

    /// Has the leader or the learner take its next ``CommitStep``.
    private mutating func commitMore() {
        leader?.commitMore(now: now)
        learner?.takeMore(now: now)
    }

    /// As long as the clients of this moment allow.
    var commitStep: CommitStep {
        server.budget.isLimited ? CommitStep(connections: server.statistics.connections) : .unlimited
    }

    package var nextDeadline: Instant {
        var deadline = min(server.nextDeadline, elector.nextDeadline, diskDeadline, snapshotDeadline, healingDeadline)
        deadline = min(deadline, lineageDeadline, candidacyDeadline)
        if let leader { deadline = min(deadline, leader.nextDeadline) }
        if let learner { deadline = min(deadline, learner.nextDeadline) }
        if let relay { deadline = min(deadline, relay.nextDeadline) }
        if let readOnlyAt { deadline = min(deadline, readOnlyAt) }
        if decision != nil, now < boundUntil { deadline = min(deadline, boundUntil) }
        if candidacy.standsAside, now < candidacy.asideUntil { deadline = min(deadline, candidacy.asideUntil) }
        if rules.purgeMilliseconds > 0, !isStopping { deadline = min(deadline, nextPurge) }
        return deadline
    }

    package mutating func takeActions() -> [ReplicaAction] {
        guard !actions.isEmpty else { return [] }
        defer { actions.removeAll(keepingCapacity: true) }
        return actions
    }

    mutating func note(_ level: EventLevel, _ message: String, _ kind: ServerEvent.Kind = .other) {
        actions.append(.note(ServerEvent(level, message, kind)))
    }

    // MARK: Turns

    /// Hands on what one part has for another, and has storage do what has to be done.
    /// - Returns: whether something was handed on.
    private mutating func step() -> Bool {
        if phase == .alone { return standAlone() || makeSnapshot() || end() }
        let elected = elector.takeActions()
        for action in elected { perform(action) }
        var moved = !elected.isEmpty
        // Whom this server has met is on the disk before it takes a role.
        if moved { updateLineage() }
        if exchange(&server.hasWrongDigest, with: false) { distrustTree() }
        if leader != nil {
            moved = lead() || moved
        } else if learner != nil {
            moved = learn() || moved
        } else if phase == .settling, !storage.changesHistory {
            settle()
            moved = true
        } else if phase == .looking, storage.isIdle, now >= boundUntil, let decided = decision {
            decision = nil
            endReadOnly()
            committedThrough = lastLogged
            applyCommitted()
            begin(decided.state, decided.leader)
            moved = true
        } else if phase == .looking, storage.isIdle, candidacy.standsAside, decision == nil, now >= candidacy.asideUntil
        {
            look()
            moved = true
        }
        if !moved, leader?.hasMoreToCommit == true || learner?.hasMoreToTake == true, !server.budget.isSpent {
            commitMore()
            moved = true
        }
        return makeSnapshot() || end() || moved
    }

    /// The turn of a server that stands alone.
    private mutating func standAlone() -> Bool {
        guard diskTakesMore else { return false }
        let proposed = server.takeProposals()
        for proposal in proposed { log(proposal) }
        return !proposed.isEmpty
    }

    // MARK: Between roles

    /// Leaves whatever role there is; a new election begins as soon as storage rests.
    mutating func leave(_ reason: String) {
        note(.warning, reason, .roleLost)
        endRole()
        phase = .settling
    }

    mutating func endRole() {
        if server.role.hasQuorum { lineage.served(through: committedThrough) }
        if isStopping { noteCommitted() }
        if let learnerLink { close(learnerLink, "the role has ended") }
        endRelaying()
        for link in learnerLinks { close(link, "the role has ended") }
        learnerLinks = []
        historyQuestions = []
        behindChange = []
        sessionAnswers = RingBuffer()
        if designated != options.myID { closeEarlyLinks() }
        candidacy.ended(unreached: learner?.hasNotReachedLeader == true ? leaderID : nil, now: now)
        (learnerLink, master, forwards) = (nil, nil, nil)
        leader = nil
        lostLeader = learner == nil ? nil : leaderID
        learner = nil
        leaderID = nil
        decision = nil
        readOnlyAt = nil
        proposalSizes = ProposalSizes()
        // The next leader is usually found sooner than a client that is turned away finds it.
        server.stopServing(at: moment, expectingLeaderWithin: isStopping ? 0 : 2 * options.beatMilliseconds)
        server.dropInFlight(after: lastLogged)
        actions.append(.roleChanged(.none))
    }

    /// Looks for a leader, if the history stands; or takes the one that is known.
    ///
    /// To lead takes the promises of a quorum, whoever says so: a wrong word costs time and nothing else.
    private mutating func settle() {
        if mustReload {
            mustReload = false
            return storage.add(.reload(cuttingTo: nil))
        }
        guard let next = designated, !isHealing else { return beginLooking() }
        designated = nil
        phase = .looking
        elector.designate(leader: next, zxid: lastLogged, peerEpoch: currentEpoch, now: now)
    }

    private mutating func beginLooking() {
        note(.info, "looks for a leader", .looking)
        server.metrics.beganLooking(now: now)
        look()
    }

    mutating func look() {
        phase = .looking
        designated = nil
        waitForReadOnly()
        let standsAside = isDiskSlow || now < candidacy.asideUntil
        candidacy.standsAside = standsAside
        elector.start(
            zxid: lastLogged, currentEpoch: currentEpoch, lostLeader: lostLeader, standsAside: standsAside, now: now)
        lostLeader = nil
    }

    /// Applies what is committed.
    mutating func applyCommitted() {
        var relayed: [Proposal] = []
        while let first = tail.first, first.zxid <= committedThrough {
            _ = tail.popFirst()
            history.append(first)
            if relay != nil { relayed.append(first) }
        }
        server.committed(through: committedThrough, at: moment)
        relay?.relay(relayed, activating: activating, now: now)
        activating = nil
    }
}
