import ConclaveClient
import ConclaveCore
import ConclaveSystem

extension ZooKeeperClient {
    /// Runs work in a task of its own, so that it has an outcome: when the caller is cancelled or its time is over, the answer is
    /// still waited for, as long as there is a connection and for at most ``RecipeLimits/lastAnswer``. Then the work is cancelled
    /// too, and sees to what it may have done.
    ///
    /// - Throws: what the work throws: `cancelled` if no answer came.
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
        // Throws only when the caller is cancelled.
        if let result = try? await outcome.wait() { return try result.get() }
        await lastAnswer(outcome)
        task.cancel()
        return try await outcome.outcome().get()
    }

    /// Waits for work that goes on by itself, such as the cleaner's. A caller who is cancelled waits for at most
    /// ``RecipeLimits/lastAnswer`` more, so that a server that hangs does not hold a shutdown up.
    func wait(for work: Task<Void, Never>) async {
        let done = OneShot<Void>()
        Task.detached(executorPreference: runtime.executor) { done.fire(await work.value) }
        // Throws only when the caller is cancelled.
        if (try? await done.wait()) == nil { await lastAnswer(done) }
    }

    /// Returns when there is an outcome or the connection is lost, or after a moment. Not reached by cancellation.
    func lastAnswer<Value>(_ outcome: OneShot<Value>) async {
        await Task.detached(executorPreference: runtime.executor) {
            await withTaskGroup(of: Void.self) { group in
                // They throw only when cancelled, because another one of them has returned.
                group.addTask { _ = try? await outcome.wait() }
                group.addTask { try? await self.runtime.sleep(for: RecipeLimits.lastAnswer) }
                group.addTask { try? await self.untilDisconnected() }
                await group.next()
                group.cancelAll()
            }
        }.value
    }
}
