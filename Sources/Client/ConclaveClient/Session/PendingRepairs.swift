import ConclaveSystem
import Synchronization

/// Tracks a session's unfinished repairs, which are background cleanups of persistent nodes. Closing the client waits
/// for them.
package final class PendingRepairs: Sendable {
    /// One repair, such as putting back the item of a cancelled `take`.
    package struct Repair: Sendable {
        fileprivate let number: UInt64
        /// Describes the repair, completing the sentence "may have failed to …" in a failure report.
        let action: String
        let path: String
    }

    private struct State {
        var open: [UInt64: Repair] = [:]
        var lastNumber: UInt64 = 0
        /// The repairs that were open when closing began, and still are. Later ones are not awaited, because a task
        /// that goes on using the client could add them for ever.
        var awaited: Set<UInt64>?
    }

    private let state = Mutex(State())
    private let drained = OneShot<Void>()

    /// Registers a repair.
    ///
    /// - Returns: the repair, and whether the client is already closing and will therefore not wait for it.
    package func begin(_ action: String, at path: String) -> (repair: Repair, isTooLate: Bool) {
        state.withLock { state in
            state.lastNumber += 1
            let repair = Repair(number: state.lastNumber, action: action, path: path)
            state.open[repair.number] = repair
            return (repair, state.awaited != nil)
        }
    }

    /// Removes a repair that is done, needless or impossible.
    package func end(_ repair: Repair) {
        let isDrained = state.withLock { state in
            state.open[repair.number] = nil
            state.awaited?.remove(repair.number)
            return state.awaited?.isEmpty == true
        }
        if isDrained { drained.fire(()) }
    }

    /// Waits until the present repairs have ended or the time is over. Cancellation does not end the wait.
    ///
    /// - Returns: the repairs that are unfinished, oldest first. Each is returned to only one caller.
    func drain(within limit: Duration, on runtime: any ClientRuntime) async -> [Repair] {
        let mustWait = state.withLock { state in
            state.awaited = state.awaited ?? Set(state.open.keys)
            return state.awaited?.isEmpty == false
        }
        if mustWait {
            let timer = Task.detached(executorPreference: runtime.executor) { [drained] in
                // The sleep throws only when it is cancelled, after the last repair has ended.
                try? await runtime.sleep(for: limit)
                drained.fire(())
            }
            await drained.outcome()
            timer.cancel()
        }
        return state.withLock { exchange(&$0.open, with: [:]) }.values.sorted { $0.number < $1.number }
    }

    /// Whether a repair has neither ended nor been returned by ``drain(within:on:)``.
    func isOpen(_ repair: Repair) -> Bool { state.withLock { $0.open[repair.number] != nil } }
}
