import ConclaveClient
import ConclaveCore
import Synchronization

/// Owns the observers and tasks that detect the loss of one hold, so that they can be stopped together. An observer is
/// a callback, which needs no task while nothing happens.
final class HoldMonitors: Sendable {
    private struct State {
        var isStopped = false
        var tasks: [Task<Void, Never>] = []
        var alarms: [Alarm] = []
        var window: (client: ZooKeeperClient, observer: UInt64)?
        var watch: Watch?
    }

    private let state = Mutex(State())

    /// Calls the observer, on any thread, when the hold window lapses or the session ends.
    func observeWindow(of client: ZooKeeperClient, _ observer: @escaping @Sendable (ZooKeeperClient.HoldEnd) -> Void) {
        let number = client.driver.observeHoldEnd(observer)
        keep { $0.window = (client, number) }
    }

    /// Retains a watch so that it stays set, and calls the observer, on any thread, when the watch fires or ends.
    func observe(_ watch: Watch, _ observer: @escaping @Sendable (Watch) -> Void) {
        keep { $0.watch = watch }
        watch.whenSettled { [self] in state.withLock { $0.watch }.map(observer) }
    }

    /// Runs `work` until it returns or ``stop()`` is called. The task is detached, so it inherits neither the caller's
    /// cancellation nor its task-local values.
    func start(on runtime: any ClientRuntime, _ work: @escaping @Sendable () async -> Void) {
        let task = Task.detached(executorPreference: runtime.executor, operation: work)
        keep { $0.tasks.append(task) }
    }

    /// Calls `action` on any thread after `delay`, unless ``stop()`` is called first.
    func schedule(after delay: Duration, on runtime: any ClientRuntime, _ action: @escaping @Sendable () -> Void) {
        let alarm = Upkeep.$isRunning.withValue(true) { runtime.alarm(at: runtime.now.advanced(by: delay), action) }
        keep { $0.alarms.append(alarm) }
    }

    /// Stops all monitors, including any that are added later.
    func stop() {
        let old = state.withLock { exchange(&$0, with: State(isStopped: true)) }
        for task in old.tasks { task.cancel() }
        for alarm in old.alarms { alarm.cancel() }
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
