import ConclaveConsensus
import ConclaveCore
import ConclaveStorage
import ConclaveTree

/// Tracks how far this server's history is logged, synced and committed, and holds its epochs and newest transactions.
///
/// A transaction is committed when a quorum has it on disk, even if this server's disk does not. If a crash loses it
/// locally, the next leader still has it, and this server fetches it before serving again.
struct ReplicatedLog: Sendable {
    /// The accepted and the current epoch, as they are stored on disk.
    private(set) var acceptedEpoch: Int64
    private(set) var currentEpoch: Int64
    /// Whether the tree in memory differs from the history on disk. The tree must then be reloaded, or written as a
    /// snapshot, before the server builds on it.
    private(set) var mustReload = false
    private(set) var lastLogged: Zxid
    private(set) var syncedThrough: Zxid
    private(set) var committedThrough: Zxid
    /// The newest committed transactions.
    private(set) var recent: CommittedLog
    private var uncommitted = RingBuffer<Proposal>()
    /// The zxid and time of the last write at startup, which is used while ``recent`` is empty.
    var recoveredWrite: HistorySummary.LastWrite?

    /// - Parameter recent: the newest transactions, as far as they are known.
    init(endingAt last: Zxid, recent: [Proposal], acceptedEpoch: Int64, currentEpoch: Int64, _ options: EnsembleOptions)
    {
        self.acceptedEpoch = acceptedEpoch
        self.currentEpoch = currentEpoch
        (lastLogged, syncedThrough, committedThrough) = (last, last, last)
        // The in-memory log starts directly before the first given transaction, and covers nothing earlier.
        self.recent = CommittedLog(
            after: recent.first.map { Zxid(rawValue: $0.zxid.rawValue - 1) } ?? last, options: options)
        for proposal in recent { self.recent.append(proposal) }
    }

    var lastWrite: HistorySummary.LastWrite {
        guard let last = uncommitted.last ?? (recent.isEmpty ? nil : recent[recent.count - 1]) else {
            return .init(lastLogged, at: recoveredWrite?.zxid == lastLogged ? recoveredWrite?.time : nil)
        }
        return .init(last.zxid, at: WallTime(milliseconds: last.header.timeMilliseconds))
    }

    /// Whether the local disk has everything up to an applied zxid. The start of an epoch (counter 0) is always
    /// durable, because a server syncs the earlier history before it serves in an epoch.
    func isDurable(_ zxid: Zxid) -> Bool { zxid.counter == 0 || syncedThrough >= zxid }

    /// - Parameter isReplicated: `false` on a standalone server, which keeps no transactions in memory for learners.
    mutating func append(_ proposal: Proposal, isReplicated: Bool) {
        if isReplicated { uncommitted.append(proposal) }
        lastLogged = proposal.zxid
    }

    mutating func synced(through zxid: Zxid) { syncedThrough = max(syncedThrough, zxid) }

    /// - Parameter each: is called with each newly committed transaction.
    mutating func commit(through zxid: Zxid, each: (Proposal) -> Void) {
        committedThrough = max(committedThrough, zxid)
        while let proposal = uncommitted.popFirst(where: { [committedThrough] in $0.zxid <= committedThrough }) {
            recent.append(proposal)
            each(proposal)
        }
    }

    /// Records a transaction that was applied on top of a leader's snapshot. It reaches the disk as part of that
    /// snapshot.
    mutating func appendToSnapshot(_ proposal: Proposal) {
        end(at: proposal.zxid)
        recent.append(proposal)
    }

    mutating func truncate(to zxid: Zxid) {
        end(at: zxid)
        recent.truncate(to: zxid)
    }

    /// Resets the log because the history was replaced by one that ends at `zxid`.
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
