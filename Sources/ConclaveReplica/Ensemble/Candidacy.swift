import ConclaveConsensus
import ConclaveCore

/// Whether a server stands for election, and how patient it is while a role begins.
///
/// Each attempt that fails after a while doubles the patience, until the server serves again. So where every disk or link is
/// slower than the time-outs, a leader is still found.
struct Candidacy: Sendable {
    /// It votes for others only, in the election that is under way.
    var standsAside = false
    /// It does so until then in any case, because it has failed as a leader or its tree is wrong.
    var asideUntil = Instant.start
    /// When the election gave it the role that it does not serve in yet.
    private(set) var attemptSince: Instant?
    private var failures = 0
    /// The leader that the last attempts could not reach, and how many they were.
    private var unreached: (leader: ServerID, count: Int)?

    private let firstPatienceMilliseconds: Int64
    private let longestPatienceMilliseconds: Int64

    init(_ options: EnsembleOptions) {
        // Busy disks may take half a second.
        let timeout = options.leaderTimeoutMilliseconds
        firstPatienceMilliseconds = timeout > 0 ? timeout : max(500, options.tickMilliseconds / 2)
        longestPatienceMilliseconds = max(firstPatienceMilliseconds, min(options.initMilliseconds, 3_600_000))
    }

    /// How long a server that was elected waits for its disk, or for its followers.
    var patienceMilliseconds: Int64 { min(firstPatienceMilliseconds << failures, longestPatienceMilliseconds) }

    /// What a learner adds to the heartbeats that its leader may miss. One failure is taken for that of a leader.
    var extraBeats: Int { failures < 2 ? 0 : EnsembleOptions.beatsPerTimeout * (1 << (failures - 1) - 1) }

    /// How many times as long a learner waits between two dials: it must not spin through elections for a port that is closed.
    func backOff(toward leader: ServerID) -> Int64 {
        guard let unreached, unreached.leader == leader else { return 1 }
        return 1 << min(unreached.count, 5)
    }

    mutating func elected(now: Instant) { attemptSince = now }

    mutating func served() { (attemptSince, failures, unreached) = (nil, 0, nil) }

    /// A role has ended, or was not taken.
    mutating func ended(unreached leader: ServerID? = nil, now: Instant) {
        guard let since = attemptSince.take() else { return }
        // More patience opens no port.
        if leader == nil, now.milliseconds(since: since) >= firstPatienceMilliseconds / 2 {
            failures = min(failures + 1, 5)
        }
        unreached = leader.map { ($0, unreached?.leader == $0 ? (unreached?.count ?? 0) + 1 : 1) }
    }

    /// For long enough that the others can elect one of themselves.
    mutating func standAside(roundTripMilliseconds: Int64, now: Instant) {
        let end = now.advanced(byMilliseconds: 2 * firstPatienceMilliseconds + 4 * roundTripMilliseconds)
        asideUntil = max(asideUntil, end)
    }
}
