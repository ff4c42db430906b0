import ConclaveCore
import ConclaveWire

/// A follower's or observer's side of the quorum port, from dialling its leader to losing it.
///
/// ```
/// connecting ─▶ discovering ─▶ promising ─▶ opening ─┬─ DIFF ──────────────────────▶ synchronising
///     ▲  │           │          (disk)               ├─ TRUNC ─▶ truncating (disk) ─▶    │
///     └──┴───────────┘ again                                    └─ SNAP ──▶ receivingSnapshot ─▶    │
///                                                                                        NEWLEADER
///               serving ◀─ UPTODATE ─ acknowledged ◀─ savingEpoch ◀─ securing ◀─ storingSnapshot
///                                                       (disk)        (disk)     (disk, SNAP only)
/// ```
///
/// What the leader sends before NEWLEADER is durable before the epoch is, and the epoch before NEWLEADER is
/// acknowledged (ZOOKEEPER-3911, -4643, -4646). Anything that does not fit ends in
/// ``LearnerAction/lookAgain(reason:memoryIsStale:)``, after which every event is ignored; a new connection is a new
/// machine.
///
/// Source: `Learner`, `Follower` and `Observer` of the reference; Junqueira, Reed, Serafini: Zab (2011), phases 1 to 3.
package struct LearnerMachine: Sendable {
    enum Phase: Equatable {
        case connecting
        case waitingToConnect(until: Instant)
        /// For LEADERINFO.
        case discovering
        case promising
        /// For DIFF, TRUNC or SNAP.
        case opening
        case receivingSnapshot(zxid: Zxid)
        case truncating(to: Zxid)
        /// Up to NEWLEADER, which must not come before what the opening packet has promised.
        case synchronising(through: Zxid)
        case storingSnapshot
        /// Until what came before NEWLEADER has been synced.
        case securing(through: Zxid)
        case savingEpoch
        /// For UPTODATE.
        case acknowledged
        case serving
        case ended
    }

    /// Bytes that may be waiting before the leader is given up: far more than it may have outstanding.
    package static let maximumWaitingBytes = 256 << 20
    /// The simulator recognises this reason for leaving a leader, because no healthy ensemble may give it.
    package static let malformedPacketReason = "sent a malformed packet"
    /// 48 KiB: an Apache leader takes no packet above its `jute.maxbuffer`, which may be small.
    package static let touchesPerPacket = 4_096
    private static let turnedAway = "connections are accepted and then closed"

    package let options: EnsembleOptions
    /// The end of the own history, which the leader is told.
    private let lastZxid: Zxid
    /// This server has lost data: it supports nobody's history before it has the leader's. To be set before it connects.
    private let hasForgotten: Bool
    /// `nil` where ids are not used. To be set before it connects.
    private var own: OwnHistory?
    /// What the leader has said of its history with its opening packet.
    package private(set) var offer: HistoryOffer?

    private(set) var phase = Phase.connecting
    private var dialer: LeaderDialer
    private var discovery: EpochDiscovery
    private(set) var membership: LearnerMembership
    private var watch: LeaderWatch
    /// Counts from the next packets on. Those beyond it wait for ``takeMore(now:)``.
    package var commitStep = CommitStep.unlimited
    package private(set) var hasMoreToTake = false

    private var packets: QuorumPacketDecoder
    private var stream: SnapshotStreamDecoder
    private(set) var backlog: LearnerBacklog
    /// The history on disk is not the leader's: transactions go to memory until a snapshot replaces it.
    private var memoryIsStale = false
    /// A snapshot was loaded and no PING has told yet how far it may reach.
    private var digestsAreVague = false
    private var pingZxid = Zxid.zero

    private var output = ByteWriter()
    /// What was handed out last. The two buffers take turns, so that neither is allocated again.
    private var lastOutput = ByteWriter()
    private var actions: [LearnerAction] = []

    /// Dials at once.
    ///
    /// - Parameters:
    ///   - acceptedEpoch: as stored; never behind `currentEpoch`.
    ///   - lastZxid: the newest transaction of the own log, all of which must be applied; -1 if there is no database.
    ///   - wantsSnapshotIn: see ``LearnerAction/startOver(wantsSnapshotIn:)``; `nil` otherwise.
    ///   - configuration: the one that holds.
    package init(
        options: EnsembleOptions, role: EnsembleMember.Role, leader: ServerID, acceptedEpoch: Int64,
        currentEpoch: Int64,
        lastZxid: Zxid, wantsSnapshotIn: Int64? = nil, configuration: EnsembleConfiguration,
        hasForgotten: Bool = false, own: OwnHistory? = nil, now: Instant
    ) {
        self.options = options
        (self.lastZxid, self.hasForgotten, self.own) = (lastZxid, hasForgotten, own)
        dialer = LeaderDialer(options, now: now)
        discovery = EpochDiscovery(accepted: acceptedEpoch, current: currentEpoch, wantsSnapshotIn: wantsSnapshotIn)
        membership = LearnerMembership(configuration, options: options, role: role, leader: leader)
        // A leader's limits may be higher than this server's: what it has committed must be taken.
        packets = QuorumPacketDecoder(maximumBytes: Limits.entry.value)
        stream = SnapshotStreamDecoder(maximumFieldBytes: Limits.entry.value)
        backlog = LearnerBacklog(at: lastZxid)
        watch = LeaderWatch(now: now)
        actions.append(.connect)
    }

    // MARK: Queries

    package var role: EnsembleMember.Role { membership.role }
    package var leader: ServerID { membership.leader }
    /// What NEWLEADER brought; adopted with UPTODATE.
    package var announced: EnsembleConfiguration? { membership.announced }
    /// The leader's epoch; 0 before it is known.
    package var epoch: Int64 { discovery.epoch }
    /// What the leader says of itself, see ``LeaderInfo``.
    package var leaderConfirmsSessions: Bool { discovery.leaderConfirmsSessions }
    /// Clients can be served.
    package var isServing: Bool { phase == .serving }
    /// A connection is being dialled.
    package var isConnecting: Bool { phase == .connecting }
    /// The leader has not said a word on the quorum port.
    package var hasNotReachedLeader: Bool { epoch == 0 }
    /// Bytes of packets that are not looked at before the disk or the caller has done what they build on.
    package var waitingBytes: Int { readsPackets && !hasMoreToTake ? 0 : packets.pendingBytes }

    // MARK: Output

    /// Appends what is to be done since the last call.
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

    /// The connection to the leader stands.
    package mutating func connected(now: Instant) {
        guard phase == .connecting else { return }
        phase = .discovering
        watch.restartTimeout(now: now)
        var info = LearnerInfo(serverID: options.myID, configurationVersion: membership.configuration.version)
        if options.leaseMilliseconds > 0 || options.leaderTimeoutMilliseconds > 0 {
            info.leaseMilliseconds = Int32(clamping: options.leaseMilliseconds)
        }
        info.hasForgotten = hasForgotten
        // Wraps for no epoch that a zxid can hold.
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

    /// The connection is gone.
    ///
    /// One that ends before the leader has said anything tells no more than one that could not be made: a relay in
    /// between takes connections for a leader that does not listen yet. Unless the leader is known to lead no more.
    package mutating func closed(now: Instant) {
        // The leader's last words may name its successor.
        commitStep = .unlimited
        takeMore(now: now)
        switch phase {
        case .connecting: connectFailed(reason: Self.turnedAway, now: now)
        // The last try, which was reported already.
        case .waitingToConnect: break
        case .discovering where packets.pendingBytes == 0:
            if dialer.turnedAway() { fallthrough }
            tryAgain(Self.turnedAway, now: now)
        case .discovering, .promising, .opening, .receivingSnapshot, .truncating, .synchronising, .storingSnapshot,
            .securing, .savingEpoch, .acknowledged, .serving, .ended:
            end("the connection to server \(leader) was closed")
        }
    }

    /// The leader is heard to look for a leader itself.
    ///
    /// What it says on a working connection counts for more than a vote, which may have been under way for long. While it
    /// has said nothing there, a vote decides what becomes of the attempt.
    ///
    /// - Parameter isLate: it does so although it had the time to hear of the votes that made it the leader.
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

    /// Bytes have come from the leader, cut anywhere.
    package mutating func received(_ bytes: Span<UInt8>, now: Instant) {
        switch phase {
        case .connecting, .waitingToConnect, .ended: return
        case .receivingSnapshot: stream.append(bytes)
        default: packets.append(bytes)
        }
        watch.received(now: now)
        process(now: now)
        if packets.pendingBytes > Self.maximumWaitingBytes || backlog.uncommittedBytes > Self.maximumWaitingBytes {
            end("server \(leader) sent more data than this server can buffer")
        }
    }

    /// Takes the next ``commitStep``.
    package mutating func takeMore(now: Instant) { if hasMoreToTake { process(now: now) } }

    /// Goes on with what has been received, as far as the phase allows.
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

    /// Packets wait while the disk catches up with what they build on.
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
            // A PING is no more than a sign of life before the leader expects answers.
            if packet.kind != .ping { receivedOpening(packet) }
        case .synchronising, .securing, .savingEpoch, .acknowledged, .serving: follow(packet, now: now)
        case .connecting, .waitingToConnect, .promising, .receivingSnapshot, .truncating, .storingSnapshot, .ended:
            preconditionFailure("a packet was taken out in phase \(phase)")
        }
    }

    /// A packet behind the opening one.
    private mutating func follow(_ packet: QuorumPacket, now: Instant) {
        switch packet.kind {
        case .proposal: receivedProposal(packet)
        case .commit: commit(packet.zxid, designatedLeader: nil)
        case .inform: inform(packet.payload, zxid: packet.zxid, designatedLeader: nil)
        case .commitAndActivate, .informAndActivate: receivedActivation(packet)
        case .ping: receivedPing(packet.zxid, now: now)
        case .newLeader: receivedNewLeader(packet)
        case .upToDate:
            watch.answered(now: now)
            receivedUpToDate(HistoryClaim(packet.data))
        // Nobody can have asked before: an answer then is for nobody.
        case .sync: if phase == .serving { actions.append(.syncAnswered) }
        case .revalidate: if phase == .serving { receivedRevalidation(packet) }
        case .diff, .truncate, .snapshot, .leaderInfo:
            end("server \(leader) sent \(packet.kind) in the middle of its history")
        case .request, .ack, .followerInfo, .observerInfo, .ackEpoch:
            end("server \(leader) sent \(packet.kind), which only learners send")
        }
    }

    /// Nothing more is read from the connection.
    package mutating func paused() { watch.pause() }

    /// The connection is read again. The leader has as much time to be heard as at the begin.
    package mutating func resumed(now: Instant) { watch.resume(now: now) }

    // MARK: Discovery

    /// LEADERINFO: the epoch that the leader has found.
    private mutating func receivedLeaderInfo(_ packet: QuorumPacket, now: Instant) {
        guard packet.kind == .leaderInfo else {
            return end("server \(leader) sent \(packet.kind) before it named its epoch")
        }
        guard let info = try? LeaderInfo(packet.data), info.protocolVersion >= LearnerInfo.protocolVersion else {
            return end("server \(leader) speaks a protocol older than release 3.4")
        }
        guard isOfOwnHistory(info.history) else { return }
        watch.beatMilliseconds = Int64(info.beatMilliseconds)
        switch discovery.offered(packet.zxid.rawValue >> 32, info, to: role) {
        case .promise:
            phase = .promising
            actions.append(.saveAcceptedEpoch(epoch))
        case .followWithoutPromise: acknowledgeEpoch(now: now)
        case .refuse:
            end("the epoch of server \(leader), \(epoch), is below the accepted one, \(discovery.acceptedEpoch)")
        }
    }

    /// Ends the attempt if the leader is of another history.
    private mutating func isOfOwnHistory(_ claim: HistoryClaim?) -> Bool {
        guard let id = own?.claim.rival(in: claim) else { return true }
        actions.append(.otherHistory(id))
        end("cluster id mismatch: server \(leader) has another history")
        return false
    }

    /// The promise is on disk.
    package mutating func savedAcceptedEpoch(now: Instant) {
        guard phase == .promising else { return }
        acknowledgeEpoch(now: now)
        process(now: now)
    }

    private mutating func acknowledgeEpoch(now: Instant) {
        let packet = discovery.acknowledgement(lastZxid: lastZxid, claim: own?.claim, hasForgotten: hasForgotten)
        packet.encode(into: &output)
        phase = .opening
        watch.restartTimeout(now: now)
    }

    // MARK: Synchronisation

    /// DIFF, TRUNC or SNAP: where the leader's history and the own one part.
    private mutating func receivedOpening(_ packet: QuorumPacket) {
        let zxid = packet.zxid
        guard zxid.rawValue >= 0, zxid.rawValue >> 32 <= epoch else {
            return end("server \(leader) sent \(packet.kind) to \(zxid), which is not in its epoch, \(epoch)")
        }
        guard !discovery.wantsSnapshot || packet.kind == .snapshot else {
            return end("server \(leader) was asked for a snapshot and sent \(packet.kind)")
        }
        guard packet.kind == .diff || packet.kind == .truncate || packet.kind == .snapshot else {
            return end("server \(leader) began with \(packet.kind) instead of its history")
        }
        guard keepsOwnHistory(from: packet) else { return }
        switch packet.kind {
        case .diff:
            guard zxid >= lastZxid, lastZxid >= .zero else {
                return end("server \(leader) sent a DIFF to \(zxid), which does not continue from \(lastZxid)")
            }
            log(.info, "server \(leader) sends what is missing from \(lastZxid) to \(zxid)")
            phase = .synchronising(through: zxid)
        case .truncate:
            guard zxid <= lastZxid else {
                return end("server \(leader) sent a TRUNC to \(zxid), which is beyond \(lastZxid)")
            }
            log(
                .warning,
                "server \(leader) never had what follows \(zxid); truncating the log, which ends at \(lastZxid)")
            phase = .truncating(to: zxid)
            actions.append(.truncate(to: zxid))
        default:
            let purpose = lastZxid < .zero ? "" : " to replace the history up to \(lastZxid)"
            log(.info, "server \(leader) sends a snapshot at \(zxid)" + purpose)
            memoryIsStale = true
            digestsAreVague = true
            actions.append(.beginSnapshot)
            phase = .receivingSnapshot(zxid: zxid)
            let rest = packets.takeRest()
            stream.append(rest.span)
        }
    }

    /// Sees to it that nothing is lost by an opening packet.
    /// - Returns: whether the learner goes on with it. Only a snapshot can take the place of all files.
    private mutating func keepsOwnHistory(from opening: QuorumPacket) -> Bool {
        offer = HistoryOffer(opening.data)
        guard isOfOwnHistory(offer?.claim) else { return false }
        if own?.isStranger(to: offer, last: lastZxid) == true {
            actions.append(.nameHistory)
            end("server \(leader) has begun a history without the data of this server")
            return false
        }
        // What was found over the connection before stands: this leader was not told where the history ends.
        guard !discovery.wantsSnapshot, let parting = own?.parting(at: opening, offer, in: epoch, last: lastZxid) else {
            return true
        }
        actions.append(.keep(parting))
        guard case .everything = parting, opening.kind != .snapshot else { return true }
        phase = .ended
        actions.append(.startOver(wantsSnapshotIn: epoch))
        return false
    }

    /// - Returns: whether there is something new to store.
    private mutating func take(_ claim: HistoryClaim?) -> Bool {
        guard let claim, claim != .unnamed, let known = own?.claim, known.settledID == nil, known != claim else {
            return false
        }
        own?.claim = claim
        actions.append(.saveClaim(claim))
        return true
    }

    /// The log has been cut and the tree read again.
    package mutating func truncated(now: Instant) {
        guard case .truncating(let zxid) = phase else { return }
        backlog = LearnerBacklog(at: zxid)
        phase = .synchronising(through: zxid)
        watch.restartTimeout(now: now)
        process(now: now)
    }

    /// There is no history that ends there, so nothing was cut: the end that the leader never had is in the only snapshot left,
    /// for example. The leader is asked for a snapshot of its own, over another connection; this one must stay within the role,
    /// since a leader of two would otherwise have to give up and everything would begin anew.
    package mutating func truncationFailed(now: Instant) {
        guard case .truncating(let zxid) = phase else { return }
        log(.warning, "the log cannot be truncated after \(zxid); server \(leader) is asked for a snapshot")
        phase = .ended
        actions.append(.startOver(wantsSnapshotIn: epoch))
    }

    /// Goes on with the snapshot.
    /// - Returns: whether it is complete, and packets follow.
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

    /// NEWLEADER: all that came before it must be durable before the epoch is, and that before the answer.
    private mutating func receivedNewLeader(_ packet: QuorumPacket) {
        guard case .synchronising(let promised) = phase else { return end("server \(leader) sent NEWLEADER twice") }
        guard packet.zxid == epochStart else {
            return end("server \(leader) sent NEWLEADER \(packet.zxid) in epoch \(epoch)")
        }
        guard backlog.received >= promised else {
            return end("server \(leader) promised transactions up to \(promised), sent them up to \(backlog.received)")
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
        watch.restartTimeout(now: now)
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
        // The leader counts on the id when it hears of the epoch.
        if !take(offer?.claim), epoch == discovery.currentEpoch, !hasForgotten {
            acknowledge()
        } else {
            phase = .savingEpoch
            actions.append(.saveCurrentEpoch(epoch))
        }
    }

    /// The epoch is on disk.
    package mutating func savedCurrentEpoch(now: Instant) {
        guard phase == .savingEpoch else { return }
        watch.restartTimeout(now: now)
        acknowledge()
    }

    private mutating func acknowledge() {
        send(.ack, zxid: epochStart)
        phase = .acknowledged
    }

    // MARK: UPTODATE

    /// UPTODATE: a quorum has the same history.
    private mutating func receivedUpToDate(_ claim: HistoryClaim?) {
        guard isOfOwnHistory(claim) else { return }
        if phase == .acknowledged || phase == .serving, claim?.settledID != nil { _ = take(claim) }
        switch phase {
        case .acknowledged: break
        case .serving where claim != nil: return
        // The reference takes no notice either.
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
            watch.restartTimeout(now: now)
            saveEpochIfSecured()
        }
        acknowledgeProposals()
    }

    /// The leader takes the first ACK it gets for that of NEWLEADER, so those of proposals wait until it has said
    /// UPTODATE.
    private mutating func acknowledgeProposals() {
        guard phase == .serving else { return }
        while let zxid = backlog.popUnacknowledged() { send(.ack, zxid: zxid) }
    }

    /// What is acknowledged for the epoch as a whole.
    private var epochStart: Zxid { Zxid(rawValue: epoch << 32) }

    // MARK: Proposals and commits

    /// PROPOSAL: to be logged, and applied once it is committed.
    private mutating func receivedProposal(_ packet: QuorumPacket) {
        guard let proposal = proposal(packet.payload, zxid: packet.zxid) else { return }
        take(proposal, isAcknowledged: role == .participant)
    }

    /// COMMITANDACTIVATE or INFORMANDACTIVATE.
    private mutating func receivedActivation(_ packet: QuorumPacket) {
        guard let activation = try? Activation(packet.data) else {
            return end("server \(leader) activated a configuration without naming its leader")
        }
        if packet.kind == .commitAndActivate { return commit(packet.zxid, designatedLeader: activation.leader) }
        inform(activation.body.map(SharedBytes.init), zxid: packet.zxid, designatedLeader: activation.leader)
    }

    /// INFORM: a proposal that is committed already.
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
        // What is in the snapshot, or was sent while the leader began to forward, may come again.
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
            return end("server \(leader) committed \(zxid), the oldest proposal is \(expected)")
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

    /// PING. Before UPTODATE the leader would take an answer for something else.
    private mutating func receivedPing(_ zxid: Zxid, now: Instant) {
        if digestsAreVague {
            // It was sent behind the snapshot, and nothing later than it can have been in there.
            digestsAreVague = false
            actions.append(.digestsHold(after: zxid))
        }
        guard phase == .serving else { return }
        pingZxid = zxid
        watch.answered(now: now)
        actions.append(.pingReceived)
    }

    private mutating func receivedRevalidation(_ packet: QuorumPacket) {
        guard let answer = try? RevalidationAnswer(packet.data) else {
            return end("server \(leader) sent a malformed session revalidation reply")
        }
        actions.append(.revalidated(answer.session, answer.isValid))
    }

    /// Passes a client's request on. Ignored while not serving: whoever waits learns from `lookAgain` that nothing
    /// comes.
    ///
    /// - Parameter identities: who the client is; `nil` before that is known, with createSession.
    package mutating func forward(_ request: ForwardedRequest, identities: [Identity]?) {
        guard phase == .serving else { return }
        request.encode(identities: identities, into: &output)
    }

    /// Asks whether a session that a client came back with is alive, and takes it over; for a ping, only whether it is
    /// alive and here. Ignored while not serving.
    package mutating func revalidate(_ session: SessionID, timeoutMilliseconds: Int32, isPing: Bool = false) {
        guard phase == .serving else { return }
        let request = RevalidationRequest(
            session: session, timeoutMilliseconds: timeoutMilliseconds, isPing: isPing)
        send(.revalidate, data: request.data)
    }

    /// Answers a PING with the sessions that were heard of since the last one. Ignored while not serving.
    ///
    /// Those that one packet does not hold go ahead in packets without a zxid: an Apache leader takes them like any answer, ours
    /// knows by it that they answer nothing.
    package mutating func answerPing(_ touches: [SessionTouch]) { send(touches, zxid: pingZxid) }

    /// The same without a PING, and so without a zxid.
    package mutating func giveSignOfLife(_ touches: [SessionTouch]) { send(touches, zxid: QuorumPacket.noZxid) }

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

    /// Time has passed. To be called at ``nextDeadline``; more often does no harm.
    ///
    /// - Parameter extraBeats: how many heartbeats more than usual the leader may miss.
    package mutating func tick(now: Instant, extraBeats: Int = 0) {
        if now >= nextBeat { missBeat(now: now, limit: EnsembleOptions.beatsPerTimeout + extraBeats) }
        if now >= nextSignOfLife {
            watch.answered(now: now)
            actions.append(.signOfLifeDue)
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
    package var nextDeadline: Instant { min(phaseDeadline, nextBeat, nextSignOfLife) }

    private var nextBeat: Instant {
        watch.isPaused || phase == .ended ? .distantFuture : watch.nextBeat(isServing: isServing)
    }
    private var nextSignOfLife: Instant { isServing ? watch.nextSignOfLife : .distantFuture }

    private var phaseDeadline: Instant {
        // Whoever does not listen cannot say that the leader is silent.
        if watch.isPaused { return .distantFuture }
        return switch phase {
        case .connecting: dialer.deadline
        case .waitingToConnect(let until): min(until, dialer.deadline)
        // The leader waits for others so long before it says UPTODATE, and is silent meanwhile.
        case .discovering, .opening, .receivingSnapshot, .synchronising, .acknowledged:
            watch.silentSince.advanced(byMilliseconds: options.initMilliseconds)
        case .serving: watch.silentSince.advanced(byMilliseconds: options.syncMilliseconds)
        // The own disk is at work; a leader that is gone shows afterwards.
        case .promising, .truncating, .storingSnapshot, .securing, .savingEpoch, .ended: .distantFuture
        }
    }

    /// The leader has sent a pulse on the election port.
    ///
    /// That is a sign of life before UPTODATE, when the leader may have nothing to say here; and in the middle of a packet, because
    /// behind a lost segment nothing arrives until TCP has repeated it. At other times only this connection counts.
    package mutating func leaderPulsed(timeoutMilliseconds: Int64, now: Instant) {
        if hasNotReachedLeader {
            watch.beatMilliseconds = timeoutMilliseconds / Int64(EnsembleOptions.beatsPerTimeout)
        }
        watch.answersPulses = true
        if countsPulses { watch.heard(now: now) }
    }

    /// An observer's packet may be that of a follower.
    private var countsPulses: Bool { !isServing || role == .participant && packets.pendingBytes > 0 }

    /// A heartbeat of the leader has stayed away.
    private mutating func missBeat(now: Instant, limit: Int) {
        if watch.missed(now: now) >= limit, options.leaderTimeoutMilliseconds > 0 { return endForSilence(now: now) }
        if watch.answersPulses, countsPulses { actions.append(.askForPulse) }
    }

    private mutating func endForSilence(now: Instant) {
        end("nothing was heard from server \(leader) for \(now.milliseconds(since: watch.silentSince)) ms")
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
