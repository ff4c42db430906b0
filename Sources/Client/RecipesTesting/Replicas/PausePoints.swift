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

    private struct Trap {
        var remaining: Int
        let caught = OneShot<Arrival>()
    }

    private struct State {
        var trap: Trap?
        /// For each replica that is held, the signal that releases it.
        var holds: [Int: OneShot<Void>] = [:]
        /// For each replica, how many pause points it has reached while it was not held.
        var counts: [Int: Int] = [:]
        /// For each crashed replica, how many pause points it has reached since.
        var crashed: [Int: Int] = [:]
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
        let (hold, caught) = state.withLock { state -> (OneShot<Void>?, OneShot<Arrival>?) in
            guard state.crashed[arrival.replica] == nil else { return (nil, nil) }
            if let hold = state.holds[arrival.replica] { return (hold, nil) }
            state.counts[arrival.replica, default: 0] += 1
            state.trap?.remaining -= 1
            guard state.trap?.remaining == 0 else { return (nil, nil) }
            state.holds[arrival.replica] = OneShot()
            return (state.holds[arrival.replica], state.trap.take()?.caught)
        }
        caught?.fire(arrival)
        // A loop that never suspends would keep a thread from the other replicas.
        if let hold { await hold.outcome() } else { await Task.yield() }
        let attempts = state.withLock { state in
            state.crashed[arrival.replica]? += 1
            return state.crashed[arrival.replica]
        }
        guard let attempts else { return }
        // Swift cannot end a task. One that catches every error and tries again must at least not spin.
        let delay = OneShot<Void>()
        let alarm = realTime.alarm(at: realTime.now.advanced(by: .milliseconds(min(attempts, 250)))) { delay.fire(()) }
        await delay.outcome()
        alarm.cancel()
        throw Crash()
    }

    // MARK: From the run

    /// How many pause points one replica or all replicas have reached.
    func count(of replica: Int? = nil) -> Int {
        state.withLock { state in replica.map { state.counts[$0] ?? 0 } ?? state.counts.values.reduce(0, +) }
    }

    /// Holds the replica that reaches pause point number `number` from now. Replicas that are held do not count.
    func setTrap(at number: Int) -> OneShot<Arrival> {
        let trap = Trap(remaining: number)
        state.withLock { $0.trap = trap }
        return trap.caught
    }

    /// Removes the trap, and returns `false` if it has caught a replica already.
    func removeTrap() -> Bool { state.withLock { $0.trap.take() != nil } }

    func release(_ replica: Int) { state.withLock { $0.holds.removeValue(forKey: replica) }?.fire(()) }

    func releaseAll() {
        _ = removeTrap()
        for hold in state.withLock({ exchange(&$0.holds, with: [:]) }).values { hold.fire(()) }
    }

    /// Makes all pause points of a replica throw, including those at which it is held.
    func crash(_ replica: Int) {
        state.withLock { $0.crashed[replica] = $0.crashed[replica] ?? 0 }
        release(replica)
    }
}
