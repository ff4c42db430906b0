import ConclaveCore
import ConclaveWire

/// What a leader sends on one connection, and how it brings that learner up to date: QuorumProtocol.md, section 7.2.
///
/// The order on the wire is: opening packet, snapshot, transactions that the learner missed, what is proposed but not
/// committed, NEWLEADER, and then whatever happens.
struct LearnerStream: Sendable {
    /// What the leader has for this learner now. Never stored: the next write would have to copy the logs.
    struct Source {
        let history: CommittedLog
        let lastCommitted: Zxid
        let outstanding: RingBuffer<Proposal>
        let newLeader: QuorumPacket
        let offer: HistoryOffer?
        /// What the learner's deadline becomes if it gets on.
        let deadline: Instant
    }

    /// What stands between the queue and the connection.
    private enum Gate: Sendable {
        /// Nothing: packets go out at once.
        case open
        /// The caller was asked for a snapshot. Nothing is queued: the snapshot will contain it.
        case awaitingSnapshot
        /// The caller streams a snapshot.
        case streamingSnapshot
        /// The caller was asked for a part of the logs.
        case awaitingHistory(HistorySync)
        /// A part of the logs was sent; when it has left, the next is asked for.
        case drainingHistory(HistorySync)
        /// A part of the queue was sent; when it has left, the next follows.
        case draining
    }

    /// The begin of the learner's missing transactions comes from disk.
    fileprivate struct HistorySync: Sendable {
        /// What was sent so far; before the first part the learner's own zxid.
        var after: Zxid
        /// Where the queue goes on.
        let through: Zxid
        /// What DIFF announces.
        let announced: Zxid
        var isFirst: Bool
    }

    private enum Item: Sendable {
        case packet([UInt8])
        /// PROPOSAL and COMMIT.
        case committed(Proposal)
        case newLeader([UInt8])

        var byteCount: Int {
            switch self {
            case .packet(let bytes), .newLeader(let bytes): bytes.count
            case .committed(let proposal): proposal.byteCount + 2 * QuorumPacket.minimumBytes
            }
        }
    }

    let link: LinkID
    var serverID = ServerID(rawValue: -1)
    private let limits: (queueBytes: Int, burstBytes: Int, allowsHistorySync: Bool)
    private(set) var isClosed = false
    /// For catching up. A learner that is still taking what it missed is not dead, however long that takes.
    private(set) var deadline = Instant.distantFuture
    private var gate = Gate.open
    private(set) var isTakingSnapshot = false
    private var queue = RingBuffer<Item>()
    private(set) var queuedBytes = 0
    private(set) var newLeaderSent = false
    /// The last transaction of the history that it was sent, or will have when the snapshot has come that it is being sent.
    private(set) var sentThrough = Zxid.zero
    /// It was sent more than committed transactions: what is not committed yet, or NEWLEADER.
    private var isPastHistory = false
    /// More came than may wait for it: nothing is queued until what it was sent has left, and it goes on from memory or the logs.
    private var isOverrun = false

    init(_ link: LinkID, options: EnsembleOptions) {
        self.link = link
        limits = (options.learnerQueueBytes, options.learnerBurstBytes, options.allowsHistorySync)
    }

    var queuedPackets: Int { queue.count }
    /// Packets go out at once.
    var isOpen: Bool { if case .open = gate { true } else { false } }
    /// False while a snapshot or the logs are going to contain what happens now.
    var takesTraffic: Bool { if case .awaitingSnapshot = gate { false } else { !isOverrun && !isClosed } }

    /// Sends, or queues behind what is still to come.
    mutating func send(_ bytes: [UInt8], into actions: inout [LeaderAction]) {
        guard !isClosed else { return }
        if isOpen {
            actions.append(.send(link, bytes))
        } else if isPastHistory || !limits.allowsHistorySync || queuedBytes + bytes.count <= limits.queueBytes {
            enqueue(.packet(bytes), &actions)
        } else {
            // All of it stands in the logs, too. Who takes long to catch up would otherwise never do so while others write.
            (queue, queuedBytes, isOverrun) = (RingBuffer(), 0, true)
        }
    }

    /// - Parameter end: `nil` if the learner has closed the connection.
    mutating func close(_ end: LinkEnd?, into actions: inout [LeaderAction]) {
        guard !exchange(&isClosed, with: true), let end else { return }
        actions += [.close(link, end), .log(ServerEvent(.warning, "learner \(serverID): \(end)"))]
    }

