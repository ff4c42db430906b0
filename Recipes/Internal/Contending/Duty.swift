import ConclaveClient
import ConclaveCore
import ConclaveSystem

/// Work without an end that one of several processes does while the others stand by, in the queue of a lock.
enum Duty {
    /// Does the work whenever this process holds the lock. Returns when the task is cancelled, or after `closing`.
    ///
    /// - Parameters:
    ///   - standingBy: runs beside each wait for the lock, and is cancelled with it.
    ///   - work: is cancelled when the hold is lost; returns by itself after `closing`, or to let the next one serve.
    /// - Throws: what the work throws for another reason than a loss; why there is no session.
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
            guard case .failure(let error) = result, hold.loss == nil, !Task.isCancelled else { continue }
            guard hold.client.state.isOver || (error as? ZooKeeperError)?.code == .sessionExpired else { throw error }
        }
    }

    /// Waits for something; `nil` if `closing` or the task's cancellation came first.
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

    /// Whether a body has thrown because it is being stopped: by cancellation, or by the shutdown that `closing` tells of.
    ///
    /// A body that watches the same shutdown may be the first to hear of it, so `closing` is waited for a moment.
    ///
    /// - Parameter closing: `nil` if there is no graceful end.
    static func isStop(_ error: any Error, _ closing: OneShot<Void>?, on runtime: any ClientRuntime) async -> Bool {
        guard !Task.isCancelled, let closing, error.isCancellation else { return Task.isCancelled }
        // Ends early when there is an answer.
        _ = try? await unless(closing) { try await runtime.sleep(for: RecipeLimits.lastAnswer) }
        return Task.isCancelled || closing.value != nil
    }

    /// Runs a body that is told when something else has ended.
    static func closing<Failure: Error>(
        at end: @escaping @Sendable () async throws -> Void, _ body: (OneShot<Void>) async throws(Failure) -> Void
    ) async throws(Failure) {
        let closing = OneShot<Void>()
        try await Scope.run { () async throws(Failure) in
            try await body(closing)
        } until: { () async throws(CancellationError) in
            // However it ends, it has ended.
            try? await end()
            closing.fire(())
            return false
        }.get()
    }
}
