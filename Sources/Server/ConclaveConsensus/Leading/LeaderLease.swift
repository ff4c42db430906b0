import ConclaveCore

/// Whether this server still leads: answers about sessions and syncs wait until that is known.
///
/// ```
/// PING sent ─────────── answered by a quorum
///     │◀──────────── lease ────────────▶│
/// followedAt                           end
/// ```
///
/// Leases are short, because the successor of a leader that dies has to wait for their end. They are kept up only while
/// clients ask.
///
/// - Source: Ongaro, Consensus: Bridging Theory and Practice (2014), section 6.4: read indexes and leases.
struct LeaderLease: Sendable {
    /// A voter has answered a PING that was sent at that moment, and helps nobody else to lead for so long.
    typealias Promise = (server: ServerID, followedAt: Instant, leaseMilliseconds: Int64)

    /// Pings that are sent out of turn are so far apart at the least.
    private static let confirmGapMilliseconds: Int64 = 5
    /// For how long after a sync the lease is kept up.
    private static let wantedMilliseconds: Int64 = 2_000

    private let milliseconds: Int64
    private let percent: Int64
    private(set) var followedAt: Instant?
    private(set) var end: Instant?
    private(set) var lastPing = Instant.start
    /// When the followers are to be pinged although it is not their time.
    private(set) var nextPing = Instant.distantFuture
    /// Until when the lease is renewed before it ends.
    private var wantedUntil = Instant.start

    init(_ options: EnsembleOptions) { (milliseconds, percent) = (options.leaseMilliseconds, options.leasePercent) }

    mutating func update(_ promises: [Promise], quorum: JointQuorum) {
        func latest(_ moment: (Promise) -> Instant) -> Instant? {
            if quorum.decidesWithLeader({ _ in false }) { return .distantFuture }
            return promises.map(moment).sorted(by: >).first { candidate in
                quorum.decidesWithLeader { server in
                    promises.contains { $0.server == server && moment($0) >= candidate }
                }
            }
        }
        followedAt = latest { $0.followedAt }
        end = latest { $0.followedAt.advanced(byMilliseconds: min(milliseconds, $0.leaseMilliseconds) * percent / 100) }
    }

    mutating func pinged(now: Instant) {
        lastPing = now
        nextPing = renewal
    }

    /// ``followedAt`` is to come to this moment soon. Returns whether to ping now.
    mutating func confirm(now: Instant) -> Bool {
        nextPing = min(nextPing, max(now, lastPing.advanced(byMilliseconds: Self.confirmGapMilliseconds)))
        return now >= nextPing
    }

    /// The lease is to cover this moment, and to be kept up for a while. Returns whether to ping now.
    mutating func extend(now: Instant) -> Bool {
        wantedUntil = now.advanced(byMilliseconds: Self.wantedMilliseconds)
        guard now <= end ?? .start else { return followedAt ?? .start >= lastPing || confirm(now: now) }
        nextPing = min(nextPing, renewal)
        return false
    }

    /// When the next PING is due, so that the lease has no gap.
    private var renewal: Instant {
        guard lastPing < wantedUntil, end != followedAt else { return .distantFuture }
        return lastPing.advanced(byMilliseconds: max(1, milliseconds / 2))
    }
}
