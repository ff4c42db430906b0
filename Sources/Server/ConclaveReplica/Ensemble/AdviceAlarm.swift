import ConclaveConsensus
import ConclaveCore

/// Schedules the ``RecoveryAdvice`` of a server without a leader, and the messages about other histories.
struct AdviceAlarm: Sendable {
    /// The delay before the first advice on a mismatch. Servers that start together hear each other within this time.
    private static let firstAlertMilliseconds: Int64 = 5_000
    private static let gapMilliseconds: Int64 = 60_000

    /// Whether another history has kept this server from a quorum since it last served.
    private(set) var hasRival = false
    /// When this server, if it still has no leader, next logs advice.
    private(set) var nextAlert = Instant.distantFuture
    private var nextWarning = Instant.start
    private var nextError = Instant.start

    mutating func metRival(now: Instant) {
        if !exchange(&hasRival, with: true) { nextAlert = now.advanced(byMilliseconds: Self.firstAlertMilliseconds) }
    }

    /// Restarts the wait of a server that lacks data. It outlasts the election's longest wait for an absent voter.
    mutating func awaitHealing(_ options: EnsembleOptions, now: Instant) {
        guard !hasRival else { return }
        nextAlert = now.advanced(byMilliseconds: options.initMilliseconds)
            .advanced(byMilliseconds: options.initMilliseconds / 10).advanced(byMilliseconds: options.syncMilliseconds)
    }

    mutating func takeAlert(now: Instant) -> Bool { Self.take(&nextAlert, now: now) }
    /// Returns whether the warning about another history is due.
    mutating func takeWarning(now: Instant) -> Bool { Self.take(&nextWarning, now: now) }
    /// Returns whether the error about a server that cannot log advice itself is due.
    mutating func takeError(now: Instant) -> Bool { Self.take(&nextError, now: now) }

    /// Cancels the alert, because this server now serves with a quorum.
    mutating func clear() { (hasRival, nextAlert) = (false, .distantFuture) }

    private static func take(_ due: inout Instant, now: Instant) -> Bool {
        guard now >= due else { return false }
        due = now.advanced(byMilliseconds: gapMilliseconds)
        return true
    }
}
