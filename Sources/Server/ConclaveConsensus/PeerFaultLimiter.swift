import ConclaveCore

/// Rate-limits the logging of a peer's recurring fault. The fault is logged once, again after a minute, and then at
/// growing intervals of up to an hour.
package struct PeerFaultLimiter<Peer: Equatable & Sendable>: Sendable {
    private struct Entry: Sendable {
        let peer: Peer
        let reason: String
        var nextNote: Instant
        var lastSeen: Instant
        /// The current interval between log lines; 0 until the fault has been logged.
        var gapMilliseconds: Int64 = 0
    }

    /// The limit on tracked faults, beyond which the oldest is evicted.
    private static var entryLimit: Int { 256 }
    private static var firstGapMilliseconds: Int64 { 60_000 }
    private static var longestGapMilliseconds: Int64 { 3_600_000 }

    private var entries: [Entry] = []

    package init() {}

    /// - Parameter graceMilliseconds: for how long the fault must have lasted before it is logged for the first time.
    /// - Returns: whether it is to be logged now.
    package mutating func occurred(_ peer: Peer, _ reason: String, graceMilliseconds: Int64 = 0, now: Instant) -> Bool {
        // A fault that has not occurred for two minutes counts as new when it returns.
        entries.removeAll { now.milliseconds(since: $0.lastSeen) > 2 * Self.firstGapMilliseconds }
        if !entries.contains(where: { $0.peer == peer && $0.reason == reason }) {
            if entries.count == Self.entryLimit { entries.removeFirst() }
            let due = now.advanced(byMilliseconds: graceMilliseconds)
            entries.append(Entry(peer: peer, reason: reason, nextNote: due, lastSeen: now))
        }
        guard let index = entries.firstIndex(where: { $0.peer == peer && $0.reason == reason }) else { return false }
        entries[index].lastSeen = now
        guard now >= entries[index].nextNote else { return false }
        let gap = min(max(Self.firstGapMilliseconds, 4 * entries[index].gapMilliseconds), Self.longestGapMilliseconds)
        (entries[index].gapMilliseconds, entries[index].nextNote) = (gap, now.advanced(byMilliseconds: gap))
        return true
    }

    package func concern(_ peer: Peer) -> Bool { entries.contains { $0.peer == peer } }

    /// Forgets a peer's faults, and returns whether any of them had been logged.
    package mutating func ended(_ peer: Peer) -> Bool {
        defer { entries.removeAll { $0.peer == peer } }
        return entries.contains { $0.peer == peer && $0.gapMilliseconds > 0 }
    }
}
