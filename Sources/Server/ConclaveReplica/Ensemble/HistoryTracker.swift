import ConclaveConsensus
import ConclaveCore
import ConclaveStorage

/// Tracks a server's cluster id, how far its history is known to be committed, and which data to preserve
/// when a leader's history replaces it.
struct HistoryTracker: Sendable {
    /// The record that was last read from or handed to storage; `nil` if there is none.
    private var saved: HistoryRecord?
    private var record = HistoryRecord(.unnamed, .ensemble, met: nil)
    private var committed = Zxid.zero
    private var noted = Zxid.zero
    private var nextNote = Instant.start
    /// When this server last had a quorum. It may have had one until just before it started.
    private(set) var lastServed = Instant.start
    private var random = SeededRandom(seed: 0)
    /// Whether a digest mismatch has shown that the tree is corrupt.
    var isTreeCorrupt = false
    private var divergence: Divergence?
    /// The leader whose snapshot last replaced all local files. Later digest mismatches under that leader are blamed on
    /// it.
    private(set) var donor: ServerID?
    /// The history that recovery read from disk at startup.
    private(set) var stored = StoredHistory()
    /// The recovered history that this server joins as soon as storage has set its own files aside.
    private(set) var joining: HistorySummary?

    var alarm = AdviceAlarm()
    var isDamaged = false
    var floor = EpochFloor()

    private static let noteGapMilliseconds: Int64 = 1_000

    init() {}

    /// - Parameters:
    ///   - last: where the log ends.
    ///   - others: the other voters.
    init(_ data: MemberData, last: Zxid, others: [ServerID], now: Instant) {
        (stored, floor, lastServed) = (data.history, EpochFloor(data.history), now)
        (saved, committed, noted) = (stored.record, stored.committed, stored.committed)
        random = SeededRandom(seed: stored.seed)
        // Only standalone servers write in epoch 0.
        let wasAlone = last > .zero && last.epoch == 0 && data.epochs.current == 0
        let found = stored.record?.asFound(inEpoch: data.epochs.current)
        record = found ?? HistoryRecord(.unnamed, wasAlone ? .alone : .ensemble)
        switch data.soundness {
        case .empty, .blank: (record, committed) = (HistoryRecord(.unnamed, .ensemble, met: record.met), .zero)
        case .fetching, .damaged: record.deployment = .ensemble
        case .whole, .borrowed: break
        }
        let isRecorded = found == stored.record && found != nil && data.soundness == .whole
        if !isRecorded, !wasAlone, data.soundness != .empty { mayHaveMet(others) }
        if isSuperseded { alarm.metRival(now: now) }
    }

    // MARK: The record

    var greeting: HistorySummary {
        let awaitsQuorum = record.fork?.awaitsQuorum == true
        var greeting = HistorySummary(
            id: claim.settledID, hadOneVoter: record.deployment != .ensemble || awaitsQuorum, met: record.met)
        // A recovered history replaces its parent only once it has a quorum.
        if !awaitsQuorum { greeting.ancestors = record.ancestors }
        (greeting.fork, greeting.origin) = (record.fork, record.origin)
        if isDamaged { greeting.proven = awaitsQuorum ? record.fork?.last.zxid : stored.proven }
        greeting.highestEpoch = max(floor.highest, record.rivalEpoch)
        return greeting
    }

    mutating func mayHaveMet(_ servers: [ServerID]) {
        var greeting = greeting
        for server in servers { greeting.meet(server) }
        record.met = greeting.met
    }

    /// Returns the record if it has changed since it was last handed to storage.
    mutating func takeUnsaved() -> HistoryRecord? { exchange(&saved, with: record) == record ? nil : record }

    /// The record as ``joined(_:)`` will leave it; `nil` if the trail is not new.
    func changedRecord(with trail: EpochHistory) -> HistoryRecord? {
        var next = record
        next.adopt(trail)
        return next == record ? nil : next
    }

    var claim: HistoryClaim {
        get { record.claim }
        set { record.claim = newValue }
    }

    /// Copies from the election's greeting the list of servers that this server has been in contact with.
    mutating func greeted(with greeting: HistorySummary) { record.met = greeting.met }

    /// Copies from a peer where this history began and which histories it replaced, so that both are remembered even
    /// without the server that began it.
    mutating func learnAncestors(from other: HistorySummary?) {
        guard let other, let id = other.id, id == claim.settledID else { return }
        record.origin = record.origin ?? other.origin
        if record.fork == nil, let fork = other.fork {
            record.fork = HistoryFork(parent: fork.parent, last: fork.last, awaitsQuorum: false)
        }
        guard record.ancestors.isEmpty else { return }
        record.ancestors = other.ancestors.isEmpty ? [other.fork?.parent].compactMap(\.self) : other.ancestors
    }

    /// Takes the origin of a leader's history that began empty.
    /// - Parameter trail: the leader's list of recent epochs; `nil` if the leader does not support cluster ids.
    mutating func learnOrigin(from trail: EpochHistory?) { record.origin = record.origin ?? trail?.origin }

    /// - Parameter epoch: the epoch in which this server is the only voter; `nil` if there are other voters.
    mutating func votes(aloneIn epoch: Int64?) {
        // A member that continues alone skips epochs only in its first election.
        if record.deployment == .alone, let epoch { record.origin = HistoryOrigin(epoch: epoch) }
        (record.deployment, record.epoch) = (epoch == nil ? .ensemble : .onlyVoter, epoch ?? 0)
        record.fork?.awaitsQuorum = false
    }

