import ConclaveReplica
import ConclaveSystem
import Synchronization

/// Publishes a server's current role to code that runs outside its event loop.
final class RolePublisher: Sendable {
    private struct State {
        var role = ServingRole.none
        /// Fires when there is a quorum, or the server has ended.
        var isSettled = OneShot<Void>()
    }

    private let state = Mutex(State())
    private let onChange: @Sendable (ServingRole?) -> Void

    /// - Parameter onChange: called with every role, and with `nil` when the server has ended.
    init(onChange: @escaping @Sendable (ServingRole?) -> Void) { self.onChange = onChange }

    var role: ServingRole { state.withLock(\.role) }

    func set(_ role: ServingRole) {
        let isSettled = state.withLock { state in
            state.role = role
            if !role.hasQuorum, state.isSettled.value != nil { state.isSettled = OneShot() }
            return state.isSettled
        }
        if role.hasQuorum { isSettled.fire(()) }
        onChange(role)
    }

    /// Records that the server has terminated, and wakes all waiting tasks.
    func end() {
        let isSettled = state.withLock { state in
            state.role = .none
            return state.isSettled
        }
        isSettled.fire(())
        onChange(nil)
    }

    /// Waits until the server serves clients as part of a quorum, or has terminated.
    func untilServing() async { await state.withLock(\.isSettled).outcome() }
}
