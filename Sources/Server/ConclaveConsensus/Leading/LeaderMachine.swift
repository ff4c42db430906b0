import ConclaveCore
import ConclaveWire

/// A leader, from the end of the election to the loss of its quorum.
///
/// ```
/// gatheringEpochs ─ quorum of FOLLOWERINFO ─> awaitingEpochAcks ─ quorum of ACKEPOCH ─> awaitingAcks
///   ─ quorum of ACK(NEWLEADER) ─> leading
///   ─ reconfigured away ─> retiring                      anything ─ quorum lost, too late ─> steppedDown
/// ```
///
/// The leader stores each epoch while its followers store theirs. It counts itself when its own write is durable, and no
/// phase ends before that. The README of the module gives the safety argument.
///
/// The caller reports what happened and performs ``takeActions()`` in order. This type has the phases and the order
/// of steps; the README of the module lists its parts.
///
/// - Source: QuorumProtocol.md, sections 6 to 8 and 11; differences from the reference are listed in the module's
///   README.
package struct LeaderMachine: Sendable {
    /// Only goes forward.
    package enum Phase: Int, Comparable, Sendable {
        case gatheringEpochs, awaitingEpochAcks, awaitingAcks, leading, retiring, steppedDown

        package static func < (left: Phase, right: Phase) -> Bool { left.rawValue < right.rawValue }
    }

    /// Epochs are the upper half of a signed number.
    private static let lastEpoch = Int64(Int32.max)

    package let options: EnsembleOptions
    package private(set) var phase = Phase.gatheringEpochs
    /// The new epoch; may still grow while epochs are gathered.
    package private(set) var epoch: Int64
    /// Everything that is committed, as far as memory goes.
    private(set) var history: CommittedLog
    /// What this server has to show for itself.
    private let own: (currentEpoch: Int64, lastZxid: Zxid)
    /// `nil` where ids are not used. To be set before the first event.
    package private(set) var naming: HistoryNaming?

    private(set) var quorum: JointQuorum
    private var learners = LearnerSet()
    private(set) var tracker: ProposalTracker
    private var lease: LeaderLease
    private var nextBeat: Instant
    /// What is outstanding, in bytes. The caller asks it before it proposes.
    private var window: SendWindow
    /// Counts from the next commit on. What is beyond it waits for ``commitMore(now:)``.
    package var commitStep = CommitStep.unlimited
    package private(set) var hasMoreToCommit = false

    /// Voters that have sent what this phase waits for.
    private var supporters: Set<ServerID>
    private var phaseDeadline: Instant
    private var nextPass: Instant
    private var passes = 0
    private var quorumMissingSince: Instant?
    private let started: Instant
    /// Another server leads: see ``init(relayingIn:confirmsSessions:options:configuration:lastZxid:history:now:)``.
    private var isRelay = false
    /// What learners are told, see ``LeaderInfo``. A relay can only say what its leader says.
    private var confirmsSessions = true

    private var actions: [LeaderAction] = []
    /// What was handed out last. The two arrays take turns, so that neither is allocated again.
    private var taken: [LeaderAction] = []

    /// Begins where the election ended.
    ///
    /// - Parameters:
    ///   - lastSeen: a newer configuration than `configuration` that was proposed earlier and perhaps never came into force;
    ///     this leader brings it into force.
    ///   - lastZxid: the newest transaction in the own log, or the begin of an epoch that was led or followed since.
    ///   - history: the end of the own log; one that does not end with its newest transaction is not used.
    package init(
        options: EnsembleOptions, configuration: EnsembleConfiguration, lastSeen: EnsembleConfiguration? = nil,
        acceptedEpoch: Int64, currentEpoch: Int64, lastZxid: Zxid, history: CommittedLog,
        naming: HistoryNaming? = nil, now: Instant
    ) {
        (self.options, self.naming) = (options, naming)
        quorum = JointQuorum(configuration, leader: options.myID)
        // The begin of an epoch is no transaction: a history may end before it and still be whole.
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

    /// - Parameters:
    ///   - epoch: in which this server follows.
    ///   - confirmsSessions: whether the leader does, see ``LeaderInfo``.
    ///   - lastZxid: the newest transaction that this server has applied, or the begin of the epoch.
    package init(
        relayingIn epoch: Int64, confirmsSessions: Bool, options: EnsembleOptions,
        configuration: EnsembleConfiguration, lastZxid: Zxid, history: CommittedLog,
        naming: HistoryNaming? = nil, now: Instant
    ) {
        self.init(
            options: options, configuration: configuration, acceptedEpoch: epoch - 1, currentEpoch: epoch,
            lastZxid: lastZxid, history: history, naming: naming, now: now)
        isRelay = true
        self.confirmsSessions = confirmsSessions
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

    /// When ``tick(now:extraBeats:)`` is wanted next.
    package var nextDeadline: Instant {
        switch phase {
        case .steppedDown: .distantFuture
        case .leading, .retiring: min(nextPass, lease.nextPing, nextBeat)
        default: min(nextPass, phaseDeadline)
        }
    }

    /// What NEWLEADER carries, and learners acknowledge it with: the begin of the epoch.
    package var epochStart: Zxid { Zxid(rawValue: epoch << 32) }

    /// The zxid of the next proposal; `nil` when the epoch has no more.
    package var nextZxid: Zxid? { tracker.lastProposed.successor }

    /// Whether a learner may still need what stands in the logs.
    package var isCatchingSomebodyUp: Bool { learners.contains { $0.stage == .synchronising } }

    package var pending: PendingConfiguration? { quorum.pending }
    /// Followers that are up to date, voters or not, and this server.
    package var syncedServers: [ServerID] { [options.myID] + learners.syncedFollowers }
    package var report: LeaderReport { learners.report(under: quorum.configuration, started: started) }
    /// The learners that have said who they are.
    package var learnerReports: [LearnerReport] { learners.reports(epochStart: epochStart) }

    // MARK: Connections

    package mutating func learnerConnected(_ link: LinkID, now: Instant) {
        guard phase != .steppedDown else { return }
        learners.accept(link, options, now: now, into: &actions)
        sweep()
    }

    package mutating func learnerClosed(_ link: LinkID, now: Instant) {
        guard let slot = slot(of: link) else { return }
        learners[slot].stream.close(nil, into: &actions)
        sweep()
    }

    package mutating func received(_ bytes: Span<UInt8>, on link: LinkID, now: Instant) {
        guard let slot = slot(of: link) else { return }
        learners[slot].received(bytes, now: now)
        // A row of acknowledgements is counted at once: the proposals of a batch are committed, told and applied together.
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
        sweep()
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
                // What a learner has to say and one answer does not hold comes ahead of it, without a zxid.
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
                        isPing: request.isPing))
            default: drop(slot, .unexpected(packet.kind))
            }
        } catch {
            drop(slot, .badPacket("\(packet.kind): \(error)"))
        }
    }

    // MARK: Discovery (QuorumProtocol.md, section 7.1)

    /// FOLLOWERINFO or OBSERVERINFO: the first packet of a learner.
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
        let isBlind = info.protocolVersion < LearnerInfo.protocolVersion && !isObserver
        if isBlind, learners.contains(where: { $0.serverID == server && $0.knowsEpochs && $0.isKnown }) {
            // One packet, sent blindly, must not cast doubt on what a follower has acknowledged.
            return drop(slot, .numberInUse(server))
        }
        let accepted = Int64(packet.zxid.rawValue >> 32)
        if phase == .gatheringEpochs, accepted >= Self.lastEpoch { return drop(slot, .epochIsUsedUp(accepted)) }
        learners[slot].introduced(as: server, info, packet)
        guard phase == .gatheringEpochs else {
            if let voter = voter(slot), cannotFollow(voter, accepted: accepted, slot: slot) {
                return stepDown("server \(voter) has promised epoch \(accepted) and cannot follow in \(epoch)")
            }
            return inform(slot, now: now)
        }
        // A stranger must not use up the numbers of epochs: one that has promised more than this leader offers goes away.
        if quorum.isMember(server) { epoch = max(epoch, accepted + 1) }
        if let voter = voter(slot) { supporters.insert(voter) }
        chooseEpoch(now: now)
    }

    /// Lets servers in that have lost data, once a quorum of the others has followed since they came. Otherwise a leader that
    /// has been replaced could go on with the help of one that has forgotten so.
    private mutating func admitHeld(now: Instant) {
        for slot in learners.indices where learners[slot].stage == .connected {
            guard let (packet, since) = learners[slot].held, let followedAt, since <= followedAt else { continue }
            learners[slot].held = nil
            var info = LearnerInfo(packet.data)
            info.hasForgotten = false
            introduce(info, packet, slot: slot, now: now)
        }
    }

    /// Whether a voter has promised a later epoch to a leader that came to nothing. It will not follow in this one, so without
    /// another election the ensemble would be one server short for good. A voter that is connected has another epoch: whoever
    /// comes under its name besides does not disturb.
    private func cannotFollow(_ voter: ServerID, accepted: Int64, slot: Int) -> Bool {
        guard phase == .leading, accepted > epoch, accepted < Self.lastEpoch else { return false }
        return !learners.indices.contains { $0 != slot && learners[$0].serverID == voter && learners[$0].isKnown }
    }

    /// Fixes the epoch as soon as a quorum has reported; it is above everything any of them has promised.
    private mutating func chooseEpoch(now: Instant) {
        guard phase == .gatheringEpochs, hasSupport else { return }
        enter(.awaitingEpochAcks, now: now)
        actions.append(.saveAcceptedEpoch(epoch))
        if options.reconfigEnabled, quorum.configuration.version == 0, pending == nil {
            // From its first leader on, an ensemble's configuration takes precedence over any that was never in force.
            quorum.propose(quorum.configuration.with(version: epochStart.rawValue), at: .zero)
        }
        for slot in learners.indices where learners[slot].stage == .introduced { inform(slot, now: now) }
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
        sweep()
    }

    /// Sends LEADERINFO.
    private mutating func inform(_ slot: Int, now: Instant) {
        guard learners[slot].knowsEpochs else {
            // Its first packet said all that there is to know.
            let zxid = learners[slot].lastZxid
            return acknowledgeEpoch(AckEpoch(currentEpoch: zxid.rawValue >> 32), lastZxid: zxid, slot: slot, now: now)
        }
        learners[slot].enter(.informed, now: now)
        var info = LeaderInfo(
            confirmsSessions: confirmsSessions, beatMilliseconds: Int32(clamping: options.beatMilliseconds))
        info.history = naming?.claim
        learners[slot].stream.send(QuorumPacket(.leaderInfo, zxid: epochStart, data: info.data).bytes, into: &actions)
    }

    /// ACKEPOCH: what the learner has.
    private mutating func acknowledgeEpoch(_ ack: AckEpoch, lastZxid: Zxid, slot: Int, now: Instant) {
        let isOpen = phase == .awaitingEpochAcks
        if isOpen, let current = ack.currentEpoch {
            // A server that is about to join cannot be elected, and need not be: it does not know the change to be in force,
            // so whatever it has of this epoch was committed by the old voters, or not at all.
            let isJoining = voter(slot).map { !quorum.configuration.isVoter($0) } ?? false
            guard (current, isJoining ? .zero : lastZxid) <= own else {
                return drop(slot, .historyIsNewer(epoch: current, lastZxid))
            }
        }
        guard hear(ack.history, slot: slot) else { return }
        // A learner that has nothing to show does not support anybody's history.
        if isOpen, ack.currentEpoch != nil, lastZxid.rawValue != -1, let voter = voter(slot) {
            supporters.insert(voter)
        }
        learners[slot].lastZxid = lastZxid
        learners[slot].enter(.epochAcknowledged, now: now)
        if isOpen {
            considerEpochAcks(now: now)
        } else if maySynchronise, !isAhead(slot) {
            synchronise(slot, now: now)
        }
    }

    private mutating func considerEpochAcks(now: Instant) {
        guard phase == .awaitingEpochAcks, hasSupport else { return }
        // Servers that have lost their disks rely on it, and a leader that paused has had no tick yet.
        guard now < phaseDeadline else { return stepDown(tooLate) }
        enter(.awaitingAcks, now: now)
        naming?.propose(in: epoch, behind: own.lastZxid, by: options.myID, quorum: quorum)
        if let naming { actions.append(.saveClaim(naming.claim)) }
        actions.append(.saveCurrentEpoch(epoch))
        synchroniseWaiting(now: now)
    }

    /// A leader that is a quorum by itself settles the id of its history alone, so learners must not get that id before
    /// it is durable. Such a leader does not wait for them, so the delay costs clients nothing.
    private var maySynchronise: Bool {
        phase > .awaitingAcks || supporters.contains(options.myID) || !quorum.decidesWithLeader { _ in false }
    }

    private mutating func synchroniseWaiting(now: Instant) {
        guard maySynchronise else { return }
        for slot in learners.indices where learners[slot].stage == .epochAcknowledged { synchronise(slot, now: now) }
    }

    /// The own history is the epoch's from now on, and that is durable.
    package mutating func savedCurrentEpoch(now: Instant) {
        guard phase == .awaitingAcks else { return }
        supporters.insert(options.myID)
        countID(of: options.myID)
        synchroniseWaiting(now: now)
        considerActivation(now: now)
        sweep()
    }

    // MARK: The id of the history

    /// Takes the claim in ACKEPOCH; `false` if the learner is sent away.
    private mutating func hear(_ other: HistoryClaim?, slot: Int) -> Bool {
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

    /// A voter has the epoch on its disk, and the id with it.
    private mutating func countID(of voter: ServerID) {
        guard !isRelay, naming?.stored(by: voter, quorum: quorum) == true, let naming else { return }
        actions.append(.saveClaim(naming.claim))
        announce(naming.claim)
    }

    /// Tells learners that serve already of an id that is settled, with another UPTODATE.
    package mutating func announce(_ claim: HistoryClaim) {
        naming?.claim = claim
        for slot in learners.indices where learners[slot].stage == .serving && learners[slot].knowsIDs {
            learners[slot].stream.send(QuorumPacket(.upToDate, data: claim.data).bytes, into: &actions)
        }
    }

    // MARK: Synchronisation (QuorumProtocol.md, sections 7.2 to 7.4)

    /// Chooses how, and begins.
    private mutating func synchronise(_ slot: Int, now: Instant) {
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
            welcome(slot, now: now)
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

    // MARK: Broadcast (QuorumProtocol.md, sections 7.4 and 11)

    /// Reserves room for a proposal in the send window. Returns `false` if the proposal has to wait for commits.
    package mutating func admitsProposal(bytes: Int, now: Instant) -> Bool { window.admits(bytes, now: now) }

    /// Adapts the send window to the round-trip time of the farthest voter.
    package mutating func setRoundTrip(milliseconds: Int64) { window.setRoundTrip(milliseconds: milliseconds) }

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
    private mutating func acknowledge(_ zxid: Zxid, slot: Int, now: Instant) -> Bool {
        if zxid == epochStart { acknowledgeNewLeader(slot, now: now) }
        // Nobody can have logged what was not proposed.
        guard zxid.counter != 0, zxid <= tracker.lastProposed else { return false }
        learners[slot].acknowledged(zxid)
        return true
    }

    private mutating func commitAfterAcknowledgements(of slot: Int, now: Instant) {
        // What was logged before the new epoch was adopted does not count yet: after a crash the learner would stand for its
        // old epoch, and lose against servers that never saw the proposal.
        guard learners[slot].stage == .acknowledged || learners[slot].stage == .serving else { return }
        countAcknowledgement(slot)
        // Every follower acknowledges; for most of them the quorum was there before.
        if learners[slot].acknowledgedThrough > tracker.lastCommitted { commitAcknowledged(now: now) }
    }

    private mutating func countAcknowledgement(_ slot: Int) {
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
    private mutating func commitAcknowledged(now: Instant) {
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
        // The learner is about to leave a leader that retires, and its clients will ask again.
        guard phase == .leading else { return }
        // A sync changes nothing.
        if request.operation != .sync || isRelay { learners.lastForwarder = learners[slot].link }
        actions.append(.forwarded(learners[slot].link, request, identities))
    }

    /// Whether a client's session is alive and belongs to the learner now.
    package mutating func answer(_ answer: RevalidationAnswer, on link: LinkID, now: Instant) {
        guard let slot = slot(of: link), learners[slot].stage == .serving else { return }
        learners[slot].stream.send(QuorumPacket(.revalidate, data: answer.data).bytes, into: &actions)
        sweep()
    }

    /// A learner's client wants its server to have what was committed before now. The answer goes behind the COMMIT of that, and
    /// before the next one: the client may have asked for more meanwhile, and must hear in its own order.
    ///
    /// - Parameter last: the last transaction that was made when the sync came, whether it has been proposed or not.
    package mutating func sync(on link: LinkID, behind last: Zxid, now: Instant) {
        guard phase == .leading, let slot = learners.slot(of: link), learners[slot].stage == .serving else { return }
        let asker = voter(slot)
        let isQuorum = quorum.decidesWithLeader { $0 == asker }
        let asked = isQuorum || now <= leadsThrough ? Instant.start : now
        learners[slot].addSync(behind: last, asked: asked, lastPing: lease.lastPing)
        learners[slot].answerSyncs(committed: tracker.lastCommitted, askedThrough: leadsThrough, into: &actions)
        if !isQuorum { confirmForSync(now: now) }
        sweep()
    }

    /// Whether somebody waits for the last transaction that was committed.
    private var isSyncAwaited: Bool {
        learners.contains { $0.awaitedBySync.map { $0 <= tracker.lastCommitted } ?? false }
    }

    /// Answers what waited for a transaction that is committed now, behind its COMMIT.
    private mutating func answerSyncs(askedThrough: Instant) {
        for slot in learners.indices {
            learners[slot].answerSyncs(committed: tracker.lastCommitted, askedThrough: askedThrough, into: &actions)
        }
    }

    // MARK: Heartbeats and timeouts (QuorumProtocol.md, section 7.5)

    /// Time has passed. To be called at least at ``nextDeadline``; more often does no harm.
    ///
    /// - Parameter extraBeats: how many heartbeats more than usual servers may miss.
    package mutating func tick(now: Instant, extraBeats: Int = 0) {
        guard phase != .steppedDown else { return }
        if phase < .leading, now >= phaseDeadline { return stepDown(tooLate) }
        if phase >= .leading, now >= nextBeat { beat(now: now, limit: EnsembleOptions.beatsPerTimeout + extraBeats) }
        guard phase != .steppedDown else { return }
        if now >= lease.nextPing { pingAll(now: now) }
        guard now >= nextPass else { return }
        // After a pause one pass is enough.
        nextPass = now.advanced(byMilliseconds: max(1, options.tickMilliseconds / 2))
        passes &+= 1
        for slot in learners.indices {
            if let end = learners[slot].timeout(options, committed: tracker.lastCommitted, now: now) { drop(slot, end) }
        }
        if phase == .leading || phase == .retiring { pingAll(now: now) }
        sweep()
        if !isRelay { checkQuorum(now: now) }
    }

    /// A voter looks for a leader, as a notification of it shows.
    ///
    /// While epochs are still gathered that means that it may never come: it cannot reach this server, or is ahead of it;
    /// see ``EnsembleOptions/maximumWaitForEpochMilliseconds``.
    ///
    /// - Parameter delayMilliseconds: how long the network and the disks can hold up a healthy follower.
    package mutating func voterIsLooking(_ server: ServerID, delayMilliseconds: Int64 = 0, now: Instant) {
        let limit = options.maximumWaitForEpochMilliseconds
        guard phase == .gatheringEpochs, server != options.myID, quorum.configuration.isVoter(server), limit >= 0,
            now.milliseconds(since: started) - delayMilliseconds >= limit
        else { return }
        stepDown("server \(server) looks for a leader again")
    }

    private var tooLate: String {
        let missing =
            switch phase {
            case .gatheringEpochs: "no quorum has connected"
            case _ where !supporters.contains(options.myID): "the epoch was not stored"
            case .awaitingEpochAcks: "no quorum has acknowledged epoch \(epoch)"
            default: "no quorum has synced with this leader"
            }
        return "\(missing) within \(options.initMilliseconds) ms"
    }

    /// - Parameter limit: for how many beats a follower may be silent.
    private mutating func beat(now: Instant, limit: Int) {
        nextBeat = now.advanced(byMilliseconds: options.beatMilliseconds)
        pingAll(now: now)
        guard !isRelay else { return }
        for slot in learners.indices { learners[slot].beat() }
        let hearsQuorum = quorum.decidesWithLeader { learners.hasFollower($0) { $0.wasHeard(within: limit) } }
        // If the others cannot do without this server, an election helps nobody.
        guard isDispensable, !hearsQuorum else { return }
        actions.append(.standAside)
        stepDown("quorum lost: no quorum was heard for \(Int64(limit) * options.beatMilliseconds) ms")
    }

    private mutating func pingAll(now: Instant) {
        lease.pinged(now: now)
        let ping = QuorumPacket(.ping, zxid: tracker.lastProposed).bytes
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

    /// Whether the others can go on without this server.
    package var isDispensable: Bool {
        phase == .leading && quorum.decides { $0 != options.myID && learners.hasFollower($0) { $0.stage == .serving } }
    }

    /// Steps down if too few are left.
    private mutating func checkQuorum(now: Instant) {
        switch phase {
        case .gatheringEpochs, .steppedDown: return
        case .awaitingEpochAcks, .awaitingAcks:
            // A quorum was here and is not any more, or cannot count. It may come back at once; if not, waiting for the end
            // of the phase only keeps the others from finding a leader.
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
            // Every second pass is a tick.
            if passes.isMultiple(of: 2), !isConnectedToQuorum { stepDown("quorum lost: too few followers are left") }
        case .retiring:
            if !isConnectedToQuorum || now >= phaseDeadline {
                stepDown("another server leads under the new configuration")
            }
        }
    }

    /// Whether the voters that have acknowledged the epoch, and those that still may, decide. One that had promised the epoch
    /// before never will: its promise may have been to another leader.
    private var canGetEpochAcks: Bool {
        quorum.decidesWithLeader {
            supporters.contains($0) || learners.hasFollower($0) { $0.isKnown && $0.stage <= .informed }
        }
    }

    private var isConnectedToQuorum: Bool { quorum.decidesWithLeader { learners.hasFollower($0) { $0.isKnown } } }

    // MARK: The lease

    /// The latest moment at which a quorum is known to have followed this leader: no other had begun to lead before it, so a
    /// session that was heard of then is not ended sooner than its time-out says. `nil` before there is such a moment.
    package var followedAt: Instant? { phase == .leading ? lease.followedAt : nil }

    /// No other server has begun to lead before this moment, or will.
    package var leadsThrough: Instant { phase == .leading ? lease.end ?? .start : .start }

    /// A PING was answered, or other quorums decide.
    private mutating func updateLease() {
        guard !isRelay else { return }
        lease.update(learners.indices.compactMap { voter($0) == nil ? nil : learners[$0].promise }, quorum: quorum)
    }

    /// Asks the followers for a sign of life, so that ``followedAt`` comes to this moment soon.
    package mutating func confirm(now: Instant) { if phase == .leading, lease.confirm(now: now) { pingAll(now: now) } }

    /// A client waits until ``leadsThrough`` has come to this moment, and more may follow.
    package mutating func confirmForSync(now: Instant) {
        if phase == .leading, lease.extend(now: now) { pingAll(now: now) }
    }

    // MARK: Relaying to observers (QuorumProtocol.md, section 9)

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
    private func isAhead(_ slot: Int) -> Bool {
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

    // MARK: Shared helpers

    /// Skips zxids, so that a test can reach the end of an epoch without four billion proposals.
    mutating func skipZxidsForTesting(to zxid: Zxid) { tracker.skip(to: zxid) }

    private func slot(of link: LinkID) -> Int? { phase == .steppedDown ? nil : learners.slot(of: link) }

    private mutating func drop(_ slot: Int, _ end: LinkEnd) { learners[slot].stream.close(end, into: &actions) }

    /// Ends an event: slots stay what they are until then.
    private mutating func sweep() { if learners.removeClosed() { updateLease() } }

    private mutating func stepDown(_ reason: String) {
        guard phase != .steppedDown else { return }
        phase = .steppedDown
        actions.append(.stepDown(reason: reason))
    }

    /// The number under which a learner's word counts; `nil` for those that have no say.
    private func voter(_ slot: Int) -> ServerID? {
        let server = learners[slot].serverID
        return !learners[slot].isObserver && quorum.isVoter(server) ? server : nil
    }
}
