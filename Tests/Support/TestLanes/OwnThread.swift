import Foundation

/// One thread that runs the tasks given to it: for code that stands still on purpose, which would take a thread of Swift's small
/// pool from all other tests.
// Safe to share: what waits is only touched while the condition is locked.
package final class OwnThread: TaskExecutor, @unchecked Sendable {
    private let condition = NSCondition()
    private var waiting: [UnownedJob] = []

    package init() {
        // Lives as long as the process, like the few tests that have one.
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
