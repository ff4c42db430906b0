import ConclaveCore
import ConclaveStorage

/// A follower's or observer's side of the quorum port, from dialling its leader to losing it.
///
/// ```
/// connecting ─▶ discovering ─▶ promising ─▶ opening ─┬─ DIFF ──────────────────────▶ synchronising
///     ▲  │           │          (disk)               ├─ TRUNC ─▶ truncating (disk) ─▶    │
///     └──┴───────────┘ again                         └─ SNAP ──▶ receivingSnapshot ─▶    │
///                                                                                        NEWLEADER
///               serving ◀─ UPTODATE ─ acknowledged ◀─ savingEpoch ◀─ securing ◀─ storingSnapshot
///                                                       (disk)        (disk)     (disk, SNAP only)
/// ```
///
/// The history that precedes NEWLEADER becomes durable before the epoch does, and the epoch before NEWLEADER is
/// acknowledged (ZOOKEEPER-3911, -4643, -4646). Any protocol violation ends in
/// ``LearnerAction/lookAgain(reason:memoryIsStale:)``, after which every event is ignored. Each attempt to follow uses
/// a new machine.
///
/// Source: Apache ZooKeeper's `Learner`, `Follower` and `Observer`; Junqueira, Reed, Serafini: Zab (2011), phases 1 to
/// 3.
package struct LearnerMachine: Sendable {
    enum Phase: Equatable {
        case connecting
        case waitingToConnect(until: Instant)
        /// The learner waits for LEADERINFO.
        case discovering
        case promising
        /// The learner waits for DIFF, TRUNC or SNAP.
        case opening
        case receivingSnapshot(zxid: Zxid)
        case truncating(to: Zxid)
        /// The learner receives transactions until NEWLEADER, which must not arrive before the zxid that the opening
        /// packet announced.
        case synchronising(through: Zxid)
        case storingSnapshot
        /// The learner waits until the transactions that preceded NEWLEADER are synced.
        case securing(through: Zxid)
        case savingEpoch
        /// The learner has acknowledged NEWLEADER and waits for UPTODATE.
        case acknowledged
        case serving
        case ended
    }

    /// The limit on buffered or uncommitted bytes, above which the learner abandons its leader. A healthy leader stays
    /// far below it.
    package static let maximumWaitingBytes = 256 << 20
    /// The simulator recognises this reason for leaving a leader, because no healthy ensemble may give it.
    package static let malformedPacketReason = "sent a malformed packet"
    /// The number of sessions in one PING reply (48 KiB). An Apache leader rejects packets above its `jute.maxbuffer`,
    /// which may be small.
    package static let touchesPerPacket = 4_096
    private static let turnedAway = "connections are accepted and then closed"

    package let options: EnsembleOptions
    /// The last zxid of the local history, which is reported to the leader.
    private let lastZxid: Zxid
    /// Whether this server has lost data. It then counts towards no quorum until it has the leader's history.
    private let hasForgotten: Bool
    /// The id, digest and committed point of the local history; `nil` if cluster ids are not used.
    private var own: LocalHistory?
    /// The description of the leader's history that came with its DIFF, TRUNC or SNAP.
    package private(set) var offer: HistoryOffer?
    /// The MOVED that preceded UPTODATE; `nil` if the leader does not announce moves.
    package private(set) var firstMove: SessionMove?

    /// The server that was dialled last, which is the leader or, for an observer, possibly a follower.
    package var master: ServerID?

    private(set) var phase = Phase.connecting
    private var dialer: LeaderDialer
    private var discovery: EpochDiscovery
    private(set) var membership: LearnerMembership
    private var detector: LeaderFailureDetector
    /// Limits how much the next packets may commit at once. Further packets wait for ``takeMore(now:)``.
    package var commitStep = CommitStep.unlimited
    package private(set) var hasMoreToTake = false

    private var packets: QuorumPacketDecoder
    private var stream: SnapshotStreamDecoder
    private(set) var backlog: LearnerBacklog
    /// The history on disk is not the leader's: transactions go to memory until a snapshot replaces it.
    private var memoryIsStale = false
    /// Whether a possibly fuzzy snapshot was loaded, and no PING has yet given an upper bound for its contents.
    private var snapshotMayBeFuzzy = false
    private var pingZxid = Zxid.zero

    private var output = ByteWriter()
    /// The buffer that was last handed to the caller. It alternates with `output` to avoid allocations.
    private var lastOutput = ByteWriter()
    private var actions: [LearnerAction] = []

    /// Creates a learner whose first action is to dial the leader.
    ///
    /// - Parameters:
    ///   - acceptedEpoch: the promised epoch on disk, which is never less than `currentEpoch`.
    ///   - lastZxid: the newest transaction in the local log, all of which must be applied; -1 if there is no database.
    ///   - wantsSnapshotIn: the epoch from ``LearnerAction/startOver(wantsSnapshotIn:)``; otherwise `nil`.
    ///   - configuration: the configuration in force.
    ///   - moves: the moves of sessions that this server has heard of in `currentEpoch`.
    package init(
        options: EnsembleOptions, role: EnsembleMember.Role, leader: ServerID, acceptedEpoch: Int64,
        currentEpoch: Int64,
        lastZxid: Zxid, wantsSnapshotIn: Int64? = nil, configuration: EnsembleConfiguration,
        hasForgotten: Bool = false, own: LocalHistory? = nil, moves: MoveCount = .unknown, now: Instant
    ) {
        self.options = options
        (self.lastZxid, self.hasForgotten, self.own) = (lastZxid, hasForgotten, own)
        dialer = LeaderDialer(options, now: now)
        discovery = EpochDiscovery(
            accepted: acceptedEpoch, current: currentEpoch, wantsSnapshotIn: wantsSnapshotIn, moves: moves)
        membership = LearnerMembership(configuration, options: options, role: role, leader: leader)
        // Use the highest possible limit. The leader's limits may exceed this server's, and committed transactions must
        // be accepted.
        packets = QuorumPacketDecoder(maximumBytes: Limits.entry.value)
        stream = SnapshotStreamDecoder(maximumFieldBytes: Limits.entry.value)
        backlog = LearnerBacklog(at: lastZxid)
        detector = LeaderFailureDetector(now: now)
        actions.append(.connect)
    }

    // MARK: Queries

    package var role: EnsembleMember.Role { membership.role }
    package var leader: ServerID { membership.leader }
    /// The configuration that NEWLEADER carried. The learner adopts it at UPTODATE.
    package var announced: EnsembleConfiguration? { membership.announced }
    /// The leader's epoch; 0 before it is known.
    package var epoch: Int64 { discovery.epoch }
    /// What the leader promises about its replies to revalidations; see ``LeaderInfo``.
    package var leaderRevalidation: RevalidationLevel { discovery.leaderRevalidation }
    /// Clients can be served.
    package var isServing: Bool { phase == .serving }
    /// A connection is being dialled.
    package var isConnecting: Bool { phase == .connecting }
    /// Whether the leader's first packet, LEADERINFO, is still missing.
    package var hasNotReachedLeader: Bool { epoch == 0 }
    /// When the leader was last heard, less the ``PingLag`` that it or a relay has reported.
    package var leaderHeardAt: Instant { detector.silentSince.advanced(byMilliseconds: -detector.lagMilliseconds) }
    /// The longest time between two PINGs of the leader.
    package var pingMilliseconds: Int64 { options.pingMilliseconds(beatMilliseconds: detector.beatMilliseconds) }
    /// The size of the buffered packets that wait for the disk or for the next commit step.
    package var waitingBytes: Int { readsPackets && !hasMoreToTake ? 0 : packets.pendingBytes }

    // MARK: Output

    /// Moves the pending actions to the end of `taken`.
    package mutating func takeActions(into taken: inout [LearnerAction]) {
        if output.count > 0 {
            if phase != .ended { actions.append(.send(output.bytes)) }
            swap(&output, &lastOutput)
            output.reset(expecting: lastOutput.count)
        }
        guard !taken.isEmpty else { return swap(&taken, &actions) }
        taken.append(contentsOf: actions)
        actions.removeAll(keepingCapacity: true)
    }

    // MARK: Connecting

    /// The connection to the leader is established.
    package mutating func connected(now: Instant) {
        guard phase == .connecting else { return }
        phase = .discovering
        detector.restartTimeout(now: now)
        var info = LearnerInfo(serverID: options.myID, configurationVersion: membership.configuration.version)
        if options.leaseMilliseconds > 0 || options.leaderTimeoutMilliseconds > 0 {
            info.leaseMilliseconds = Int32(clamping: options.leaseMilliseconds)
        }
        info.hasForgotten = hasForgotten
        // The shift cannot overflow for any epoch that fits into a zxid.
        let zxid = Zxid(rawValue: discovery.acceptedEpoch << 32)
        send(role == .observer ? .observerInfo : .followerInfo, zxid: zxid, data: info.data)
    }

    /// The leader could not be reached.
    package mutating func connectFailed(reason: String, now: Instant) {
        if phase == .connecting { tryAgain(reason, now: now) }
    }

    private mutating func tryAgain(_ reason: String, now: Instant) {
        guard let next = dialer.failed(options, now: now) else {
            return end("server \(leader) could not be reached \(dialer.failures) times: \(reason)")
        }
        phase = .waitingToConnect(until: next)
    }

    /// The connection to the leader has closed.
    ///
    /// A connection that closes before the leader has sent anything counts as a failed dial, because a proxy may accept
    /// connections for a leader that is not listening yet. The learner retries unless the leader is known to be in an
    /// election.
    package mutating func closed(now: Instant) {
        // Process all buffered packets first, because the last of them may designate the next leader.
        commitStep = .unlimited
        takeMore(now: now)
        switch phase {
        case .connecting: connectFailed(reason: Self.turnedAway, now: now)
        // This is the connection of the previous attempt, whose failure was counted already.
        case .waitingToConnect: break
        case .discovering where packets.pendingBytes == 0:
            if dialer.turnedAway() { fallthrough }
            tryAgain(Self.turnedAway, now: now)
        case .discovering, .promising, .opening, .receivingSnapshot, .truncating, .synchronising, .storingSnapshot,
            .securing, .savingEpoch, .acknowledged, .serving, .ended:
            end("the connection to server \(leader) was closed")
        }
    }

    /// A vote has arrived which shows that the leader is itself looking for a leader.
    ///
    /// The vote may be old, so it is ignored once the leader has sent anything on the quorum connection. Before that,
    /// the vote can end the attempt to follow.
    ///
    /// - Parameter isLate: whether the leader is still looking although it has had time to receive the votes that
    ///   elected it.
    package mutating func leaderIsLooking(isLate: Bool) {
        switch phase {
        case .connecting, .waitingToConnect: end("server \(leader) is looking for a leader itself")
        case .discovering:
            guard packets.pendingBytes == 0 else { return }
            if isLate || dialer.leaderIsLooking() { end("server \(leader) is looking for a leader itself") }
        case .promising, .opening, .receivingSnapshot, .truncating, .synchronising, .storingSnapshot, .securing,
            .savingEpoch, .acknowledged, .serving, .ended:
            break
        }
    }

    // MARK: Receiving packets

    /// Handles bytes from the leader, which need not end at a packet boundary.
    package mutating func received(_ bytes: Span<UInt8>, now: Instant) {
        switch phase {
        case .connecting, .waitingToConnect, .ended: return
        case .receivingSnapshot: stream.append(bytes)
        default: packets.append(bytes)
        }
        detector.received(now: now)
        process(now: now)
        if packets.pendingBytes > Self.maximumWaitingBytes || backlog.uncommittedBytes > Self.maximumWaitingBytes {
            end("server \(leader) sent more data than this server can buffer")
        }
    }

    /// Processes the packets that were postponed because the last ``commitStep`` was used up.
    package mutating func takeMore(now: Instant) { if hasMoreToTake { process(now: now) } }

    /// Processes the buffered input, as far as the phase allows.
    private mutating func process(now: Instant) {
        var step = commitStep
        hasMoreToTake = false
        while true {
            if case .receivingSnapshot(let zxid) = phase {
                guard receiveSnapshot(zxid) else { return }
            }
            guard readsPackets else { return }
            guard !step.isUsedUp else { return hasMoreToTake = true }
            do throws(QuorumPacketError) {
                guard let packet = try packets.next() else { return }
                let uncommitted = backlog.uncommittedBytes
                handle(packet, now: now)
                if packet.kind != .proposal {
                    step.count(bytes: max(packet.payload?.count ?? 0, uncommitted - backlog.uncommittedBytes))
                }
            } catch {
                return end("server \(leader) \(Self.malformedPacketReason): \(error)")
            }
        }
    }

    /// Whether the phase processes packets. They stay buffered while the disk finishes work that they depend on.
    private var readsPackets: Bool {
        switch phase {
        case .discovering, .opening, .synchronising, .securing, .savingEpoch, .acknowledged, .serving: true
        case .connecting, .waitingToConnect, .promising, .receivingSnapshot, .truncating, .storingSnapshot, .ended:
            false
        }
    }

    private mutating func handle(_ packet: QuorumPacket, now: Instant) {
        switch phase {
        case .discovering: receivedLeaderInfo(packet, now: now)
        case .opening:
            // In this phase a PING is only a heartbeat, and the leader expects no reply.
            if packet.kind != .ping { receivedOpening(packet) }
        case .synchronising, .securing, .savingEpoch, .acknowledged, .serving: follow(packet, now: now)
        case .connecting, .waitingToConnect, .promising, .receivingSnapshot, .truncating, .storingSnapshot, .ended:
            preconditionFailure("a packet was taken out in phase \(phase)")
        }
    }

    /// Handles a packet that arrives after the opening DIFF, TRUNC or SNAP.
    private mutating func follow(_ packet: QuorumPacket, now: Instant) {
        switch packet.kind {
        case .proposal: receivedProposal(packet)
        case .commit: commit(packet.zxid, designatedLeader: nil)
        case .inform: inform(packet.payload, zxid: packet.zxid, designatedLeader: nil)
        case .commitAndActivate, .informAndActivate: receivedActivation(packet)
        case .ping:
            detector.lagMilliseconds = PingLag.milliseconds(in: packet.data)
            receivedPing(packet.zxid, now: now)
        case .newLeader: receivedNewLeader(packet)
        case .upToDate:
            detector.answered(now: now)
            receivedUpToDate(HistoryClaim(packet.data))
        // The learner forwards nothing before it serves, so it ignores any earlier reply.
        case .sync: if phase == .serving { actions.append(.syncAnswered) }
        case .revalidate: if phase == .serving { receivedRevalidation(packet) }
        case .moved: receivedMove(packet)
        case .diff, .truncate, .snapshot, .leaderInfo:
            end("server \(leader) sent \(packet.kind) after synchronisation had begun")
        case .request, .ack, .followerInfo, .observerInfo, .ackEpoch:
            end("server \(leader) sent \(packet.kind), which only learners send")
        }
    }

    /// The caller has stopped reading from the connection, which suspends the timeouts.
    package mutating func paused() { detector.pause() }

    /// The caller reads from the connection again, and the timeouts start afresh.
    package mutating func resumed(now: Instant) { detector.resume(now: now) }

    // MARK: Discovery

    /// Handles LEADERINFO, in which the leader offers its new epoch.
    private mutating func receivedLeaderInfo(_ packet: QuorumPacket, now: Instant) {
        guard packet.kind == .leaderInfo else {
            return end("server \(leader) sent \(packet.kind) before it named its epoch")
        }
        guard let info = try? LeaderInfo(packet.data), info.protocolVersion >= LearnerInfo.protocolVersion else {
            return end("server \(leader) speaks a protocol older than release 3.4")
        }
        guard hasSameClusterID(info.history) else { return }
        detector.beatMilliseconds = Int64(info.beatMilliseconds)
        switch discovery.offered(packet.zxid.rawValue >> 32, info, to: role) {
        case .promise:
            phase = .promising
            actions.append(.saveAcceptedEpoch(epoch))
        case .followWithoutPromise: acknowledgeEpoch(now: now)
        case .refuse:
            end("the epoch of server \(leader), \(epoch), is below the accepted one, \(discovery.acceptedEpoch)")
        }
    }

    /// Returns `false` and ends the attempt if the leader has a different cluster id.
    private mutating func hasSameClusterID(_ claim: HistoryClaim?) -> Bool {
        guard let id = own?.claim.rival(in: claim) else { return true }
        actions.append(.otherHistory(id))
        end("cluster id mismatch: server \(leader) has another history")
        return false
    }

    /// The promised epoch is durable, so the learner can send ACKEPOCH.
    package mutating func savedAcceptedEpoch(now: Instant) {
        guard phase == .promising else { return }
        acknowledgeEpoch(now: now)
        process(now: now)
    }

    private mutating func acknowledgeEpoch(now: Instant) {
        let packet = discovery.acknowledgement(lastZxid: lastZxid, claim: own?.claim, hasForgotten: hasForgotten)
        packet.encode(into: &output)
        phase = .opening
        detector.restartTimeout(now: now)
    }

    // MARK: Synchronisation

    /// Handles the opening packet (DIFF, TRUNC or SNAP), which says how this learner catches up.
    private mutating func receivedOpening(_ packet: QuorumPacket) {
        let zxid = packet.zxid
        guard zxid.rawValue >= 0, zxid.rawValue >> 32 <= epoch else {
            return end("server \(leader) sent \(packet.kind) to \(zxid), which is not in its epoch, \(epoch)")
        }
        guard !discovery.wantsSnapshot || packet.kind == .snapshot else {
            return end("server \(leader) was asked for a snapshot and sent \(packet.kind)")
        }
        guard packet.kind == .diff || packet.kind == .truncate || packet.kind == .snapshot else {
            return end("server \(leader) began with \(packet.kind) instead of DIFF, TRUNC or SNAP")
        }
        guard preservesLocalHistory(from: packet) else { return }
        switch packet.kind {
        case .diff:
            guard zxid >= lastZxid, lastZxid >= .zero else {
                return end("server \(leader) sent a DIFF to \(zxid), which does not continue from \(lastZxid)")
            }
            log(.info, "server \(leader) sends the missing transactions from \(lastZxid) to \(zxid)")
            phase = .synchronising(through: zxid)
        case .truncate:
            guard zxid <= lastZxid else {
                return end("server \(leader) sent a TRUNC to \(zxid), which is beyond \(lastZxid)")
            }
            log(
                .warning,
                "server \(leader) lacks the transactions after \(zxid); truncating the log, which ends at \(lastZxid)")
            phase = .truncating(to: zxid)
            actions.append(.truncate(to: zxid))
        default:
            let purpose = lastZxid < .zero ? "" : " to replace the history up to \(lastZxid)"
            log(.info, "server \(leader) sends a snapshot at \(zxid)" + purpose)
            memoryIsStale = true
            snapshotMayBeFuzzy = true
            actions.append(.beginSnapshot)
            phase = .receivingSnapshot(zxid: zxid)
            let rest = packets.takeRest()
            stream.append(rest.span)
        }
    }

    /// Ensures that local transactions which the opening packet would discard are preserved in files.
    /// - Returns: whether to proceed with the packet. If more than a tail is in doubt, only a snapshot will do.
    private mutating func preservesLocalHistory(from opening: QuorumPacket) -> Bool {
        offer = HistoryOffer(opening.data)
        guard hasSameClusterID(offer?.claim) else { return false }
        if own?.isStranger(to: offer, last: lastZxid) == true {
            actions.append(.nameHistory)
            end("server \(leader) has begun a history without the data of this server")
            return false
        }
        // If this learner requested a snapshot, the decision from the previous connection stands, because this time the
        // leader was not told the real last zxid.
        guard !discovery.wantsSnapshot, let divergence = own?.divergence(at: opening, offer, in: epoch, last: lastZxid)
        else {
            return true
        }
        actions.append(.keep(divergence))
        if case .tail = divergence { return true }
        guard opening.kind != .snapshot else { return true }
        phase = .ended
        actions.append(.startOver(wantsSnapshotIn: epoch))
        return false
    }

    /// Adopts the leader's cluster id unless the local id is settled. Returns whether a changed id is being stored.
    private mutating func take(_ claim: HistoryClaim?) -> Bool {
        guard let claim, claim != .unnamed, let known = own?.claim, known.settledID == nil, known != claim else {
            return false
        }
        own?.claim = claim
        actions.append(.saveClaim(claim))
        return true
    }

    /// The log has been truncated and the tree reloaded.
    package mutating func truncated(now: Instant) {
        guard case .truncating(let zxid) = phase else { return }
        backlog = LearnerBacklog(at: zxid)
        phase = .synchronising(through: zxid)
        detector.restartTimeout(now: now)
        process(now: now)
    }

    /// The log could not be truncated, for example because the only remaining snapshot contains the transactions to be
    /// removed.
    ///
    /// The learner reconnects and requests a snapshot. It avoids an election, because in an ensemble of two the leader
    /// would then step down and the same failure would repeat.
    package mutating func truncationFailed(now: Instant) {
        guard case .truncating(let zxid) = phase else { return }
        log(.warning, "the log cannot be truncated after \(zxid); server \(leader) is asked for a snapshot")
        phase = .ended
        actions.append(.startOver(wantsSnapshotIn: epoch))
    }

    /// Decodes the buffered part of the snapshot.
    /// - Returns: whether the snapshot is complete, so that ordinary packets follow.
    private mutating func receiveSnapshot(_ zxid: Zxid) -> Bool {
        do throws(DecodingError) {
            while let batch = try stream.next() { actions.append(.loadSnapshot(batch)) }
        } catch {
            end("server \(leader) sent a malformed snapshot: \(error)")
            return false
        }
        guard stream.isComplete else { return false }
        let rest = stream.takeRest()
        packets.append(rest.span)
        stream = SnapshotStreamDecoder(maximumFieldBytes: Limits.entry.value)
        actions.append(.endSnapshot(zxid: zxid))
        backlog = LearnerBacklog(at: zxid)
        phase = .synchronising(through: zxid)
        return true
    }

    // MARK: NEWLEADER

    /// Handles NEWLEADER. The learner first makes the received history durable, then the epoch, and only then sends its
    /// ACK.
    private mutating func receivedNewLeader(_ packet: QuorumPacket) {
        guard case .synchronising(let promised) = phase else { return end("server \(leader) sent NEWLEADER twice") }
        guard packet.zxid == epochStart else {
            return end("server \(leader) sent NEWLEADER \(packet.zxid) in epoch \(epoch)")
        }
        guard backlog.received >= promised else {
            return end(
                "server \(leader) promised transactions up to \(promised), but sent them only up to \(backlog.received)"
            )
        }
        if let reason = membership.announce(packet.data, into: &actions) { return end(reason) }
        if memoryIsStale {
            phase = .storingSnapshot
            actions.append(.writeSnapshot)
        } else {
            secure()
        }
    }

    /// The snapshot has taken the place of the history on disk.
    package mutating func snapshotWritten(now: Instant) {
        guard phase == .storingSnapshot else { return }
        memoryIsStale = false
        detector.restartTimeout(now: now)
        for proposal in backlog.release() { actions.append(.append(proposal)) }
        secure()
        process(now: now)
    }

    private mutating func secure() {
        phase = .securing(through: backlog.received)
        saveEpochIfSecured()
    }

    private mutating func saveEpochIfSecured() {
        guard case .securing(let zxid) = phase else { return }
        if let first = backlog.unsynced.first, first.zxid <= zxid { return }
        // A changed cluster id also requires the disk write, because the leader takes the ACK as proof that the id is
        // stored.
        if !take(offer?.claim), epoch == discovery.currentEpoch, !hasForgotten {
            acknowledge()
        } else {
            phase = .savingEpoch
            actions.append(.saveCurrentEpoch(epoch))
        }
    }

    /// The current epoch is durable, so the learner can acknowledge NEWLEADER.
    package mutating func savedCurrentEpoch(now: Instant) {
        guard phase == .savingEpoch else { return }
        detector.restartTimeout(now: now)
        acknowledge()
    }

    private mutating func acknowledge() {
        send(.ack, zxid: epochStart)
        phase = .acknowledged
    }

    // MARK: UPTODATE

    /// Handles UPTODATE, which means that a quorum has the leader's history and the learner may serve.
    private mutating func receivedUpToDate(_ claim: HistoryClaim?) {
        guard hasSameClusterID(claim) else { return }
        if phase == .acknowledged || phase == .serving, claim?.settledID != nil { _ = take(claim) }
        switch phase {
        case .acknowledged: break
        case .serving where claim != nil: return
        // Apache ZooKeeper also ignores a repeated UPTODATE.
        case .serving: return log(.warning, "server \(leader) sent UPTODATE again")
        default: return end("server \(leader) sent UPTODATE before this server acknowledged NEWLEADER")
        }
        if let reason = membership.adoptAnnounced(into: &actions) { return end(reason) }
        phase = .serving
        send(.ack, zxid: epochStart)
        actions.append(.startServing(epoch: epoch))
        acknowledgeProposals()
    }

    // MARK: Durability

    /// Everything up to the receipt's zxid survives a crash.
    package mutating func synced(_ receipt: DurableReceipt, now: Instant) {
        guard phase != .ended else { return }
        backlog.synced(through: receipt.through)
        if case .securing = phase {
            detector.restartTimeout(now: now)
            saveEpochIfSecured()
        }
        acknowledgeProposals()
    }

    /// Acknowledges the synced proposals. This waits for UPTODATE, because the leader treats the first ACK as the reply
    /// to NEWLEADER.
    private mutating func acknowledgeProposals() {
        guard phase == .serving else { return }
        while let zxid = backlog.popUnacknowledged() { send(.ack, zxid: zxid) }
    }

    /// The epoch's zxid with counter 0, which NEWLEADER and its ACK carry.
    private var epochStart: Zxid { Zxid(rawValue: epoch << 32) }

    // MARK: Proposals and commits

    /// Handles PROPOSAL, a transaction that is logged now and applied once it is committed.
    private mutating func receivedProposal(_ packet: QuorumPacket) {
        guard let proposal = proposal(packet.payload, zxid: packet.zxid) else { return }
        take(proposal, isAcknowledged: role == .participant)
    }

    /// Handles COMMITANDACTIVATE and INFORMANDACTIVATE, which commit a reconfiguration.
    private mutating func receivedActivation(_ packet: QuorumPacket) {
        guard let activation = try? Activation(packet.data) else {
            return end("server \(leader) activated a configuration without naming its leader")
        }
        if packet.kind == .commitAndActivate { return commit(packet.zxid, designatedLeader: activation.leader) }
        inform(activation.body.map(SharedBytes.init), zxid: packet.zxid, designatedLeader: activation.leader)
    }

    /// Handles INFORM, a transaction that is committed already.
    private mutating func inform(_ body: SharedBytes?, zxid: Zxid, designatedLeader: ServerID?) {
        guard let proposal = proposal(body, zxid: zxid) else { return }
        take(proposal, isAcknowledged: false)
        guard phase != .ended else { return }
        commit(zxid, designatedLeader: designatedLeader)
    }

    private mutating func proposal(_ body: SharedBytes?, zxid: Zxid) -> Proposal? {
        do throws(DecodingError) {
            let proposal = try Proposal(sharing: body)
            guard proposal.zxid == zxid else {
                end("server \(leader) sent transaction \(proposal.zxid) in a packet with zxid \(zxid)")
                return nil
            }
            return proposal
        } catch {
            end("server \(leader) sent a transaction \(zxid) that cannot be read: \(error)")
            return nil
        }
    }

    private mutating func take(_ proposal: Proposal, isAcknowledged: Bool) {
        // Skip duplicates. The leader may resend transactions that are in the snapshot, or that it sent while it began
        // to forward.
        guard proposal.zxid > backlog.received else { return }
        guard backlog.isNext(proposal.zxid), Int64(proposal.zxid.epoch) <= epoch else {
            return end("server \(leader) sent transaction \(proposal.zxid) out of order, after \(backlog.received)")
        }
        if proposal.operation == .reconfig, case .reconfigure(_, let data, _) = proposal.transaction.change {
            if let reason = membership.propose(data, at: proposal.zxid, into: &actions) { return end(reason) }
        }
        if memoryIsStale {
            backlog.hold(proposal, isAcknowledged: isAcknowledged)
        } else {
            backlog.append(proposal, isAcknowledged: isAcknowledged)
            actions.append(.append(proposal))
        }
    }

    private mutating func commit(_ zxid: Zxid, designatedLeader: ServerID?) {
        guard zxid > backlog.committed else { return }
        guard let first = backlog.uncommitted.first, first.zxid == zxid else {
            let expected = backlog.uncommitted.first.map(\.zxid.description) ?? "none"
            return end("server \(leader) committed \(zxid), but the oldest proposal is \(expected)")
        }
        if let held = backlog.commitFirst() {
            actions.append(.apply(held))
        } else if let designatedLeader {
            actions.append(.activates(leader: designatedLeader))
            actions.append(.commit(through: zxid))
        } else if case .commit? = actions.last {
            actions[actions.count - 1] = .commit(through: zxid)
        } else {
            actions.append(.commit(through: zxid))
        }
        if let reason = membership.commit(zxid, successor: designatedLeader, into: &actions) { end(reason) }
    }

    // MARK: Serving clients

    /// Handles PING. The learner replies only after UPTODATE, because the leader would misinterpret an earlier reply.
    private mutating func receivedPing(_ zxid: Zxid, now: Instant) {
        if snapshotMayBeFuzzy {
            // This PING was sent after the snapshot, so the snapshot contains nothing newer than the PING's zxid.
            snapshotMayBeFuzzy = false
            actions.append(.digestsHold(after: zxid))
        }
        guard phase == .serving else { return }
        pingZxid = zxid
        detector.answered(now: now)
        actions.append(.pingReceived)
    }

    private mutating func receivedRevalidation(_ packet: QuorumPacket) {
        guard let answer = try? RevalidationAnswer(packet.data) else {
            return end("server \(leader) sent a malformed session revalidation reply")
        }
        actions.append(.revalidated(answer.session, answer.isValid))
    }

    private mutating func receivedMove(_ packet: QuorumPacket) {
        guard let move = try? SessionMove(packet.data) else {
            return end("server \(leader) sent a malformed notice of a moved session")
        }
        if phase == .serving { actions.append(.moved(move)) } else { firstMove = move }
    }

    /// Forwards a client's request to the leader. The call is ignored unless the learner serves; the caller learns from
    /// `lookAgain` that no reply will come.
    ///
    /// - Parameter identities: the client's identities; `nil` for a createSession, when they are not known yet.
    package mutating func forward(_ request: ForwardedRequest, identities: [Identity]?) {
        guard phase == .serving else { return }
        request.encode(identities: identities, into: &output)
    }

    /// Asks the leader to restart a session's timeout. The call is ignored unless the learner serves.
    package mutating func revalidate(
        _ session: SessionID, timeoutMilliseconds: Int32, purpose: RevalidationRequest.Purpose = .reconnect
    ) {
        guard phase == .serving else { return }
        let request = RevalidationRequest(session: session, timeoutMilliseconds: timeoutMilliseconds, purpose: purpose)
        send(.revalidate, data: request.data)
    }

    /// Answers a PING with the sessions that were active since the previous reply. The call is ignored unless the
    /// learner serves.
    ///
    /// Sessions that do not fit into one packet are sent first, in packets without a zxid. An Apache leader treats
    /// those like any reply, while a Conclave leader knows that they answer no PING.
    package mutating func answerPing(_ touches: [SessionTouch]) { send(touches, zxid: pingZxid) }

    /// Sends the active sessions as an unsolicited heartbeat. It has no zxid, because it answers no PING.
    package mutating func sendHeartbeat(_ touches: [SessionTouch]) { send(touches, zxid: QuorumPacket.noZxid) }

    private mutating func send(_ touches: [SessionTouch], zxid: Zxid) {
        guard phase == .serving else { return }
        var rest = touches[...]
        while rest.count > Self.touchesPerPacket {
            send(.ping, data: SessionTouches.encode(Array(rest.prefix(Self.touchesPerPacket))))
            rest = rest.dropFirst(Self.touchesPerPacket)
        }
        send(.ping, zxid: zxid, data: SessionTouches.encode(Array(rest)))
    }

    // MARK: Heartbeats and timeouts

    /// Runs heartbeats and timeouts. Call it no later than ``nextDeadline``; extra calls are harmless.
    ///
    /// - Parameter extraBeats: how many heartbeats more than usual the leader may miss.
    package mutating func tick(now: Instant, extraBeats: Int = 0) {
        if now >= nextBeat { missBeat(now: now, limit: EnsembleOptions.beatsPerTimeout + extraBeats) }
        if now >= nextOwnHeartbeat {
            detector.answered(now: now)
            actions.append(.heartbeatDue)
        }
        guard now >= phaseDeadline else { return }
        switch phase {
        case .connecting: end("server \(leader) could not be reached in time")
        case .waitingToConnect:
            guard now < dialer.deadline else { return end("server \(leader) could not be reached in time") }
            phase = .connecting
            actions.append(.connect)
        case .discovering, .opening, .receivingSnapshot, .synchronising, .acknowledged, .serving:
            endForSilence(now: now)
        case .promising, .truncating, .storingSnapshot, .securing, .savingEpoch, .ended: break
        }
    }

    /// When ``tick(now:extraBeats:)`` has something to do.
    package var nextDeadline: Instant { min(phaseDeadline, nextBeat, nextOwnHeartbeat) }

    private var nextBeat: Instant {
        detector.isPaused || phase == .ended ? .distantFuture : detector.nextBeat(isServing: isServing)
    }
    private var nextOwnHeartbeat: Instant { isServing ? detector.nextOwnHeartbeat : .distantFuture }

    private var phaseDeadline: Instant {
        // While reading is paused, silence is not the leader's fault.
        if detector.isPaused { return .distantFuture }
        return switch phase {
        case .connecting: dialer.deadline
        case .waitingToConnect(let until): min(until, dialer.deadline)
        // The leader may wait silently for other learners for up to `initLimit` before it sends UPTODATE.
        case .discovering, .opening, .receivingSnapshot, .synchronising, .acknowledged:
            detector.silentSince.advanced(byMilliseconds: options.initMilliseconds)
        case .serving: detector.silentSince.advanced(byMilliseconds: options.syncMilliseconds)
        // These phases wait for the local disk. A dead leader is detected afterwards.
        case .promising, .truncating, .storingSnapshot, .securing, .savingEpoch, .ended: .distantFuture
        }
    }

    /// The server that this learner dials has sent a pulse on the election port.
    ///
    /// A pulse counts as a heartbeat in two cases. Before UPTODATE, the leader may have nothing to send on the quorum
    /// connection. In the middle of a packet, a lost segment blocks that connection until TCP retransmits it.
    package mutating func leaderPulsed(timeoutMilliseconds: Int64, now: Instant) {
        if hasNotReachedLeader {
            detector.beatMilliseconds = timeoutMilliseconds / Int64(EnsembleOptions.beatsPerTimeout)
        }
        detector.answersPulses = true
        if countsPulses { detector.heard(now: now) }
    }

    /// Whether a pulse counts as a heartbeat now. A serving observer never counts one, because it can turn to
    /// another server without an election.
    private var countsPulses: Bool { !isServing || role == .participant && packets.pendingBytes > 0 }

    /// Counts a missed heartbeat, and abandons the leader when `limit` beats are missing in a row.
    private mutating func missBeat(now: Instant, limit: Int) {
        if detector.missed(now: now) >= limit, options.leaderTimeoutMilliseconds > 0 { return endForSilence(now: now) }
        if detector.answersPulses, countsPulses { actions.append(.askForPulse) }
    }

    private mutating func endForSilence(now: Instant) {
        let silence = now.milliseconds(since: detector.silentSince)
        end("nothing was heard from server \(master ?? leader) for \(silence) ms")
    }

    // MARK: Shared helpers

    private mutating func send(_ kind: QuorumPacket.Kind, zxid: Zxid = QuorumPacket.noZxid, data: [UInt8]? = nil) {
        QuorumPacket.encode(kind, zxid: zxid, data: data, into: &output)
    }

    private mutating func log(_ level: EventLevel, _ message: String) {
        actions.append(.log(ServerEvent(level, message)))
    }

    private mutating func end(_ reason: String) {
        guard phase != .ended else { return }
        phase = .ended
        actions.append(.lookAgain(reason: reason, memoryIsStale: memoryIsStale))
    }
}
