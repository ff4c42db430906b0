import ConclaveCore

/// Infers the request size limit of servers that do not report it.
///
/// Apache ZooKeeper closes the connection when a request exceeds its `jute.maxbuffer`. The caller sees only a lost
/// connection, so a caller that retries would break every new connection, forever. This type detects that pattern, so
/// that the client can refuse such requests locally.
///
/// ```
/// trusting ── closed on a long request ──► suspecting ── again, at least as long ──► refusing
///    ▲                                       │    ▲                                     │
///    ├────────── a minute has passed ────────┘    └───────── a minute has passed ───────┤
///    └────────── one at least as long was answered ─────────────────────────────────────┘
/// ```
///
/// An outage must not be mistaken for a limit, so a size is refused only if all of these conditions hold:
/// - The request is larger than 64 KiB, and larger than any request that has been answered in this session.
/// - The server closed the connection within two seconds. It checks the length prefix without waiting for the body.
/// - This happened twice, at most a minute apart. A close that follows a failed connection attempt suggests an outage,
///   and counts only half.
///
/// A refusal expires after a minute, and the next large request is then sent to the server again.
package struct InferredSizeLimit: Equatable, Sendable {
    /// Requests up to this size are never suspected, because `jute.maxbuffer` is not set this low in practice.
    package static let harmlessBytes = 65_536
    /// A server that rejects an oversized request is expected to close the connection within this time.
    package static let closingMilliseconds: Int64 = 2_000
    /// How long a size stays suspected or refused.
    package static let memoryMilliseconds: Int64 = 60_000

    private struct Suspicion: Equatable, Sendable {
        /// Requests of at least this size are suspected or refused.
        let bytes: Int
        /// The evidence so far. Each closed connection adds 2, or 1 after an outage, and a total of 4 confirms the
        /// limit.
        var evidence = 2
        var since: Instant

        func holds(at now: Instant, periods: Int64 = 1) -> Bool {
            now < since.advanced(byMilliseconds: periods * InferredSizeLimit.memoryMilliseconds)
        }
    }

    private var suspicion: Suspicion?
    /// The confirmed limit. At the same time, `suspicion` may track a smaller size.
    private var refusal: Suspicion?
    /// Whether a connection attempt has failed since the last call of ``closed(on:sentAt:now:)``.
    private var hasSeenOutage = false
    /// The size of the largest request that a server has answered, or ``harmlessBytes`` if that is greater.
    private var largestAcceptedBytes = InferredSizeLimit.harmlessBytes

    package init() {}

    // MARK: Events

    /// Records that a server has answered a request of this size, which disproves any lower limit.
    package mutating func answered(_ bytes: Int) {
        guard bytes > largestAcceptedBytes else { return }
        largestAcceptedBytes = bytes
        if let limit = suspicion?.bytes, bytes >= limit { suspicion = nil }
        if let limit = refusal?.bytes, bytes >= limit { refusal = nil }
    }

    /// Records a failed connection attempt, which suggests an outage.
    package mutating func connectionAttemptFailed() { hasSeenOutage = true }

    /// Records that a server has closed the connection.
    ///
    /// - Parameter bytes: the size of the largest unanswered request, which was sent at `sentAt`.
    package mutating func closed(on bytes: Int, sentAt: Instant, now: Instant) {
        defer { hasSeenOutage = false }
        guard isSuspicious(bytes, sentAt: sentAt, now: now) else { return }
        if let known = refusal, bytes >= known.bytes, known.holds(at: now, periods: 2) {
            refusal?.since = now
        } else if var known = suspicion, bytes >= known.bytes, known.holds(at: now) {
            known.evidence += hasSeenOutage ? 1 : 2
            known.since = now
            if known.evidence < 4 { suspicion = known } else { (suspicion, refusal) = (nil, known) }
        } else {
            suspicion = Suspicion(bytes: bytes, since: now)
        }
    }

    // MARK: Queries

    /// Whether a request of that length may be why the server has closed the connection.
    package func isSuspicious(_ bytes: Int, sentAt: Instant, now: Instant) -> Bool {
        bytes > largestAcceptedBytes && now.milliseconds(since: sentAt) <= Self.closingMilliseconds
    }

    /// Returns the inferred limit if a request of this size must be refused, otherwise `nil`.
    @inline(__always)
    package func refuses(_ bytes: Int, now: Instant) -> Int? {
        bytes > largestAcceptedBytes ? limit(for: bytes, now: now) : nil
    }

    private func limit(for bytes: Int, now: Instant) -> Int? {
        guard let refusal, bytes >= refusal.bytes, refusal.holds(at: now) else { return nil }
        return refusal.bytes
    }
}
