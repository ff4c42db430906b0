import Dispatch
import Synchronization

/// A bounded queue between threads whose readers may block.
///
/// For the threads that do blocking work (storage); event loops have their own way of being woken. A hand-over costs two system calls,
/// one to sleep and one to wake. With glibc's condition variable it costs a third.
package final class BlockingQueue<Element: Sendable>: Sendable {
    private struct State {
        var elements: [Element] = []
        var isClosed = false
        /// Readers that wait, or are about to, and have not been signalled.
        var sleepers = 0
    }

    private let state = Mutex(State())
    private let wakeUps = DispatchSemaphore(value: 0)
    private let limit: Int

    /// - Parameter limit: how many elements may wait; the sender is refused beyond.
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

    /// Lets the readers finish what is queued and then see the end.
    package func close() { change { $0.isClosed = true } }

    /// Takes everything queued, waiting for something if there is nothing.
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
        // Not under the lock: a reader would wake, find it taken, and have to be woken again.
        for _ in 0..<sleepers { wakeUps.signal() }
        return result
    }
}
