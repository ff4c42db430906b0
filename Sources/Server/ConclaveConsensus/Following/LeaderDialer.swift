import ConclaveCore

/// When a learner dials its leader again, and when it gives up.
///
/// A leader that was elected this moment may not listen yet, so the first tries follow each other closely. Together
/// they take as long as the reference's, which lie ``EnsembleOptions/connectRetryMilliseconds`` apart, and as long as
/// a leader of the reference waits for better votes when this server has decided already.
struct LeaderDialer: Sendable {
    /// However long the options say; bounds the arithmetic, too.
    private static let longestRetryMilliseconds: Int64 = 60_000

    let deadline: Instant
    private(set) var failures = 0
    private var waitedMilliseconds: Int64 = 0
    /// A connection was closed before the leader said anything.
    private var hasBeenTurnedAway = false
    /// While this one waits for its first word, the leader was heard to look for one.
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

    /// The leader looks for one, and has said nothing on its connection. Returns whether to give up.
    mutating func leaderIsLooking() -> Bool {
        leaderWasLooking = true
        return hasBeenTurnedAway
    }
}
