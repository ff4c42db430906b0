import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// Drives one session's ``AdmissionControl`` for each path that has calls in progress, and wakes the admitted calls.
final class AdmissionGates: SessionLocal {
    typealias Control = AdmissionControl<OneShot<Bool>>

    /// What a call waits for. Calls with different needs are not held back behind each other, because one may be able
    /// to succeed while the other cannot. A queue's puts may even be waiting for its takes.
    enum Need: Hashable {
        case exclusiveLock
        case sharedLock
        case leases(Int)
        /// Room for one item in a queue, which the caller has given this limit.
        case room(limit: Int?)
        case itemToTake
        case itemToClaim
    }

    /// Identifies the calls that compete with each other.
    struct Key: Hashable {
        let path: NodeName
        let need: Need
    }

    private struct Gate {
        var control = Control()
        /// Whether an alarm will examine the held-back calls again when the overload may have ended.
        var hasAlarm = false
    }

    let cleanups = PendingCleanup.Table()
    private let gates = Mutex<[Key: Gate]>([:])
    let overloadWarnings = PathWarnings(every: .seconds(60))

    /// The number of paths that have calls in progress.
    var count: Int { gates.withLock { $0.count } }

    /// Waits until the call is admitted. Returns `false` if the deadline passes or its task is cancelled first.
    ///
    /// - Parameter willWait: is called if the call is held back, and is told whether the path is overloaded.
    func enter(
        _ call: Control.Call, at key: Key, on runtime: any ClientRuntime, willWait: (Bool) -> Void
    ) async -> Bool {
        guard !Task.isCancelled else { return false }
        let place = change(key, on: runtime) {
            control, now -> (number: Int, turn: OneShot<Bool>, isOverloaded: Bool)? in
            if control.admit(now: now) { return nil }
            let turn = OneShot<Bool>()
            return (control.enqueue(call, turn), turn, control.overloadEnd(now: now) != nil)
        }
        guard let place else { return true }
        willWait(place.isOverloaded)
        let alarm = call.deadline.map { runtime.alarm(at: $0) { place.turn.fire(false) } }
        defer { alarm?.cancel() }
        // The wait throws only when the task is cancelled.
        if (try? await place.turn.wait()) == true { return true }
        change(key, on: runtime) { control, now in
            if !control.withdraw(place.number, now: now) { control.ended() }
        }
        return false
    }

    /// Passes an event to the control for `key`, and then admits as many calls as have room.
    func change<R: Sendable>(
        _ key: Key, on runtime: any ClientRuntime, _ event: (inout Control, _ now: Instant) -> R
    ) -> R {
        update(key, on: runtime) { gate, now in event(&gate.control, now) }
    }

    private func update<R: Sendable>(_ key: Key, on runtime: any ClientRuntime, _ event: (inout Gate, Instant) -> R)
        -> R
    {
        let now = runtime.now
        var cleanup: OneShot<Void>?
        let (result, admitted, recheck) = gates.withLock { gates -> (R, [OneShot<Bool>], Instant?) in
            var gate = gates.removeValue(forKey: key) ?? Gate()
            defer { if !gate.control.isIdle { gates[key] = gate } }
            if !gate.control.awaitsCleanup, let end = cleanups.end(at: key.path) {
                (gate.control.awaitsCleanup, cleanup) = (true, end)
            }
            let result = event(&gate, now)
            var admitted: [OneShot<Bool>] = []
            while let turn = gate.control.admitNext(now: now) { admitted.append(turn) }
            guard gate.control.waitingCount > 0, !gate.hasAlarm, let end = gate.control.overloadEnd(now: now) else {
                return (result, admitted, nil)
            }
            gate.hasAlarm = true
            return (result, admitted, end)
        }
        for turn in admitted { turn.fire(true) }
        cleanup?.observe { self.change(key, on: runtime) { control, now in control.cleanedUp(now: now) } }
        if let recheck {
            _ = runtime.alarm(at: recheck) { self.update(key, on: runtime) { gate, _ in gate.hasAlarm = false } }
        }
        return result
    }
}
