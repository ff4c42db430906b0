import ConclaveCore

/// Allows a fixed number of log lines per interval, so that remote peers cannot flood the log.
package struct LogRateLimiter: Sendable {
    private let lines: Int
    private let milliseconds: Int64
    private var end = Instant.start
    private var used = 0
    private var unlogged = 0

    package init(_ lines: Int = 10, perMilliseconds milliseconds: Int64 = 1_000) {
        self.lines = lines
        self.milliseconds = milliseconds
    }

    /// A limiter for very frequent events, which allows one line at once and then one every ten seconds.
    package static var rare: LogRateLimiter { LogRateLimiter(1, perMilliseconds: 10_000) }

    /// Counts occurrences of the event. If a line may be logged now, returns the count since the previous line;
    /// otherwise `nil`.
    package mutating func happened(_ times: Int = 1, now: Instant) -> Int? {
        if now >= end { (end, used) = (now.advanced(byMilliseconds: milliseconds), 0) }
        used += 1
        unlogged += times
        return used <= lines ? exchange(&unlogged, with: 0) : nil
    }

    package mutating func allows(now: Instant) -> Bool { happened(now: now) != nil }
}
