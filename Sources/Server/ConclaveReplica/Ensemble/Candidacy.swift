import ConclaveConsensus
import ConclaveCore
import ConclaveWire

/// Whether a server stands for election, which role it takes next, and how patient it is while a role begins.
///
/// Each attempt that fails after a while doubles the patience, until the server serves again. So where every disk or link is
/// slower than the time-outs, a leader is still found.
struct Candidacy: Sendable {
    /// Who leads next by the word of the leader that a change of the ensemble has removed.
    var designated: ServerID?
    /// What the election has decided. It waits for storage and for the end of the lease.
    private(set) var decision: (leader: ServerID, state: PeerState)?
    /// The end of the lease that it has given to a leader. Until then it takes no other role.
    private var boundUntil: Instant
    /// Whom it followed until its role ended.
    private var lostLeader: ServerID?
    /// How many servers it has tried to follow since it last served.
    private var dials = 0
    /// It votes for others only, in the election that is under way.
    private var standsAside = false
    /// It does so until then in any case, because it has failed as a leader or its tree is wrong.
    private var asideUntil = Instant.start
    /// When the election gave it the role that it does not serve in yet.
    private(set) var attemptSince: Instant?
    private var failures = 0
    /// The leader that the last attempts could not reach, and how many they were.
    private var unreached: (leader: ServerID, count: Int)?

    private let firstPatienceMilliseconds: Int64
    private let longestPatienceMilliseconds: Int64
    private let leaseMilliseconds: Int64

    init(_ options: EnsembleOptions, now: Instant) {
        leaseMilliseconds = options.leaseMilliseconds
        // It may have given a lease just before it was started again.
        boundUntil = now.advanced(byMilliseconds: options.leaseMilliseconds)
        // Busy disks may take half a second.
        let timeout = options.leaderTimeoutMilliseconds
        firstPatienceMilliseconds = timeout > 0 ? timeout : max(500, options.tickMilliseconds / 2)
        longestPatienceMilliseconds = max(firstPatienceMilliseconds, min(options.initMilliseconds, 3_600_000))
    }

    /// How long a server that was elected waits at least for its disk, or for its followers. Slow syncs add to that.
    var patienceMilliseconds: Int64 { min(firstPatienceMilliseconds << failures, longestPatienceMilliseconds) }

    /// What a learner adds to the heartbeats that its leader may miss. One failure is taken for that of a leader.
    var extraBeats: Int { failures < 2 ? 0 : EnsembleOptions.beatsPerTimeout * (1 << (failures - 1) - 1) }

    /// How many times as long a learner waits between two dials: it must not spin through elections for a port that is closed.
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

    /// Whether it has stood aside for long enough, and nobody else was elected.
    func mayStandAgain(now: Instant) -> Bool { standsAside && decision == nil && now >= asideUntil }

    /// - Parameter isDiskSlow: it could not begin to lead soon.
    mutating func enterElection(isDiskSlow: Bool, now: Instant) -> (lostLeader: ServerID?, standsAside: Bool) {
        (designated, standsAside) = (nil, isDiskSlow || now < asideUntil)
        return (lostLeader.take(), standsAside)
    }

    mutating func elected(_ leader: ServerID, _ state: PeerState, now: Instant) {
        (decision, attemptSince) = ((leader, state), now)
    }

    /// `nil` while a lease binds this server.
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

    mutating func served() { (attemptSince, failures, unreached, dials) = (nil, 0, nil, 0) }

    /// A role has ended, or was not taken.
    mutating func ended(following followed: ServerID? = nil, hasReached: Bool = true, now: Instant) {
        (decision, lostLeader) = (nil, followed)
        let leader = hasReached ? nil : followed
        guard let since = attemptSince.take() else { return }
        // More patience opens no port.
        if leader == nil, now.milliseconds(since: since) >= firstPatienceMilliseconds / 2 {
            failures = min(failures + 1, 5)
        }
        unreached = leader.map { ($0, unreached?.leader == $0 ? (unreached?.count ?? 0) + 1 : 1) }
    }

    mutating func standAside(until end: Instant) { asideUntil = end }

    /// For long enough that the others can elect one of themselves.
    mutating func standAside(roundTripMilliseconds: Int64, now: Instant) {
        let end = now.advanced(byMilliseconds: 2 * firstPatienceMilliseconds + 4 * roundTripMilliseconds)
        asideUntil = max(asideUntil, end)
    }
}