    /// Gives the history a new random id, which separates it from all other copies.
    mutating func rename(inEpoch epoch: Int64? = nil) {
        (record.claim, record.epoch) = (.settled(ClusterID(random: random.next())), epoch ?? record.epoch)
        record.fork = nil
    }

    func own(digest: Int64?) -> LocalHistory {
        LocalHistory(
            claim, trail: record.trail, committed: committed, newestLog: stored.newestLog,
            wasAlone: record.deployment == .alone, digest: digest, isTreeCorrupt: isTreeCorrupt)
    }

    mutating func naming(digest: Int64?) -> ClusterIDAgreement {
        var naming = ClusterIDAgreement(record.claim, trail: record.trail, digest: digest, random: &random)
        naming.origin = record.origin
        return naming
    }

    // MARK: Other histories

    /// Whether the operator has replaced this history by another, so that its data are stale.
    var isSuperseded: Bool { successor != nil }
    var successor: ClusterID? { record.successor }

    /// Records how far the tokens of another history have come, and whether that history has replaced this one.
    mutating func met(_ other: HistorySummary) {
        record.rivalEpoch = max(record.rivalEpoch, other.knownEpoch)
        if let own = claim.settledID, other.ancestors.contains(own) { record.successor = successor ?? other.id }
    }

    mutating func beginJoining(_ other: HistorySummary) { joining = other }

    /// Forgets the history that storage has set aside, and returns the one that this server joins.
    ///
    /// A server that votes for a recovered member takes its cluster id at once, so that it ignores the members that
    /// still have the earlier history.
    mutating func finishJoining() -> HistorySummary? {
        let other = joining.take()
        let id = other?.fork?.awaitsQuorum == true ? other?.id : nil
        record = HistoryRecord(id.map(HistoryClaim.settled) ?? .unnamed, .ensemble, met: record.met)
        (saved, committed, noted, divergence, isTreeCorrupt, donor) = (nil, .zero, .zero, nil, false, nil)
        alarm.clear()
        // The recovered member skips epochs above those that this server reports.
        if id != nil { floor.adopted(0) }
        return other
    }

    // MARK: The committed zxid

    /// Records that the history is committed up to `zxid`.
    mutating func served(through zxid: Zxid, now: Instant) {
        lastServed = now
        if zxid.counter != 0 { committed = zxid }
    }

    /// Returns the committed zxid to write to disk if it has changed, at most once a second or at shutdown.
    mutating func takeCommittedToSave(isLast: Bool, now: Instant) -> Zxid? {
        guard committed != noted, isLast || now >= nextNote else { return nil }
        (noted, nextNote) = (committed, now.advanced(byMilliseconds: Self.noteGapMilliseconds))
        return committed
    }

    // MARK: Preserving replaced data

    /// Records which data to preserve, and returns the log event that says where they are kept.
    mutating func keep(_ found: Divergence) -> ServerEvent {
        switch found {
        case .tail(let zxid):
            divergence = found.merged(with: divergence)
            return ServerEvent(.info, "keeping the truncated transactions after \(zxid) in \(stored.keptIn)")
        case .unconfirmed(let zxid):
            divergence = found.merged(with: divergence)
            let text =
                "the leader cannot confirm the transactions after \(zxid); this server keeps a copy of them in "
                + "\(stored.keptIn), because they may be lost if servers have started from old disks"
            return ServerEvent(.warning, text)
        case .everything(let reason):
            divergence = found
            return ServerEvent(
                .error,
                "this server \(reason); it takes the leader's tree, and keeps its own files in a new folder of \(stored.keptIn)",
                .healing)
        }
    }

    /// The data that storage must preserve when it installs the leader's snapshot.
    var keeping: PreservedHistory? {
        switch divergence {
        case .tail(let zxid): .tail(behind: zxid)
        case .unconfirmed(let zxid): .epochs(behind: zxid)
        case .everything: .everything
        case nil: nil
        }
    }

    /// Records that a leader's snapshot has replaced the local history.
    /// - Parameter knowsIDs: whether the leader supports cluster ids. If not, the id of the new history is unknown.
    /// - Returns: whether this repaired a corrupt or diverged tree.
    mutating func replaced(by leader: ServerID?, knowsIDs: Bool) -> Bool {
        defer { (divergence, isTreeCorrupt) = (nil, false) }
        if case .unconfirmed = divergence { record.trail = EpochHistory() }
        guard keeping == .everything else { return isTreeCorrupt }
        (donor, committed, noted, record.trail, record.origin) = (leader, .zero, .zero, EpochHistory(), nil)
        if !knowsIDs { (record.claim, record.ancestors, record.fork) = (.unnamed, [], nil) }
        return true
    }

    /// Records that the server serves with a quorum, so that its history is the ensemble's.
    /// - Parameter trail: the leader's list of recent epochs; `nil` if the leader does not support cluster ids.
    mutating func joined(_ trail: EpochHistory?) {
        (divergence, isTreeCorrupt) = (nil, false)
        alarm.clear()
        if let trail { record.adopt(trail) }
    }
}

extension HistoryRecord {
    fileprivate mutating func adopt(_ trail: EpochHistory) {
        (self.trail, isBegunByServer) = (trail, isBegunByServer || trail.beginsEmpty)
    }
}
