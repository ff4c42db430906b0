import ConclaveCore

/// What a session learns about the longest request of servers that do not tell it.
///
/// Apache ZooKeeper closes the connection when a request is longer than its `jute.maxbuffer`. The caller only sees a lost
/// connection; whoever repeats the request then loses one connection after the other, for ever.
///
/// ```
/// trusting ── closed on a long request ──► suspecting ── again, at least as long ──► refusing
///    ▲                                       │    ▲                                     │
///    ├────────── a minute has passed ────────┘    └───────── a minute has passed ───────┤
///    └────────── one at least as long was answered ─────────────────────────────────────┘
/// ```
///
/// An outage must not look like a limit. So a request is suspected only if
/// - it has more than 64 KiB, and more than any that this session's servers have answered;
/// - the server closed the connection within two seconds: it reads the length first and does not wait for the rest;
/// - that happened twice, at most a minute apart. A closing after an attempt to connect has failed, as in an outage, counts
///   half.
///
/// And a refusal ends after a minute: the next one may try again.
package struct SilentLimit: Equatable, Sendable {
    /// Requests up to this length are never suspected: nobody sets `jute.maxbuffer` so low.
    package static let harmlessBytes = 65_536
    /// A server that refuses a length closes the connection within this time.
    package static let closingMilliseconds: Int64 = 2_000
    /// How long a suspicion lasts, and how long a refusal.
    package static let memoryMilliseconds: Int64 = 60_000

    private struct Suspicion: Equatable, Sendable {
        /// The length from which on requests are suspected or refused.
        let bytes: Int
        /// How often the connection was closed, in halves.
        var halves = 2
        var since: Instant

        func holds(at now: Instant, periods: Int64 = 1) -> Bool {
            now < since.advanced(byMilliseconds: periods * SilentLimit.memoryMilliseconds)
        }
    }

    private var suspicion: Suspicion?
    /// A suspicion that was confirmed. There may be another one, about shorter requests.
    private var refusal: Suspicion?
    /// Whether no server was found since the last connection was closed.
    private var wereServersAway = false
    /// The longest request that a server has read, at least ``harmlessBytes``.
    private var longestTakenBytes = SilentLimit.harmlessBytes

    package init() {}

    // MARK: Events

    /// A server has answered a request of that length.
    package mutating func answered(_ bytes: Int) {
        guard bytes > longestTakenBytes else { return }
        longestTakenBytes = bytes
        if let limit = suspicion?.bytes, bytes >= limit { suspicion = nil }
        if let limit = refusal?.bytes, bytes >= limit { refusal = nil }
    }

    /// An attempt to connect has failed.
    package mutating func serversWereAway() { wereServersAway = true }

    /// A server has closed the connection.
    ///
    /// - Parameter bytes: the length of the longest request that was not answered, sent at `sentAt`.
    package mutating func closed(on bytes: Int, sentAt: Instant, now: Instant) {
        defer { wereServersAway = false }
        guard isSuspicious(bytes, sentAt: sentAt, now: now) else { return }
        if let known = refusal, bytes >= known.bytes, known.holds(at: now, periods: 2) {
            refusal?.since = now
        } else if var known = suspicion, bytes >= known.bytes, known.holds(at: now) {
            known.halves += wereServersAway ? 1 : 2
            known.since = now
            if known.halves < 4 { suspicion = known } else { (suspicion, refusal) = (nil, known) }
        } else {
            suspicion = Suspicion(bytes: bytes, since: now)
        }
    }

    // MARK: Questions

    /// Whether a request of that length may be why the server has closed the connection.
    package func isSuspicious(_ bytes: Int, sentAt: Instant, now: Instant) -> Bool {
        bytes > longestTakenBytes && now.milliseconds(since: sentAt) <= Self.closingMilliseconds
    }

    /// From which length on requests are refused, if one of that length is.
    @inline(__always)
    package func refuses(_ bytes: Int, now: Instant) -> Int? {
        bytes > longestTakenBytes ? limit(for: bytes, now: now) : nil
    }

    private func limit(for bytes: Int, now: Instant) -> Int? {
        guard let refusal, bytes >= refusal.bytes, refusal.holds(at: now) else { return nil }
        return refusal.bytes
    }
}
