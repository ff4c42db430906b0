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
        /// The recipe that the pause point belongs to.
        var recipe: RecipeStep?
    }

    /// What the pause points of a replica throw after it has crashed or exited.
    struct Crash: Error, CustomStringConvertible {
        var description: String { "this replica has exited, or the test has crashed it" }
    }

    /// Holds the replica that reaches a certain pause point.
    private struct Trap {
        var remaining: Int
        /// Whether pause points outside any recipe count too.
        var isAnywhere: Bool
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
        var work = CoordinatedWork()
        /// During a freeze inside a recipe, that recipe's path.
        var focus: String?
        /// For each replica that is held, the signal that releases it.
        var holds: [Int: OneShot<Void>] = [:]
        /// For each replica, how many pause points it has reached while it was not held.
        var counts: [Int: Int] = [:]
        /// How many of all those pause points have belonged to a recipe, and how many to the focus if there was one.
        var (coordinated, focused) = (0, 0)
        /// For each crashed replica, how many pause points it has reached since.
        var crashed: [Int: Int] = [:]

        /// Counts an arrival. Returns the signal for which it must wait, and the trap that has caught it.
        mutating func arrive(_ arrival: inout Arrival, task: Int) -> (hold: OneShot<Void>?, caught: OneShot<Arrival>?) {
            let replica = arrival.replica
            guard crashed[replica] == nil else { return (nil, nil) }
            if let hold = holds[replica] { return (hold, nil) }
            arrival.recipe = work.reached(in: arrival.recipe, by: replica)
            counts[replica, default: 0] += 1
            if arrival.recipe != nil { coordinated += 1 }
            guard focus == nil || arrival.recipe?.path == focus else { return (nil, nil) }
            focused += 1
            if replica != barrier?.exempt {
                barrier?.steps[task, default: 0] += 1
                if let barrier, barrier.steps[task] == barrier.step { return (barrier.end, nil) }
            }
            if arrival.recipe != nil || trap?.isAnywhere == true { trap?.remaining -= 1 }
            guard trap?.remaining == 0 else { return (nil, nil) }
            holds[replica] = OneShot()
            return (holds[replica], trap.take()?.caught)
        }
    }

    /// The replica that the current task belongs to, and the innermost closure of a recipe in which it runs.
    @TaskLocal static var caller: (points: PausePoints, replica: Int, closure: RecipeStep?)?

    /// Identifies the ensemble of the run.
    let clock: EnsembleClock
    /// The first error of a replica, or of the test's own check.
    let failure = OneShot<TestEnsemble.RunFailure>()
    private let realTime: SystemRuntime
    private let state = Mutex(State())

    init(_ clock: EnsembleClock, realTime: SystemRuntime) { (self.clock, self.realTime) = (clock, realTime) }

    // MARK: From the service

    func pass(_ arrival: Arrival) async throws {
        // A fake database answers at once. Without this delay, a loop could use up its work or a processor in a moment.
        await nap(milliseconds: 1)
        let task = withUnsafeCurrentTask { $0.hashValue }
        var arrival = arrival
        let (hold, caught) = state.withLock { $0.arrive(&arrival, task: task) }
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

    func withWork<Result: Sendable>(_ body: (inout CoordinatedWork) -> Result) -> Result {
        state.withLock { body(&$0.work) }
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

    var coordinatedCount: Int { state.withLock(\.coordinated) }
    var focusedCount: Int { state.withLock(\.focused) }

    /// Holds the replica that reaches pause point number `number` from now.
    func setTrap(at number: Int, isAnywhere: Bool) -> OneShot<Arrival> {
        let trap = Trap(remaining: number, isAnywhere: isAnywhere)
        state.withLock { $0.trap = trap }
        return trap.caught
    }

    func aimTrap(isAnywhere: Bool) { state.withLock { $0.trap?.isAnywhere = isAnywhere } }

    /// Removes the trap, and returns `false` if it has caught a replica already.
    @discardableResult
    func removeTrap() -> Bool { state.withLock { $0.trap.take() != nil } }

    /// Until ``releaseAll()``, attends only to the recipe at `path` if there is one, and holds each task of the other
    /// replicas at its own pause point number `step` from now.
    func beginFreeze(of replica: Int, in path: String?, holdingOthersAt step: Int?) {
        state.withLock { ($0.focus, $0.barrier) = (path, step.map { Barrier(step: $0, exempt: replica) }) }
    }

    func release(_ replica: Int) { state.withLock { $0.holds.removeValue(forKey: replica) }?.fire(()) }

    func releaseAll() {
        removeTrap()
        state.withLock { $0.focus = nil }
        state.withLock { $0.barrier.take() }?.end.fire(())
        for hold in state.withLock({ exchange(&$0.holds, with: [:]) }).values { hold.fire(()) }
    }

    /// Makes all pause points of a replica throw, including those at which it is held.
    func crash(_ replica: Int) {
        state.withLock { state in
            state.crashed[replica] = state.crashed[replica] ?? 0
            state.work.end(replica)
        }
        release(replica)
    }
}
