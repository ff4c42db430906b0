import ConclaveCore
import ConclaveWire

/// When to tell the operator of servers of another history.
struct RivalAlarm: Sendable {
    /// A server with another history.
    struct Rival: Sendable, CustomStringConvertible {
        let server: ServerID
        let id: HistoryID
        /// `nil` if the server's release does not report it.
        let lastWrite: HistoryGreeting.LastWrite?

        var description: String { "server \(server) has history \(id)" + (lastWrite.map { " (\($0))" } ?? "") }
    }

    /// A voter of another history that was heard since this one last served.
    private(set) var rival: Rival?
    /// When a server without a leader calls for a person.
    private(set) var nextCall = Instant.distantFuture
    private var nextWarning = Instant.start

    /// Servers that start together have found their leader by then.
    private static let firstCallMilliseconds: Int64 = 5_000

    /// - Parameter isInTheWay: it is a voter, and this server has no leader.
    /// - Returns: whether it is time to say so.
    mutating func met(_ other: Rival, isInTheWay: Bool, now: Instant) -> Bool {
        if isInTheWay {
            if rival == nil { nextCall = now.advanced(byMilliseconds: Self.firstCallMilliseconds) }
            rival = other
        }
        guard now >= nextWarning else { return false }
        nextWarning = now.advanced(byMilliseconds: Healing.alertGapMilliseconds)
        return true
    }

    mutating func callAtOnce(about other: Rival?) { (rival, nextCall) = (other, .start) }

    mutating func called(now: Instant) { nextCall = now.advanced(byMilliseconds: Healing.alertGapMilliseconds) }

    /// The server serves with a quorum.
    mutating func clear() { (rival, nextCall) = (nil, .distantFuture) }
}
