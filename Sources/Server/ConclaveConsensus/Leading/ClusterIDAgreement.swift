import ConclaveCore
import ConclaveStorage

/// The leader's part in agreeing on a cluster id, and in telling learners how their history relates to its
/// own.
///
/// ```
/// ACKEPOCH of a quorum ─▶ proposed: the id of the latest epoch that anybody names, else a new one
/// NEWLEADER acknowledged by a quorum that has stored it ─▶ settled
/// ```
///
/// This is Paxos with epochs as ballot numbers. The log alone could not carry an id through the epochs of leaders that
/// do not support ids.
package struct ClusterIDAgreement: Sendable {
    package var claim: HistoryClaim
    /// The id to propose if no voter reports one.
    package var spare: ClusterID
    /// The origin of the leader's history, which keeps out the learners that have other data and no id.
    package var origin: HistoryOrigin?
    private let digest: Int64?
    private let tag: Int64
    /// The recent epochs, each with the last zxid that preceded it. This leader's epoch is added once a quorum has
    /// promised it.
    package private(set) var trail: EpochHistory
    /// The voters that reported their claims before this leader proposed an id.
    private var reporters: [ServerID] = []
    /// Whether the reporters formed a quorum, which proves that no other id is settled for this history.
    private var isConclusive = false
    /// The voters that have stored the proposed id.
    private var holders: [ServerID] = []

    /// - Parameters:
    ///   - digest: the current digest of the leader's tree; `nil` if digests are disabled.
    ///   - random: the source of a new id and of the epoch's tag.
    package init(_ claim: HistoryClaim, trail: EpochHistory, digest: Int64?, random: inout SeededRandom) {
        self.claim = claim
        self.trail = trail
        self.digest = digest
        spare = ClusterID(random: random.next())
        tag = Int64(bitPattern: random.next())
    }

    /// Returns the id in a learner's claim if it identifies a different history.
    func rival(in other: HistoryClaim) -> ClusterID? {
        guard isConclusive, let own = claim.id else { return claim.rival(in: other) }
        return HistoryClaim.settled(own).rival(in: other)
    }

    /// Merges a voter's compatible claim before an id is proposed. A settled id wins, and otherwise the latest
    /// proposal.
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
        // A sole voter settles the id at once. It must not store a later epoch before it has an id that distinguishes
        // its history.
        claim = quorum.decides { $0 == leader } ? .settled(id) : .proposed(id, epoch: epoch)
        isConclusive = quorum.decidesWithLeader(reporters.contains)
    }

    /// Records that a voter has stored the proposed id, and returns whether this settles the id.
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
