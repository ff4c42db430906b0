import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// Runs a long-lived job in one of several processes, while the others stand by in the queue of a lock.
enum Standby {
    /// Runs `work` whenever this process holds the lock. Returns when the task is cancelled or `closing` has fired.
    ///
    /// - Parameters:
    ///   - standingBy: runs during each wait for the lock, and is cancelled when the wait ends.
    ///   - work: is cancelled if the hold is lost. It must return after `closing`, and may return earlier to let
    ///     another process take over.
    /// - Throws: an error of `work` that was not caused by losing the hold, or the reason why there is no session.
    static func serve(
        among contenders: Contenders, as recipe: String, until closing: OneShot<Void>,
        standingBy: (@Sendable () async -> Void)? = nil, _ work: (Hold) async throws -> Void
    ) async throws {
        while closing.value == nil, !Task.isCancelled {
            let granted = try await unless(closing, beside: standingBy) {
                try await contenders.acquire(.lock, patience: .wait, deadline: .never, as: recipe)
            }
            guard case let hold?? = granted else { return }
            let result = await hold.run { try await work(hold) }
            // An error after a loss follows from that loss, which the hold has reported.
            guard case .failure(let error) = result, hold.loss == nil, !Task.isCancelled else { continue }
            guard hold.client.state.isOver || (error as? ZooKeeperError)?.code == .sessionExpired else { throw error }
        }
    }

    /// Runs `wait`, and cancels it when `closing` fires. Returns `nil` if that or the task's cancellation interrupted
    /// it.
    static func unless<R, Failure: Error>(
        _ closing: OneShot<Void>, beside companion: (@Sendable () async -> Void)? = nil,
        _ wait: () async throws(Failure) -> R
    ) async throws(Failure) -> R? {
        let result = await Scope.run(
            wait,
            until: { () async throws(CancellationError) in
                try await closing.wait()
                return true
            }, beside: companion)
        if case .failure = result, Task.isCancelled || closing.value != nil { return nil }
        return try result.get()
    }

    /// Returns whether a body threw `error` because of cancellation or a graceful shutdown, rather than because it
    /// failed.
    ///
    /// A body that observes the same shutdown may notice it before `closing` fires, so this waits briefly for
    /// `closing`.
    ///
    /// - Parameter closing: the signal of the shutdown, or `nil` if the call has no graceful shutdown.
    static func isStop(_ error: any Error, _ closing: OneShot<Void>?, on runtime: any ClientRuntime) async -> Bool {
        guard !Task.isCancelled, let closing, error.isCancellation else { return Task.isCancelled }
        // The sleep ends early if `closing` fires or the task is cancelled, and the next line checks both.
        _ = try? await unless(closing) { try await runtime.sleep(for: RecipeLimits.lastAnswer) }
        return Task.isCancelled || closing.value != nil
    }

    /// Runs `body` with a signal that fires when `end` returns. The body is not cancelled.
    static func closing<Failure: Error>(
        at end: @escaping @Sendable () async throws -> Void, _ body: (OneShot<Void>) async throws(Failure) -> Void
    ) async throws(Failure) {
        let closing = OneShot<Void>()
        try await Scope.run { () async throws(Failure) in
            try await body(closing)
        } until: { () async throws(CancellationError) in
            // An error from `end` fires the signal just as a return does.
            try? await end()
            closing.fire(())
            return false
        }.get()
    }
}
