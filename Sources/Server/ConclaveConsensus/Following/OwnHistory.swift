import ConclaveCore
import ConclaveWire

/// What of a learner's history is not the leader's, and has to be kept when the leader's takes its place.
package enum Parting: Equatable, Sendable {
    /// An end that is not known to be committed, as every lost leader may leave one.
    case tail(behind: Zxid)
    /// More than that. The reason is a sentence without a subject.
    case everything(String)

    /// What covers both.
    package func merged(with other: Parting?) -> Parting {
        switch (self, other) {
        case (.tail(let one), .tail(let another)?): .tail(behind: min(one, another))
        case (_, .everything(let reason)?): .everything(reason)
        default: self
        }
    }
}

/// What a learner knows of its history besides its end.
package struct OwnHistory: Sendable {
    package var claim: HistoryClaim
    package var trail: EpochTrail
    /// Everything up to here was committed.
    package var committed: Zxid
    /// It ends with what a standalone server wrote.
    package var wasAlone: Bool
    /// Of the tree; `nil` if digests are off.
    package var digest: Int64?
    /// The tree is known to be wrong.
    package var isWrong: Bool

    package init(
        _ claim: HistoryClaim, trail: EpochTrail, committed: Zxid, wasAlone: Bool, digest: Int64?, isWrong: Bool
    ) {
        self.claim = claim
        self.trail = trail
        self.committed = committed
        self.wasAlone = wasAlone
        self.digest = digest
        self.isWrong = isWrong
    }

    /// Whether this is what a release without ids has written alone, and the leader's history has begun without any of it.
    func isStranger(to offer: HistoryOffer?, last: Zxid) -> Bool {
        guard let offer, wasAlone, claim.settledID == nil, last > .zero else { return false }
        return offer.trail.fork(before: last) == .zero
    }

    /// What a leader's opening packet means for a history that ends with `last`; `nil` if nothing of it is lost.
    func parting(at opening: QuorumPacket, _ offer: HistoryOffer?, in epoch: Int64, last: Zxid) -> Parting? {
        guard last > .zero else { return nil }
        if isWrong { return .everything("has a digest mismatch in its tree") }
        let end = trail.lastTransaction(through: last)
        let proof = offer.flatMap { $0.shared ?? end >= end ? $0.digest : nil }
        if let digest, let proof, digest != proof {
            return .everything("has diverged: its tree at \(last) differs from the leader's (digest mismatch)")
        }
        guard end.counter != 0 else { return nil }
        if let theirs = offer?.trail, let twin = trail.twinEpoch(in: theirs, through: end) {
            return .everything("has diverged from its leader in epoch \(twin)")
        }
        guard opening.kind != .diff else { return nil }
        let fork = offer?.shared ?? offer?.trail.fork(before: end)
        let shared = min(opening.zxid, fork ?? opening.zxid)
        let known = wasAlone ? end : min(committed, end)
        // Apache's leader cuts back to what it has applied, which may lag behind what it has committed.
        let isOwnEnd = offer == nil && end.epoch == epoch && shared.epoch == epoch
        if shared < known, !isOwnEnd {
            return .everything("has committed transactions after \(shared) up to \(known), which its leader lacks")
        }
        if wasAlone, offer?.shared != last {
            return .everything("ran standalone up to \(last), and its leader shows none of those transactions")
        }
        // No digest shows how much of the end the leader has: a release without ids may have written it alone.
        let isUnproven = opening.kind == .snapshot && proof == nil && claim.settledID != nil
        let certain = isUnproven ? min(shared, known) : shared
        return certain < end ? .tail(behind: certain) : nil
    }
}
