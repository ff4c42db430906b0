import ConclaveCore
import ConclaveWire

/// A leader's outstanding proposals, and how far each voter has acknowledged them.
struct ProposalTracker: Sendable {
    /// The newest transaction proposed; the begin of the epoch before the first.
    private(set) var lastProposed: Zxid
    /// The newest transaction that may be applied: before the activation the end of the history, then the begin of the epoch.
    private(set) var lastCommitted: Zxid
    private(set) var outstanding = RingBuffer<Proposal>()
    /// A log is written in order, so one number for each voter says it all.
    private var acknowledgements: [(server: ServerID, through: Zxid)] = []

    init(after zxid: Zxid) { (lastProposed, lastCommitted) = (zxid, zxid) }

    /// Moves on without a vote: to the begin of the epoch, or to what another leader has committed.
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

    /// How far proposals may be committed. A change, and all that follows it, needs a quorum of both configurations.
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
