import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Ends a call that has no end of its own at a moment when none of its bodies runs.
final class GracefulEnd: Sendable {
    private struct State {
        var isClosed = false
        var running = 0
        /// The first error of a body that has ended after the end was asked for.
        var failure: (any Error)?
    }

    private let state = Mutex(State())
    /// Fired when the end was asked for; `nil` for a call that only cancellation ends.
    private let closing: OneShot<Void>?
    /// Fired when the end was asked for and no body runs.
    private let idle = OneShot<Void>()

    /// One that never comes.
    init() { closing = nil }

    private init(_ closing: OneShot<Void>) { self.closing = closing }

    /// Makes a call, and cancels it when `end` has returned and the bodies that had begun have ended.
    ///
    /// - Throws: what the call or one of its last bodies throws. Returns when it was ended or the task was cancelled.
    static func run(
        at end: @escaping @Sendable () async throws -> Void, _ call: (GracefulEnd) async throws -> Void
    ) async throws {
        let grace = GracefulEnd(OneShot())
        let result = await Scope.run {
            try await call(grace)
        } until: { () async throws(CancellationError) in
            // However it ends, it has ended.
            try? await end()
            if Task.isCancelled { throw CancellationError() }
            grace.update { $0.isClosed = true }
            grace.closing?.fire(())
            try await grace.idle.wait()
            return true
        }
        if let failure = grace.state.withLock({ $0.failure }) { throw failure }
        guard case .failure(let error) = result, !Task.isCancelled else { return }
        // A hold that is lost on the way out costs nothing any more.
        let isHarmless = error.isCancellation || (error as? ZooKeeperError)?.code == .holdLost
        guard grace.idle.value != nil, isHarmless else { throw error }
    }

    /// See ``Duty/isStop(_:_:on:)``.
    func isStop(_ error: any Error, on client: ZooKeeperClient) async -> Bool {
        await Duty.isStop(error, closing, on: client.runtime)
    }

    /// Does something that would outlast any outage, and cancels it if there is one after the end was asked for.
    func unlessCutOff(_ client: ZooKeeperClient, _ work: () async throws -> Void) async throws {
        guard let closing else { return try await work() }
        try await Scope.run(work) { () async throws(CancellationError) in
            try await closing.wait()
            try await client.untilDisconnected()
            return true
        }.get()
    }

    /// Runs a body that the end waits for. Once the end was asked for none begins, and this returns only by cancellation, so
    /// that the call begins nothing else.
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

    /// - Returns: whether the end was asked for.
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
