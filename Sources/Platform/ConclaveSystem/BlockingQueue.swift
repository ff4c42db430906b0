import Dispatch
import Synchronization

/// A bounded queue between threads whose readers may block.
///
/// It is meant for threads that do blocking work, such as storage; event loops have their own wake-up mechanism.
/// Passing an element costs two system calls, one to sleep and one to wake. A glibc condition variable would cost a
/// third.
package final class BlockingQueue<Element: Sendable>: Sendable {
    private struct State {
        var elements: [Element] = []
        var isClosed = false
        /// The number of readers that are waiting, or are about to, and have not been signalled yet.
        var sleepers = 0
    }

    private let state = Mutex(State())
    private let wakeUps = DispatchSemaphore(value: 0)
    private let limit: Int

    /// - Parameter limit: the most elements that the queue holds. Beyond that, ``send(_:)`` returns `false`.
    package init(limit: Int) { self.limit = limit }

    /// Adds an element, waking the readers.
    /// - Returns: false if the queue is full or closed.
    @discardableResult
    package func send(_ element: Element) -> Bool {
        change { state in
            guard !state.isClosed, state.elements.count < limit else { return false }
            state.elements.append(element)
            return true
        }
    }

    /// Closes the queue. Readers still receive the queued elements, and after that an empty array.
    package func close() { change { $0.isClosed = true } }

    /// Removes and returns all queued elements, blocking while the queue is empty.
    /// - Returns: an empty array once the queue is closed and empty.
    package func receive() -> [Element] {
        while true {
            let taken: [Element]? = state.withLock { state in
                if !state.elements.isEmpty || state.isClosed { return exchange(&state.elements, with: []) }
                state.sleepers += 1
                return nil
            }
            if let taken { return taken }
            wakeUps.wait()
        }
    }

    private func change<Result: Sendable>(_ body: (inout State) -> Result) -> Result {
        let (result, sleepers) = state.withLock { (body(&$0), exchange(&$0.sleepers, with: 0)) }
        // Signal outside the lock. Otherwise a reader would wake up, find the lock taken, and go back to sleep.
        for _ in 0..<sleepers { wakeUps.signal() }
        return result
    }
}
