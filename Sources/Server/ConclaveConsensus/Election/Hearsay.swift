import ConclaveCore
import ConclaveWire

/// What a server that is not sure of its own history has heard of the others', until it serves.
struct Hearsay: Sendable {
    /// What its files hold.
    var ownVote = Vote.none
    /// Some server has acknowledged the whole history alone.
    var hadOneVoter = false
    /// A new history is not begun before a voter has been heard.
    var isAwaited = false
    /// No candidate with less than the furthest history will do.
    var isStrict = false
    /// No candidate without a history will do, even if none has been heard of.
    var needsHistory = false
    var hasToldOfWaiting = false
    var hasToldOfOtherList = false
    private var notLeading: [ServerID] = []
    /// Voters that have said how far they are.
    private var shown: [ServerID] = []
    /// The furthest of those.
    private(set) var furthest = HistoryGreeting.End.empty

    mutating func noteNotLeading(_ server: ServerID) { if !notLeading.contains(server) { notLeading.append(server) } }

    func wasNotLeading(_ server: ServerID) -> Bool { notLeading.contains(server) }

    /// A server without a greeting is taken to propose nothing less than it has itself.
    mutating func noteEnd(in notification: ElectionNotification, from server: ServerID) {
        let end = notification.greeting?.end ?? .init(epoch: notification.peerEpoch, zxid: notification.zxid)
        guard notification.state == .looking, end.zxid >= .zero else { return }
        furthest = max(furthest, end)
        if notification.zxid >= .zero {
            furthest = max(furthest, .init(epoch: notification.peerEpoch, zxid: notification.zxid))
        }
        if !shown.contains(server) { shown.append(server) }
    }

    /// A server that has a leader, or has not yet noticed that it has lost its followers, shows that there is a history.
    mutating func noteHistory(in notification: ElectionNotification) {
        guard notification.state != .looking, notification.peerEpoch > 0, notification.zxid >= .zero else { return }
        furthest = max(furthest, .init(epoch: notification.peerEpoch, zxid: notification.zxid))
    }

    func hasShownEnd(_ server: ServerID) -> Bool { shown.contains(server) }

    /// Whether a candidate will do: none without a history if one was heard of.
    func allows(_ vote: Vote) -> Bool {
        isStrict ? vote.end >= furthest : furthest == .empty && !needsHistory || vote.end > .empty
    }
}

extension Vote {
    var end: HistoryGreeting.End { .init(epoch: peerEpoch, zxid: zxid) }
}
