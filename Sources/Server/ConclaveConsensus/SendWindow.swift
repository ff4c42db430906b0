import ConclaveCore

/// Flow control between a leader and its learners, which limits the bytes of writes in flight.
///
/// Heartbeats and session replies share the connection and cannot overtake writes. So the window is the amount that was
/// delivered in about the last half second. On a fast link it doubles with each round trip, as in TCP's slow start.
///
/// - Source: Cardwell et al.: BBR, Congestion-Based Congestion Control (2016), for a window that follows the delivery
///   rate.
package struct SendWindow: Sendable {
    private let leastBytes: Int
    private var usedBytes = 0
    /// The bytes delivered in the previous period and in the current one.
    private var arrivedBytes = (before: 0, now: 0)
    private var periodEnd = Instant.start
    private var periodMilliseconds = SendWindow.shortestPeriodMilliseconds

    private static let shortestPeriodMilliseconds: Int64 = 250

    package init(leastBytes: Int) { self.leastBytes = leastBytes }

    /// Lengthens the measuring period to cover two round trips. Otherwise the window of a high-latency link would never
    /// grow.
    package mutating func setRoundTrip(milliseconds: Int64) {
        periodMilliseconds = Self.shortestPeriodMilliseconds + 2 * milliseconds
    }

    /// Counts a write as in flight if it fits into the window. A write always fits if no other is in flight.
    package mutating func admits(_ bytes: Int, now: Instant) -> Bool {
        if usedBytes > 0, usedBytes + bytes > leastBytes {
            advance(to: now)
            guard usedBytes + bytes <= arrivedBytes.before + arrivedBytes.now else { return false }
        }
        usedBytes += bytes
        return true
    }

    package mutating func arrived(_ bytes: Int, now: Instant) {
        advance(to: now)
        usedBytes = max(0, usedBytes - bytes)
        arrivedBytes.now += bytes
    }

    private mutating func advance(to now: Instant) {
        guard now >= periodEnd else { return }
        let isNext = now < periodEnd.advanced(byMilliseconds: periodMilliseconds)
        arrivedBytes = (isNext ? arrivedBytes.now : 0, 0)
        periodEnd = (isNext ? periodEnd : now).advanced(byMilliseconds: periodMilliseconds)
    }
}
