import ConclaveCore
import ConclaveSystem
import ConclaveTransport
import Synchronization

/// The timers of all clients in the process, of which a cancelled one leaves nothing behind.
///
/// A cancelled `Task.sleep` keeps its task in memory until the deadline, so a busy service with long timeouts would
/// keep gigabytes. Here the timers are entries in a heap, and one background task sleeps until the earliest is due.
final class SystemAlarms: Sendable {
    private typealias Action = @Sendable () -> Void

    private struct State {
        var timers = TimerHeap<Action>()
        /// When the current background task wakes. It is the distant future if there is no such task.
        var wakeTime = Instant.distantFuture
    }

    static let shared = SystemAlarms()

    /// A task that an earlier timer has superseded sleeps on, so this limit bounds the number of such tasks.
    private static let longestSleep = Duration.seconds(1)
    /// Timers that follow each other more closely than this share a wake-up.
    private static let shortestSleep = Duration.milliseconds(1)

    private let state = Mutex(State())

    /// The number of timers that have neither fired nor been cancelled.
    var count: Int { state.withLock { $0.timers.count } }

    func set(at moment: Instant, _ action: @escaping @Sendable () -> Void) -> Alarm {
        let (token, wakeTime) = state.withLock { state -> (TimerToken, Instant?) in
            let token = state.timers.add(at: moment, action)
            guard moment < state.wakeTime else { return (token, nil) }
            state.wakeTime = min(moment, SystemClock.now().advanced(by: Self.longestSleep))
            return (token, state.wakeTime)
        }
        // With an ordinary priority the task would queue behind an overload's backlog, which timeouts have to end.
        if let wakeTime { Task.detached(priority: .high) { await self.run(wakingAt: wakeTime) } }
        // The action is released outside the mutex, because releasing what it has captured may cancel another timer.
        return Alarm { _ = self.state.withLock { $0.timers.cancel(token) } }
    }

    /// Fires the timers until none is left or another task has taken over.
    private func run(wakingAt first: Instant) async {
        var next: Instant? = first
        while let wakeTime = next {
            // The continuous clock keeps running while the host is suspended, as `SystemClock` does. The sleep throws
            // only on cancellation, and nothing cancels this task.
            try? await Task.sleep(for: wakeTime.duration(since: SystemClock.now()), clock: .continuous)
            let due: [Action]
            (due, next) = takeDue(wokenFor: wakeTime, now: SystemClock.now())
            for action in due { action() }
        }
    }

    /// Removes the due timers. Returns their actions, and when the calling task must wake next.
    private func takeDue(wokenFor wakeTime: Instant, now: Instant) -> (due: [Action], next: Instant?) {
        state.withLock { state in
            guard state.wakeTime == wakeTime else { return ([], nil) }
            var due: [Action] = []
            while let action = state.timers.popDue(now: now) { due.append(action) }
            let next = state.timers.nextDeadline.map {
                min(max($0, now.advanced(by: Self.shortestSleep)), now.advanced(by: Self.longestSleep))
            }
            state.wakeTime = next ?? .distantFuture
            return (due, next)
        }
    }
}
