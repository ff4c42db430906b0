import Foundation

/// An executor with one dedicated thread, for code that blocks on purpose. Such code would otherwise take a thread of
/// Swift's small pool away from all other tests.
// Safe to share: `waiting` is only touched while the condition is locked.
package final class OwnThread: TaskExecutor, @unchecked Sendable {
    private let condition = NSCondition()
    private var waiting: [UnownedJob] = []

    package init() {
        // The thread runs until the process exits. Only a few tests create one.
        Thread { [self] in
            while true { next().runSynchronously(on: asUnownedTaskExecutor()) }
        }.start()
    }

    package func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        condition.withLock {
            waiting.append(job)
            condition.signal()
        }
    }

    private func next() -> UnownedJob {
        condition.withLock {
            while waiting.isEmpty { condition.wait() }
            return waiting.removeFirst()
        }
    }
}