    // MARK: Catching up

    /// - Parameter learner: the newest transaction in the learner's log.
    mutating func begin(_ plan: SyncPlan, after learner: Zxid, _ source: Source, into actions: inout [LeaderAction]) {
        let end = max(learner, source.history.last)
        (sentThrough, deadline) = (learner, source.deadline)
        switch plan {
        case .difference(let offset):
            open(.diff, end, source, &actions)
            fill(from: offset, source, &actions)
        case .truncate(let zxid, let offset):
            sentThrough = zxid
            open(.truncate, zxid, source, &actions)
            fill(from: offset, source, &actions)
        case .history(let through):
            enqueueMissing(from: 0, source, &actions)
            askForHistory(
                HistorySync(after: learner, through: through, announced: end, isFirst: true), source, &actions)
        case .snapshot: awaitSnapshot(&actions)
        }
    }

    /// What was sent has left; goes on with the next part. Returns whether the learner has got on.
    mutating func drained(_ source: Source, into actions: inout [LeaderAction]) -> Bool {
        switch gate {
        case .draining: release(source, &actions)
        case .drainingHistory(let sync): askForHistory(sync, source, &actions)
        case .streamingSnapshot: break
        case .open, .awaitingSnapshot, .awaitingHistory: return false
        }
        deadline = source.deadline
        return true
    }

    /// Returns whether the learner has got on.
    mutating func historyRead(_ proposals: [Proposal]?, _ source: Source, into actions: inout [LeaderAction]) -> Bool {
        guard case .awaitingHistory(var sync) = gate, !isClosed else { return false }
        guard let part = HistoryPart(proposals ?? [], sync) else {
            if sync.isFirst {
                awaitSnapshot(&actions)
            } else if sync.through.counter == 0, proposals?.last?.zxid == sync.after {
                // The begin of an epoch is no transaction: in front of it there is nothing more.
                release(source, &actions)
            } else {
                close(.historyLost("the logs after \(sync.after) cannot be read any more"), into: &actions)
            }
            return false
        }
        if sync.isFirst {
            open(part.truncation == nil ? .diff : .truncate, part.truncation ?? sync.announced, source, &actions)
        }
        var writer = ByteWriter()
        for proposal in part.proposals { Self.encodeCommitted(proposal, into: &writer) }
        actions.append(.send(link, writer.bytes))
        (sync.isFirst, sync.after) = (false, part.last)
        (gate, sentThrough, deadline) = (.drainingHistory(sync), part.last, source.deadline)
        if writer.count < limits.burstBytes { askForHistory(sync, source, &actions) }
        return true
    }

    mutating func snapshotReady(at zxid: Zxid, _ source: Source, into actions: inout [LeaderAction]) {
        guard case .awaitingSnapshot = gate, !isClosed else { return }
        // The tree of a new leader may stand at the begin of an earlier epoch in which nothing was written.
        let zxid = zxid.counter == 0 ? min(zxid, source.lastCommitted) : zxid
        guard zxid == source.lastCommitted || (zxid >= source.history.floor && zxid <= source.history.last) else {
            return close(.historyLost("no transactions are available after the snapshot at \(zxid)"), into: &actions)
        }
        open(.snapshot, zxid, source, &actions)
        (gate, sentThrough, deadline) = (.streamingSnapshot, zxid, source.deadline)
        enqueueMissing(from: source.history.offset(behind: zxid), source, &actions)
    }

    mutating func snapshotSent(_ source: Source, into actions: inout [LeaderAction]) {
        if case .streamingSnapshot = gate { release(source, &actions) }
    }

    private func open(_ kind: QuorumPacket.Kind, _ zxid: Zxid, _ source: Source, _ actions: inout [LeaderAction]) {
        actions.append(.send(link, QuorumPacket(kind, zxid: zxid, data: source.offer?.data).bytes))
        actions.append(.log(ServerEvent(.info, "learner \(serverID): \(kind) at \(zxid)")))
    }

    private mutating func askForHistory(_ sync: HistorySync, _ source: Source, _ actions: inout [LeaderAction]) {
        guard sync.after < sync.through else { return release(source, &actions) }
        gate = .awaitingHistory(sync)
        actions.append(.needHistory(link, after: sync.after, through: sync.through, isFirst: sync.isFirst))
    }

