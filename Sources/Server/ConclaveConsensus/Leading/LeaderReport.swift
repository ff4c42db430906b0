import ConclaveCore

/// What operators ask a leader for.
package struct LeaderReport: Equatable, Sendable {
    /// Connections of learners, of whatever kind and however far they are.
    package var learners = 0
    package var syncedFollowers = 0
    package var syncedObservers = 0
    /// Followers that are up to date and in no list of voters.
    package var syncedNonVoters = 0
    package var pendingSyncs = 0
    package var started = Instant.start
}
