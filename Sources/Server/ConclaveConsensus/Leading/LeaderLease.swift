import ConclaveCore
import ConclaveStorage

/// Tracks until when this server is certain to be the only leader. Replies to syncs and session checks wait for that
/// certainty.
///
/// ```
/// PING sent ─────────── answered by a quorum
///     │◀──────────── lease ────────────▶│
/// followedAt                           end
/// ```
///
/// Leases are short, because the successor of a dead leader has to wait until they expire. They are renewed only while
/// clients send syncs or early releases.
///
/// - Source: Ongaro, Consensus: Bridging Theory and Practice (2014), section 6.4: read indexes and leases.
struct LeaderLease: Sendable {
    /// A voter has answered the PING sent at `followedAt`, and supports no other leader for `leaseMilliseconds` after
    /// it.
    typealias Promise = (server: ServerID, followedAt: Instant, leaseMilliseconds: Int64)

    /// The minimum interval between pings that are sent on demand.
    private static let confirmGapMilliseconds: Int64 = 5
    /// How long after a sync the leader keeps renewing its lease.
    private static let wantedMilliseconds: Int64 = 2_000

    private let milliseconds: Int64
    private let percent: Int64
    private(set) var followedAt: Instant?
    private(set) var end: Instant?
    /// When the quorum, or a relay's leader, was last heard. Unlike `followedAt`, it outlasts the followers'
    /// connections.
    private var heardAt = Instant.start
    private(set) var lastPing = Instant.start
    /// When to send an extra ping, outside the regular heartbeats.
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

    mutating func heard(at moment: Instant) { heardAt = max(heardAt, moment) }

    func lastHeard(now: Instant) -> Instant { max(heardAt, min(now, followedAt ?? .start)) }

    mutating func pinged(now: Instant) {
        heardAt = lastHeard(now: now)
        lastPing = now
        nextPing = renewal
    }

    /// Schedules a ping that will advance ``followedAt`` to at least `now`. Returns whether to send it immediately.
    mutating func confirm(now: Instant) -> Bool {
        nextPing = min(nextPing, max(now, lastPing.advanced(byMilliseconds: Self.confirmGapMilliseconds)))
        return now >= nextPing
    }

    /// Schedules a ping that follows all packets sent until `now`, without the usual interval after the last ping.
    /// - Returns: the time that ``followedAt`` reaches when a quorum has answered that ping.
    mutating func confirmPackets(now: Instant) -> Instant {
        // A PING that has already left at this instant precedes the packets, and so proves nothing.
        let sent = max(now, Instant(nanoseconds: lastPing.nanoseconds + 1))
        nextPing = min(nextPing, sent)
        return sent
    }

    /// Schedules pings so that the lease covers `now` and is renewed for a while. Returns whether to ping immediately.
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
