import ConclaveCore
import ConclaveStorage

/// Decides when a member leaves the usual numbering of epochs and begins at a ``FirstEpoch``: when it begins a history,
/// and when it helps to elect the first leader after a decision that can drop writes.
struct EpochFloor: Sendable {
    /// The highest epoch in which this server knows that tokens were issued, even if it no longer has that data.
    private(set) var highest: Int64 = 0
    /// Whether this server's vote counts only for an epoch above a ``FirstEpoch``.
    private(set) var mustSkip = false
    /// Whether this server has skipped epochs, and has not had a leader since.
    private var hasSkipped = false
    /// Whether the data is deleted when the server stops, so that its tokens need not outlast it.
    private(set) var isTemporary = true

    init() {}

    init(_ stored: StoredHistory) {
        (highest, mustSkip, isTemporary) = (stored.mark.highest, stored.mark.mustSkip, stored.isTemporary)
    }

    /// Records that this server has adopted the history of a leader, so that no decision is left to protect against.
    mutating func adopted(_ epoch: Int64) { (highest, mustSkip, hasSkipped) = (max(highest, epoch), false, false) }

    /// The least epoch of a history that begins without data.
    /// - Parameter heard: the highest epochs that the other voters have reported.
    func ofNewHistory(heard: [Int64], at time: WallTime) -> Int64 {
        guard !isTemporary else { return 1 }
        let known = heard.reduce(highest, max)
        return FirstEpoch.choose(above: known > 0 ? known : nil, at: time)
    }

    /// Returns the least epoch in which this server may support a leader, if it must skip epochs. The server then
    /// promises the epoch before that one, so leaders of all releases, and Apache's, choose a high enough epoch.
    ///
    /// Another history may issue tokens while this one still seeks its first leader, so every further attempt considers
    /// the other servers again. It leaves out the leader, whose epoch may come from the failed attempt.
    mutating func takeSkip(leader: [Int64], others: [Int64], at time: WallTime) -> Int64? {
        guard mustSkip || hasSkipped else { return nil }
        let heard = mustSkip ? leader + others : others
        (mustSkip, hasSkipped) = (false, true)
        return FirstEpoch.choose(above: heard.reduce(highest, max), at: time)
    }
}
