import ConclaveCore

/// Keeps strangers from filling a log: only so many lines of one kind in some time.
package struct NoteBudget: Sendable {
    private let count: Int
    private let milliseconds: Int64
    private var end = Instant.start
    private var used = 0

    package init(_ count: Int = 10, perMilliseconds milliseconds: Int64 = 1_000) {
        self.count = count
        self.milliseconds = milliseconds
    }

    package mutating func allows(now: Instant) -> Bool {
        if now >= end { (end, used) = (now.advanced(byMilliseconds: milliseconds), 0) }
        used += 1
        return used <= count
    }
}
