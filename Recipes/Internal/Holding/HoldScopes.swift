import ConclaveSystem
import Synchronization

/// What the scopes of one hold share, also after its mode has changed.
final class HoldScopes: Sendable {
    private struct State {
        var isEntered = false
        var nested = 0
        var isOwnerGone = false
        var isOver: Bool { isOwnerGone && nested == 0 }
    }

    /// Fired when the bodies are to be cancelled: the hold is lost, or its client is being closed.
    let interruption = OneShot<Void>()
    private let state = Mutex(State())

    /// Whether the hold is that of a scope, and not of a handle.
    var isEntered: Bool { state.withLock { $0.isEntered } }

    func enter() { state.withLock { $0.isEntered = true } }

    /// Counts one more scope inside of the first; `false` if all have ended.
    func join() -> Bool {
        state.withLock { state in
            guard !state.isOver else { return false }
            state.nested += 1
            return true
        }
    }

    /// A scope has ended, or the handle has gone; returns whether it was the last.
    func isLast(ownerLeaves: Bool) -> Bool {
        state.withLock { state in
            if ownerLeaves { state.isOwnerGone = true } else { state.nested -= 1 }
            return state.isOver
        }
    }
}
