import ConclaveCore
import ConclaveWire

/// A leader's part in giving its history one id, and in telling learners how their history stands to it.
///
/// ```
/// ACKEPOCH of a quorum ─▶ proposed: the id of the latest epoch that anybody names, else a new one
/// NEWLEADER acknowledged by a quorum that has stored it ─▶ settled
/// ```
///
/// That is Paxos with epochs for ballots. The log alone would not carry an id through the epochs of leaders that know none.
package struct HistoryNaming: Sendable {
    package var claim: HistoryClaim
    /// The id for a history that has none.
    package var spare: HistoryID
    private let digest: Int64?
    private let tag: Int64
    /// With the epoch of this leader, once a quorum has promised it.
    package private(set) var trail: EpochTrail
    /// Voters that have told their claims before this one was proposed.
    private var reporters: [ServerID] = []
    /// Whether those were a quorum: then no other id of this history is settled.
    private var isConclusive = false
    /// Voters that have stored what is proposed.
    private var holders: [ServerID] = []

    /// - Parameters:
    ///   - digest: of the leader's tree now; `nil` if digests are off.
    ///   - random: where a new id and the tag of the epoch come from.
    package init(_ claim: HistoryClaim, trail: EpochTrail, digest: Int64?, random: inout SeededRandom) {
        self.claim = claim
        self.trail = trail
        self.digest = digest
        spare = HistoryID(random: random.next())
        tag = Int64(bitPattern: random.next())
    }

    /// The id in a learner's claim, if it is of another history.
    func rival(in other: HistoryClaim) -> HistoryID? {
        guard isConclusive, let own = claim.id else { return claim.rival(in: other) }
        return HistoryClaim.settled(own).rival(in: other)
    }

    /// Takes a voter's claim, which is no rival, before anything is proposed.
    mutating func gather(_ other: HistoryClaim, from voter: ServerID) {
        if !reporters.contains(voter) { reporters.append(voter) }
        switch (claim, other) {
        case (.settled, _), (_, .unnamed): break
        case (.proposed(_, let own), .proposed(_, let theirs)): if theirs > own { claim = other }
        case (.unnamed, _), (_, .settled): claim = other
        }
    }

    mutating func propose(in epoch: Int64, behind last: Zxid, by leader: ServerID, quorum: JointQuorum) {
        trail.begin(epoch, tag: tag, behind: last)
        guard claim.settledID == nil else { return }
        let id = claim.id ?? spare
        // The only voter must not have a later epoch on its disk before it has an id that keeps it apart.
        claim = quorum.decides { $0 == leader } ? .settled(id) : .proposed(id, epoch: epoch)
        isConclusive = quorum.decidesWithLeader(reporters.contains)
    }

    /// - Returns: whether the id is settled by that.
    mutating func stored(by voter: ServerID, quorum: JointQuorum) -> Bool {
        guard case .proposed(let id, _) = claim else { return false }
        if !holders.contains(voter) { holders.append(voter) }
        guard quorum.decides(holders.contains) else { return false }
        claim = .settled(id)
        return true
    }

    /// - Parameter start: where the leader's history ended when it began to lead.
    func offer(to learner: Zxid, _ log: CommittedLog, start: Zxid) -> HistoryOffer {
        guard learner >= log.floor else {
            return HistoryOffer(claim, shared: nil, digest: learner == start ? digest : nil, trail: trail)
        }
        let next = log.offset(behind: learner)
        let previous = next == 0 ? nil : log[next - 1]
        let (shared, logged) = (previous?.zxid ?? log.floor, previous?.transaction.digest)
        let isKnown = digest != nil && logged?.version == TreeDigest.currentVersion
        return HistoryOffer(
            claim, shared: shared, digest: learner == start || shared == start ? digest : isKnown ? logged?.value : nil,
            trail: trail)
    }
}
