import ConclaveCore
import ConclaveWire

/// One connection to a leader's quorum port: how far the conversation is, and what the learner has acknowledged and asked for.
struct ConnectedLearner: Sendable {
    /// How far the conversation is. Only goes forward.
    enum Stage: Int, Comparable, Sendable {
        /// Nothing was heard yet.
        case connected
        /// It said who it is; the epoch is not ready.
        case introduced
        /// LEADERINFO was sent.
        case informed
        /// ACKEPOCH came; the leader does not have its quorum yet.
        case epochAcknowledged
        /// It is being brought up to date, up to NEWLEADER and its acknowledgement.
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
        /// When the last of them came; `.start` if this server is known to have led then.
        let asked: Instant
        var count: Int
    }

    /// How long after a request an observer is told of each transaction at once.
    private static let observerHasteMilliseconds: Int64 = 100
    static let syncAnswer = QuorumPacket(.sync, zxid: .zero).bytes

    var stream: LearnerStream
    private var decoder: QuorumPacketDecoder
    private var reached = Stage.connected
    /// When the stage began; while it serves, when it was last heard.
    private var since: Instant
    /// It learns what is committed and has no say.
    private(set) var isObserver = false
    /// Old releases do not know epochs of their own: they are told nothing and acknowledge nothing but NEWLEADER.
    private(set) var knowsEpochs = true
    /// It has told the id of its history, or that it has none.
    var knowsIDs = false
    /// The newest transaction in its log when it came.
    var lastZxid = Zxid.zero
    /// The first packet of a server that has lost data, until this leader is known to have led when it came.
    var held: (packet: QuorumPacket, since: Instant)?

    /// Everything up to here is durable at the learner, by its own word; counted once it has acknowledged NEWLEADER.
    private(set) var acknowledgedThrough = Zxid.zero
    /// What it acknowledges up to here does not count: it may have been said before the server came back over another
    /// connection, where it may be told to cut it off. Whoever acknowledges more is still there, and has all of it; so is
    /// whoever answers a ping that was sent later.
    private var countsBehind = Zxid.zero
    /// Another connection came under its number: how many of the pings before that it has not answered; `nil` if nobody
    /// came, or it has answered a later one.
    private var pingsBeforeDoubt: Int?
    /// The oldest proposal that it has not acknowledged, and the newest one sent since.
    private var oldestUnacknowledged: (zxid: Zxid, sent: Instant)?
    private var newestUnacknowledged: (zxid: Zxid, sent: Instant)?
    private var syncs = RingBuffer<PendingSyncs>()
    /// When it last sent a request of a client.
    var forwardedAt: Instant?

    /// When the pings were sent that it has not answered. It answers every one that comes behind UPTODATE, in order.
    private var pings = RingBuffer<Instant>()
    /// It followed this leader at this moment, if not later.
    private var followedAt: Instant?
    /// See ``LearnerInfo/leaseMilliseconds``.
    private var leaseMilliseconds: Int32?
    /// Heartbeats since it was last heard.
    private var silentBeats = 0

    init(_ link: LinkID, options: EnsembleOptions, now: Instant) {
        stream = LearnerStream(link, options: options)
        decoder = QuorumPacketDecoder(maximumBytes: options.maximumPacketBytes)
        since = now
    }

    var link: LinkID { stream.link }
    var serverID: ServerID { stream.serverID }
    var stage: Stage { stream.isClosed ? .closed : reached }
    /// It has said who it is, and is still there.
    var isKnown: Bool { reached > .connected && !stream.isClosed }
    /// Whether what is proposed and committed from now on has to reach it through this connection.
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

    /// An observer costs the others least if it hears of many transactions at once. Unless it has lately sent requests of
    /// clients: they wait for the answers.
    mutating func inform(_ bytes: [UInt8], now: Instant, into actions: inout [LeaderAction]) {
        let isIdle = forwardedAt.map { now > $0.advanced(byMilliseconds: Self.observerHasteMilliseconds) } ?? true
        guard stage == .serving, stream.isOpen, isIdle else { return stream.send(bytes, into: &actions) }
        actions.append(.sendLater(link, bytes))
    }

