import ConclaveSystem
import Synchronization

/// Runs the bodies of one hold's scopes in child tasks that another thread can cancel.
///
/// ``Scope`` does the same with a second child task that waits for the loss. Here the body's task is the only one, and
/// starts on the caller's thread, so a body that does not suspend costs no change of thread.
final class RunningBodies: Sendable {
    // SAFETY: A body's task is only used under the mutex, and takes itself out under that mutex before it ends.
    private final class Body: @unchecked Sendable {
        private let mutex = Mutex(())
        private var task: UnsafeCurrentTask?

        init(task: UnsafeCurrentTask?) { self.task = task }

        func cancel() { mutex.withLock { _ in task?.cancel() } }
        func end() { mutex.withLock { _ in task = nil } }
    }

    /// The running bodies in the order of their starts, which keeps simulations deterministic.
    private let state = Mutex<(bodies: [Body], isCancelled: Bool)>(([], false))

    /// Runs `body` with the caller's isolation, and waits for it to end.
    ///
    /// - Parameter isImmediate: whether `body` starts on the caller's thread. A call that has not waited for anything
    ///   must pass `false`, or a loop of such calls would keep the thread from the task that reports a lost hold.
    func run<R, Failure: Error>(isImmediate: Bool, _ body: () async throws(Failure) -> R) async -> Result<R, Failure> {
        await BorrowedClosure.lend(body) { body in
            let child: @Sendable () async -> Void = {
                let running = self.begin()
                await body.run()
                self.end(running)
            }
            await withTaskGroup(of: Void.self) { group in
                if #available(macOS 26, *), isImmediate {
                    group.addImmediateTask(operation: { await child() })
                } else {
                    group.addTask { await child() }
                }
            }
        }
    }

    /// Cancels the running bodies and all later ones. Their cancellation handlers run in this call.
    func cancel() {
        let bodies = state.withLock { state in
            state.isCancelled = true
            return state.bodies
        }
        for body in bodies { body.cancel() }
    }

    /// Must be called in the body's task.
    private func begin() -> Body {
        let body = withUnsafeCurrentTask(body: Body.init)
        let isCancelled = state.withLock { state in
            state.bodies.append(body)
            return state.isCancelled
        }
        if isCancelled { body.cancel() }
        return body
    }

    private func end(_ body: Body) {
        body.end()
        state.withLock { $0.bodies.removeAll { $0 === body } }
    }
}
