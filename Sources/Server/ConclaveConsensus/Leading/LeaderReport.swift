import ConclaveCore

/// A leader's status, for monitoring.
package struct LeaderReport: Equatable, Sendable {
    /// The number of connected followers and observers, in any stage.
    package var learners = 0
    package var syncedFollowers = 0
    package var syncedObservers = 0
    /// The number of up-to-date followers that are not voters.
    package var syncedNonVoters = 0
    package var pendingSyncs = 0
    package var started = Instant.start
}
