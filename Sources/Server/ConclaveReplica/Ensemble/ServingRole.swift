/// What part a server plays for its clients at the moment.
package enum ServingRole: Equatable, Sendable {
    /// An ensemble of one: its own receipt commits.
    case standalone
    /// Prepares everybody's writes; a quorum commits.
    case leader
    /// Sends writes to the leader and answers them when they come back committed.
    case follower
    /// As a follower, without a vote.
    case observer
    /// Looking for a leader for long: clients that have asked for it read what was known last.
    case readOnly
    /// Looking for a leader, or catching up with one: clients are turned away.
    case none

    /// Whether a quorum stands behind what clients are told.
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

    /// Whether what is said about a session has to wait: for the leader, or, at the leader, for the word of a quorum that it
    /// still is one.
    var asksAboutSessions: Bool { isLearning || self == .leader }
}
