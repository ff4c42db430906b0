/// Counts the sessions that reconnect under a leader, and decides which servers may keep their clients' connections
/// from the previous epoch.
///
/// A leader confirms a move only after a quorum has heard of it. That quorum shares a server with the quorum that
/// promises the next epoch, so the highest count among those promises covers every confirmed move. A server with a
/// lower count may hold a connection that its client has given up, and so must keep none.
struct MoveLedger: Sendable {
    /// The number of moves in this leader's epoch.
    private(set) var count: Int64 = 0
    /// The leader's own count when it was elected.
    let own: MoveCount
    /// The highest count among the servers that have promised this epoch.
    private var inherited: MoveCount

    init(own: MoveCount) { (self.own, inherited) = (own, own) }

    /// - Parameter known: the count in the voter's ACKEPOCH; `nil` from Apache's servers.
    mutating func promised(knowing known: MoveCount?) { inherited = max(inherited, known ?? .unknown) }

    mutating func moved() { count += 1 }

    /// Whether a server with this count has heard of every move before `epoch`, and has not yet served in `epoch`.
    func isComplete(_ known: MoveCount, before epoch: Int64) -> Bool { known >= inherited && known.epoch < epoch }
}
