import ConclaveWire

/// How a server restarts a session's timeout for a client that has yet to log in; see ``PendingLogin``.
///
/// The way depends on what the leader understands, which varies during a migration or a rolling upgrade. In every way,
/// the timeout has restarted before the client gets its connect response.
enum ExtensionBeforeLogin: Sendable {
    /// The server that expires the session extends it without moving it, and only for a bounded time.
    case bounded
    /// The leader is of an earlier release. It extends the session without moving it, but applies no bound.
    case byTouchAndSync
    /// The session moves to the new connection at once, as on Apache's servers. A touch would prove nothing here: a
    /// relay passes it on after the sync, and an Apache leader may answer the sync before it ends an expired session.
    case byMoving

    /// - Parameters:
    ///   - leader: on a learner, the level from its leader's ``LeaderInfo``.
    ///   - isRelayed: whether this server is an observer that learns from a follower.
    init(as role: ServingRole, leader: RevalidationLevel = .plain, isRelayed: Bool = false) {
        switch role.isLearning ? leader : .beforeLogin {
        case .beforeLogin: self = .bounded
        case .confirmed: self = isRelayed ? .byMoving : .byTouchAndSync
        case .plain: self = .byMoving
        }
    }
}
