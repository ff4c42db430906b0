import ConclaveCore

/// Flow control between a leader and its learners: how many bytes of writes may be on their way.
///
/// Heartbeats and answers about sessions take the same connection and cannot overtake them. So no more is sent than has lately
/// arrived within about half a second. On a fast link the window doubles with each round trip, as in TCP's slow start.
///
/// - Source: Cardwell et al.: BBR, Congestion-Based Congestion Control (2016), for a window that follows the delivery rate.
package struct SendWindow: Sendable {
    private let leastBytes: Int
    private var usedBytes = 0
    /// What has arrived in the last period and in this one.
    private var arrivedBytes = (before: 0, now: 0)
    private var periodEnd = Instant.start
    private var periodMilliseconds = SendWindow.shortestPeriodMilliseconds

    private static let shortestPeriodMilliseconds: Int64 = 250

    package init(leastBytes: Int) { self.leastBytes = leastBytes }

    /// A period must hold two round trips, or the window of a distant link would never grow.
    package mutating func setRoundTrip(milliseconds: Int64) {
        periodMilliseconds = Self.shortestPeriodMilliseconds + 2 * milliseconds
    }

    /// Counts a write as sent if it fits. One that is alone always does.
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
