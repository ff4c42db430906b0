import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Decides how a long-running call ends. When its `until:` closure returns, running bodies (the user's closures) finish,
/// and no new body starts. When its task is cancelled, the call returns without an error.
final class GracefulShutdown: Sendable {
    private struct State {
        var isClosed = false
        var running = 0
        /// The first error that a body threw after the shutdown was requested.
        var failure: (any Error)?
    }

    private let state = Mutex(State())
    /// Fires when the shutdown is requested. It is `nil` for a call that only cancellation can end.
    private let closing: OneShot<Void>?
    /// Fires when the shutdown has been requested and no body is running.
    private let idle = OneShot<Void>()

    /// Creates an instance whose shutdown is never requested.
    init() { closing = nil }

    /// Creates an instance for a call that ends by itself once `closing` has fired.
    init(requestedBy closing: OneShot<Void>) { self.closing = closing }

    var isRequested: Bool { closing?.value != nil }

    /// Runs `call`, and cancels it once `end` has returned and all bodies in ``during(on:_:)`` have finished.
    ///
    /// - Throws: the error of `call` or of one of its last bodies. A shutdown or a cancellation returns normally.
    static func run(
        at end: (@Sendable () async throws -> Void)?, _ call: (GracefulShutdown) async throws -> Void
    ) async throws {
        guard let end else { return try await runWithoutCancelling(at: nil, call) }
        let grace = GracefulShutdown(requestedBy: OneShot())
        let result = await Scope.run {
            try await call(grace)
        } until: { () async throws(CancellationError) in
            try await grace.request(after: end)
            try await grace.idle.wait()
            return true
        }
        if let failure = grace.state.withLock({ $0.failure }) { throw failure }
        guard case .failure(let error) = result, !Task.isCancelled else { return }
        // Losing a hold does no harm once all bodies have finished.
        let isHarmless = error.isCancellation || (error as? ZooKeeperError)?.code == .holdLost
        guard grace.idle.value != nil, isHarmless else { throw error }
    }

    /// Runs a call that must clean up after its last body, and so is not cancelled. It ends by itself when it sees
    /// ``isRequested``, which becomes true once `end` has returned.
    static func runWithoutCancelling<Failure: Error>(
        at end: (@Sendable () async throws -> Void)?, _ call: (GracefulShutdown) async throws(Failure) -> Void
    ) async throws(Failure) {
        do throws(Failure) {
            guard let end else { return try await call(GracefulShutdown()) }
            let grace = GracefulShutdown(requestedBy: OneShot())
            try await Scope.run { () async throws(Failure) in
                try await call(grace)
            } until: { () async throws(CancellationError) in
                try await grace.request(after: end)
                return false
            }.get()
        } catch {
            guard Task.isCancelled else { throw error }
        }
    }

    private func request(after end: @Sendable () async throws -> Void) async throws(CancellationError) {
        // An error from `end` requests the shutdown just as a return does.
        try? await end()
        if Task.isCancelled { throw CancellationError() }
        update { $0.isClosed = true }
        closing?.fire(())
    }

    /// Runs `wait`, and cancels it when the shutdown is requested. Returns `nil` if the shutdown or the task's
    /// cancellation has interrupted it. Without a graceful shutdown and a companion, this method only runs `wait`.
    ///
    /// - Parameter companion: runs beside `wait`, and is cancelled when the wait ends.
    func interrupting<R, Failure: Error>(
        beside companion: (@Sendable () async -> Void)? = nil, _ wait: () async throws(Failure) -> R
    ) async throws(Failure) -> R? {
        guard let closing = closing ?? companion.map({ _ in OneShot() }) else { return try await wait() }
        let result = await Scope.run(
            wait,
            until: { () async throws(CancellationError) in
                try await closing.wait()
                return true
            }, beside: companion)
        if case .failure = result, Task.isCancelled || isRequested { return nil }
        return try result.get()
    }

    /// Returns whether a body threw `error` because of cancellation or the shutdown, rather than because it failed.
    ///
    /// A body that observes the same shutdown may notice it first, so this method waits briefly for the request.
    func isStop(_ error: any Error, on client: ZooKeeperClient) async -> Bool {
        guard !Task.isCancelled, closing != nil, error.isCancellation else { return Task.isCancelled }
        // The sleep ends early at a shutdown or a cancellation, and the next line checks both.
        _ = try? await interrupting { try await client.runtime.sleep(for: RecipeLimits.lastAnswer) }
        return Task.isCancelled || isRequested
    }

    /// Runs work that would wait through any outage, and cancels it if the client is disconnected during the shutdown.
    func unlessCutOff(_ client: ZooKeeperClient, _ work: () async throws -> Void) async throws {
        guard let closing else { return try await work() }
        try await Scope.run(work) { () async throws(CancellationError) in
            try await closing.wait()
            try await client.untilDisconnected()
            return true
        }.get()
    }

    /// Runs a body for which the shutdown will wait. Once the shutdown is requested, no body starts, and this method
    /// suspends until it is cancelled, so that the caller starts no further work.
    func during<R>(on client: ZooKeeperClient, _ body: () async throws -> R) async throws -> R {
        if !update({ if !$0.isClosed { $0.running += 1 } }) {
            do {
                let result = try await body()
                if !update({ $0.running -= 1 }) { return result }
            } catch {
                let isOwn = await !isStop(error, on: client)
                let isClosed = update { state in
                    state.running -= 1
                    if state.isClosed, isOwn { state.failure = state.failure ?? error }
                }
                if !isClosed { throw error }
            }
        }
        try await OneShot<Void>().wait()
        throw CancellationError()
    }

    /// Changes the state, and returns whether the shutdown has been requested.
    @discardableResult
    private func update(_ change: (inout State) -> Void) -> Bool {
        let (isClosed, running) = state.withLock { state in
            change(&state)
            return (state.isClosed, state.running)
        }
        if isClosed, running == 0 { idle.fire(()) }
        return isClosed
    }
}
