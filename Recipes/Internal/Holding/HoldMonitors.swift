import ConclaveClient
import Synchronization

/// What looks out for the end of one hold: observers, which cost no task while nothing happens, and tasks.
final class HoldMonitors: Sendable {
    private struct State {
        var isStopped = false
        var tasks: [Task<Void, Never>] = []
        var window: (client: ZooKeeperClient, observer: UInt64)?
        var watch: Watch?
    }

    private let state = Mutex(State())

    /// Calls the observer when the hold window has closed or the session is over; on any thread.
    func observeWindow(of client: ZooKeeperClient, _ observer: @escaping @Sendable (HoldEnd) -> Void) {
        let number = client.driver.observeHoldEnd(observer)
        keep { $0.window = (client, number) }
    }

    /// Keeps a watch armed, and calls the observer when it has fired or ended; on any thread.
    func observe(_ watch: Watch, _ observer: @escaping @Sendable (Watch) -> Void) {
        keep { $0.watch = watch }
        watch.whenSettled { [self] in state.withLock { $0.watch }.map(observer) }
    }

    /// Runs work until it ends or is stopped. Detached, so that nothing of the caller's task reaches it.
    func start(on runtime: any ClientRuntime, _ work: @escaping @Sendable () async -> Void) {
        let task = Task.detached(executorPreference: runtime.executor, operation: work)
        keep { $0.tasks.append(task) }
    }

    /// Ends all that there is, and all that comes later.
    func stop() {
        let old = state.withLock { exchange(&$0, with: State(isStopped: true)) }
        for task in old.tasks { task.cancel() }
        if let window = old.window { window.client.driver.forgetHoldObserver(window.observer) }
    }

    private func keep(_ change: (inout State) -> Void) {
        let isStopped = state.withLock { state in
            change(&state)
            return state.isStopped
        }
        if isStopped { stop() }
    }
}
