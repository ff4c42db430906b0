import ConclaveCore
import Synchronization

/// Tracks the user's body in a call that may run it many times, such as `consume`.
///
/// Once a body has begun, it may have changed anything. Every error that the library raises afterwards therefore has an
/// unknown outcome, as it has in a scope that runs its body once.
final class RepeatedBody: Sendable {
    private struct State {
        var hasBegun = false
        /// The last error with which a body failed by itself.
        var failure: ZooKeeperError?
    }

    private let state = Mutex(State())

    /// Runs `call`, which must pass each run of the user's body to ``run(until:_:)``. An error of a body is thrown unchanged.
    static func track<Failure: Error>(_ call: (RepeatedBody) async throws(Failure) -> Void) async throws(Failure) {
        let body = RepeatedBody()
        do throws(Failure) {
            try await call(body)
        } catch {
            let state = body.state.withLock { $0 }
            guard state.hasBegun, let raised = error as? ZooKeeperError else { throw error }
            if raised == state.failure, raised.message == state.failure?.message { throw error }
            throw raised.afterWrite() as? Failure ?? error
        }
    }

    func run<R>(_ body: () async throws -> R) async throws -> R {
        state.withLock { $0.hasBegun = true }
        do {
            return try await body()
        } catch let error as ZooKeeperError where !Task.isCancelled {
            state.withLock { $0.failure = error }
            throw error
        }
    }
}
