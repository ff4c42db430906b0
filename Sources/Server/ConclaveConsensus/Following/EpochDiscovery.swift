import ConclaveCore
import ConclaveStorage

/// A learner's side of agreeing on the epoch: what it has promised before, and what its leader offers.
struct EpochDiscovery: Sendable {
    enum Answer { case promise, followWithoutPromise, refuse }

    let acceptedEpoch: Int64
    let currentEpoch: Int64
    /// The epoch in which this learner requests a snapshot, because it could not use the DIFF or TRUNC that the leader
    /// sent.
    private let wantsSnapshotIn: Int64?
    private let moves: MoveCount
    /// The leader's epoch; 0 before it is known.
    private(set) var epoch: Int64 = 0
    private(set) var leaderRevalidation = RevalidationLevel.plain
    private var leaderKnowsIDs = false

    init(accepted: Int64, current: Int64, wantsSnapshotIn: Int64?, moves: MoveCount) {
        (acceptedEpoch, currentEpoch, self.wantsSnapshotIn, self.moves) = (accepted, current, wantsSnapshotIn, moves)
    }

    var wantsSnapshot: Bool { wantsSnapshotIn == epoch }

    /// Decides how to answer the epoch that the leader offers in LEADERINFO.
    mutating func offered(_ epoch: Int64, _ info: LeaderInfo, to role: EnsembleMember.Role) -> Answer {
        (self.epoch, leaderRevalidation, leaderKnowsIDs) = (epoch, info.revalidation, info.history != nil)
        if epoch > acceptedEpoch { return .promise }
        // This leader or another may have counted the promise for this epoch already, so it must not count again.
        if epoch == acceptedEpoch { return .followWithoutPromise }
        // No leader relies on an observer's promise, so an observer may follow an older epoch unless it has history
        // from a later one.
        return role == .observer && epoch >= currentEpoch ? .followWithoutPromise : .refuse
    }

    /// Builds ACKEPOCH. Only a new promise from a server with intact data counts towards the leader's quorum.
    func acknowledgement(lastZxid: Zxid, claim: HistoryClaim?, hasForgotten: Bool) -> QuorumPacket {
        var ack = AckEpoch(currentEpoch: epoch > acceptedEpoch && !hasForgotten ? currentEpoch : nil)
        if leaderKnowsIDs { (ack.history, ack.moves) = (claim, moves) }
        // Reporting no zxid makes the leader send a snapshot. The real zxid was reported and counted on the previous
        // connection.
        return QuorumPacket(.ackEpoch, zxid: wantsSnapshot ? QuorumPacket.noZxid : lastZxid, data: ack.data)
    }
}
