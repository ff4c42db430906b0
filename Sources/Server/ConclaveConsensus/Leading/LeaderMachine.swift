import ConclaveCore
import ConclaveStorage

/// A leader, from the end of the election to the loss of its quorum.
///
/// ```
/// gatheringEpochs ─ quorum of FOLLOWERINFO ─> awaitingEpochAcks ─ quorum of ACKEPOCH ─> awaitingAcks
///   ─ quorum of ACK(NEWLEADER) ─> leading
///   ─ reconfigured away ─> retiring                      anything ─ quorum lost, too late ─> steppedDown
/// ```
///
/// The leader stores each epoch while its followers store theirs. It counts itself when its own write is durable, and
/// no phase ends before that. The README of the module gives the safety argument.
///
/// The caller reports what happened and performs ``takeActions()`` in order. This type has the phases and the order
/// of steps; the README of the module lists its parts.
///
/// - Source: QuorumProtocol.md, sections 6 to 8 and 11; differences from Apache ZooKeeper are listed in the module's
///   README.
package struct LeaderMachine: Sendable {
    /// The leader's progress through the protocol. It only moves forward.
    package enum Phase: Int, Comparable, Sendable {
        case gatheringEpochs, awaitingEpochAcks, awaitingAcks, leading, retiring, steppedDown

        package static func < (left: Phase, right: Phase) -> Bool { left.rawValue < right.rawValue }
    }

    /// The highest possible epoch, because an epoch is the upper half of a signed 64-bit zxid.
    private static let lastEpoch = Int64(Int32.max)

    package let options: EnsembleOptions
    package private(set) var phase = Phase.gatheringEpochs
    /// The new epoch; may still grow while epochs are gathered.
    package private(set) var epoch: Int64
    /// The newest committed transactions, from which learners catch up.
    private(set) var history: CommittedLog
    /// This server's epoch and last zxid when it was elected.
    private let own: (currentEpoch: Int64, lastZxid: Zxid)
    /// The agreement on the cluster id; `nil` if ids are not used.
    package private(set) var naming: ClusterIDAgreement?

    private(set) var quorum: JointQuorum
    private var learners = LearnerSet()
    private(set) var tracker: ProposalTracker
    private var lease: LeaderLease
    private var moves: MoveLedger
    private var nextBeat: Instant
    /// Limits the bytes of uncommitted proposals.
    private var window: SendWindow
    /// Limits how much is committed at once. Further commits wait for ``commitMore(now:)``.
    package var commitStep = CommitStep.unlimited
    package private(set) var hasMoreToCommit = false

    /// Voters that have sent what this phase waits for.
    private var supporters: Set<ServerID>
    private var phaseDeadline: Instant
    private var nextPass: Instant
    private var passes = 0
    private var quorumMissingSince: Instant?
    private let started: Instant
    /// Whether this server is a follower that only relays its leader's commits to observers.
    private var isRelay = false
    /// The level that is sent to learners in ``LeaderInfo``. A relay passes on its leader's value.
    private var revalidation = RevalidationLevel.beforeLogin

    private var actions: [LeaderAction] = []
    /// The array that was last handed to the caller. It alternates with `actions` to avoid allocations.
    private var taken: [LeaderAction] = []

    /// Creates the machine for a server that has just won an election.
    ///
    /// - Parameters:
    ///   - lastSeen: a configuration newer than `configuration` that was proposed earlier and perhaps never committed.
    ///     This leader brings it into force.
    ///   - lastZxid: the newest transaction in the local log, or the start of a later epoch in which this server took
    ///     part.
    ///   - history: the tail of the local log. It is ignored unless it ends with the newest transaction.
    ///   - moves: the moves of sessions that this server has heard of in `currentEpoch`.
    package init(
        options: EnsembleOptions, configuration: EnsembleConfiguration, lastSeen: EnsembleConfiguration? = nil,
        acceptedEpoch: Int64, currentEpoch: Int64, lastZxid: Zxid, history: CommittedLog,
        naming: ClusterIDAgreement? = nil, moves: MoveCount = .unknown, now: Instant
    ) {
        (self.options, self.naming, self.moves) = (options, naming, MoveLedger(own: moves))
        quorum = JointQuorum(configuration, leader: options.myID)
        // A zxid with counter 0 marks the start of an epoch and has no transaction, so a complete history may end
        // before it.
        let isWhole = history.last == lastZxid || (lastZxid.counter == 0 && history.last < lastZxid)
        self.history = isWhole ? history : CommittedLog(after: lastZxid, options: options)
        window = SendWindow(leastBytes: options.sendWindowBytes)
        own = (currentEpoch, lastZxid)
        tracker = ProposalTracker(after: lastZxid)
        lease = LeaderLease(options)
        nextBeat = options.beatMilliseconds > 0 ? .start : .distantFuture
        epoch = max(0, acceptedEpoch) &+ 1
        supporters = [options.myID]
        started = now
        phaseDeadline = now.advanced(byMilliseconds: options.initMilliseconds)
        nextPass = now.advanced(byMilliseconds: options.tickMilliseconds / 2)
        if let lastSeen, lastSeen.version > configuration.version { quorum.propose(lastSeen, at: .zero) }
        if acceptedEpoch >= Self.lastEpoch {
            stepDown("epoch \(acceptedEpoch) is the highest possible epoch")
        } else {
            chooseEpoch(now: now)
        }
    }

    /// Creates a relay, with which a follower serves observers in the leader's place. The epoch is already fixed,
    /// commits come from the leader, and the observers' requests are forwarded to it.
    ///
    /// - Parameters:
    ///   - epoch: the epoch in which this server follows.
    ///   - revalidation: the level from the leader's ``LeaderInfo``.
    ///   - lastZxid: the newest transaction that this server has applied, or the start of the epoch.
    package init(
        relayingIn epoch: Int64, revalidation: RevalidationLevel, options: EnsembleOptions,
        configuration: EnsembleConfiguration, lastZxid: Zxid, history: CommittedLog,
        naming: ClusterIDAgreement? = nil, now: Instant
    ) {
        self.init(
            options: options, configuration: configuration, acceptedEpoch: epoch - 1, currentEpoch: epoch,
            lastZxid: lastZxid, history: history, naming: naming, now: now)
        isRelay = true
        self.revalidation = revalidation
        self.epoch = epoch
        phase = .leading
        actions = []
    }

    // MARK: Output and queries

    package mutating func takeActions() -> [LeaderAction] {
        if !taken.isEmpty { taken.removeAll(keepingCapacity: true) }
        guard !actions.isEmpty else { return [] }
        swap(&taken, &actions)
        return taken
    }

    /// When ``tick(now:extraBeats:)`` is due next.
    package var nextDeadline: Instant {
        switch phase {
        case .steppedDown: .distantFuture
        case .leading, .retiring: min(nextPass, lease.nextPing, nextBeat)
        default: min(nextPass, phaseDeadline)
        }
    }

    /// The epoch's zxid with counter 0, which NEWLEADER and its ACK carry.
    package var epochStart: Zxid { Zxid(rawValue: epoch << 32) }

    /// The zxid of the next proposal; `nil` when the epoch has no more.
    package var nextZxid: Zxid? { tracker.lastProposed.successor }

    /// Whether a learner is catching up, and so may still need the log files.
    package var isSynchronisingLearner: Bool { learners.contains { $0.stage == .synchronising } }

    package var pending: PendingConfiguration? { quorum.pending }
    /// This server and all followers that are up to date, including non-voting ones.
    package var syncedServers: [ServerID] { [options.myID] + learners.syncedFollowers }
    package var report: LeaderReport { learners.report(under: quorum.configuration, started: started) }
    /// A status report for each learner that has identified itself.
    package var learnerReports: [LearnerReport] { learners.reports(epochStart: epochStart) }

    // MARK: Connections

    package mutating func learnerConnected(_ link: LinkID, now: Instant) {
        guard phase != .steppedDown else { return }
        learners.accept(link, options, now: now, into: &actions)
        removeClosedLearners()
    }

    package mutating func learnerClosed(_ link: LinkID, now: Instant) {
        guard let slot = slot(of: link) else { return }
        learners[slot].stream.close(nil, into: &actions)
        removeClosedLearners()
    }

    package mutating func received(_ bytes: Span<UInt8>, on link: LinkID, now: Instant) {
        guard let slot = slot(of: link) else { return }
        learners[slot].received(bytes, now: now)
        // Consecutive ACKs are counted together, so that their proposals are committed, announced and applied as one
        // batch.
        var hasUncounted = false
        do throws(QuorumPacketError) {
            while phase != .steppedDown, let packet = try learners[slot].nextPacket() {
                if packet.kind == .ack, learners[slot].stage >= .synchronising {
                    if acknowledge(packet.zxid, slot: slot, now: now) { hasUncounted = true }
                } else {
                    if exchange(&hasUncounted, with: false) { commitAfterAcknowledgements(of: slot, now: now) }
                    handle(packet, from: slot, now: now)
                }
            }
        } catch {
            drop(slot, .badPacket(error.description))
        }
        if hasUncounted { commitAfterAcknowledgements(of: slot, now: now) }
        removeClosedLearners()
    }

    private mutating func handle(_ packet: QuorumPacket, from slot: Int, now: Instant) {
        do throws(DecodingError) {
            switch packet.kind {
            case .followerInfo where learners[slot].stage == .connected,
                .observerInfo where learners[slot].stage == .connected:
                introduce(LearnerInfo(packet.data), packet, slot: slot, now: now)
            case .ackEpoch where learners[slot].stage == .informed:
                acknowledgeEpoch(try AckEpoch(packet.data), lastZxid: packet.zxid, slot: slot, now: now)
            case .ping where learners[slot].stage >= .synchronising:
                // A ping without a zxid answers no PING. It is an unsolicited heartbeat, or carries sessions that did
                // not fit into the reply.
                if packet.zxid != QuorumPacket.noZxid { answeredPing(slot, now: now) }
                let touches = try SessionTouches.decode(packet.data)
                if !touches.isEmpty { actions.append(.touched(learners[slot].link, touches)) }
            case .request where learners[slot].stage == .serving:
                forward(try ForwardedRequest(packet), packet.identities ?? [], slot: slot, now: now)
            case .revalidate where learners[slot].stage == .serving:
                let request = try RevalidationRequest(packet.data)
                actions.append(
                    .revalidate(
                        learners[slot].link, request.session, timeoutMilliseconds: request.timeoutMilliseconds,
                        purpose: request.purpose))
            default: drop(slot, .unexpected(packet.kind))
            }
        } catch {
            drop(slot, .badPacket("\(packet.kind): \(error)"))
        }
    }

    // MARK: Discovery (QuorumProtocol.md, section 7.1)

    /// Handles a learner's first packet, FOLLOWERINFO or OBSERVERINFO.
    private mutating func introduce(_ info: LearnerInfo, _ packet: QuorumPacket, slot: Int, now: Instant) {
        let isObserver = packet.kind == .observerInfo
        guard isObserver || !isRelay else { return drop(slot, .onlyObservers) }
        if info.hasForgotten, !isRelay {
            learners[slot].held = (packet, now)
            confirm(now: now)
            return admitHeld(now: now)
        }
        let server = info.serverID ?? learners.takeAnonymousID()
        if info.serverID == options.myID { return drop(slot, .isMyself) }
        if info.serverID != nil, info.configurationVersion > quorum.configuration.version {
            return drop(slot, .configurationIsNewer(info.configurationVersion))
        }
        let isLegacyFollower = info.protocolVersion < LearnerInfo.protocolVersion && !isObserver
        if isLegacyFollower, learners.contains(where: { $0.serverID == server && $0.knowsEpochs && $0.isKnown }) {
            // The legacy protocol needs no handshake. One such packet must not invalidate a connected follower's
            // acknowledgements.
            return drop(slot, .numberInUse(server))
        }
        let accepted = Int64(packet.zxid.rawValue >> 32)
        if phase == .gatheringEpochs, accepted >= Self.lastEpoch { return drop(slot, .epochIsUsedUp(accepted)) }
        if hasUnrelatedEpoch(info, accepted: accepted) { return drop(slot, .unrelatedData(of: server)) }
        learners[slot].introduced(as: server, info, packet)
        guard phase == .gatheringEpochs else {
            if let voter = voter(slot), cannotFollow(voter, accepted: accepted, slot: slot) {
                return stepDown("server \(voter) has promised epoch \(accepted) and cannot follow in \(epoch)")
            }
            return sendLeaderInfo(slot, now: now)
        }
        // Only listed servers raise the epoch, so that an outsider cannot exhaust the epoch numbers. An unlisted server
        // that has promised a higher epoch disconnects by itself.
        if quorum.isMember(server) { epoch = max(epoch, accepted + 1) }
        if let voter = voter(slot) { supporters.insert(voter) }
        chooseEpoch(now: now)
    }

    /// Admits learners that have lost data, once a quorum has confirmed this leader since they connected. Otherwise a
    /// deposed leader could regain a quorum through a server that has forgotten the newer leader.
    private mutating func admitHeld(now: Instant) {
        for slot in learners.indices where learners[slot].stage == .connected {
            guard let (packet, since) = learners[slot].held, let followedAt, since <= followedAt else { continue }
            learners[slot].held = nil
            var info = LearnerInfo(packet.data)
            info.hasForgotten = false
            introduce(info, packet, slot: slot, now: now)
        }
    }

    /// Whether a voter has promised a later epoch to a candidate that failed. That voter cannot follow in this epoch,
    /// so the ensemble would stay one server short without a new election. The claim is ignored if a voter with the
    /// same id is already connected.
    private func cannotFollow(_ voter: ServerID, accepted: Int64, slot: Int) -> Bool {
        guard phase == .leading, accepted > epoch, accepted < Self.lastEpoch else { return false }
        return !learners.indices.contains { $0 != slot && learners[$0].serverID == voter && learners[$0].isKnown }
    }

    /// Fixes the new epoch once a quorum has reported. The epoch exceeds every epoch that those servers have promised.
    private mutating func chooseEpoch(now: Instant) {
        guard phase == .gatheringEpochs, hasSupport else { return }
        enter(.awaitingEpochAcks, now: now)
        actions.append(.saveAcceptedEpoch(epoch))
        if options.reconfigEnabled, !options.isEmbedded, quorum.configuration.version == 0, pending == nil {
            // The first leader gives the configuration a version, so that it takes precedence over configurations that
            // were never in force. An embedded ensemble keeps version 0, which is all that release a745ac62 knows.
            quorum.propose(quorum.configuration.with(version: epochStart.rawValue), at: .zero)
        }
        for slot in learners.indices where learners[slot].stage == .introduced { sendLeaderInfo(slot, now: now) }
    }

    private mutating func enter(_ next: Phase, now: Instant) {
        (phase, phaseDeadline, supporters) = (next, now.advanced(byMilliseconds: options.initMilliseconds), [])
    }

    /// Whether a quorum that includes this leader has done what the phase asks for.
    private var hasSupport: Bool { supporters.contains(options.myID) && quorum.decides(supporters.contains) }

    /// The promise not to follow an earlier epoch is durable.
    package mutating func savedAcceptedEpoch(now: Instant) {
        guard phase == .awaitingEpochAcks else { return }
        supporters.insert(options.myID)
        considerEpochAcks(now: now)
        removeClosedLearners()
    }

    /// Sends LEADERINFO.
    private mutating func sendLeaderInfo(_ slot: Int, now: Instant) {
        guard learners[slot].knowsEpochs else {
            // A legacy learner sends no ACKEPOCH, so its epoch and zxid are taken from its first packet.
            let zxid = learners[slot].lastZxid
            return acknowledgeEpoch(AckEpoch(currentEpoch: zxid.rawValue >> 32), lastZxid: zxid, slot: slot, now: now)
        }
        learners[slot].enter(.informed, now: now)
        var info = LeaderInfo(
            revalidation: revalidation, beatMilliseconds: Int32(clamping: options.beatMilliseconds))
        info.history = naming?.claim
        learners[slot].stream.send(QuorumPacket(.leaderInfo, zxid: epochStart, data: info.data).bytes, into: &actions)
    }

    /// Handles ACKEPOCH, in which a learner reports its current epoch and last zxid.
    private mutating func acknowledgeEpoch(_ ack: AckEpoch, lastZxid: Zxid, slot: Int, now: Instant) {
        let isOpen = phase == .awaitingEpochAcks
        if isOpen, let current = ack.currentEpoch {
            // A joining server may be ahead of this leader. It cannot be elected and need not be: it has not seen the
            // reconfiguration commit, so its transactions of this epoch were committed by the old voters or not at all.
            let isJoining = voter(slot).map { !quorum.configuration.isVoter($0) } ?? false
            guard (current, isJoining ? .zero : lastZxid) <= own else {
                return drop(slot, .historyIsNewer(epoch: current, lastZxid))
            }
        }
        if hasUnrelatedData(ack, lastZxid: lastZxid) { return drop(slot, .unrelatedData(of: learners[slot].serverID)) }
        guard checkClusterID(ack.history, slot: slot) else { return }
        // A learner without data, or without a new promise, does not count towards the quorum.
        if isOpen, ack.currentEpoch != nil, lastZxid.rawValue != -1, let voter = voter(slot) {
            supporters.insert(voter)
            moves.promised(knowing: ack.moves)
        }
        (learners[slot].lastZxid, learners[slot].moves) = (lastZxid, isRelay ? nil : ack.moves)
        learners[slot].storesHistoryBeforeEpoch = ack.history != nil
        learners[slot].enter(.epochAcknowledged, now: now)
        if isOpen {
            considerEpochAcks(now: now)
        } else if maySynchronise(slot), !isAhead(slot) {
            synchronise(slot, now: now)
        }
    }

    private mutating func considerEpochAcks(now: Instant) {
        guard phase == .awaitingEpochAcks, hasSupport else { return }
        // Check the deadline here too, because a paused leader has had no tick. Servers that have lost their disks rely
        // on this deadline.
        guard now < phaseDeadline else { return stepDown(timeoutReason) }
        enter(.awaitingAcks, now: now)
        naming?.propose(in: epoch, behind: own.lastZxid, by: options.myID, quorum: quorum)
        if let naming { actions.append(.saveClaim(naming.claim)) }
        actions.append(.saveCurrentEpoch(epoch))
        synchroniseWaiting(now: now)
    }

    /// Whether a learner may get NEWLEADER now. It may store the epoch at the same time as this leader only if it is
    /// known to store the history first.
    ///
    /// A leader that is a quorum by itself settles the id of its history alone, so learners must not get that id before
    /// it is durable. Such a leader does not wait for them, so the delay costs clients nothing.
    private func maySynchronise(_ slot: Int) -> Bool {
        if phase > .awaitingAcks || supporters.contains(options.myID) { return true }
        return learners[slot].storesHistoryBeforeEpoch && !quorum.decidesWithLeader { _ in false }
    }

    private mutating func synchroniseWaiting(now: Instant) {
        for slot in learners.indices where learners[slot].stage == .epochAcknowledged && maySynchronise(slot) {
            synchronise(slot, now: now)
        }
    }

    /// The current epoch is durable, so the leader's log is now the initial history of the epoch.
    package mutating func savedCurrentEpoch(now: Instant) {
        guard phase == .awaitingAcks else { return }
        supporters.insert(options.myID)
        countID(of: options.myID)
        synchroniseWaiting(now: now)
        considerActivation(now: now)
        removeClosedLearners()
    }

    // MARK: The id of the history

    private var beginsHistory: Bool { own <= (0, .zero) }
    private var origin: HistoryOrigin? { naming != nil && beginsHistory ? HistoryOrigin(epoch: epoch) : naming?.origin }

    /// Whether an Apache learner was last used before this history began. It must not even be offered the epoch: it
    /// would carry that epoch into its own ensemble, which would then outvote this history. The voters of a new
    /// ensemble are exempt, because an earlier attempt at their first election may have failed.
    private func hasUnrelatedEpoch(_ info: LearnerInfo, accepted: Int64) -> Bool {
        guard info.leaseMilliseconds == nil, accepted > 0, accepted < origin?.epoch ?? 0 else { return false }
        return !beginsHistory || info.serverID.map(quorum.isVoter) != true
    }

    /// Whether a learner without a cluster id has data from before this history began. The election keeps most such
    /// learners away, but a vote shows neither an observer's data nor that of a server which supports a candidate.
    private func hasUnrelatedData(_ ack: AckEpoch, lastZxid: Zxid) -> Bool {
        ack.history?.settledID == nil && lastZxid != own.lastZxid
            && origin?.excludes(lastZxid, currentEpoch: ack.currentEpoch ?? 0) == true
    }

    /// Handles the cluster id in ACKEPOCH. Returns `false` if the learner was dropped because its id differs.
    private mutating func checkClusterID(_ other: HistoryClaim?, slot: Int) -> Bool {
        guard let other, let before = naming?.claim else { return true }
        if let id = naming?.rival(in: other) {
            drop(slot, .otherHistory(id))
            return false
        }
        learners[slot].knowsIDs = true
        guard let voter = voter(slot) else { return true }
        if phase == .awaitingEpochAcks {
            naming?.gather(other, from: voter)
        } else if !isRelay, before.settledID == nil, other.settledID != nil {
            announce(other)
            actions.append(.saveClaim(other))
        }
        return true
    }

    /// Records that a voter has stored the cluster id with the epoch, and announces the id once a quorum has.
    private mutating func countID(of voter: ServerID) {
        guard !isRelay, naming?.stored(by: voter, quorum: quorum) == true, let naming else { return }
        actions.append(.saveClaim(naming.claim))
        announce(naming.claim)
    }

    /// Sends a settled cluster id to the learners that already serve, in a second UPTODATE.
    package mutating func announce(_ claim: HistoryClaim) {
        naming?.claim = claim
        for slot in learners.indices where learners[slot].stage == .serving && learners[slot].knowsIDs {
            learners[slot].stream.send(QuorumPacket(.upToDate, data: claim.data).bytes, into: &actions)
        }
    }

    // MARK: Synchronisation (QuorumProtocol.md, sections 7.2 to 7.4)

    /// Chooses how a learner catches up (DIFF, TRUNC or SNAP), and starts sending.
    private mutating func synchronise(_ slot: Int, now: Instant) {
        let last = learners[slot].lastZxid
        var plan = SyncPlan(learner: last, lastProcessed: tracker.lastCommitted, log: history, options: options)
        // Until a quorum has this epoch, a voter that stored the epoch without its history could win the next election
        // and drop committed transactions (ZOOKEEPER-4643). Every release of Apache's syncs a snapshot before the
        // epoch.
        if phase == .awaitingAcks, voter(slot) != nil, !learners[slot].storesHistoryBeforeEpoch,
            plan.sendsTransactions(of: history)
        {
            plan = .snapshot
        }
        if learners[slot].isObserver, let limit = learners.exceededSyncLimit(plan, options) {
            return drop(slot, .tooManySyncs(limit))
        }
        learners[slot].enter(.synchronising, now: now)
        if let voter = voter(slot) {
            // Forget the voter's ACKs from an earlier connection, because it may now truncate those transactions.
            tracker.forget { $0 == voter }
            if learners.doubtOtherLinks(of: slot, through: tracker.lastProposed) { confirm(now: now) }
        }
        learners[slot].stream.begin(plan, after: last, source(for: slot, now: now), into: &actions)
    }

    /// A connection's output has drained, so the learner can be sent more of the transactions that it missed.
    ///
    /// The call is required after a burst of at least ``EnsembleOptions/learnerBurstBytes``. Extra calls are harmless.
    package mutating func drained(_ link: LinkID, now: Instant) {
        guard let slot = slot(of: link) else { return }
        if !learners[slot].stream.isOpen,
            learners[slot].stream.drained(source(for: slot, mayOpen: false, now: now), into: &actions)
        {
            noticeProgress(slot)
        }
        removeClosedLearners()
    }

    /// A part of the logs was read, see ``LeaderAction/needHistory(_:after:through:isFirst:)``.
    ///
    /// - Parameter proposals: at least two transactions, or all that exist; `nil` if the logs are unavailable.
    package mutating func historyRead(_ link: LinkID, proposals: [Proposal]?, now: Instant) {
        guard let slot = slot(of: link) else { return }
        let source = source(for: slot, now: now)
        if learners[slot].stream.historyRead(proposals, source, into: &actions) { noticeProgress(slot) }
        removeClosedLearners()
    }

    /// A snapshot that is exact at `zxid` is ready, and the machine sends SNAP. The caller then streams the snapshot,
    /// calls ``drained(_:now:)`` as it progresses, and calls ``snapshotSent(_:now:)`` at the end.
    package mutating func snapshotReady(_ link: LinkID, zxid: Zxid, now: Instant) {
        guard let slot = slot(of: link) else { return }
        learners[slot].stream.snapshotReady(at: zxid, source(for: slot, now: now), into: &actions)
        removeClosedLearners()
    }

    /// The whole snapshot was given to the connection, its signature included.
    package mutating func snapshotSent(_ link: LinkID, now: Instant) {
        guard let slot = slot(of: link) else { return }
        learners[slot].stream.snapshotSent(source(for: slot, now: now), into: &actions)
        removeClosedLearners()
    }

    /// - Parameter mayOpen: whether DIFF, TRUNC or SNAP may be sent. Only those need the history offer, which costs
    ///   decoding a transaction.
    private func source(for slot: Int, mayOpen: Bool = true, now: Instant) -> LearnerStream.Source {
        let learner = learners[slot]
        // A learner adopts the configuration in NEWLEADER. So an uncommitted configuration is sent only before
        // activation, when it takes effect together with this leader.
        let told = phase < .leading ? pending?.configuration ?? quorum.configuration : quorum.configuration
        // Legacy learners without the epoch handshake do not understand configurations either.
        let text = learner.knowsEpochs ? Array(told.text.utf8) : nil
        return LearnerStream.Source(
            history: history, lastCommitted: tracker.lastCommitted,
            outstanding: learner.isObserver ? RingBuffer() : tracker.outstanding,
            newLeader: QuorumPacket(.newLeader, zxid: epochStart, data: text),
            offer: mayOpen && learner.knowsIDs
                ? naming?.offer(to: learner.lastZxid, history, start: own.lastZxid) : nil,
            deadline: now.advanced(byMilliseconds: options.initMilliseconds))
    }

    /// Extends the phase's deadline while a voter is making progress in catching up.
    private mutating func noticeProgress(_ slot: Int) {
        guard phase == .awaitingAcks, learners[slot].stage == .synchronising, voter(slot) != nil else { return }
        phaseDeadline = max(phaseDeadline, learners[slot].stream.deadline)
    }

    // MARK: Activation

    private mutating func acknowledgeNewLeader(_ slot: Int, now: Instant) {
        guard learners[slot].stage == .synchronising, learners[slot].stream.newLeaderSent else { return }
        learners[slot].enter(.acknowledged, now: now)
        learners.closeEarlierLinks(of: slot, into: &actions)
        if let voter = voter(slot) { supporters.insert(voter) }
        if let voter = voter(slot), learners[slot].knowsIDs { countID(of: voter) }
        countAcknowledgement(slot)
        switch phase {
        case .awaitingAcks: considerActivation(now: now)
        case .leading, .retiring:
            sendUpToDate(slot, now: now)
            commitAcknowledged(now: now)
        default: break
        }
    }

    /// Begins to lead as soon as a quorum has this server's history.
    private mutating func considerActivation(now: Instant) {
        guard phase == .awaitingAcks, hasSupport else { return }
        phase = .leading
        tracker.skip(to: epochStart)
        passes = 0
        lease.heard(at: now)
        updateLease()
        let leader = quorum.designatedLeader(among: Array(supporters)) { tracker.acknowledged(by: $0) ?? .zero }
        if leader == options.myID {
            adoptPending(leader: leader, now: now)
            actions.append(.activate(epoch: epoch))
        }
        for slot in learners.indices where learners[slot].stage == .acknowledged { sendUpToDate(slot, now: now) }
        guard leader != options.myID else {
            if learners.contains(where: { $0.held != nil }) { confirm(now: now) }
            return admitHeld(now: now)
        }
        // This comes after UPTODATE, because the learners must adopt the configuration too before this server gives up
        // the lead.
        adoptPending(leader: leader, now: now)
    }

    /// Sends UPTODATE.
    private mutating func sendUpToDate(_ slot: Int, now: Instant) {
        learners[slot].enter(.serving, now: now)
        if let known = learners[slot].moves {
            let first = SessionMove(count: moves.count, hasMissedNone: moves.isComplete(known, before: epoch))
            learners[slot].stream.send(QuorumPacket(.moved, data: first.data).bytes, into: &actions)
        }
        let claim = learners[slot].knowsIDs ? naming?.claim : nil
        learners[slot].stream.send(QuorumPacket(.upToDate, data: claim?.data).bytes, into: &actions)
        actions.append(.synchronised(learners[slot].link, learners[slot].serverID))
    }

    // MARK: Broadcast (QuorumProtocol.md, sections 7.4 and 11)

    /// Reserves room for a proposal in the send window. Returns `false` if the proposal has to wait for commits.
    package mutating func admitsProposal(bytes: Int, now: Instant) -> Bool { window.admits(bytes, now: now) }

    /// Adapts the send window to the round-trip time of the farthest voter.
    package mutating func setRoundTrip(milliseconds: Int64) { window.setRoundTrip(milliseconds: milliseconds) }

    /// Sends proposals to all followers. Call it only after ``LeaderAction/activate(epoch:)``, starting at
    /// ``nextZxid``.
    ///
    /// The caller also logs the proposals, and reports their sync with ``synced(through:now:)``.
    package mutating func propose(_ proposals: [Proposal], now: Instant) {
        guard phase == .leading, !proposals.isEmpty else { return }
        for proposal in proposals { tracker.append(proposal) }
        learners.propose(proposals, now: now, into: &actions)
        removeClosedLearners()
    }

    /// The leader's log is durable up to `zxid`, which counts as the leader's own acknowledgement.
    package mutating func synced(through zxid: Zxid, now: Instant) {
        guard phase == .leading else { return }
        tracker.acknowledge(zxid, by: options.myID)
        commitAcknowledged(now: now)
        removeClosedLearners()
    }

    /// Handles an ACK, and returns whether it acknowledges a proposal.
    private mutating func acknowledge(_ zxid: Zxid, slot: Int, now: Instant) -> Bool {
        if zxid == epochStart { acknowledgeNewLeader(slot, now: now) }
        // Ignore an ACK for a zxid that was never proposed.
        guard zxid.counter != 0, zxid <= tracker.lastProposed else { return false }
        learners[slot].acknowledged(zxid)
        return true
    }

    private mutating func commitAfterAcknowledgements(of slot: Int, now: Instant) {
        // A learner's ACKs count only after it has stored the new epoch. Otherwise it would vote with its old epoch
        // after a crash, and lose against servers that never saw the proposal.
        guard learners[slot].stage == .acknowledged || learners[slot].stage == .serving else { return }
        countAcknowledgement(slot)
        // Skip the search for a commit point if the ACK is for proposals that are committed already, as many are.
        if learners[slot].acknowledgedThrough > tracker.lastCommitted { commitAcknowledged(now: now) }
    }

    private mutating func countAcknowledgement(_ slot: Int) {
        guard let zxid = learners[slot].trustedAcknowledgement, let voter = voter(slot) else { return }
        tracker.acknowledge(zxid, by: voter)
    }

    // MARK: Commits

    /// Commits the proposals that were postponed because the last ``commitStep`` was used up.
    package mutating func commitMore(now: Instant) {
        guard hasMoreToCommit else { return }
        commitAcknowledged(now: now)
        removeClosedLearners()
    }

    /// Commits, in order, the proposals that a quorum has acknowledged.
    private mutating func commitAcknowledged(now: Instant) {
        hasMoreToCommit = false
        guard phase == .leading, !isRelay else { return }
        var batch = CommitBatch(hasObservers: learners.contains { $0.isObserver && $0.takesTraffic })
        let hasSyncs = learners.contains { $0.awaitedBySync != nil }
        let change = quorum.pending?.zxid
        var (step, point) = (commitStep, tracker.commitPoint(under: quorum))
        while tracker.lastCommitted < point, !step.isUsedUp {
            // A quorum has acknowledged a proposal made after these syncs arrived, which proves that this server still
            // led then.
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

    /// Announces that the next proposal is a reconfiguration. Until it is committed, it and all later proposals need
    /// quorums of both configurations.
    ///
    /// The caller has validated the reconfiguration, and checked that no other is pending.
    package mutating func reconfigure(to configuration: EnsembleConfiguration, at zxid: Zxid) {
        guard phase == .leading else { return }
        precondition(pending == nil && zxid == nextZxid, "a change at \(zxid) behind \(tracker.lastProposed)")
        quorum.propose(configuration, at: zxid)
        updateLease()
    }

    /// Whether the caller may propose. Proposals pause while a reconfiguration is uncommitted, so that any server with
    /// a later transaction knows that the reconfiguration was committed.
    package var takesProposals: Bool { phase == .leading && quorum.pending?.zxid == nil }

    /// Commits the pending reconfiguration, and designates the server that leads under it.
    private mutating func activate(_ proposal: Proposal, now: Instant) {
        let servers = pending?.configuration.voters.filter { tracker.acknowledged(by: $0) ?? .zero >= proposal.zxid }
        let leader = quorum.designatedLeader(among: servers ?? []) { tracker.acknowledged(by: $0) ?? .zero }
        learners.activate(proposal, leader: leader, into: &actions)
        actions.append(.commit(through: proposal.zxid))
        answerSyncs(askedThrough: leadsThrough)
        adoptPending(leader: leader, now: now)
    }

    /// Installs the pending configuration. If another server leads under it, this one stops committing and waits for
    /// its learners to leave.
    private mutating func adoptPending(leader: ServerID, now: Instant) {
        guard let coming = pending?.configuration else { return }
        quorum.install(coming)
        tracker.forget { !coming.isVoter($0) }
        updateLease()
        actions.append(.adopt(coming, leader: leader))
        guard leader != options.myID else { return }
        (phase, phaseDeadline) = (.retiring, now.advanced(byMilliseconds: options.syncMilliseconds))
    }

    // MARK: Requests that learners forward

    private mutating func forward(_ request: ForwardedRequest, _ identities: [Identity], slot: Int, now: Instant) {
        learners[slot].forwardedAt = now
        // A retiring leader drops requests. The learner is about to leave, and its clients will retry.
        guard phase == .leading else { return }
        // A sync causes no commit, so it does not affect the order in which learners are told of commits.
        if request.operation != .sync || isRelay { learners.lastForwarder = learners[slot].link }
        actions.append(.forwarded(learners[slot].link, request, identities))
    }

    /// Tells a learner whether a session is alive and now belongs to that learner.
    package mutating func answer(_ answer: RevalidationAnswer, on link: LinkID, now: Instant) {
        guard let slot = slot(of: link), learners[slot].stage == .serving else { return }
        learners[slot].stream.send(QuorumPacket(.revalidate, data: answer.data).bytes, into: &actions)
        removeClosedLearners()
    }

    /// The moves of sessions in this epoch.
    package var moveCount: MoveCount { MoveCount(epoch: epoch, count: moves.count) }

    /// Whether this server has heard of every move that an earlier leader can have confirmed.
    package var hasMissedNoMove: Bool { moves.isComplete(moves.own, before: epoch) }

    /// Tells the learners that a session has reconnected, to the learner on `link` or else to this server.
    /// - Returns: the time that ``followedAt`` must reach before a quorum is known to have heard of the move.
    package mutating func moved(_ session: SessionID, to link: LinkID?, now: Instant) -> Instant {
        moves.moved()
        learners.announce(SessionMove(count: moves.count, session: session), owner: link, into: &actions)
        removeClosedLearners()
        return lease.confirmPackets(now: now)
    }

    /// Handles a sync that a learner has forwarded. The reply goes after the COMMIT of `last` and before the next
    /// COMMIT, because the client may have sent further writes and must get its replies in order.
    ///
    /// The reply also needs proof that no other server led when the client asked. Any of three facts suffices: the
    /// asking follower and this server form a quorum, ``leadsThrough`` covers the sync's arrival, or a quorum has
    /// acknowledged a later proposal.
    ///
    /// - Parameter last: the last transaction that had been prepared when the sync arrived, even if it is not proposed
    ///   yet.
    package mutating func sync(on link: LinkID, behind last: Zxid, now: Instant) {
        guard phase == .leading, let slot = learners.slot(of: link), learners[slot].stage == .serving else { return }
        let asker = voter(slot)
        let isQuorum = quorum.decidesWithLeader { $0 == asker }
        let asked = isQuorum || now <= leadsThrough ? Instant.start : now
        learners[slot].addSync(behind: last, asked: asked, lastPing: lease.lastPing)
        learners[slot].answerSyncs(committed: tracker.lastCommitted, askedThrough: leadsThrough, into: &actions)
        if !isQuorum { confirmForSync(now: now) }
        removeClosedLearners()
    }

    /// Whether a forwarded sync waits for a transaction that is now committed.
    private var isSyncAwaited: Bool {
        learners.contains { $0.awaitedBySync.map { $0 <= tracker.lastCommitted } ?? false }
    }

    /// Answers the syncs that arrived by `askedThrough` and whose transactions are committed.
    private mutating func answerSyncs(askedThrough: Instant) {
        for slot in learners.indices {
            learners[slot].answerSyncs(committed: tracker.lastCommitted, askedThrough: askedThrough, into: &actions)
        }
    }

    // MARK: Heartbeats and timeouts (QuorumProtocol.md, section 7.5)

    /// Runs heartbeats and timeouts. Call it no later than ``nextDeadline``; extra calls are harmless.
    ///
    /// - Parameter extraBeats: how many heartbeats more than usual servers may miss.
    package mutating func tick(now: Instant, extraBeats: Int = 0) {
        guard phase != .steppedDown else { return }
        if phase < .leading, now >= phaseDeadline { return stepDown(timeoutReason) }
        if phase >= .leading, now >= nextBeat { beat(now: now, limit: EnsembleOptions.beatsPerTimeout + extraBeats) }
        guard phase != .steppedDown else { return }
        if now >= lease.nextPing { pingAll(now: now) }
        guard now >= nextPass else { return }
        // Schedule from `now`, so that passes missed during a pause are not made up.
        nextPass = now.advanced(byMilliseconds: max(1, options.tickMilliseconds / 2))
        passes &+= 1
        for slot in learners.indices {
            if let end = learners[slot].timeout(options, committed: tracker.lastCommitted, now: now) { drop(slot, end) }
        }
        if phase == .leading || phase == .retiring { pingAll(now: now) }
        removeClosedLearners()
        if !isRelay { checkQuorum(now: now) }
    }

    /// A vote shows that a voter is still looking for a leader.
    ///
    /// If this leader is still gathering epochs, that voter may never connect, because it cannot reach this server or
    /// is ahead of it. See ``EnsembleOptions/maximumWaitForEpochMilliseconds``.
    ///
    /// - Parameter delayMilliseconds: how long the network and the disks can hold up a healthy follower.
    package mutating func voterIsLooking(_ server: ServerID, delayMilliseconds: Int64 = 0, now: Instant) {
        let limit = options.maximumWaitForEpochMilliseconds
        guard phase == .gatheringEpochs, server != options.myID, quorum.configuration.isVoter(server), limit >= 0,
            now.milliseconds(since: started) - delayMilliseconds >= limit
        else { return }
        stepDown("server \(server) is still looking for a leader")
    }

    private var timeoutReason: String {
        let missing =
            switch phase {
            case .gatheringEpochs: "no quorum has connected"
            case _ where !supporters.contains(options.myID): "the epoch was not stored"
            case .awaitingEpochAcks: "no quorum has acknowledged epoch \(epoch)"
            default: "no quorum has synced with this leader"
            }
        return "\(missing) within \(options.initMilliseconds) ms"
    }

    /// Sends a heartbeat, and steps down if no quorum has been heard for `limit` beats.
    private mutating func beat(now: Instant, limit: Int) {
        nextBeat = now.advanced(byMilliseconds: options.beatMilliseconds)
        pingAll(now: now)
        guard !isRelay else { return }
        for slot in learners.indices { learners[slot].beat() }
        let hearsQuorum = quorum.decidesWithLeader { learners.hasFollower($0) { $0.wasHeard(within: limit) } }
        // An election is pointless if the followers cannot form a quorum without this server.
        guard isDispensable, !hearsQuorum else { return }
        actions.append(.standAside)
        stepDown("quorum lost: no quorum was heard for \(Int64(limit) * options.beatMilliseconds) ms")
    }

    private mutating func pingAll(now: Instant) {
        lease.pinged(now: now)
        // A quorum can have answered only the previous PING, which does not make this leader late.
        let interval = isRelay ? 0 : pingMilliseconds
        let lag = PingLag.data(milliseconds: now.milliseconds(since: lease.lastHeard(now: now)) - interval)
        let ping = QuorumPacket(.ping, zxid: tracker.lastProposed, data: lag).bytes
        for slot in learners.indices { learners[slot].ping(ping, now: now, into: &actions) }
    }

    private mutating func answeredPing(_ slot: Int, now: Instant) {
        let endsDoubt = learners[slot].answeredPing()
        if voter(slot) != nil {
            updateLease()
            answerSyncs(askedThrough: leadsThrough)
            admitHeld(now: now)
        }
        guard endsDoubt else { return }
        countAcknowledgement(slot)
        commitAcknowledged(now: now)
    }

    /// Whether the followers form a quorum without this leader.
    package var isDispensable: Bool {
        phase == .leading && quorum.decides { $0 != options.myID && learners.hasFollower($0) { $0.stage == .serving } }
    }

    /// Steps down if the connected followers no longer make a quorum.
    private mutating func checkQuorum(now: Instant) {
        switch phase {
        case .gatheringEpochs, .steppedDown: return
        case .awaitingEpochAcks, .awaitingAcks:
            // The quorum has disconnected, or its promises cannot be counted. It gets half a tick to return, because
            // waiting for the phase's deadline would only delay the next election.
            guard phase == .awaitingEpochAcks ? canGetEpochAcks : isConnectedToQuorum else {
                let since = quorumMissingSince ?? now
                quorumMissingSince = since
                if now.milliseconds(since: since) >= options.tickMilliseconds / 2 {
                    stepDown("quorum lost while the followers were syncing")
                }
                return
            }
            quorumMissingSince = nil
        case .leading:
            // Check once per tick, which is every second pass.
            if passes.isMultiple(of: 2), !isConnectedToQuorum { stepDown("quorum lost: too few followers are left") }
        case .retiring:
            if !isConnectedToQuorum || now >= phaseDeadline {
                stepDown("another server leads under the new configuration")
            }
        }
    }

    /// Whether the voters that have acknowledged the epoch, or still may, form a quorum. A voter that had promised this
    /// epoch earlier never counts, because it may have promised it to another leader.
    private var canGetEpochAcks: Bool {
        quorum.decidesWithLeader {
            supporters.contains($0) || learners.hasFollower($0) { $0.isKnown && $0.stage <= .informed }
        }
    }

    private var isConnectedToQuorum: Bool { quorum.decidesWithLeader { learners.hasFollower($0) { $0.isKnown } } }

    // MARK: The lease

    /// The latest time at which a quorum is known to have followed this leader; `nil` before the first confirmation. No
    /// other leader existed before that time, so a session that was active then cannot expire before its timeout.
    package var followedAt: Instant? { phase == .leading ? lease.followedAt : nil }

    /// When a quorum was last known to follow this leader, which is at least the time at which it began to lead.
    package func quorumHeardAt(now: Instant) -> Instant { lease.lastHeard(now: now) }

    /// The longest time between two PINGs.
    package var pingMilliseconds: Int64 { options.pingMilliseconds(beatMilliseconds: options.beatMilliseconds) }

    /// The end of the lease. No other server can begin to lead before this time.
    package var leadsThrough: Instant { phase == .leading ? lease.end ?? .start : .start }

    /// Recomputes the lease after a ping reply, a disconnection or a change of the configuration.
    private mutating func updateLease() {
        guard !isRelay else { return }
        lease.update(learners.indices.compactMap { voter($0) == nil ? nil : learners[$0].promise }, quorum: quorum)
    }

    /// Pings the followers soon, so that ``followedAt`` advances to at least `now`.
    package mutating func confirm(now: Instant) { if phase == .leading, lease.confirm(now: now) { pingAll(now: now) } }

    /// Extends the lease to cover a sync that arrived at `now`, and keeps renewing it for further syncs.
    package mutating func confirmForSync(now: Instant) {
        if phase == .leading, lease.extend(now: now) { pingAll(now: now) }
    }

    // MARK: Relaying to observers (QuorumProtocol.md, section 9)

    /// Tells the observers of transactions that the leader has committed, in order.
    ///
    /// - Parameter leader: the designated leader if the last transaction is a reconfiguration; otherwise `nil`.
    package mutating func relay(_ proposals: [Proposal], activating leader: ServerID?, now: Instant) {
        guard phase == .leading, let last = proposals.last else { return }
        for proposal in proposals { history.append(proposal) }
        tracker.skip(to: last.zxid)
        learners.relay(proposals, activating: leader, now: now, into: &actions)
        for slot in learners.indices where learners[slot].stage == .epochAcknowledged && !isAhead(slot) {
            synchronise(slot, now: now)
        }
        removeClosedLearners()
    }

    /// Whether an observer already has transactions of this epoch that this relay has not committed yet. They will
    /// commit if the epoch lasts, so the observer waits instead of truncating them.
    private func isAhead(_ slot: Int) -> Bool {
        isRelay && learners[slot].lastZxid > tracker.lastCommitted && learners[slot].lastZxid.epoch == epochStart.epoch
    }

    /// Passes the leader's sync reply to an observer, which has been sent all earlier commits.
    package mutating func answerSync(on link: LinkID) {
        guard let slot = learners.slot(of: link), learners[slot].stage == .serving else { return }
        learners[slot].stream.send(ConnectedLearner.syncAnswer, into: &actions)
        removeClosedLearners()
    }

    /// Tells a relay when its server has last heard the leader; see ``PingLag``.
    package mutating func leaderWasHeard(at moment: Instant) { lease.heard(at: moment) }

    /// Tells a relay that a new configuration is in force.
    package mutating func adopted(_ next: EnsembleConfiguration) { quorum.install(next) }

    /// Whether a connection is one of this machine's.
    package func serves(_ link: LinkID) -> Bool { learners.slot(of: link) != nil }

    // MARK: Shared helpers

    /// Skips zxids, so that a test can reach the end of an epoch without four billion proposals.
    mutating func skipZxidsForTesting(to zxid: Zxid) { tracker.skip(to: zxid) }

    private func slot(of link: LinkID) -> Int? { phase == .steppedDown ? nil : learners.slot(of: link) }

    private mutating func drop(_ slot: Int, _ end: LinkCloseReason) { learners[slot].stream.close(end, into: &actions) }

    /// Removes closed connections. It runs at the end of an event, so that slot numbers stay valid during the event.
    private mutating func removeClosedLearners() { if learners.removeClosed() { updateLease() } }

    private mutating func stepDown(_ reason: String) {
        guard phase != .steppedDown else { return }
        phase = .steppedDown
        actions.append(.stepDown(reason: reason))
    }

    /// Returns the learner's id if it is a voter; otherwise `nil`.
    private func voter(_ slot: Int) -> ServerID? {
        let server = learners[slot].serverID
        return !learners[slot].isObserver && quorum.isVoter(server) ? server : nil
    }
}
