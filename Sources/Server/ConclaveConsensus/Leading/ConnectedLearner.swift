import ConclaveCore
import ConclaveStorage

/// The leader's state for one learner's connection: its protocol stage, acknowledgements, pings and pending syncs.
struct ConnectedLearner: Sendable {
    /// The learner's progress through the protocol. It only moves forward.
    enum Stage: Int, Comparable, Sendable {
        /// The learner has not identified itself yet.
        case connected
        /// The learner has sent its id, but the leader has not chosen the epoch yet.
        case introduced
        /// LEADERINFO was sent.
        case informed
        /// ACKEPOCH came; the leader does not have its quorum yet.
        case epochAcknowledged
        /// The learner is catching up, and has not acknowledged NEWLEADER yet.
        case synchronising
        /// NEWLEADER was acknowledged; the leader is not active yet.
        case acknowledged
        /// UPTODATE was sent.
        case serving
        case closed

        static func < (left: Stage, right: Stage) -> Bool { left.rawValue < right.rawValue }
    }

    /// Forwarded syncs that wait for the same transaction.
    private struct PendingSyncs: Sendable {
        let zxid: Zxid
        /// When the latest of these syncs arrived; `.start` if this server is already known to have been the leader
        /// then.
        let asked: Instant
        var count: Int
    }

    /// How long after forwarding a request an observer receives commits immediately instead of in batches.
    private static let observerActiveMilliseconds: Int64 = 100
    static let syncAnswer = QuorumPacket(.sync, zxid: .zero).bytes

    var stream: LearnerStream
    private var decoder: QuorumPacketDecoder
    private var reached = Stage.connected
    /// When the stage began, or for a serving learner, when it was last heard.
    private var since: Instant
    /// Whether the learner is an observer, which receives commits but does not vote.
    private(set) var isObserver = false
    /// `false` for old versions of Apache ZooKeeper without the epoch handshake, which get no LEADERINFO and send no
    /// ACKEPOCH.
    private(set) var knowsEpochs = true
    /// Whether the learner supports cluster ids, which it shows by reporting its id or the lack of one.
    var knowsIDs = false
    /// Whether the learner is known to sync its history before it stores the epoch. Apache's servers do so only from
    /// 3.8.5 and 3.9.2 on, and do not tell their version.
    var storesHistoryBeforeEpoch = false
    /// See ``AckEpoch/moves``.
    var moves: MoveCount?
    /// The newest transaction in the learner's log when it connected.
    var lastZxid = Zxid.zero
    /// The first packet of a learner that has lost data. It is held until a quorum confirms that this server still led
    /// when it arrived.
    var held: (packet: QuorumPacket, since: Instant)?

    /// The highest zxid that the learner has acknowledged as durable. It counts only after the learner has acknowledged
    /// NEWLEADER.
    private(set) var acknowledgedThrough = Zxid.zero
    /// Acknowledgements up to this zxid do not count, because the same server has opened a second connection, on which
    /// it may be told to truncate them. A higher acknowledgement, or the reply to a later ping, proves that the server
    /// still uses this connection and has all of those transactions.
    private var ignoresAcksThrough = Zxid.zero
    /// How many unanswered pings were sent before a second connection claimed this learner's id. It is `nil` if there
    /// is no such connection, or once a later ping has been answered.
    private var pingsBeforeDoubt: Int?
    /// The oldest proposal that the learner has not acknowledged, and the newest proposal sent since.
    private var oldestUnacknowledged: (zxid: Zxid, sent: Instant)?
    private var newestUnacknowledged: (zxid: Zxid, sent: Instant)?
    private var syncs = RingBuffer<PendingSyncs>()
    /// When the learner last forwarded a client's request.
    var forwardedAt: Instant?

    /// The send times of the unanswered pings. After UPTODATE, a learner answers every ping in order.
    private var pings = RingBuffer<Instant>()
    /// The send time of the latest answered ping. The learner still followed this leader at that time.
    private var followedAt: Instant?
    /// See ``LearnerInfo/leaseMilliseconds``.
    private(set) var leaseMilliseconds: Int32?
    /// The number of heartbeats since the learner was last heard.
    private var silentBeats = 0

    init(_ link: LinkID, options: EnsembleOptions, now: Instant) {
        stream = LearnerStream(link, options: options)
        decoder = QuorumPacketDecoder(maximumBytes: options.maximumPacketBytes)
        since = now
    }

    var link: LinkID { stream.link }
    var serverID: ServerID { stream.serverID }
    var stage: Stage { stream.isClosed ? .closed : reached }
    /// Whether the learner has identified itself and is still connected.
    var isKnown: Bool { reached > .connected && !stream.isClosed }
    /// Whether new proposals and commits must be sent on this connection.
    var takesTraffic: Bool { reached >= .synchronising && stream.takesTraffic }

    mutating func enter(_ stage: Stage, now: Instant) { (reached, since) = (stage, now) }

    mutating func introduced(as server: ServerID, _ info: LearnerInfo, _ packet: QuorumPacket) {
        (reached, stream.serverID, isObserver) = (.introduced, server, packet.kind == .observerInfo)
        knowsEpochs = info.protocolVersion >= LearnerInfo.protocolVersion
        (leaseMilliseconds, lastZxid) = (info.leaseMilliseconds, packet.zxid)
    }

    mutating func received(_ bytes: Span<UInt8>, now: Instant) {
        decoder.append(bytes)
        silentBeats = 0
        if reached == .serving { since = now }
    }

    mutating func nextPacket() throws(QuorumPacketError) -> QuorumPacket? { stream.isClosed ? nil : try decoder.next() }

