import ConclaveConsensus
import ConclaveCore
import ConclaveStorage

/// A server's counters and histograms since its start. They affect no decision, and are never reset.
package struct ServerMetrics: Sendable {
    /// The number of recorded digests, and the zxid interval between them. Both match Apache ZooKeeper, so that digests
    /// can be compared.
    static let digestLimit = 1_024
    static let digestDistance: Int64 = 128

    /// The latency of reads and writes, from request to reply.
    package internal(set) var reads = Histogram()
    package internal(set) var updates = Histogram()
    /// The latency from a transaction's timestamp to its arrival at a learner (`arrivals`), and to its commit at the
    /// leader (`quorums`).
    package private(set) var arrivals = Histogram()
    package private(set) var quorums = Histogram()
    package private(set) var elections = Histogram()
    package private(set) var followerSyncs = Histogram()
    package private(set) var observerSyncs = Histogram()
    /// The time from startup or the loss of a role until the server serves with a quorum. `leaderOutages` has only the
    /// outages after which it led.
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
        // Record only while serving, because a learner that is catching up receives old transactions.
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

    /// Records the durations of the catch-up and the outage when the server begins to serve with a quorum.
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

    /// Records the difference between two machines' wall clocks, which can be negative or huge and is therefore
    /// clamped.
    mutating func record(fromMilliseconds start: Int64, to end: WallTime) {
        record(milliseconds: end.milliseconds &- start)
    }

    package mutating func record(milliseconds: Int64) {
        record(milliseconds > 0 ? min(milliseconds, Self.longest) &* 1_000 : 0)
    }
}
