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

    package let options: EnsembleOptions
    /// The end of the own history, which the leader is told.
    let lastZxid: Zxid
    /// This server has lost data: it supports nobody's history before it has the leader's. To be set before it connects.
    package var hasForgotten = false
    /// `nil` where ids are not used. To be set before it connects.
    package var own: OwnHistory?
    /// What the leader has said of its history with its opening packet.
    package internal(set) var offer: HistoryOffer?

    var phase = Phase.connecting
    var dialer: LeaderDialer
    var discovery: EpochDiscovery
    var membership: LearnerMembership
    var watch: LeaderWatch
    /// Counts from the next packets on. Those beyond it wait for ``takeMore(now:)``.
    package var commitStep = CommitStep.unlimited
    package internal(set) var hasMoreToTake = false

    var packets: QuorumPacketDecoder
    var stream: SnapshotStreamDecoder
    var backlog: LearnerBacklog
    /// The history on disk is not the leader's: transactions go to memory until a snapshot replaces it.
    var memoryIsStale = false
    /// A snapshot was loaded and no PING has told yet how far it may reach.
    var digestsAreVague = false
    var pingZxid = Zxid.zero

    var output = ByteWriter()
    /// What was handed out last. The two buffers take turns, so that neither is allocated again.
    private var lastOutput = ByteWriter()
    var actions: [LearnerAction] = []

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
        lastZxid: Zxid, wantsSnapshotIn: Int64? = nil, configuration: EnsembleConfiguration, now: Instant
    ) {
        self.options = options
        self.lastZxid = lastZxid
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

    // MARK: Questions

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

    /// When ``tick(now:extraBeats:)`` has something to do.
    package var nextDeadline: Instant { min(phaseDeadline, nextBeat, nextSignOfLife) }

    var nextBeat: Instant { watch.isPaused || phase == .ended ? .distantFuture : watch.nextBeat(isServing: isServing) }
    var nextSignOfLife: Instant { isServing ? watch.nextSignOfLife : .distantFuture }

    var phaseDeadline: Instant {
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

    // MARK: Pauses

    /// Nothing more is read from the connection.
    package mutating func paused() { watch.pause() }

    /// The connection is read again. The leader has as much time to be heard as at the begin.
    package mutating func resumed(now: Instant) { watch.resume(now: now) }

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

    mutating func send(_ kind: QuorumPacket.Kind, zxid: Zxid = QuorumPacket.noZxid, data: [UInt8]? = nil) {
        QuorumPacket.encode(kind, zxid: zxid, data: data, into: &output)
    }

    mutating func log(_ level: EventLevel, _ message: String) { actions.append(.log(ServerEvent(level, message))) }

    mutating func end(_ reason: String) {
        guard phase != .ended else { return }
        phase = .ended
        actions.append(.lookAgain(reason: reason, memoryIsStale: memoryIsStale))
    }
}
