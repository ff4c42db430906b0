import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Shuts down a long-running call gracefully: running bodies (the user's closures) finish, and no new body starts.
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

    private init(_ closing: OneShot<Void>) { self.closing = closing }

    /// Runs `call`, and cancels it once `end` has returned and all running bodies have finished.
    ///
    /// - Throws: the error of `call` or of one of its last bodies. A shutdown or a cancellation returns normally.
    static func run(
        at end: @escaping @Sendable () async throws -> Void, _ call: (GracefulShutdown) async throws -> Void
    ) async throws {
        let grace = GracefulShutdown(OneShot())
        let result = await Scope.run {
            try await call(grace)
        } until: { () async throws(CancellationError) in
            // An error from `end` requests the shutdown just as a return does.
            try? await end()
            if Task.isCancelled { throw CancellationError() }
            grace.update { $0.isClosed = true }
            grace.closing?.fire(())
            try await grace.idle.wait()
            return true
        }
        if let failure = grace.state.withLock({ $0.failure }) { throw failure }
        guard case .failure(let error) = result, !Task.isCancelled else { return }
        // Losing a hold does no harm once all bodies have finished.
        let isHarmless = error.isCancellation || (error as? ZooKeeperError)?.code == .holdLost
        guard grace.idle.value != nil, isHarmless else { throw error }
    }

    /// Returns whether a body threw `error` because of cancellation or the shutdown, rather than because it failed.
    func isStop(_ error: any Error, on client: ZooKeeperClient) async -> Bool {
        await Standby.isStop(error, closing, on: client.runtime)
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
