import ConclaveCore
import ConclaveSystem
import Synchronization

/// Runs background cleanup for calls that were cancelled or have failed, such as deleting an abandoned lock node.
///
/// Work runs in detached tasks, so the caller's cancellation does not reach it. It is repeated after a lost connection
/// or a throttled request, until it is done or the session is over. The tasks keep the client alive, so a client that
/// is dropped closes after them.
///
/// Use ``start(_:)`` for ephemeral nodes, which the end of the session removes anyway. Use ``repair(_:at:_:)`` for
/// anything that outlasts the session.
package struct Cleaner: Sendable {
    package typealias Work = @Sendable (ZooKeeperClient) async throws(ZooKeeperError) -> Void
    private static let pauseAfterThrottling = Duration.milliseconds(100)

    let client: ZooKeeperClient

    /// Starts work that only removes ephemeral nodes of this session.
    ///
    /// - Returns: a task that ends after the first attempt, or at once if there is no connection.
    @discardableResult
    package func start(_ work: @escaping Work) -> Task<Void, Never> { run(work, for: nil) }

    /// Starts cleanup work on persistent nodes. Closing the client waits for the work, and a failure is reported to the
    /// instruments.
    ///
    /// - Parameter action: describes the work, completing the sentence "may have failed to …" in the report.
    /// - Returns: a task that ends after the first attempt, or at once if there is no connection.
    @discardableResult
    package func repair(_ action: String, at path: String, _ work: @escaping Work) -> Task<Void, Never> {
        run(work, for: client.repairs.begin(action, at: path).repair)
    }

    /// Starts work in the background. If an already registered `repair` is given, it is ended when the work finishes.
    @discardableResult
    package func run(_ work: @escaping Work, for repair: PendingRepairs.Repair?) -> Task<Void, Never> {
        client.cleanups.began()
        return Task.detached(executorPreference: client.runtime.executor) { [self] in
            let failure = client.lacksConnection ? ZooKeeperError(.connectionLoss) : await attempt(work)
            guard let failure, Self.retries(after: failure) else { return finish(repair, failure) }
            Task.detached(executorPreference: client.runtime.executor) { [self] in
                finish(repair, await retry(work, after: failure))
            }
        }
    }

    /// Returns whether work that failed with this error can succeed later in the same session.
    package static func retries(after error: ZooKeeperError) -> Bool {
        error.code.isWorthReconnecting || error.code == .throttled
    }

    /// The number of unfinished cleanup tasks.
    package var runningCount: Int { client.cleanups.runningCount }

    /// Waits until all cleanup has finished. Tests call this instead of sleeping.
    package func waitUntilIdle() async { await client.cleanups.waitUntilNone() }

    /// Waits for the repairs before the session is closed, and reports those that are unfinished.
    func finishRepairs(within limit: Duration) async {
        for repair in await client.repairs.drain(within: limit, on: client.runtime) {
            report(repair, because: "the client was closed first")
        }
    }

    /// Retries the work after transient errors. Returns `nil` on success, or the error that ended the retries.
    private func retry(_ work: Work, after first: ZooKeeperError) async -> ZooKeeperError? {
        var failure: ZooKeeperError? = first
        while let last = failure, Self.retries(after: last) {
            // The sleep throws only on cancellation, and nothing cancels this task.
            if last.code == .throttled { try? await client.runtime.sleep(for: Self.pauseAfterThrottling) }
            guard await client.isConnectedAgain() else {
                return client.driver.overError(attempted: "reconnect", path: nil)
            }
            failure = await attempt(work)
        }
        return failure
    }

    private func attempt(_ work: Work) async -> ZooKeeperError? {
        do {
            try await work(client)
            return nil
        } catch {
            return error
        }
    }

    private func finish(_ repair: PendingRepairs.Repair?, _ failure: ZooKeeperError?) {
        if let repair {
            if let failure, client.repairs.isOpen(repair) { report(repair, because: failure.description) }
            client.repairs.end(repair)
        } else if let failure, !failure.isSessionOver, failure.code != .noNode, failure.code != .badVersion {
            // In the excluded cases the node is gone, or belongs to another client by now.
            client.report(failure, of: .node, at: failure.path ?? "/", "the node stays until the session ends")
        }
        client.cleanups.finished()
    }

    private func report(_ repair: PendingRepairs.Repair, because reason: String) {
        // The text says "may", because the server may have executed a request whose reply never arrived.
        let text = "may have failed to \(repair.action): \(reason)"
        client.tell(RecipeEvent(.failed, of: .cleanup, at: repair.path, reason: text))
    }
}

extension ZooKeeperClient {
    /// The runner for this session's background cleanup.
    package var cleaner: Cleaner { Cleaner(client: self) }
}

/// Counts the running tasks of a session's ``Cleaner``.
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
