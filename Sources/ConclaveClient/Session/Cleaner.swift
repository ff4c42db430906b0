import ConclaveCore
import ConclaveSystem
import Synchronization

/// Removes nodes whose owner has given them up, whatever happens to the task that gave them up (S7).
///
/// Work runs in detached tasks, so the caller's cancellation does not reach it. It is repeated after each lost
/// connection until it is done or the session is over, when the server removes the nodes itself; so no task outlives
/// the session. The tasks keep the client: one that is dropped closes after them.
package struct Cleaner: Sendable {
    let client: ZooKeeperClient

    /// Starts work; the task that is returned ends after the first attempt, later ones go on by themselves. Without a
    /// connection it ends at once: nobody is to wait for the servers who only gives something up.
    @discardableResult
    package func start(
        _ work: @escaping @Sendable (ZooKeeperClient) async throws(ZooKeeperError) -> Void
    ) -> Task<Void, Never> {
        client.cleanups.began()
        return Task.detached(executorPreference: client.runtime.executor) { [self] in
            if !client.lacksConnection, await isDone(work) {
                client.cleanups.finished()
            } else {
                Task.detached(executorPreference: client.runtime.executor) { [self] in await repeatUntilDone(work) }
            }
        }
    }

    /// How many pieces of work are not done yet.
    package var runningCount: Int { client.cleanups.runningCount }

    /// Returns when nothing is left to clean; tests wait for it instead of for time to pass.
    package func waitUntilIdle() async { await client.cleanups.waitUntilNone() }

    private func repeatUntilDone(_ work: @Sendable (ZooKeeperClient) async throws(ZooKeeperError) -> Void) async {
        while await client.isConnectedAgain() {
            if await isDone(work) { break }
        }
        client.cleanups.finished()
    }

    /// Whether the work is done, or can never be done: then the session's end does it.
    private func isDone(_ work: @Sendable (ZooKeeperClient) async throws(ZooKeeperError) -> Void) async -> Bool {
        do {
            try await work(client)
            return true
        } catch {
            return !error.code.isWorthReconnecting
        }
    }
}

extension ZooKeeperClient {
    /// Removes what was given up while this session lasts.
    package var cleaner: Cleaner { Cleaner(client: self) }
}

/// How much a session's ``Cleaner`` has to do.
package final class CleanupCounter: Sendable {
    private struct State {
        var running = 0
        var idle: OneShot<Void>?
    }

    private let state = Mutex(State())

    var runningCount: Int { state.withLock { $0.running } }

    func began() { state.withLock { $0.running += 1 } }

    func finished() {
        state.withLock { state -> OneShot<Void>? in
            state.running -= 1
            guard state.running == 0 else { return nil }
            defer { state.idle = nil }
            return state.idle
        }?.fire(())
    }

    func waitUntilNone() async {
        let idle = state.withLock { state -> OneShot<Void>? in
            guard state.running > 0 else { return nil }
            if let idle = state.idle { return idle }
            let idle = OneShot<Void>()
            state.idle = idle
            return idle
        }
        // A cancelled waiter simply stops waiting.
        try? await idle?.wait()
    }
}
