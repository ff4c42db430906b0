import ConclaveCore
import ConclaveSystem
import Synchronization

/// The clock of a ``TestEnsemble``. It runs in real time, and also jumps forward when ``TestEnsemble/advance(by:)`` is
/// called.
///
/// Pass it to your own code that takes a `Clock`, so that your code and the recipes see the same time.
public final class EnsembleClock: Clock {
    /// A moment on this clock.
    public struct Instant: InstantProtocol {
        let value: ConclaveCore.Instant

        /// Returns the instant that is `duration` later.
        public func advanced(by duration: Duration) -> Instant { Instant(value: value.advanced(by: duration)) }

        /// The time from this moment to another one.
        public func duration(to other: Instant) -> Duration { other.value.duration(since: value) }

        /// Returns whether `left` is earlier than `right`.
        public static func < (left: Instant, right: Instant) -> Bool { left.value < right.value }
    }

    private struct State {
        var skipped = Duration.zero
        /// The offset from `setTimeOfDay`, which is added to the system's wall-clock time in addition to `skipped`.
        var dateShiftMilliseconds: Int64 = 0
        /// For each deadline, the number of tasks that sleep on behalf of the program.
        var sleepers: [Instant: Int] = [:]
        var nextJump = OneShot<Void>()
        var nextSleeper = OneShot<Void>()
    }

    private let state = Mutex(State())

    init() {}

    /// The current time, including all jumps.
    public var now: Instant { Instant(value: SystemClock.now().advanced(by: state.withLock(\.skipped))) }

    /// The resolution of the system's continuous clock.
    public var minimumResolution: Duration { ContinuousClock().minimumResolution }

    /// The time of day, in milliseconds since 1970.
    package var timeOfDayMilliseconds: Int64 {
        SystemClock.wallTime().milliseconds + state.withLock { $0.skipped.wholeMilliseconds + $0.dateShiftMilliseconds }
    }

    /// Sets the wall-clock time, in milliseconds since 1970, as an operator would. This does not change ``now`` or wake
    /// any sleeping task.
    public func setTimeOfDay(milliseconds: Int64) {
        let machine = SystemClock.wallTime().milliseconds
        state.withLock { $0.dateShiftMilliseconds = milliseconds - machine - $0.skipped.wholeMilliseconds }
    }

    /// Sleeps until the clock reaches `deadline`, in real time or by a jump. Throws if the task is cancelled.
    public func sleep(until deadline: Instant, tolerance: Duration? = nil) async throws(CancellationError) {
        state.withLock { state in
            state.sleepers[deadline, default: 0] += 1
            return exchange(&state.nextSleeper, with: OneShot())
        }.fire(())
        defer { state.withLock { $0.sleepers[deadline] = $0.sleepers[deadline].flatMap { $0 > 1 ? $0 - 1 : nil } } }
        try await sleepUncounted(until: deadline, tolerance: tolerance)
    }

    /// Sleeps without being counted by ``untilWaiting(longerThan:tasks:)``, as the library does for its own purposes.
    func sleepUncounted(until deadline: Instant, tolerance: Duration? = nil) async throws(CancellationError) {
        while !Task.isCancelled {
            // Fetch the signal before reading the time, so that a jump between the two steps is not missed.
            let jump = state.withLock(\.nextJump)
            // A cancelled `Task.sleep` keeps its memory until it would have ended, so sleep in slices.
            let rest = min(now.duration(to: deadline), .seconds(1))
            guard rest > .zero else { return }
            await withTaskGroup(of: Void.self) { group in
                // Both waits throw only when they are cancelled.
                group.addTask { try? await jump.wait() }
                group.addTask { try? await Task.sleep(for: rest, tolerance: tolerance, clock: .continuous) }
                await group.next()
                group.cancelAll()
            }
        }
        throw CancellationError()
    }

    /// Waits until enough tasks are sleeping on this clock, so that a following jump affects them. Throws if the task
    /// is cancelled.
    ///
    /// It counts your own sleeps, and the recipes' waits for times that you have asked for, such as timeouts, due times
    /// and pauses before retries. It ignores the library's own timers, such as the renewal of a live setting's watch.
    ///
    /// - Parameters:
    ///   - duration: sleeps that end within this time are ignored.
    ///   - tasks: the number of sleeping tasks to wait for.
    public func untilWaiting(
        longerThan duration: Duration = .seconds(1), tasks: Int = 1
    ) async throws(CancellationError) {
        while true {
            // Fetch the signal before counting, so that a sleep that begins between the two steps is not missed.
            let next = state.withLock(\.nextSleeper)
            if waitingCount(longerThan: duration) >= tasks { return }
            try await next.wait()
        }
    }

    func waitingCount(longerThan duration: Duration) -> Int {
        let moment = now.advanced(by: duration)
        return state.withLock { $0.sleepers.reduce(0) { $0 + ($1.key > moment ? $1.value : 0) } }
    }

    var wallTime: WallTime { WallTime(milliseconds: timeOfDayMilliseconds) }

    func advance(by duration: Duration) {
        state.withLock { state in
            state.skipped += duration
            return exchange(&state.nextJump, with: OneShot())
        }.fire(())
    }
}
