import ConclaveClient
import ConclaveCore
import ConclaveSystem

extension ZooKeeperClient {
    /// Runs `work` in a separate task, so that the caller usually learns the outcome even if it is cancelled.
    ///
    /// After a cancellation or timeout, the call keeps waiting while there is a connection, for at most
    /// ``RecipeLimits/lastAnswer``. Then it cancels `work`, which must clean up any effect that it may have had.
    ///
    /// - Throws: the error of `work`, which is `cancelled` if no reply arrived in time.
    func runToEnd<R: Sendable>(
        _ work: @escaping @Sendable () async throws(ZooKeeperError) -> R
    ) async throws(ZooKeeperError) -> R {
        let outcome = OneShot<Result<R, ZooKeeperError>>()
        let task = Task(executorPreference: runtime.executor) {
            do throws(ZooKeeperError) {
                outcome.fire(.success(try await work()))
            } catch {
                outcome.fire(.failure(error))
            }
        }
        // The wait throws only when the caller is cancelled.
        if let result = try? await outcome.wait() { return try result.get() }
        await lastAnswer(outcome)
        task.cancel()
        return try await outcome.outcome().get()
    }

    /// Waits for a background task without ever cancelling it. A cancelled caller waits for at most
    /// ``RecipeLimits/lastAnswer`` more, so that a hanging server does not delay a shutdown.
    func wait(for work: Task<Void, Never>) async {
        let done = OneShot<Void>()
        Task.detached(executorPreference: runtime.executor) { done.fire(await work.value) }
        // The wait throws only when the caller is cancelled.
        if (try? await done.wait()) == nil { await lastAnswer(done) }
    }

    /// Waits until `outcome` fires, the connection is lost or ``RecipeLimits/lastAnswer`` has passed. It ignores
    /// cancellation.
    func lastAnswer<Value>(_ outcome: OneShot<Value>) async {
        await Task.detached(executorPreference: runtime.executor) {
            await withTaskGroup(of: Void.self) { group in
                // Each of these waits throws only when it is cancelled because another has finished.
                group.addTask { _ = try? await outcome.wait() }
                group.addTask { try? await self.runtime.sleep(for: RecipeLimits.lastAnswer) }
                group.addTask { try? await self.untilDisconnected() }
                await group.next()
                group.cancelAll()
            }
        }.value
    }
}
