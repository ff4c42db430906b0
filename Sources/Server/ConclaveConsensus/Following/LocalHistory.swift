import ConclaveCore
import ConclaveStorage

/// The part of a learner's history that the leader lacks, and that must be preserved in files when the learner
/// synchronises.
package enum Divergence: Equatable, Sendable {
    /// The transactions after this zxid, which are not known to be committed. Any failed leader can leave such a tail.
    case tail(behind: Zxid)
    /// The transactions after this zxid, which may be committed. Nothing shows whether the leader has the same ones.
    case unconfirmed(behind: Zxid)
    /// All of the learner's files. The text is for the log, and completes a sentence that begins with "this server".
    case everything(String)

    /// Returns a value that preserves everything that either value preserves.
    package func merged(with other: Divergence?) -> Divergence {
        switch (self, other) {
        case (.tail(let one), .tail(let another)?): .tail(behind: min(one, another))
        case (.unconfirmed(let one), .tail(let another)?), (.tail(let one), .unconfirmed(let another)?),
            (.unconfirmed(let one), .unconfirmed(let another)?):
            .unconfirmed(behind: min(one, another))
        case (_, .everything(let reason)?): .everything(reason)
        default: self
        }
    }
}

/// The facts, besides its last zxid, by which a learner detects that its history has diverged from the leader's.
package struct LocalHistory: Sendable {
    package var claim: HistoryClaim
    package var trail: EpochHistory
    /// Everything up to here was committed.
    package var committed: Zxid
    /// The first zxid of the newest log file that this server found when it started.
    package var newestLog: Zxid
    /// Whether the history ends with transactions that this server wrote while it ran standalone.
    package var wasAlone: Bool
    /// The digest of the tree; `nil` if digests are disabled.
    package var digest: Int64?
    /// Whether a digest mismatch has shown that the tree is corrupt.
    package var isTreeCorrupt: Bool

    package init(
        _ claim: HistoryClaim, trail: EpochHistory, committed: Zxid, newestLog: Zxid, wasAlone: Bool, digest: Int64?,
        isTreeCorrupt: Bool
    ) {
        self.claim = claim
        self.trail = trail
        self.committed = committed
        self.newestLog = newestLog
        self.wasAlone = wasAlone
        self.digest = digest
        self.isTreeCorrupt = isTreeCorrupt
    }

    /// Whether a standalone server of a release without cluster ids wrote this history, and the leader's history
    /// contains none of it.
    func isStranger(to offer: HistoryOffer?, last: Zxid) -> Bool {
        guard let offer, wasAlone, claim.settledID == nil, last > .zero else { return false }
        return offer.trail.fork(before: last) == .zero
    }

    /// Returns the part of the local history, which ends at `last`, that the leader's DIFF, TRUNC or SNAP would
    /// discard; `nil` if nothing is lost.
    func divergence(at opening: QuorumPacket, _ offer: HistoryOffer?, in epoch: Int64, last: Zxid) -> Divergence? {
        guard last > .zero else { return nil }
        if isTreeCorrupt { return .everything("has a digest mismatch in its tree") }
        let end = trail.lastTransaction(through: last)
        let proof = offer.flatMap { $0.shared ?? end >= end ? $0.digest : nil }
        if let digest, let proof, digest != proof {
            return .everything("has diverged: its tree at \(last) differs from the leader's (digest mismatch)")
        }
        guard end.counter != 0 else { return nil }
        if let theirs = offer?.trail, let twin = trail.conflictingEpoch(in: theirs, through: end) {
            return .everything("has diverged from its leader in epoch \(twin)")
        }
        // Even committed transactions are in doubt if the leader does not know their epoch, because a majority that was
        // started from old disks reuses epochs. After a DIFF or TRUNC, the next digest reveals such a difference.
        let isChecked = digest != nil && (proof != nil || opening.kind != .snapshot)
        let doubted = isChecked ? nil : offer.flatMap { trail.unconfirmed(by: $0.trail, through: end) }
        guard opening.kind != .diff else { return doubted.map(Divergence.unconfirmed) }
        let fork = offer?.shared ?? offer?.trail.fork(before: end)
        let shared = min(opening.zxid, fork ?? opening.zxid)
        let known = wasAlone ? end : min(committed, end)
        // An Apache leader truncates to its last applied zxid, which may lag behind what it has committed. That is no
        // divergence.
        let isOwnEnd = offer == nil && end.epoch == epoch && shared.epoch == epoch
        if shared < known, !isOwnEnd {
            return .everything("has committed transactions after \(shared) up to \(known), which its leader lacks")
        }
        if wasAlone, offer?.shared != last {
            return .everything("ran standalone up to \(last), and its leader shows none of those transactions")
        }
        // A tail of the leader's epoch consists of its proposals, unless a standalone Apache server has appended to the
        // log in the meantime. Every start of a server begins a new log file, so that file would begin within the tail.
        let isProposed = end.epoch == epoch && newestLog <= known
        // Without a digest, nothing proves that the leader has any other uncommitted tail.
        let isUnproven = opening.kind == .snapshot && proof == nil && claim.settledID != nil && !isProposed
        let certain = isUnproven ? min(shared, known) : shared
        if let doubted, doubted < certain { return .unconfirmed(behind: doubted) }
        return certain < end ? .tail(behind: certain) : nil
    }
}
