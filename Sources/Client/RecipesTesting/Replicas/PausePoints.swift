import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Counts the pause points of one run, and holds replicas at them.
final class PausePoints: Sendable {
    /// A replica that has reached a pause point.
    struct Arrival: Sendable {
        let replica: Int
        let label: String?
        let place: String
    }

    /// What the pause points of a crashed replica throw.
    struct Crash: Error, CustomStringConvertible {
        var description: String { "the test has crashed this replica" }
    }

    /// Holds the replica that reaches a certain pause point.
    private struct Trap {
        var remaining: Int
        let caught = OneShot<Arrival>()
    }

    /// Holds each task when that task has reached a certain number of pause points.
    private struct Barrier {
        let step: Int
        /// The replica whose tasks pass.
        let exempt: Int
        /// How many pause points each task has reached, by the task's hash value. If a new task has the hash value of
        /// an ended task, it is merely held earlier.
        var steps: [Int: Int] = [:]
        let end = OneShot<Void>()
    }

    private struct State {
        var trap: Trap?
        var barrier: Barrier?
        /// For each replica that is held, the signal that releases it.
        var holds: [Int: OneShot<Void>] = [:]
        /// For each replica, how many pause points it has reached while it was not held.
        var counts: [Int: Int] = [:]
        /// For each crashed replica, how many pause points it has reached since.
        var crashed: [Int: Int] = [:]

        /// Counts an arrival. Returns the signal for which it must wait, and the trap that has caught it.
        mutating func arrive(_ replica: Int, task: Int) -> (hold: OneShot<Void>?, caught: OneShot<Arrival>?) {
            guard crashed[replica] == nil else { return (nil, nil) }
            if let hold = holds[replica] { return (hold, nil) }
            counts[replica, default: 0] += 1
            if replica != barrier?.exempt {
                barrier?.steps[task, default: 0] += 1
                if let barrier, barrier.steps[task] == barrier.step { return (barrier.end, nil) }
            }
            trap?.remaining -= 1
            guard trap?.remaining == 0 else { return (nil, nil) }
            holds[replica] = OneShot()
            return (holds[replica], trap.take()?.caught)
        }
    }

    /// The replica that the current task belongs to.
    @TaskLocal static var caller: (points: PausePoints, replica: Int)?

    /// Identifies the ensemble of the run.
    let clock: EnsembleClock
    private let realTime: SystemRuntime
    private let state = Mutex(State())

    init(_ clock: EnsembleClock, realTime: SystemRuntime) { (self.clock, self.realTime) = (clock, realTime) }

    // MARK: From the service

    func pass(_ arrival: Arrival) async throws {
        // A fake database answers at once. Without this delay, a loop could use up its work or a processor in a moment.
        await nap(milliseconds: 1)
        let task = withUnsafeCurrentTask { $0.hashValue }
        let (hold, caught) = state.withLock { $0.arrive(arrival.replica, task: task) }
        caught?.fire(arrival)
        await hold?.outcome()
        let attempts = state.withLock { state in
            state.crashed[arrival.replica]? += 1
            return state.crashed[arrival.replica]
        }
        guard let attempts else { return }
        // Swift cannot end a task. One that catches every error and tries again must at least not spin.
        await nap(milliseconds: min(attempts, 250))
        throw Crash()
    }

    /// Waits in real time, even in a cancelled task.
    private func nap(milliseconds: Int) async {
        let end = OneShot<Void>()
        let alarm = realTime.alarm(at: realTime.now.advanced(by: .milliseconds(milliseconds))) { end.fire(()) }
        await end.outcome()
        alarm.cancel()
    }

    // MARK: From the run

    /// How many pause points one replica or all replicas have reached.
    func count(of replica: Int? = nil) -> Int {
        state.withLock { state in replica.map { state.counts[$0] ?? 0 } ?? state.counts.values.reduce(0, +) }
    }

    /// Holds the replica that reaches pause point number `number` from now.
    func setTrap(at number: Int) -> OneShot<Arrival> {
        let trap = Trap(remaining: number)
        state.withLock { $0.trap = trap }
        return trap.caught
    }

    /// Removes the trap, and returns `false` if it has caught a replica already.
    @discardableResult
    func removeTrap() -> Bool { state.withLock { $0.trap.take() != nil } }

    /// Holds each task of the other replicas at its own pause point number `step` from now, until ``releaseAll()``.
    func setBarrier(at step: Int, except replica: Int) {
        state.withLock { $0.barrier = Barrier(step: step, exempt: replica) }
    }

    func release(_ replica: Int) { state.withLock { $0.holds.removeValue(forKey: replica) }?.fire(()) }

    func releaseAll() {
        removeTrap()
        state.withLock { $0.barrier.take() }?.end.fire(())
        for hold in state.withLock({ exchange(&$0.holds, with: [:]) }).values { hold.fire(()) }
    }

    /// Makes all pause points of a replica throw, including those at which it is held.
    func crash(_ replica: Int) {
        state.withLock { $0.crashed[replica] = $0.crashed[replica] ?? 0 }
        release(replica)
    }
}
