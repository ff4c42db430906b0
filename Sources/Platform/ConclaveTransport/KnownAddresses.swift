import ConclaveCore
import ConclaveSystem

/// Remembers the result of each host name's last successful lookup, and decides how long to wait for the next lookup.
struct KnownAddresses {
    private struct Entry {
        let host: String
        var addresses: [SocketAddress] = []
        /// When the most recent lookup began.
        var askedAt: Instant
        /// Whether a lookup has exceeded its time, and none has been answered in time since.
        var isSlow = false
    }

    /// The limit on remembered names. Beyond it, the name that was looked up least recently is forgotten.
    static let limit = 256
    /// How long a caller waits for a lookup if the name has known addresses. An unreachable name server would keep the
    /// caller waiting for 10 s or more, which is as long as a session lasts.
    static let patienceMilliseconds: Int64 = 500
    /// The shorter wait for a name whose last lookup was slow, so that an outage does not delay every connection.
    static let shortPatienceMilliseconds: Int64 = 50

    /// The entries in the order of their most recent lookups.
    private var entries: [Entry] = []

    /// Returns the addresses from the name's last successful lookup, or an empty list.
    func addresses(of host: String) -> [SocketAddress] { index(of: host).map { entries[$0].addresses } ?? [] }

    /// Whether the name's most recent lookup began less than `milliseconds` ago.
    func wasAsked(for host: String, withinMilliseconds milliseconds: Int64, now: Instant) -> Bool {
        index(of: host).map { now.milliseconds(since: entries[$0].askedAt) < milliseconds } ?? false
    }

    /// Records that a lookup begins.
    ///
    /// - Returns: when to stop waiting for the lookup, or `nil` if there are no addresses to fall back on.
    mutating func beginLookup(of host: String, now: Instant) -> Instant? {
        var entry = index(of: host).map { entries.remove(at: $0) } ?? Entry(host: host, askedAt: now)
        entry.askedAt = now
        if entries.count == Self.limit { entries.removeFirst() }
        entries.append(entry)
        guard !entry.addresses.isEmpty else { return nil }
        return now.advanced(byMilliseconds: entry.isSlow ? Self.shortPatienceMilliseconds : Self.patienceMilliseconds)
    }

    /// Records that a caller has stopped waiting for a lookup.
    mutating func lookupTimedOut(of host: String) {
        if let index = index(of: host) { entries[index].isSlow = true }
    }

    /// Records the end of a lookup. A failed lookup has no addresses, and leaves the known ones in place.
    mutating func lookupEnded(of host: String, with addresses: [SocketAddress], afterMilliseconds elapsed: Int64) {
        guard let index = index(of: host) else { return }
        entries[index].isSlow = elapsed >= Self.patienceMilliseconds
        if !addresses.isEmpty { entries[index].addresses = addresses }
    }

    /// Forgets the addresses of a name that no longer exists.
    mutating func forget(_ host: String) {
        if let index = index(of: host) { entries[index].addresses = [] }
    }

    private func index(of host: String) -> Int? { entries.lastIndex { $0.host == host } }
}
