import ConclaveConsensus

/// How a server restarts a session's timeout for a client that has yet to log in; see ``PendingLogin``.
///
/// The way depends on what the leader understands, which varies during a migration. In every way,
/// the timeout has restarted before the client gets its connect response.
enum ExtensionBeforeLogin: Sendable {
    /// The server that expires the session extends it without moving it, and only for a bounded time.
    case bounded
    /// The leader is Apache's. It extends the session without moving it, but applies no bound.
    case byTouchAndSync
    /// The session moves to the new connection at once, as on Apache's servers. A touch would prove nothing here,
    /// because a relay passes it on only after the sync.
    case byMoving

    /// - Parameters:
    ///   - leader: on a learner, the level from its leader's ``LeaderInfo``.
    ///   - isRelayed: whether this server is an observer that learns from a follower.
    init(as role: ServingRole, leader: RevalidationLevel = .plain, isRelayed: Bool = false) {
        if !role.isLearning || leader == .beforeLogin {
            self = .bounded
        } else {
            self = isRelayed ? .byMoving : .byTouchAndSync
        }
    }
}
