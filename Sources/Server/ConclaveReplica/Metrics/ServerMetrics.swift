import ConclaveConsensus
import ConclaveCore

/// What a server has counted since its start. No decision depends on it, and nothing sets it back.
package struct ServerMetrics: Sendable {
    /// How many digests are kept, and the distance of their zxids: as in Apache's server, so that both can be compared.
    static let digestLimit = 1_024
    static let digestDistance: Int64 = 128

    /// From a request to its answer.
    package internal(set) var reads = Histogram()
    package internal(set) var updates = Histogram()
    /// From the time in a transaction: to its arrival at a learner, and to its quorum at the leader.
    package private(set) var arrivals = Histogram()
    package private(set) var quorums = Histogram()
    package private(set) var elections = Histogram()
    package private(set) var followerSyncs = Histogram()
    package private(set) var observerSyncs = Histogram()
    /// From the start or the end of a role to serving with a quorum; and those after which this server led.
    package private(set) var outages = Histogram()
    package private(set) var leaderOutages = Histogram()

    package internal(set) var digestMismatches: Int64 = 0
    package private(set) var applied = 0
    package internal(set) var proposals = 0
    package internal(set) var revalidations = 0
    package private(set) var searches = 0
    package private(set) var sentSnapshots = 0
    package private(set) var sentDifferences = 0
    package private(set) var digests = RingBuffer<(zxid: Zxid, digest: TreeDigest)>()

    private var unavailableSince: Instant?
    private var lookingSince: Instant?
    private var electedAt = Instant.start
    private var snapshotTakers: [LinkID] = []

    package init() {}

    // MARK: Transactions

    mutating func arrived(_ header: TransactionHeader, as role: ServingRole, at wall: WallTime) {
        // Who catches up is sent old ones.
        if role.isLearning { arrivals.record(fromMilliseconds: header.timeMilliseconds, to: wall) }
    }

    @inline(__always)
    mutating func applied(
        _ header: TransactionHeader, digest: @autoclosure () -> Int64, as role: ServingRole, at wall: WallTime
    ) {
        applied &+= 1
        if role == .leader { quorums.record(fromMilliseconds: header.timeMilliseconds, to: wall) }
        guard header.zxid.rawValue.isMultiple(of: Self.digestDistance), case let digest = digest(), digest != 0 else {
            return
        }
        if digests.count == Self.digestLimit { _ = digests.popFirst() }
        digests.append((header.zxid, TreeDigest(value: digest)))
    }

    // MARK: Roles

    mutating func stoppedServing(now: Instant) { unavailableSince = unavailableSince ?? now }

    mutating func beganLooking(now: Instant) {
        searches += 1
        lookingSince = now
        stoppedServing(now: now)
    }

    mutating func elected(now: Instant) {
        if let lookingSince { elections.record(from: lookingSince, to: now) }
        (lookingSince, electedAt) = (nil, now)
    }

    /// With a quorum.
    mutating func beganServing(as role: ServingRole, now: Instant) {
        if role == .follower { followerSyncs.record(from: electedAt, to: now) }
        if role == .observer { observerSyncs.record(from: electedAt, to: now) }
        guard let since = unavailableSince.take() else { return }
        outages.record(from: since, to: now)
        if role == .leader { leaderOutages.record(from: since, to: now) }
    }

    mutating func snapshotNeeded(by link: LinkID, among open: [LinkID]) {
        sentSnapshots += 1
        snapshotTakers = snapshotTakers.filter { $0 != link && open.contains($0) } + [link]
    }

    mutating func synchronised(_ link: LinkID) {
        if !snapshotTakers.contains(link) { sentDifferences += 1 }
    }
}

/// A server's histograms count microseconds.
extension Histogram {
    @inline(__always)
    package mutating func record(from start: Instant, to end: Instant) {
        record(end > start ? (end.nanoseconds &- start.nanoseconds) / 1_000 : 0)
    }

    /// By the times of day of two machines, which may say anything.
    mutating func record(fromMilliseconds start: Int64, to end: WallTime) {
        record(milliseconds: end.milliseconds &- start)
    }

    package mutating func record(milliseconds: Int64) {
        record(milliseconds > 0 ? min(milliseconds, Self.longest) &* 1_000 : 0)
    }
}
