import ConclaveConsensus
import ConclaveCore
import ConclaveStorage

/// Tracks whether a server is a candidate in elections, which role it takes next, and the timeout for establishing that
/// role.
///
/// Each attempt that times out doubles the timeout, until the server serves again. So a leader is found even if every
/// disk or link is slower than the configured timeouts.
struct Candidacy: Sendable {
    /// The successor that the previous leader designated when a reconfiguration removed it.
    var designated: ServerID?
    /// The follower that this observer has left, and does not dial again before it has served.
    var abandonedFollower: ServerID?
    /// The election's result. It takes effect when storage is idle and the lease has expired.
    private(set) var decision: (leader: ServerID, state: PeerState)?
    /// The end of the lease that this server has granted to a leader. It takes no other role before then.
    private var boundUntil: Instant
    /// The leader that this server followed until its last role ended.
    private var lostLeader: ServerID?
    /// How many times this server has dialled a server to follow since it last served.
    private var dials = 0
    /// Whether this server only votes for others in the current election.
    private var standsAside = false
    /// This server is not a candidate before this time, because it has failed as a leader or its tree is corrupt.
    private var asideUntil = Instant.start
    /// When this server was elected to a role in which it does not serve yet.
    private(set) var attemptSince: Instant?
    private var failures = 0
    /// The leader that recent attempts could not reach, and the number of those attempts.
    private var unreached: (leader: ServerID, count: Int)?

    private let initialTimeoutMilliseconds: Int64
    private let maximumTimeoutMilliseconds: Int64
    private let leaseMilliseconds: Int64

    init(_ options: EnsembleOptions, now: Instant) {
        leaseMilliseconds = options.leaseMilliseconds
        // This server may have granted a lease just before it restarted.
        boundUntil = now.advanced(byMilliseconds: options.leaseMilliseconds)
        // Without a leader timeout, allow at least half a second, which a busy disk may need.
        let timeout = options.leaderTimeoutMilliseconds
        initialTimeoutMilliseconds = timeout > 0 ? timeout : max(500, options.tickMilliseconds / 2)
        maximumTimeoutMilliseconds = max(initialTimeoutMilliseconds, min(options.initMilliseconds, 3_600_000))
    }

    /// The minimum time that an elected server waits for its disk or its followers. Slow syncs extend the wait.
    var roleTimeoutMilliseconds: Int64 { min(initialTimeoutMilliseconds << failures, maximumTimeoutMilliseconds) }

    /// How many extra heartbeats may be missed after repeated failed attempts. A single failure is blamed on the leader
    /// and adds none.
    var extraBeats: Int { failures < 2 ? 0 : EnsembleOptions.beatsPerTimeout * (1 << (failures - 1) - 1) }

    /// Returns the factor for a learner's redial interval, so that a closed quorum port does not cause rapid repeated
    /// elections.
    func backOff(toward leader: ServerID) -> Int64 {
        guard let unreached, unreached.leader == leader else { return 1 }
        return 1 << min(unreached.count, 5)
    }

    func nextDeadline(now: Instant) -> Instant {
        min(
            decision != nil && now < boundUntil ? boundUntil : .distantFuture,
            standsAside && now < asideUntil ? asideUntil : .distantFuture)
    }

    /// Whether this server has won the election, and waits for its disk or a lease before it leads.
    var isElected: Bool { decision?.state == .leading }

    /// Whether this server may be a candidate again, because its time to stand aside has passed and no leader was
    /// elected.
    func mayStandAgain(now: Instant) -> Bool { standsAside && decision == nil && now >= asideUntil }

    /// - Parameter isDiskSlow: whether this server's disk would keep it from leading soon, so that it should not be a
    ///   candidate.
    mutating func enterElection(isDiskSlow: Bool, now: Instant) -> (lostLeader: ServerID?, standsAside: Bool) {
        (designated, standsAside) = (nil, isDiskSlow || now < asideUntil)
        return (lostLeader.take(), standsAside)
    }

    mutating func elected(_ leader: ServerID, _ state: PeerState, now: Instant) {
        (decision, attemptSince) = ((leader, state), now)
    }

    /// Removes and returns the election's result; `nil` while the lease that this server granted is still running.
    mutating func takeDecision(now: Instant) -> (leader: ServerID, state: PeerState)? {
        now >= boundUntil ? decision.take() : nil
    }

    mutating func dropDecision() { decision = nil }

    mutating func grantLease(now: Instant) { boundUntil = now.advanced(byMilliseconds: leaseMilliseconds) }

    /// - Returns: how many dials came before this one.
    mutating func countDial() -> Int {
        defer { dials += 1 }
        return dials
    }

    mutating func served() { (attemptSince, failures, unreached, dials, abandonedFollower) = (nil, 0, nil, 0, nil) }

    /// Records that a role has ended, or that this server did not take the role to which it was elected.
    mutating func ended(following followed: ServerID? = nil, hasReached: Bool = true, now: Instant) {
        (decision, lostLeader) = (nil, followed)
        let leader = hasReached ? nil : followed
        guard let since = attemptSince.take() else { return }
        // A longer timeout does not help if the leader's port was unreachable, so that case is not counted.
        if leader == nil, now.milliseconds(since: since) >= initialTimeoutMilliseconds / 2 {
            failures = min(failures + 1, 5)
        }
        unreached = leader.map { ($0, unreached?.leader == $0 ? (unreached?.count ?? 0) + 1 : 1) }
    }

    mutating func standAside(until end: Instant) { asideUntil = end }

    /// Withdraws this server's candidacy for long enough that the other servers can elect a leader.
    mutating func standAside(roundTripMilliseconds: Int64, now: Instant) {
        let end = now.advanced(byMilliseconds: 2 * initialTimeoutMilliseconds + 4 * roundTripMilliseconds)
        asideUntil = max(asideUntil, end)
    }
}
