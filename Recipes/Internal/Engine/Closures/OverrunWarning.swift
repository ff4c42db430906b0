import ConclaveClient
import ConclaveCore
import Synchronization

/// The warning about a user's body that still runs one session timeout after it was cancelled.
///
/// A scope waits for its body without a limit, because it cannot stop the body. Without this warning, a leader that
/// works on beside its successor would log the same lines as a leader that has stopped.
package struct OverrunWarning: Sendable {
    /// Why the body was cancelled.
    enum Cause: String {
        case loss = "because its hold was lost, so another process may be doing the same work"
        case closing = "because its client is being closed"
        case timeLimit = "because it has exceeded its time limit"
        case caller = "with the task that called the recipe"
    }

    let recipe: RecipeLabel
    let path: String

    /// Runs `body` in the calling task, and warns if it is still running one session timeout after its cancellation.
    ///
    /// - Parameter cause: is called at the cancellation. It returns `nil` if another scope reports the body.
    func watch<R>(
        on client: ZooKeeperClient, isolation: isolated (any Actor)? = #isolation, _ body: () async throws -> R,
        cause: @Sendable () -> Cause? = { .caller }
    ) async throws -> R {
        let timer = Mutex<Task<Void, Never>?>(nil)
        defer { timer.withLock { $0 }?.cancel() }
        return try await withTaskCancellationHandler {
            // Capturing `isolation` keeps this closure on the caller's actor.
            _ = isolation
            return try await body()
        } onCancel: {
            guard let cause = cause() else { return }
            let task = startTimer(on: client, client.scopes.isClosing ? .closing : cause)
            timer.withLock { $0 = task }
        }
    }

    private func startTimer(on client: ZooKeeperClient, _ cause: Cause) -> Task<Void, Never> {
        let (runtime, timeout) = (client.runtime, client.sessionTimeout)
        let due = runtime.now.advanced(by: timeout)
        return Task.detached(executorPreference: runtime.executor) {
            // The sleep throws only when the body has ended in time.
            guard (try? await runtime.sleep(until: due)) != nil else { return }
            let reason =
                "it was cancelled \(timeout.wholeMilliseconds) ms ago \(cause.rawValue); "
                + "look for a `try?`, a `catch` or an unstructured task that ignores the cancellation"
            client.tell(RecipeEvent(.overran, of: recipe, at: path, reason: reason))
        }
    }
}
