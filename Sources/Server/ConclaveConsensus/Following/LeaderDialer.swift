import ConclaveCore

/// Decides when a learner redials its leader, and when it gives up.
///
/// A newly elected leader may not be listening yet, so the first retries follow each other quickly. The total duration
/// equals that of Apache ZooKeeper's retries, which are ``EnsembleOptions/connectRetryMilliseconds`` apart, plus the
/// time for which an Apache leader may still wait for better votes.
struct LeaderDialer: Sendable {
    /// Caps the configured retry interval, which also prevents overflow.
    private static let longestRetryMilliseconds: Int64 = 60_000

    let deadline: Instant
    private(set) var failures = 0
    private var waitedMilliseconds: Int64 = 0
    /// Whether a connection has closed before the leader sent anything.
    private var hasBeenTurnedAway = false
    /// Whether the leader was seen voting in an election while this learner waited for its first packet.
    private var leaderWasLooking = false

    init(_ options: EnsembleOptions, now: Instant) {
        deadline = now.advanced(byMilliseconds: options.connectToLeaderMilliseconds)
    }

    /// - Returns: when to dial again; `nil` to give up.
    mutating func failed(_ options: EnsembleOptions, now: Instant) -> Instant? {
        let gap = min(max(1, options.connectRetryMilliseconds), Self.longestRetryMilliseconds)
        let delay = max(1, gap >> Int64(max(0, 4 - failures)))
        failures += 1
        waitedMilliseconds += delay
        let counted = max(0, waitedMilliseconds - 1 - max(0, options.finalizeWaitMilliseconds))
        return counted / gap + 1 < options.connectTries && now < deadline ? now.advanced(byMilliseconds: delay) : nil
    }

    /// A connection was closed before the leader said anything. Returns whether to give up.
    mutating func turnedAway() -> Bool {
        hasBeenTurnedAway = true
        return leaderWasLooking
    }

    /// Records that the leader is voting in an election and has sent nothing on its connection. Returns whether to give
    /// up.
    mutating func leaderIsLooking() -> Bool {
        leaderWasLooking = true
        return hasBeenTurnedAway
    }
}
