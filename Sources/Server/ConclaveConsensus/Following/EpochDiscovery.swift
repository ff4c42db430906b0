import ConclaveCore
import ConclaveWire

/// A learner's side of agreeing on the epoch: what it has promised before, and what its leader offers.
struct EpochDiscovery: Sendable {
    enum Answer { case promise, followWithoutPromise, refuse }

    let acceptedEpoch: Int64
    let currentEpoch: Int64
    /// In this epoch the leader has told this server to cut its history where it cannot be cut.
    private let wantsSnapshotIn: Int64?
    /// The leader's epoch; 0 before it is known.
    private(set) var epoch: Int64 = 0
    private(set) var leaderConfirmsSessions = false
    private var leaderKnowsIDs = false

    init(accepted: Int64, current: Int64, wantsSnapshotIn: Int64?) {
        (acceptedEpoch, currentEpoch, self.wantsSnapshotIn) = (accepted, current, wantsSnapshotIn)
    }

    var wantsSnapshot: Bool { wantsSnapshotIn == epoch }

    /// LEADERINFO.
    mutating func offered(_ epoch: Int64, _ info: LeaderInfo, to role: EnsembleMember.Role) -> Answer {
        (self.epoch, leaderConfirmsSessions, leaderKnowsIDs) = (epoch, info.confirmsSessions, info.history != nil)
        if epoch > acceptedEpoch { return .promise }
        // The promise may have been counted already, by this leader or another; it does not count again.
        if epoch == acceptedEpoch { return .followWithoutPromise }
        // An observer's promise counts for nobody: it may follow where it has no history of a later epoch.
        return role == .observer && epoch >= currentEpoch ? .followWithoutPromise : .refuse
    }

    /// ACKEPOCH. Only a new promise of a server with all its data counts for the leader's quorum.
    func acknowledgement(lastZxid: Zxid, claim: HistoryClaim?, hasForgotten: Bool) -> QuorumPacket {
        var ack = AckEpoch(currentEpoch: epoch > acceptedEpoch && !hasForgotten ? currentEpoch : nil)
        if leaderKnowsIDs { ack.history = claim }
        // Whoever has nothing is sent everything. That it has a history was said, and counted, over the connection before.
        return QuorumPacket(.ackEpoch, zxid: wantsSnapshot ? QuorumPacket.noZxid : lastZxid, data: ack.data)
    }
}
