import ConclaveClient
import ConclaveCore

/// A write that must not take effect twice. If its reply is lost it may have arrived, so its sender looks for its
/// effect before it sends the write again.
///
/// ```swift
/// var write = UnconfirmedWrite()
/// let node = try await attempt.until {
///     if let found = try await write.find({ try await look() }) { return found }
///     return try await write.send { try await create() }
/// }
/// ```
///
/// The sender must call ``Attempt/recover(from:syncs:)`` between a failed write and the look, so that the look shows
/// the outcome. If it gives up while ``mayHaveArrived`` is true, it must undo the write in the background.
struct UnconfirmedWrite {
    /// True from the moment the write is sent until it is certain that the write has had no effect.
    private(set) var mayHaveArrived = false

    /// Looks for the effect of an earlier try, if that may have arrived. A failed look proves nothing.
    ///
    /// - Parameter look: returns `nil` if the write has had no effect.
    mutating func find<R>(_ look: () async throws(ZooKeeperError) -> R?) async throws(ZooKeeperError) -> R? {
        guard mayHaveArrived else { return nil }
        let found = try await look()
        mayHaveArrived = found != nil
        return found
    }

    /// Sends the write.
    ///
    /// - Parameter write: returns `nil` if the servers have refused the write.
    mutating func send<R>(_ write: () async throws(ZooKeeperError) -> R?) async throws(ZooKeeperError) -> R? {
        precondition(!mayHaveArrived, "A write is sent again although its last try may have arrived.")
        do {
            let result = try await write()
            mayHaveArrived = result != nil
            return result
        } catch {
            mayHaveArrived = error.isOutcomeUnknown || error.code.isWorthReconnecting || error.isSessionOver
            throw error
        }
    }
}