    /// Sends commits to an observer. They are batched to reduce load, unless the observer has recently forwarded
    /// requests whose clients wait for replies.
    mutating func inform(_ bytes: [UInt8], now: Instant, into actions: inout [LeaderAction]) {
        let isIdle = forwardedAt.map { now > $0.advanced(byMilliseconds: Self.observerActiveMilliseconds) } ?? true
        guard stage == .serving, stream.isOpen, isIdle else { return stream.send(bytes, into: &actions) }
        actions.append(.sendLater(link, bytes))
    }

    // MARK: Syncs

    /// The transaction that the oldest sync waits for.
    var awaitedBySync: Zxid? { syncs.first?.zxid }
    var syncCount: Int { syncs.reduce(0) { $0 + $1.count } }

    /// Queues a sync. Syncs that wait for the same zxid and the same PING share one queue entry.
    mutating func addSync(behind zxid: Zxid, asked: Instant, lastPing: Instant) {
        var count = 1
        if let waiting = syncs.last, waiting.zxid == zxid, waiting.asked == asked || waiting.asked > lastPing {
            count += syncs.popLast()?.count ?? 0
        }
        syncs.append(PendingSyncs(zxid: zxid, asked: asked, count: count))
    }

    mutating func answerSyncs(committed: Zxid, askedThrough: Instant, into actions: inout [LeaderAction]) {
        guard !syncs.isEmpty else { return }
        while let first = syncs.popFirst(where: { $0.zxid <= committed && $0.asked <= askedThrough }) {
            for _ in 0..<first.count { stream.send(Self.syncAnswer, into: &actions) }
        }
    }

    // MARK: Heartbeats

    var promise: LeaderLease.Promise? { followedAt.map { (serverID, $0, Int64(max(0, leaseMilliseconds ?? 0))) } }

    /// Sends a PING, but only after NEWLEADER, because before that a raw snapshot may be streaming on the connection.
    mutating func ping(_ bytes: [UInt8], now: Instant, into actions: inout [LeaderAction]) {
        guard takesTraffic, stream.newLeaderSent else { return }
        if stage == .serving { pings.append(now) }
        stream.send(bytes, into: &actions)
    }

    /// Records a ping reply, and returns whether it makes the learner's doubted acknowledgements count again.
    mutating func answeredPing() -> Bool {
        guard let sent = pings.popFirst() else { return false }
        followedAt = sent
        guard let earlier = pingsBeforeDoubt else { return false }
        pingsBeforeDoubt = earlier == 0 ? nil : earlier - 1
        if earlier == 0 { ignoresAcksThrough = .zero }
        return earlier == 0
    }

    mutating func beat() { silentBeats += 1 }

    /// Whether the learner was heard within the given number of heartbeats. Apache followers pause for garbage
    /// collection, so only `syncLimit` applies to them. In the middle of a packet a follower gets twice the time,
    /// because a lost segment blocks the connection until TCP retransmits it.
    func wasHeard(within beats: Int) -> Bool {
        leaseMilliseconds == nil || silentBeats < (decoder.pendingBytes > 0 ? 2 * beats : beats)
    }

    /// Returns the reason to close the connection if the learner has been silent, or has owed an acknowledgement, for
    /// too long.
    func timeout(_ options: EnsembleOptions, committed: Zxid, now: Instant) -> LinkCloseReason? {
        let limit = stage == .serving ? options.syncMilliseconds : options.initMilliseconds
        let deadline: Instant =
            switch stage {
            case .connected, .informed, .serving: since.advanced(byMilliseconds: limit)
            case .synchronising: stream.deadline
            // In these stages the learner waits for other servers, so it has no deadline.
            case .introduced, .epochAcknowledged, .acknowledged, .closed: .distantFuture
            }
        if now > deadline { return .silent(milliseconds: limit) }
        guard let (zxid, sent) = oldestUnacknowledged, now.milliseconds(since: sent) >= limit else { return nil }
        // If the learner sends heartbeats and the PINGs after the proposal are equally late, the network is slow, not
        // the learner.
        guard options.beatMilliseconds > 0, leaseMilliseconds != nil, silentBeats < EnsembleOptions.beatsPerTimeout,
            followedAt ?? .start < sent.advanced(byMilliseconds: limit)
        else { return .slow(zxid) }
        // On a slow network, a learner gets `initLimit` to acknowledge a proposal that has committed without it.
        return zxid > committed || now.milliseconds(since: sent) < options.initMilliseconds ? nil : .slow(zxid)
    }

    // MARK: Acknowledgements

    var trustedAcknowledgement: Zxid? { acknowledgedThrough > ignoresAcksThrough ? acknowledgedThrough : nil }

    mutating func doubt(through zxid: Zxid) { (ignoresAcksThrough, pingsBeforeDoubt) = (zxid, pings.count) }

    mutating func sentProposal(_ zxid: Zxid, now: Instant) {
        guard stage == .serving else { return }
        if oldestUnacknowledged == nil {
            oldestUnacknowledged = (zxid, now)
        } else {
            newestUnacknowledged = (zxid, now)
        }
    }

    /// Records an acknowledgement. As in Apache ZooKeeper, only two proposals are timed: when the oldest is
    /// acknowledged, the newest takes its place. That needs constant memory, and detects a slow learner at most one
    /// round late.
    mutating func acknowledged(_ zxid: Zxid) {
        acknowledgedThrough = max(acknowledgedThrough, zxid)
        guard let oldest = oldestUnacknowledged, zxid >= oldest.zxid else { return }
        oldestUnacknowledged = nil
        if let newest = newestUnacknowledged, newest.zxid > zxid { oldestUnacknowledged = newest }
        newestUnacknowledged = nil
    }
}
