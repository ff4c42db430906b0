import ConclaveCore

/// Keeps strangers from filling a log: only so many lines of one kind in some time.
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

    /// For what may happen thousands of times a second: a line at once, and then one every ten seconds.
    package static var rare: LogRateLimiter { LogRateLimiter(1, perMilliseconds: 10_000) }

    /// - Returns: how often it has happened since the last line, if another may be written; `nil` otherwise.
    package mutating func happened(_ times: Int = 1, now: Instant) -> Int? {
        if now >= end { (end, used) = (now.advanced(byMilliseconds: milliseconds), 0) }
        used += 1
        unlogged += times
        return used <= lines ? exchange(&unlogged, with: 0) : nil
    }

    package mutating func allows(now: Instant) -> Bool { happened(now: now) != nil }
}