    private mutating func awaitSnapshot(_ actions: inout [LeaderAction]) {
        (queue, queuedBytes, isOverrun) = (RingBuffer(), 0, false)
        // How long it takes until the snapshot is at hand is not the learner's fault.
        (gate, isTakingSnapshot, deadline) = (.awaitingSnapshot, true, .distantFuture)
        actions.append(.needSnapshot(link))
    }

    // MARK: The queue

    /// Sends what the learner misses from memory, as far as it may go at once.
    private mutating func fill(from offset: Int, _ source: Source, _ actions: inout [LeaderAction]) {
        enqueueMissing(from: offset, source, &actions)
        release(source, &actions)
    }

    /// Queues transactions from memory, those under way, and NEWLEADER.
    private mutating func enqueueMissing(from offset: Int, _ source: Source, _ actions: inout [LeaderAction]) {
        for index in offset..<source.history.count { enqueue(.committed(source.history[index]), &actions) }
        for proposal in source.outstanding {
            enqueue(.packet(QuorumPacket(.proposal, zxid: proposal.zxid, data: proposal.body).bytes), &actions)
        }
        enqueue(.newLeader(source.newLeader.bytes), &actions)
    }

    private mutating func enqueue(_ item: Item, _ actions: inout [LeaderAction]) {
        queuedBytes += item.byteCount
        queue.append(item)
        if queuedBytes > limits.queueBytes { close(.queueLimit(limits.queueBytes), into: &actions) }
    }

    /// Sends from the front of the queue, one burst; whatever is left waits until that has gone.
    private mutating func release(_ source: Source, _ actions: inout [LeaderAction]) {
        guard !isClosed else { return }
        guard !isOverrun else { return resume(source, &actions) }
        var writer = ByteWriter()
        while writer.count < limits.burstBytes, let item = queue.popFirst() {
            queuedBytes -= item.byteCount
            switch item {
            case .packet(let bytes):
                writer.writeRaw(bytes)
                isPastHistory = true
            case .committed(let proposal):
                Self.encodeCommitted(proposal, into: &writer)
                sentThrough = proposal.zxid
            case .newLeader(let bytes):
                writer.writeRaw(bytes)
                newLeaderSent = true
                isPastHistory = true
                deadline = source.deadline
            }
        }
        if writer.count > 0 { actions.append(.send(link, writer.bytes)) }
        gate = queue.isEmpty ? .open : .draining
    }

    /// Goes on with a learner whose queue was given up, from where it stands.
    private mutating func resume(_ source: Source, _ actions: inout [LeaderAction]) {
        isOverrun = false
        let history = source.history
        if sentThrough >= history.floor { return fill(from: history.offset(behind: sentThrough), source, &actions) }
        let sync = HistorySync(after: sentThrough, through: history.floor, announced: history.last, isFirst: false)
        enqueueMissing(from: 0, source, &actions)
        askForHistory(sync, source, &actions)
    }

    private static func encodeCommitted(_ proposal: Proposal, into writer: inout ByteWriter) {
        proposal.encode(as: .proposal, into: &writer)
        QuorumPacket.encode(.commit, zxid: proposal.zxid, into: &writer)
    }
}

/// A part of the logs, and how it opens if it is the first.
private struct HistoryPart {
    /// What the learner does not have.
    let proposals: ArraySlice<Proposal>
    /// Where the learner must cut first.
    var truncation: Zxid?
    let last: Zxid

    /// `nil` unless the part begins at or before where the last one ended, goes on without a gap, and does not go too far.
    init?(_ all: [Proposal], _ sync: LearnerStream.HistorySync) {
        guard let first = all.first, first.zxid <= sync.after, let last = all.last, last.zxid <= sync.through else {
            return nil
        }
        for index in all.indices.dropFirst() where !all[index - 1].zxid.isFollowed(by: all[index].zxid) { return nil }
        guard let next = all.firstIndex(where: { $0.zxid > sync.after }) else { return nil }
        proposals = all[next...]
        self.last = last.zxid
        guard sync.isFirst else {
            // The begin of an epoch is no transaction: the one in front of it stands for it.
            guard all[next - 1].zxid == sync.after || sync.after.counter == 0 else { return nil }
            return
        }
        switch SyncPlan.opening(learner: sync.after, previous: all[next - 1].zxid, next: all[next].zxid, offset: 0) {
        case .difference: break
        case .truncate(let zxid, _): truncation = zxid
        case .history, .snapshot: return nil
        }
    }
}
