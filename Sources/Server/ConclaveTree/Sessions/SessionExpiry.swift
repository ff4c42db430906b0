import ConclaveCore

/// Expires idle sessions, using buckets that are one tick wide.
///
/// A session touched at `t` expires at the end of the tick that contains `t + timeout`, so it lives at most one tick
/// longer than its timeout. A touch only updates the session's deadline. The session moves to a later bucket when its
/// old bucket comes due, so it is moved once per timeout and not once per request.
/// Source: ClientProtocol.md, section 2.3.
package struct SessionExpiry: Sendable {
    private struct Entry: Sendable {
        var timeoutMilliseconds: Int64
        /// The number of the tick at whose beginning the session ends.
        var end: Int64
        /// The tick of the bucket that currently holds the session. It is never later than ``end``.
        var filed: Int64
        /// Until when ``extendUnproven(_:now:)`` may restart the timeout. It is `nil` if the session's own client has
        /// restarted the timeout last.
        var graceEnd: Instant?
    }

    private struct Bucket: Sendable {
        let tick: Int64
        /// The sessions in insertion order. Entries of sessions that were since removed or moved are stale and are
        /// skipped.
        var sessions: [SessionID] = []
    }

    private let tickMilliseconds: Int64
    private var entries: [SessionID: Entry] = [:]
    /// The buckets, sorted by tick.
    private var buckets: [Bucket] = []

    /// - Parameter tickMilliseconds: at least 1.
    package init(tickMilliseconds: Int64) { self.tickMilliseconds = max(1, tickMilliseconds) }

    package var count: Int { entries.count }

    /// The tracked sessions, sorted by id.
    package var sessions: [SessionID] { entries.keys.sorted() }

    package func contains(_ session: SessionID) -> Bool { entries[session] != nil }

    /// Returns a session's timeout, or `nil` if the session is unknown.
    package func timeoutMilliseconds(of session: SessionID) -> Int64? { entries[session]?.timeoutMilliseconds }

    /// When the session ends unless it is touched; `nil` for an unknown one.
    package func end(of session: SessionID) -> Instant? { entries[session].map { moment($0.end) } }

    /// Starts tracking a session with its full timeout. A session that is already tracked gets the new timeout.
    package mutating func add(_ session: SessionID, timeoutMilliseconds: Int64, now: Instant) {
        let timeout = max(0, timeoutMilliseconds)
        let end = end(now, timeout)
        entries[session] = Entry(timeoutMilliseconds: timeout, end: end, filed: end)
        file(session, in: end)
    }

    /// Extends a session's deadline after activity from its client. Cost: O(1).
    /// - Returns: `false` if the session is unknown.
    @discardableResult
    package mutating func touch(_ session: SessionID, now: Instant) -> Bool {
        guard let entry = entries[session] else { return false }
        let end = end(now, entry.timeoutMilliseconds)
        if end > entry.end { entries[session]?.end = end }
        if entry.graceEnd != nil { entries[session]?.graceEnd = nil }
        return true
    }

    /// Restarts a session's timeout for a caller that has not proven to be its client.
    ///
    /// That is possible until one timeout after the moment at which the session would have ended without such callers.
    /// The bound is a time and not a count, so that a stranger cannot use up what the session's client needs.
    ///
    /// - Returns: `false` if the session is unknown or the bound has passed.
    package mutating func extendUnproven(_ session: SessionID, now: Instant) -> Bool {
        guard let entry = entries[session] else { return false }
        let graceEnd = entry.graceEnd ?? moment(entry.end).advanced(byMilliseconds: entry.timeoutMilliseconds)
        guard now < graceEnd else { return false }
        touch(session, now: now)
        entries[session]?.graceEnd = graceEnd
        return true
    }

    package mutating func remove(_ session: SessionID) { entries[session] = nil }

    /// Gives every session a full timeout, as a new leader does.
    package mutating func restart(now: Instant) {
        let known = entries.sorted { $0.key < $1.key }
        entries = [:]
        buckets = []
        for (session, entry) in known { add(session, timeoutMilliseconds: entry.timeoutMilliseconds, now: now) }
    }

    /// Removes the expired sessions and returns them, sorted by id.
    package mutating func expire(now: Instant) -> [SessionID] {
        var expired: [SessionID] = []
        while let first = buckets.first, moment(first.tick) <= now {
            buckets.removeFirst()
            for session in first.sessions {
                guard let entry = entries[session], entry.filed == first.tick else { continue }
                if moment(entry.end) <= now {
                    entries[session] = nil
                    expired.append(session)
                } else {
                    entries[session]?.filed = entry.end
                    file(session, in: entry.end)
                }
            }
        }
        return expired.sorted()
    }

    /// When ``expire(now:)`` should next be called, or `nil` if no bucket is waiting.
    package var nextDeadline: Instant? { buckets.first.map { moment($0.tick) } }

    private func end(_ now: Instant, _ timeout: Int64) -> Int64 {
        let (sum, overflow) = now.milliseconds.addingReportingOverflow(timeout)
        let end = overflow ? Int64.max : sum
        let (quotient, remainder) = end.quotientAndRemainder(dividingBy: tickMilliseconds)
        // Return the floor of the quotient plus one, also for negative times, so that every bucket is one tick wide.
        return remainder < 0 || quotient == .max ? quotient : quotient + 1
    }

    private func moment(_ tick: Int64) -> Instant {
        let (milliseconds, overflow) = tick.multipliedReportingOverflow(by: tickMilliseconds)
        return overflow ? .distantFuture : Instant.start.advanced(byMilliseconds: milliseconds)
    }

    private mutating func file(_ session: SessionID, in tick: Int64) {
        // Search from the end, because a new deadline is usually the latest.
        var index = buckets.count
        while index > 0, buckets[index - 1].tick > tick { index -= 1 }
        if index == 0 || buckets[index - 1].tick != tick {
            buckets.insert(Bucket(tick: tick), at: index)
            index += 1
        }
        buckets[index - 1].sessions.append(session)
    }
}
