import ConclaveClient
import ConclaveCore

/// Runs a long-lived job in one of several processes, while the others stand by in the queue of a lock.
enum Standby {
    /// Runs `work` whenever this process holds the lock. Returns when the task is cancelled or `shutdown` is requested.
    ///
    /// - Parameters:
    ///   - standingBy: runs during each wait for the lock, and is cancelled when the wait ends.
    ///   - work: is cancelled if the hold is lost. It must return at a shutdown, and may return earlier to let
    ///     another process take over.
    /// - Throws: an error of `work` that was not caused by losing the hold, or the reason why there is no session.
    static func serve(
        among contenders: Contenders, as recipe: RecipeLabel, until shutdown: GracefulShutdown,
        standingBy: (@Sendable () async -> Void)? = nil, _ work: (Hold) async throws -> Void
    ) async throws {
        while !shutdown.isRequested, !Task.isCancelled {
            let granted = try await shutdown.interrupting(beside: standingBy) {
                try await contenders.acquire(.lock, patience: .wait, deadline: .never, as: recipe)
            }
            guard case let hold?? = granted else { return }
            let result = await hold.run { try await work(hold) }
            // An error after a loss follows from that loss, which the hold has reported.
            guard case .failure(let error) = result, hold.loss == nil, !Task.isCancelled else { continue }
            guard hold.client.state.isOver || (error as? ZooKeeperError)?.code == .sessionExpired else { throw error }
        }
    }
}
