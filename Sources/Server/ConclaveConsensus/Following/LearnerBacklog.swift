import ConclaveCore
import ConclaveStorage

/// Tracks the transactions that a learner has received and not yet committed, synced or acknowledged.
///
/// ```
///            committed            received
/// ────────────────┼───────────────────┼──▶ zxids
///                 │ uncommitted       │         received, and waiting for COMMIT
///        ┼────────┼───────────────────┼
///        │ unsynced (a tail of what was appended)
///        durable
/// ```
struct LearnerBacklog: Sendable {
    struct Entry: Sendable {
        let zxid: Zxid
        let bytes: Int
        /// Whether the leader waits for an acknowledgement.
        let isAcknowledged: Bool
    }

    /// The zxid of the last transaction received, or initially the end of the learner's history.
    private(set) var received: Zxid
    private(set) var committed: Zxid
    private(set) var uncommitted = RingBuffer<Entry>()
    private(set) var uncommittedBytes = 0
    /// The transactions that were handed to the log and are not synced yet.
    private(set) var unsynced = RingBuffer<Entry>()
    /// The synced transactions whose ACK has not been sent yet.
    private(set) var unacknowledged = RingBuffer<Zxid>()
    /// Proposals that cannot be logged yet, because the log still has another history; a tail of ``uncommitted``.
    private(set) var held = RingBuffer<Proposal>()

    init(at zxid: Zxid) {
        received = zxid
        committed = zxid
    }

    /// Whether `zxid` directly follows the last received zxid, either as the next counter or as counter 1 of a later
    /// epoch.
    func isNext(_ zxid: Zxid) -> Bool {
        if zxid.epoch == received.epoch, received.rawValue >= 0 { return zxid.rawValue == received.rawValue &+ 1 }
        return zxid > received && zxid.counter == 1
    }

    /// Records a proposal that is logged at once.
    mutating func append(_ proposal: Proposal, isAcknowledged: Bool) {
        let entry = Entry(zxid: proposal.zxid, bytes: proposal.byteCount, isAcknowledged: isAcknowledged)
        enter(entry)
        logged(entry)
    }

    /// Holds a proposal back from the log. If its commit arrives first, it is never logged.
    mutating func hold(_ proposal: Proposal, isAcknowledged: Bool) {
        enter(Entry(zxid: proposal.zxid, bytes: proposal.byteCount, isAcknowledged: isAcknowledged))
        held.append(proposal)
    }

    /// Removes and returns the held proposals, which the caller now logs.
    mutating func release() -> [Proposal] {
        let proposals = Array(held)
        for entry in uncommitted { logged(entry) }
        held.removeAll()
        return proposals
    }

    /// The oldest uncommitted transaction is committed.
    /// - Returns: the proposal if it was held.
    mutating func commitFirst() -> Proposal? {
        guard let entry = uncommitted.popFirst() else { return nil }
        committed = entry.zxid
        uncommittedBytes -= entry.bytes
        return held.popFirst()
    }

    /// Everything up to a transaction has been synced.
    mutating func synced(through zxid: Zxid) {
        while let entry = unsynced.first, entry.zxid <= zxid {
            _ = unsynced.popFirst()
            if entry.isAcknowledged { unacknowledged.append(entry.zxid) }
        }
    }

    /// The next transaction to be acknowledged.
    mutating func popUnacknowledged() -> Zxid? { unacknowledged.popFirst() }

    private mutating func enter(_ entry: Entry) {
        received = entry.zxid
        uncommitted.append(entry)
        uncommittedBytes += entry.bytes
    }

    private mutating func logged(_ entry: Entry) { unsynced.append(entry) }
}
