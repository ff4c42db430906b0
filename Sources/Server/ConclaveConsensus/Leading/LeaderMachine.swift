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

    package let options: EnsembleOptions
    package internal(set) var phase = Phase.gatheringEpochs
    /// The new epoch; may still grow while epochs are gathered.
    package internal(set) var epoch: Int64
    /// Everything that is committed, as far as memory goes.
    var history: CommittedLog
    /// What this server has to show for itself.
    let own: (currentEpoch: Int64, lastZxid: Zxid)
    /// `nil` where ids are not used. To be set before the first event.
    package var naming: HistoryNaming?

    var quorum: JointQuorum
    var learners = LearnerSet()
    var tracker: ProposalTracker
    var lease: LeaderLease
    var nextBeat: Instant
    /// What is outstanding, in bytes. The caller asks it before it proposes.
    package var window: SendWindow
    /// Counts from the next commit on. What is beyond it waits for ``commitMore(now:)``.
    package var commitStep = CommitStep.unlimited
    package internal(set) var hasMoreToCommit = false

    /// Voters that have sent what this phase waits for.
    var supporters: Set<ServerID>
    var phaseDeadline: Instant
    var nextPass: Instant
    var passes = 0
    var quorumMissingSince: Instant?
    let started: Instant
    /// Another server leads: see ``init(relayingIn:confirmsSessions:options:configuration:lastZxid:history:now:)``.
    var isRelay = false
    /// What learners are told, see ``LeaderInfo``. A relay can only say what its leader says.
    var confirmsSessions = true

    var actions: [LeaderAction] = []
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
        acceptedEpoch: Int64, currentEpoch: Int64, lastZxid: Zxid, history: CommittedLog, now: Instant
    ) {
        self.options = options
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

    /// Epochs are the upper half of a signed number.
    static let lastEpoch = Int64(Int32.max)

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

    func slot(of link: LinkID) -> Int? { phase == .steppedDown ? nil : learners.slot(of: link) }

    mutating func drop(_ slot: Int, _ end: LinkEnd) { learners[slot].stream.close(end, into: &actions) }

    /// Ends an event: slots stay what they are until then.
    mutating func sweep() { if learners.removeClosed() { updateLease() } }

    mutating func stepDown(_ reason: String) {
        guard phase != .steppedDown else { return }
        phase = .steppedDown
        actions.append(.stepDown(reason: reason))
    }

    /// The number under which a learner's word counts; `nil` for those that have no say.
    func voter(_ slot: Int) -> ServerID? {
        let server = learners[slot].serverID
        return !learners[slot].isObserver && quorum.isVoter(server) ? server : nil
    }
}
