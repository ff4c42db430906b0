import ConclaveCore
import ConclaveWire

/// Schedules the warnings and errors about servers that have a different history.
struct HistoryMismatchAlarm: Sendable {
    /// A server with another history.
    struct Rival: Sendable, CustomStringConvertible {
        let server: ServerID
        let id: ClusterID?
        /// The server's last transaction; `nil` if its release does not report that.
        let lastWrite: HistorySummary.LastWrite?

        var description: String {
            "server \(server) has \(id.map { "cluster id \($0)" } ?? "no cluster id")"
                + (lastWrite.map { " (\($0))" } ?? "")
        }
    }

    /// A voter with a different history that has been heard since this server last served.
    private(set) var rival: Rival?
    /// When this server, if it still has no leader, next logs an error for the operator.
    private(set) var nextAlert = Instant.distantFuture
    private var nextWarning = Instant.start
    private var nextAdvice = Instant.start

    /// The delay before the first error. Servers that start together find their leader within this time.
    private static let firstAlertMilliseconds: Int64 = 5_000

    /// - Parameter blocksElection: whether the other server is a voter and this server has no leader.
    /// - Returns: whether a warning is due.
    mutating func met(_ other: Rival, blocksElection: Bool, now: Instant) -> Bool {
        if blocksElection {
            if rival == nil { alertSoon(now: now) }
            rival = other
        }
        guard now >= nextWarning else { return false }
        nextWarning = now.advanced(byMilliseconds: Healing.alertGapMilliseconds)
        return true
    }

    /// Returns whether the error about a server that cannot log advice itself is due.
    mutating func takeAdvice(now: Instant) -> Bool {
        guard now >= nextAdvice else { return false }
        nextAdvice = now.advanced(byMilliseconds: Healing.alertGapMilliseconds)
        return true
    }

    /// Schedules the first error, after enough time to hear the other servers.
    mutating func alertSoon(now: Instant) { nextAlert = now.advanced(byMilliseconds: Self.firstAlertMilliseconds) }

    mutating func alertNow(about other: Rival) { (rival, nextAlert) = (other, .start) }

    mutating func called(now: Instant) { nextAlert = now.advanced(byMilliseconds: Healing.alertGapMilliseconds) }

    /// Cancels the alert, because this server now serves with a quorum.
    mutating func clear() { (rival, nextAlert) = (nil, .distantFuture) }
}
