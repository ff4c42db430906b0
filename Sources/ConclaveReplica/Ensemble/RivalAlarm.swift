import ConclaveCore
import ConclaveWire

/// When to tell the operator of servers of another history.
struct RivalAlarm: Sendable {
    /// A voter of another history that was heard since this one last served.
    private(set) var rival: (server: ServerID, id: HistoryID)?
    /// When a server without a leader calls for a person.
    private(set) var nextCall = Instant.distantFuture
    private var nextWarning = Instant.start

    /// Servers that start together have found their leader by then.
    private static let firstCallMilliseconds: Int64 = 5_000

    /// - Parameter isInTheWay: it is a voter, and this server has no leader.
    /// - Returns: whether it is time to say so.
    mutating func met(_ id: HistoryID, of server: ServerID, isInTheWay: Bool, now: Instant) -> Bool {
        if isInTheWay {
            if rival == nil { nextCall = now.advanced(byMilliseconds: Self.firstCallMilliseconds) }
            rival = (server, id)
        }
        guard now >= nextWarning else { return false }
        nextWarning = now.advanced(byMilliseconds: Healing.alertGapMilliseconds)
        return true
    }

    mutating func called(now: Instant) { nextCall = now.advanced(byMilliseconds: Healing.alertGapMilliseconds) }

    /// The server serves with a quorum.
    mutating func clear() { (rival, nextCall) = (nil, .distantFuture) }
}
