import Foundation

/// Holds a thread while it is closed.
package final class ThreadGate: Sendable {
    // NSCondition is safe for threads; the flag is touched under its lock only.
    private let condition = NSCondition()
    nonisolated(unsafe) private var isOpen = true

    package init() {}

    package func close() { condition.withLock { isOpen = false } }

    package func open() {
        condition.withLock {
            isOpen = true
            condition.broadcast()
        }
    }

    /// Blocks the calling thread. The limit outlasts any test, and frees the thread if a test has left the gate closed.
    package func wait() {
        let deadline = Date(timeIntervalSinceNow: 300)
        condition.withLock {
            while !isOpen, condition.wait(until: deadline) {}
        }
    }
}
