import ConclaveCore
import ConclaveStorage

/// A leader's outstanding proposals, and how far each voter has acknowledged them.
struct ProposalTracker: Sendable {
    /// The newest proposed zxid, or the start of the epoch before the first proposal.
    private(set) var lastProposed: Zxid
    /// The newest zxid that may be applied. It begins as the end of the leader's log, and moves to the start of the
    /// epoch at activation.
    private(set) var lastCommitted: Zxid
    private(set) var outstanding = RingBuffer<Proposal>()
    /// Each voter's highest acknowledged zxid. Logs are written in order, so it covers all earlier proposals.
    private var acknowledgements: [(server: ServerID, through: Zxid)] = []

    init(after zxid: Zxid) { (lastProposed, lastCommitted) = (zxid, zxid) }

    /// Advances without acknowledgements, either to the start of the epoch or, in a relay, to the leader's last commit.
    mutating func skip(to zxid: Zxid) { (lastProposed, lastCommitted) = (zxid, zxid) }

    mutating func append(_ proposal: Proposal) {
        precondition(
            proposal.zxid == lastProposed.successor, "proposal \(proposal.zxid) does not follow \(lastProposed)")
        lastProposed = proposal.zxid
        outstanding.append(proposal)
    }

    mutating func acknowledge(_ zxid: Zxid, by server: ServerID) {
        guard let index = acknowledgements.firstIndex(where: { $0.server == server }) else {
            return acknowledgements.append((server, zxid))
        }
        acknowledgements[index].through = max(acknowledgements[index].through, zxid)
    }

    mutating func forget(where isGone: (ServerID) -> Bool) { acknowledgements.removeAll { isGone($0.server) } }

    func acknowledged(by server: ServerID) -> Zxid? { acknowledgements.first { $0.server == server }?.through }

    /// Returns the highest zxid that may be committed. A reconfiguration and all later proposals need quorums of both
    /// configurations.
    func commitPoint(under quorum: JointQuorum) -> Zxid {
        let point = commitPoint(in: quorum.configuration)
        guard let pending = quorum.pending else { return point }
        return min(point, max(Zxid(rawValue: pending.zxid.rawValue - 1), commitPoint(in: pending.configuration)))
    }

    /// Takes out the oldest proposal, which the caller has found to be within the commit point.
    mutating func commitFirst() -> Proposal? {
        guard let first = outstanding.popFirst() else { return nil }
        lastCommitted = first.zxid
        return first
    }

    private func commitPoint(in configuration: EnsembleConfiguration) -> Zxid {
        var point = lastCommitted
        for (_, zxid) in acknowledgements where zxid > point {
            if configuration.isQuorum({ acknowledged(by: $0) ?? .zero >= zxid }) { point = zxid }
        }
        return min(point, lastProposed)
    }
}
