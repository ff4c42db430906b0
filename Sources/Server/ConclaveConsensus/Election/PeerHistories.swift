import ConclaveCore
import ConclaveStorage

/// What a server that cannot trust its own data has learned from votes about its peers' histories. It is reset when the
/// server begins to serve.
struct PeerHistories: Sendable {
    /// The vote that this server's own files justify.
    var ownVote = Vote.none
    /// Whether a peer has reported that a single voter acknowledged the whole history.
    var hadOneVoter = false
    /// Whether bootstrapping a new ensemble is being delayed until a silent voter has been heard.
    var isAwaited = false
    /// Whether a candidate must have at least the `furthest` history.
    var isStrict = false
    /// Whether empty candidates are rejected, even if no peer has reported data.
    var needsHistory = false
    /// Whether an empty candidate may be elected although some voters have not been heard.
    var isFounder = false
    var hasLoggedWait = false
    var hasLoggedListMismatch = false
    /// The voters that the log has last named as the ones for which an empty server waits.
    var loggedAwaited: [ServerID] = []
    private var notLeading: [ServerID] = []
    /// The voters that have reported their last epoch and zxid.
    private var shown: [ServerID] = []
    /// The greatest epoch and zxid that any voter has reported.
    private(set) var furthest = HistorySummary.End.empty

    mutating func noteNotLeading(_ server: ServerID) { if !notLeading.contains(server) { notLeading.append(server) } }

    func wasNotLeading(_ server: ServerID) -> Bool { notLeading.contains(server) }

    /// Records where a looking voter's history ends. If the vote has no greeting that says so, the candidate's position
    /// serves as an upper bound.
    mutating func noteEnd(in notification: ElectionNotification, from server: ServerID) {
        let end = notification.greeting?.end ?? .init(epoch: notification.peerEpoch, zxid: notification.zxid)
        guard notification.state == .looking, end.zxid >= .zero else { return }
        furthest = max(furthest, end)
        if notification.zxid >= .zero {
            furthest = max(furthest, .init(epoch: notification.peerEpoch, zxid: notification.zxid))
        }
        if !shown.contains(server) { shown.append(server) }
    }

    /// Records the position in the vote of a server that follows or believes that it leads. Such a vote proves that the
    /// ensemble has data.
    mutating func noteHistory(in notification: ElectionNotification) {
        guard notification.state != .looking, notification.peerEpoch > 0, notification.zxid >= .zero else { return }
        furthest = max(furthest, .init(epoch: notification.peerEpoch, zxid: notification.zxid))
    }

    func hasShownEnd(_ server: ServerID) -> Bool { shown.contains(server) }

    /// Whether this server may vote for a candidate. An empty candidate is rejected once any peer has reported data.
    func allows(_ vote: Vote) -> Bool {
        isStrict ? vote.end >= furthest : furthest == .empty && !needsHistory || vote.end > .empty
    }
}

extension Vote {
    var end: HistorySummary.End { .init(epoch: peerEpoch, zxid: zxid) }
}
