import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// How far this server's copy of the history is logged, synced and committed, and its newest part.
///
/// A transaction is committed when a quorum has it on disk, whether this server's own disk has it or not. What a crash takes from the
/// own log the next leader has, and nobody is served here before this server has it again.
struct ReplicatedLog: Sendable {
    /// As the disk has them.
    private(set) var acceptedEpoch: Int64
    private(set) var currentEpoch: Int64
    /// Memory has what the disk does not, and must not be built on before it has been read again or has replaced the history.
    private(set) var mustReload = false
    private(set) var lastLogged: Zxid
    private(set) var syncedThrough: Zxid
    private(set) var committedThrough: Zxid
    /// The newest committed transactions.
    private(set) var recent: CommittedLog
    private var uncommitted = RingBuffer<Proposal>()
    /// The end of the history at the start, for when ``recent`` is empty.
    var recoveredWrite: HistoryGreeting.LastWrite?

    /// - Parameter recent: the newest transactions, as far as they are known.
    init(endingAt last: Zxid, recent: [Proposal], acceptedEpoch: Int64, currentEpoch: Int64, _ options: EnsembleOptions)
    {
        self.acceptedEpoch = acceptedEpoch
        self.currentEpoch = currentEpoch
        (lastLogged, syncedThrough, committedThrough) = (last, last, last)
        // It claims nothing in front of the first transaction that it is given.
        self.recent = CommittedLog(
            after: recent.first.map { Zxid(rawValue: $0.zxid.rawValue - 1) } ?? last, options: options)
        for proposal in recent { self.recent.append(proposal) }
    }

    var lastWrite: HistoryGreeting.LastWrite {
        guard let last = uncommitted.last ?? (recent.isEmpty ? nil : recent[recent.count - 1]) else {
            return .init(lastLogged, at: recoveredWrite?.zxid == lastLogged ? recoveredWrite?.time : nil)
        }
        return .init(last.zxid, at: WallTime(milliseconds: last.header.timeMilliseconds))
    }

    /// Whether the own disk has everything up to a transaction that this server has applied. The begin of an epoch is none, and
    /// nobody serves in the epoch before the disk has what stands in front of it.
    func isDurable(_ zxid: Zxid) -> Bool { zxid.counter == 0 || syncedThrough >= zxid }

    /// - Parameter isReplicated: `false` at a standalone server, which keeps nothing for others.
    mutating func append(_ proposal: Proposal, isReplicated: Bool) {
        if isReplicated { uncommitted.append(proposal) }
        lastLogged = proposal.zxid
    }

    mutating func synced(through zxid: Zxid) { syncedThrough = max(syncedThrough, zxid) }

    /// - Parameter each: gets the transactions that were not committed before.
    mutating func commit(through zxid: Zxid, each: (Proposal) -> Void) {
        committedThrough = max(committedThrough, zxid)
        while let proposal = uncommitted.popFirst(where: { [committedThrough] in $0.zxid <= committedThrough }) {
            recent.append(proposal)
            each(proposal)
        }
    }

    /// A transaction has been applied on top of a leader's snapshot, with which it will reach the disk.
    mutating func appendToSnapshot(_ proposal: Proposal) {
        end(at: proposal.zxid)
        recent.append(proposal)
    }

    mutating func truncate(to zxid: Zxid) {
        end(at: zxid)
        recent.truncate(to: zxid)
    }

    /// Another history has taken its place.
    mutating func replace(endingAt zxid: Zxid) {
        end(at: zxid)
        recent.removeAll(after: zxid)
    }

    /// Records that storage has made the accepted epoch durable.
    mutating func savedAcceptedEpoch(_ epoch: Int64) { acceptedEpoch = epoch }

    /// Records that storage has made the current epoch durable.
    mutating func savedCurrentEpoch(_ epoch: Int64) { currentEpoch = epoch }

    /// Records that the tree in memory no longer matches the history on disk.
    mutating func requireReload() { mustReload = true }

    /// Clears ``mustReload`` and returns its old value. If that is `true`, the caller must request the reload.
    mutating func takeReload() -> Bool { exchange(&mustReload, with: false) }

    /// Records that a snapshot of the tree has replaced the history on disk, so that memory and disk match again.
    mutating func installedSnapshot() { mustReload = false }

    private mutating func end(at zxid: Zxid) {
        (lastLogged, syncedThrough, committedThrough, uncommitted) = (zxid, zxid, zxid, RingBuffer())
    }
}
