import ConclaveCore

/// Expires idle sessions, using buckets of equal width.
///
/// A session touched at `t` expires at the end of the bucket that contains `t + timeout`, so it lives at most one
/// bucket's width longer than its timeout. A touch only updates the session's deadline. The session moves to a later
/// bucket when its old bucket comes due, so it is moved once per timeout and not once per request. Only buckets with
/// sessions exist, so narrow buckets do not wake an idle server.
/// Source: ClientProtocol.md, section 2.3, where a bucket is one tick wide.
package struct SessionExpiry: Sendable {
    private struct Entry: Sendable {
        var timeoutMilliseconds: Int64
        /// The number of the bucket at whose beginning the session ends.
        var end: Int64
        /// The number of the bucket that currently holds the session. It is never later than ``end``.
        var filed: Int64
        /// Until when ``extendUnproven(_:extraMilliseconds:now:)`` may restart the timeout. It is `nil` if the session's own client has
        /// restarted the timeout last.
        var graceEnd: Instant?
        /// Whether ``end`` includes the extra time for a login.
        var awaitsLogin = false
    }

    private struct Bucket: Sendable {
        let number: Int64
        /// The sessions in insertion order. Entries of sessions that were since removed or moved are stale and are
        /// skipped.
        var sessions: [SessionID] = []
    }

    private let bucketMilliseconds: Int64
    private var entries: [SessionID: Entry] = [:]
    /// The buckets, sorted by number.
    private var buckets: [Bucket] = []

    /// - Parameter bucketMilliseconds: the width of a bucket, at least 1.
    package init(bucketMilliseconds: Int64) { self.bucketMilliseconds = max(1, bucketMilliseconds) }

    package var count: Int { entries.count }

    /// The tracked sessions, sorted by id.
    package var sessions: [SessionID] { entries.keys.sorted() }

    package func contains(_ session: SessionID) -> Bool { entries[session] != nil }

    /// Returns a session's timeout, or `nil` if the session is unknown.
    package func timeoutMilliseconds(of session: SessionID) -> Int64? { entries[session]?.timeoutMilliseconds }

    /// When the session ends unless it is touched; `nil` for an unknown one.
    package func end(of session: SessionID) -> Instant? { entries[session].map { moment($0.end) } }

    /// Whether the session's end includes the extra time for a login that has not been completed.
    package func awaitsLogin(_ session: SessionID) -> Bool { entries[session]?.awaitsLogin == true }

    /// Starts tracking a session with its full timeout. A session that is already tracked gets the new timeout.
    package mutating func add(_ session: SessionID, timeoutMilliseconds: Int64, now: Instant) {
        let timeout = max(0, timeoutMilliseconds)
        let known = entries[session]
        var end = end(now, timeout)
        // A learner's report may have covered requests that are still to come.
        if let known, !known.awaitsLogin, known.timeoutMilliseconds <= timeout { end = max(end, known.end) }
        // A leader calls this for every ping, so a session stays in its bucket unless it now ends earlier.
        let filed = known?.filed
        entries[session] = Entry(timeoutMilliseconds: timeout, end: end, filed: min(filed ?? end, end))
        if filed.map({ end < $0 }) ?? true { file(session, in: end) }
    }

    /// Extends a session's deadline after activity from its client. Cost: O(1).
    /// - Returns: `false` if the session is unknown.
    @discardableResult
    package mutating func touch(_ session: SessionID, now: Instant) -> Bool {
        guard let entry = entries[session] else { return false }
        let end = end(now, entry.timeoutMilliseconds)
        if end > entry.end { entries[session]?.end = end }
        if end > entry.end, entry.awaitsLogin { entries[session]?.awaitsLogin = false }
        if entry.graceEnd != nil { entries[session]?.graceEnd = nil }
        return true
    }

    /// Restarts a session's timeout for a caller that has not proven to be its client.
    ///
    /// That is possible until one timeout after the moment at which the session would have ended without such callers.
    /// The bound is a time and not a count, so that a stranger cannot use up what the session's client needs.
    ///
    /// - Parameter extraMilliseconds: how much longer than the timeout the caller's login may take.
    /// - Returns: `false` if the session is unknown or the bound has passed.
    package mutating func extendUnproven(_ session: SessionID, extraMilliseconds: Int64, now: Instant) -> Bool {
        guard let entry = entries[session] else { return false }
        let graceEnd = entry.graceEnd ?? moment(entry.end).advanced(byMilliseconds: entry.timeoutMilliseconds)
        guard now < graceEnd else { return false }
        touch(session, now: now.advanced(byMilliseconds: extraMilliseconds))
        entries[session]?.graceEnd = graceEnd
        entries[session]?.awaitsLogin = true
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
        while let first = buckets.first, moment(first.number) <= now {
            buckets.removeFirst()
            for session in first.sessions {
                guard let entry = entries[session], entry.filed == first.number else { continue }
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
    package var nextDeadline: Instant? { buckets.first.map { moment($0.number) } }

    /// Returns the time before which further touches would not move the deadline of a session that is touched at `now`.
    @inline(__always)
    package static func nextUsefulTouch(after now: Instant, timeoutMilliseconds: Int64, bucketMilliseconds: Int64)
        -> Instant
    {
        let end = bucket(now, timeoutMilliseconds, width: bucketMilliseconds)
        return Instant(milliseconds: end &* bucketMilliseconds &- timeoutMilliseconds)
    }

    private func end(_ now: Instant, _ timeout: Int64) -> Int64 { Self.bucket(now, timeout, width: bucketMilliseconds) }

    private static func bucket(_ now: Instant, _ timeout: Int64, width: Int64) -> Int64 {
        let (sum, overflow) = now.milliseconds.addingReportingOverflow(timeout)
        let end = overflow ? Int64.max : sum
        let (quotient, remainder) = end.quotientAndRemainder(dividingBy: width)
        // Return the floor of the quotient plus one, also for negative times, so that all buckets are equally wide.
        return remainder < 0 || quotient == .max ? quotient : quotient + 1
    }

    private func moment(_ number: Int64) -> Instant {
        let (milliseconds, overflow) = number.multipliedReportingOverflow(by: bucketMilliseconds)
        return overflow ? .distantFuture : Instant.start.advanced(byMilliseconds: milliseconds)
    }

    private mutating func file(_ session: SessionID, in number: Int64) {
        // The search is binary, because sessions with long timeouts can fill thousands of buckets.
        var (index, high) = (0, buckets.count)
        while index < high {
            let middle = (index + high) / 2
            if buckets[middle].number < number { index = middle + 1 } else { high = middle }
        }
        if index == buckets.count || buckets[index].number != number {
            buckets.insert(Bucket(number: number), at: index)
        }
        buckets[index].sessions.append(session)
    }
}
