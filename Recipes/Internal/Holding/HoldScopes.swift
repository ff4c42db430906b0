import ConclaveSystem
import Synchronization

/// The state that the nested scopes of one hold share. After a downgrade it passes to the new hold.
final class HoldScopes: Sendable {
    private struct State {
        var isEntered = false
        var nested = 0
        var isOwnerGone = false
        var isOver: Bool { isOwnerGone && nested == 0 }
    }

    /// Fired when the bodies are to be cancelled: the hold is lost, or its client is being closed.
    let interruption = OneShot<Void>()
    let bodies = RunningBodies()
    private let state = Mutex(State())

    /// Whether the hold is used by a scope such as `withLock`, rather than only through a grant from `acquire`.
    var isEntered: Bool { state.withLock { $0.isEntered } }

    /// Whether the owner and all nested scopes have ended.
    var isOver: Bool { state.withLock { $0.isOver } }

    func enter() { state.withLock { $0.isEntered = true } }

    /// Counts one more nested scope. Returns `false` if all scopes have already ended.
    func join() -> Bool {
        state.withLock { state in
            guard !state.isOver else { return false }
            state.nested += 1
            return true
        }
    }

    /// Records that a nested scope or the owner (the outermost scope or the grant) has ended. Returns whether no user
    /// of the hold remains.
    func isLast(ownerLeaves: Bool) -> Bool {
        state.withLock { state in
            if ownerLeaves { state.isOwnerGone = true } else { state.nested -= 1 }
            precondition(state.nested >= 0, "More nested scopes have ended than have begun.")
            return state.isOver
        }
    }
}