    // MARK: Syncs

    /// The transaction that the oldest sync waits for.
    var awaitedBySync: Zxid? { syncs.first?.zxid }
    var syncCount: Int { syncs.reduce(0) { $0 + $1.count } }

    /// Those that wait for the same PING take one place, however many they are.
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

    // MARK: Signs of life

    var promise: LeaderLease.Promise? { followedAt.map { (serverID, $0, Int64(max(0, leaseMilliseconds ?? 0))) } }

    /// Only from NEWLEADER on, when nothing but packets goes out on the connection.
    mutating func ping(_ bytes: [UInt8], now: Instant, into actions: inout [LeaderAction]) {
        guard takesTraffic, stream.newLeaderSent else { return }
        if stage == .serving { pings.append(now) }
        stream.send(bytes, into: &actions)
    }

    /// - Returns: whether that ends the doubt about its acknowledgements.
    mutating func answeredPing() -> Bool {
        guard let sent = pings.popFirst() else { return false }
        followedAt = sent
        guard let earlier = pingsBeforeDoubt else { return false }
        pingsBeforeDoubt = earlier == 0 ? nil : earlier - 1
        if earlier == 0 { countsBehind = .zero }
        return earlier == 0
    }

    mutating func beat() { silentBeats += 1 }

    /// Apache's followers may be silent for as long as `syncLimit` allows: they pause to collect garbage. In the middle of a packet
    /// a follower has twice the time: behind a lost segment nothing arrives until TCP has repeated it.
    func wasHeard(within beats: Int) -> Bool {
        leaseMilliseconds == nil || silentBeats < (decoder.pendingBytes > 0 ? 2 * beats : beats)
    }

    /// Why the connection is to end, if nothing was heard for too long or acknowledgements stay away.
    func timeout(_ options: EnsembleOptions, committed: Zxid, now: Instant) -> LinkEnd? {
        let limit = stage == .serving ? options.syncMilliseconds : options.initMilliseconds
        let deadline: Instant =
            switch stage {
            case .connected, .informed, .serving: since.advanced(byMilliseconds: limit)
            case .synchronising: stream.deadline
            // How long the others take is not this learner's fault.
            case .introduced, .epochAcknowledged, .acknowledged, .closed: .distantFuture
            }
        if now > deadline { return .silent(milliseconds: limit) }
        guard let (zxid, sent) = oldestUnacknowledged, now.milliseconds(since: sent) >= limit else { return nil }
        // The link is to blame if the learner gives signs of life, and the PINGs behind the proposal are as late.
        guard options.beatMilliseconds > 0, leaseMilliseconds != nil, silentBeats < EnsembleOptions.beatsPerTimeout,
            followedAt ?? .start < sent.advanced(byMilliseconds: limit)
        else { return .slow(zxid) }
        // If the others have committed without it, it has as long as for catching up.
        return zxid > committed || now.milliseconds(since: sent) < options.initMilliseconds ? nil : .slow(zxid)
    }

    // MARK: Acknowledgements

    var trustedAcknowledgement: Zxid? { acknowledgedThrough > countsBehind ? acknowledgedThrough : nil }

    mutating func doubt(through zxid: Zxid) { (countsBehind, pingsBeforeDoubt) = (zxid, pings.count) }

    mutating func sentProposal(_ zxid: Zxid, now: Instant) {
        guard stage == .serving else { return }
        if oldestUnacknowledged == nil {
            oldestUnacknowledged = (zxid, now)
        } else {
            newestUnacknowledged = (zxid, now)
        }
    }

    /// Proposals between the two that are watched are not: the next one watched is the newest sent when the oldest was
    /// acknowledged, as in the reference. That costs two fields, and finds a slow learner one round later at the most.
    mutating func acknowledged(_ zxid: Zxid) {
        acknowledgedThrough = max(acknowledgedThrough, zxid)
        guard let oldest = oldestUnacknowledged, zxid >= oldest.zxid else { return }
        oldestUnacknowledged = nil
        if let newest = newestUnacknowledged, newest.zxid > zxid { oldestUnacknowledged = newest }
        newestUnacknowledged = nil
    }
}
