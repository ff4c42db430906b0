import ConclaveCore

/// Decides whether the next fault waits for a recipe's closure, may strike anywhere, or finds that the service has stalled.
struct FaultAim {
    enum Verdict { case coordinatedWork, anywhere, stalled }

    /// After this long without coordinated work, a service that expects none is struck wherever it pauses.
    static let quietLimit = Duration.seconds(1)

    let patience: Duration
    private var seen = 0
    private var lastArrival: Instant
    /// Since when coordinated work has been expected in vain, and how many closures had begun by then.
    private var expectation: (since: Instant, closures: Int)?

    init(patience: Duration, now: Instant) { (self.patience, lastArrival) = (patience, now) }

    /// Forgets a wait, because a fault has just changed the situation.
    mutating func restart() { expectation = nil }

    /// - Parameter arrivals: how many pause points have belonged to a recipe.
    mutating func look(at work: CoordinatedWork, arrivals: Int, now: Instant) -> Verdict {
        if exchange(&seen, with: arrivals) != arrivals { (lastArrival, expectation) = (now, nil) }
        guard work.isExpected else {
            expectation = nil
            return work.hasBegun && now.duration(since: lastArrival) < Self.quietLimit ? .coordinatedWork : .anywhere
        }
        let start = expectation ?? (now, work.closures)
        expectation = start
        guard now.duration(since: start.since) >= patience else { return .coordinatedWork }
        // Closures that keep beginning have merely no pause points.
        return work.closures - start.closures > 1 ? .anywhere : .stalled
    }
}
