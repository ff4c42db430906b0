import ConclaveCore
import ConclaveSystem
import Synchronization

/// Lets one scope at a time run inside of another on the same reentrant lock: sibling tasks exclude each other, as if each
/// had the lock for itself. First come, first served.
final class NestedScopeMutex: Sendable {
    private struct State {
        var isTaken = false
        var waiting: [OneShot<Void>] = []
    }

    private let state = Mutex(State())

    /// Waits for a turn.
    ///
    /// - Throws: `cancelled` or `deadlineExceeded`, and then has none.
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
                    throw ZooKeeperError(expiry.isSet ? .deadlineExceeded : .cancelled, path: path)
                }
            }
        } catch {
            let wasWaiting = state.withLock { state in
                guard let place = state.waiting.firstIndex(where: { $0 === turn }) else { return false }
                state.waiting.remove(at: place)
                return true
            }
            // Given in the last moment: the next one has it.
            if !wasWaiting { pass() }
            throw error
        }
    }

    /// Whether the turn was free; then it is taken.
    func tryToTake() -> Bool { state.withLock { !exchange(&$0.isTaken, with: true) } }

    /// Gives the turn to the next who waits.
    func pass() {
        state.withLock { state -> OneShot<Void>? in
            if state.waiting.isEmpty { state.isTaken = false }
            return state.waiting.isEmpty ? nil : state.waiting.removeFirst()
        }?.fire(())
    }
}
