/// What part a server plays for its clients at the moment.
package enum ServingRole: Equatable, Sendable {
    /// The server has no ensemble. A write commits when the local disk has synced it.
    case standalone
    /// The server turns all clients' writes into transactions, which a quorum commits.
    case leader
    /// Sends writes to the leader and answers them when they come back committed.
    case follower
    /// The server works like a follower, but does not vote.
    case observer
    /// The server has had no leader for a while. Clients that allow read-only mode can read its last known state.
    case readOnly
    /// Looking for a leader, or catching up with one: clients are turned away.
    case none

    /// Whether the server is part of a working quorum. A standalone server is its own quorum.
    package var hasQuorum: Bool {
        switch self {
        case .standalone, .leader, .follower, .observer: true
        case .readOnly, .none: false
        }
    }

    /// Whether this server turns requests into transactions and ends sessions.
    var isPreparing: Bool { self == .standalone || self == .leader }

    /// Whether writes go to a leader elsewhere.
    var isLearning: Bool { self == .follower || self == .observer }

    /// Whether replies about a session need confirmation. A learner asks its leader, and a leader checks with a quorum
    /// that it still leads.
    var asksAboutSessions: Bool { isLearning || self == .leader }
}
