import ConclaveCore
import ConclaveStorage

/// The leader's output to one learner, including the catch-up (QuorumProtocol.md, section 7.2).
///
/// The order on the wire is: DIFF, TRUNC or SNAP; the snapshot; the missed transactions; the uncommitted proposals;
/// NEWLEADER; and then live traffic.
struct LearnerStream: Sendable {
    /// The leader's current data for this learner. It is never stored, because a retained reference would make the next
    /// write copy the logs.
    struct Source {
        let history: CommittedLog
        let lastCommitted: Zxid
        let outstanding: RingBuffer<Proposal>
        let newLeader: QuorumPacket
        let offer: HistoryOffer?
        /// The learner's new deadline if it makes progress.
        let deadline: Instant
    }

    /// What the queued packets are waiting for.
    private enum Gate: Sendable {
        /// Packets are sent at once.
        case open
        /// A snapshot has been requested. New transactions are not queued, because the snapshot will contain them.
        case awaitingSnapshot
        /// The caller streams a snapshot.
        case streamingSnapshot
        /// The caller was asked for a part of the logs.
        case awaitingHistory(HistorySync)
        /// A part of the logs was sent. The next part is requested when the connection has drained.
        case drainingHistory(HistorySync)
        /// A burst from the queue was sent. The next burst follows when the connection has drained.
        case draining
    }

    /// The progress of sending the oldest missing transactions, which are read from the logs on disk.
    fileprivate struct HistorySync: Sendable {
        /// The last zxid sent, or initially the learner's last zxid.
        var after: Zxid
        /// The last zxid to read from disk. Later transactions come from the queue.
        let through: Zxid
        /// The zxid that the DIFF packet carries.
        let announced: Zxid
        var isFirst: Bool
    }

    private enum Item: Sendable {
        case packet([UInt8])
        /// A committed transaction, which is sent as PROPOSAL followed by COMMIT.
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
    /// The deadline for catching up. All progress extends it, so a long catch-up does not time out.
    private(set) var deadline = Instant.distantFuture
    private var gate = Gate.open
    private(set) var isTakingSnapshot = false
    private var queue = RingBuffer<Item>()
    private(set) var queuedBytes = 0
    private(set) var newLeaderSent = false
    /// The last committed zxid that the learner was sent, either directly or in the snapshot that is being streamed.
    private(set) var sentThrough = Zxid.zero
    /// Whether the learner has been sent anything beyond committed transactions, such as open proposals or NEWLEADER.
    private var isPastHistory = false
    /// Whether the queue overflowed and was discarded. After the connection has drained, the catch-up resumes from
    /// memory or the logs.
    private var isOverrun = false

    init(_ link: LinkID, options: EnsembleOptions) {
        self.link = link
        limits = (options.learnerQueueBytes, options.learnerBurstBytes, options.allowsHistorySync)
    }

    var queuedPackets: Int { queue.count }
    /// Packets go out at once.
    var isOpen: Bool { if case .open = gate { true } else { false } }
    /// Whether new proposals and commits must be passed to this stream. They need not while a snapshot or the logs will
    /// contain them.
    var takesTraffic: Bool { if case .awaitingSnapshot = gate { false } else { !isOverrun && !isClosed } }

    /// Sends a packet, or queues it behind the remaining catch-up data.
    mutating func send(_ bytes: [UInt8], into actions: inout [LeaderAction]) {
        guard !isClosed else { return }
        if isOpen {
            actions.append(.send(link, bytes))
        } else if isPastHistory || !limits.allowsHistorySync || queuedBytes + bytes.count <= limits.queueBytes {
            enqueue(.packet(bytes), &actions)
        } else {
            // Discard the queue, whose transactions are also in the logs. Disconnecting instead would keep a slow
            // learner from ever catching up under write load.
            (queue, queuedBytes, isOverrun) = (RingBuffer(), 0, true)
        }
    }

    /// - Parameter end: `nil` if the learner has closed the connection.
    mutating func close(_ end: LinkCloseReason?, into actions: inout [LeaderAction]) {
        guard !exchange(&isClosed, with: true), let end else { return }
        actions.append(.close(link, end))
        // Such a learner returns at once, so the caller reports it with a rate limit.
        if case .unrelatedData = end { return }
        actions.append(.log(ServerEvent(.warning, "disconnecting learner \(serverID): \(end)")))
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

    /// Sends the next part after the connection has drained. Returns whether the learner has made progress.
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

    /// Sends transactions that were read from the logs. Returns whether the learner has made progress.
    mutating func historyRead(_ proposals: [Proposal]?, _ source: Source, into actions: inout [LeaderAction]) -> Bool {
        guard case .awaitingHistory(var sync) = gate, !isClosed else { return false }
        guard let part = HistoryPart(proposals ?? [], sync) else {
            if sync.isFirst {
                awaitSnapshot(&actions)
            } else if sync.through.counter == 0, proposals?.last?.zxid == sync.after {
                // The target zxid is the start of an epoch, which has no transaction, so the logs have been sent
                // completely.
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
        // A new leader's tree may carry the start zxid of an earlier epoch in which nothing was written.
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
        actions.append(.log(ServerEvent(.info, "synchronising learner \(serverID): \(kind) at \(zxid)")))
    }

    private mutating func askForHistory(_ sync: HistorySync, _ source: Source, _ actions: inout [LeaderAction]) {
        guard sync.after < sync.through else { return release(source, &actions) }
        gate = .awaitingHistory(sync)
        actions.append(.needHistory(link, after: sync.after, through: sync.through, isFirst: sync.isFirst))
    }

    private mutating func awaitSnapshot(_ actions: inout [LeaderAction]) {
        (queue, queuedBytes, isOverrun) = (RingBuffer(), 0, false)
        // The learner has no deadline while the leader prepares the snapshot.
        (gate, isTakingSnapshot, deadline) = (.awaitingSnapshot, true, .distantFuture)
        actions.append(.needSnapshot(link))
    }

    // MARK: The queue

    /// Queues the missing transactions from memory, and sends the first burst.
    private mutating func fill(from offset: Int, _ source: Source, _ actions: inout [LeaderAction]) {
        enqueueMissing(from: offset, source, &actions)
        release(source, &actions)
    }

    /// Queues the committed transactions from memory, the uncommitted proposals, and NEWLEADER.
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

    /// Sends one burst from the queue. The rest waits until the connection has drained.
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

    /// Resumes the catch-up after the last zxid sent, for a learner whose queue was discarded.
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

/// A validated run of transactions from the logs. The first run also decides between DIFF and TRUNC.
private struct HistoryPart {
    /// The transactions that the learner lacks.
    let proposals: ArraySlice<Proposal>
    /// The zxid to which the learner must truncate first, if any.
    var truncation: Zxid?
    let last: Zxid

    /// Fails unless the transactions start at or before `sync.after`, have no gap, and end no later than
    /// `sync.through`.
    init?(_ all: [Proposal], _ sync: LearnerStream.HistorySync) {
        guard let first = all.first, first.zxid <= sync.after, let last = all.last, last.zxid <= sync.through else {
            return nil
        }
        for index in all.indices.dropFirst() where !all[index - 1].zxid.isFollowed(by: all[index].zxid) { return nil }
        guard let next = all.firstIndex(where: { $0.zxid > sync.after }) else { return nil }
        proposals = all[next...]
        self.last = last.zxid
        guard sync.isFirst else {
            // The run must contain the last zxid sent, unless that is the start of an epoch, which has no transaction.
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
