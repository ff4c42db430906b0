import ConclaveCore
import ConclaveSystem
import Synchronization

/// A first-in, first-out mutex for the tasks of one process, which may be held across a suspension.
final class FairMutex: Sendable {
    private struct State {
        var isTaken = false
        var waiting: [OneShot<Void>] = []
    }

    private let state = Mutex(State())

    /// Waits for the mutex and locks it.
    ///
    /// - Throws: `cancelled` or `deadlineExceeded`, in which case the caller does not own the mutex.
    func take(by deadline: Deadline, path: String) async throws(ZooKeeperError) {
        let turn = state.withLock { state -> OneShot<Void>? in
            guard exchange(&state.isTaken, with: true) else { return nil }
            let turn = OneShot<Void>()
            state.waiting.append(turn)
            return turn
        }
        guard let turn else { return }
        do {
            try await deadline.limit { (expiry: Expiry) async throws(ZooKeeperError) in
                do {
                    try await turn.wait()
                } catch {
                    throw expiry.isSet ? ZooKeeperError.timeout(at: path) : ZooKeeperError(.cancelled, path: path)
                }
            }
        } catch {
            let wasWaiting = state.withLock { state in
                guard let place = state.waiting.firstIndex(where: { $0 === turn }) else { return false }
                state.waiting.remove(at: place)
                return true
            }
            // The mutex was passed to this task just as it gave up, so pass it on to the next waiter.
            if !wasWaiting { pass() }
            throw error
        }
    }

    /// Locks the mutex if it is free, and returns whether it did.
    func tryToTake() -> Bool { state.withLock { !exchange(&$0.isTaken, with: true) } }

    /// Passes the mutex to the next waiter, or unlocks it if no task waits.
    func pass() {
        state.withLock { state -> OneShot<Void>? in
            precondition(state.isTaken, "A mutex is passed on that nobody has taken.")
            if state.waiting.isEmpty { state.isTaken = false }
            return state.waiting.isEmpty ? nil : state.waiting.removeFirst()
        }?.fire(())
    }
}
