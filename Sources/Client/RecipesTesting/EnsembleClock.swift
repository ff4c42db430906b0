import ConclaveCore
import ConclaveSystem
import Synchronization

/// The clock of a ``TestEnsemble``: it runs like the machine's, and jumps when ``TestEnsemble/advance(by:)`` is called.
///
/// Give it to code of your own that takes a `Clock`, so that its time passes together with that of the recipes.
public final class EnsembleClock: Clock {
    /// A moment on this clock.
    public struct Instant: InstantProtocol {
        let value: ConclaveCore.Instant

        /// So much later.
        public func advanced(by duration: Duration) -> Instant { Instant(value: value.advanced(by: duration)) }

        /// The time from this moment to another one.
        public func duration(to other: Instant) -> Duration { other.value.duration(since: value) }

        /// The earlier moment is the smaller one.
        public static func < (left: Instant, right: Instant) -> Bool { left.value < right.value }
    }

    private struct State {
        var skipped = Duration.zero
        /// What is added to the machine's time of day, besides what was skipped.
        var dateShiftMilliseconds: Int64 = 0
        /// How many tasks wait for each moment.
        var sleepers: [Instant: Int] = [:]
        var nextJump = OneShot<Void>()
        var nextSleeper = OneShot<Void>()
    }

    private let state = Mutex(State())

    init() {}

    /// The present moment.
    public var now: Instant { Instant(value: SystemClock.now().advanced(by: state.withLock(\.skipped))) }

    /// That of the machine's clock.
    public var minimumResolution: Duration { ContinuousClock().minimumResolution }

    /// The time of day, in milliseconds since 1970.
    public var timeOfDayMilliseconds: Int64 {
        SystemClock.wallTime().milliseconds + state.withLock { $0.skipped.wholeMilliseconds + $0.dateShiftMilliseconds }
    }

    /// Sets the time of day, in milliseconds since 1970, as an operator would. No time passes by that, and nobody wakes.
    public func setTimeOfDay(milliseconds: Int64) {
        let machine = SystemClock.wallTime().milliseconds
        state.withLock { $0.dateShiftMilliseconds = milliseconds - machine - $0.skipped.wholeMilliseconds }
    }

    /// Returns when the clock has come to a moment, by itself or by a jump. Throws if the task is cancelled.
    public func sleep(until deadline: Instant, tolerance: Duration? = nil) async throws(CancellationError) {
        state.withLock { state in
            state.sleepers[deadline, default: 0] += 1
            return exchange(&state.nextSleeper, with: OneShot())
        }.fire(())
        defer { state.withLock { $0.sleepers[deadline] = $0.sleepers[deadline].flatMap { $0 > 1 ? $0 - 1 : nil } } }
        while !Task.isCancelled {
            // In this order, so that no jump is missed.
            let jump = state.withLock(\.nextJump)
            let rest = now.duration(to: deadline)
            guard rest > .zero else { return }
            await withTaskGroup(of: Void.self) { group in
                // Both throw only when they are cancelled.
                group.addTask { try? await jump.wait() }
                group.addTask { try? await Task.sleep(for: rest, tolerance: tolerance, clock: .continuous) }
                await group.next()
                group.cancelAll()
            }
        }
        throw CancellationError()
    }

    /// Returns when tasks wait on this clock, so that a jump reaches them. Throws if the task is cancelled.
    ///
    /// - Parameters:
    ///   - duration: waits that end sooner do not count. Recipes have short ones of their own.
    ///   - tasks: how many must wait.
    public func untilWaiting(
        longerThan duration: Duration = .seconds(1), tasks: Int = 1
    ) async throws(CancellationError) {
        while true {
            let (sleepers, next) = state.withLock { ($0.sleepers, $0.nextSleeper) }
            let moment = now.advanced(by: duration)
            if sleepers.reduce(0, { $0 + ($1.key > moment ? $1.value : 0) }) >= tasks { return }
            try await next.wait()
        }
    }

    var wallTime: WallTime { WallTime(milliseconds: timeOfDayMilliseconds) }

    func advance(by duration: Duration) {
        state.withLock { state in
            state.skipped += duration
            return exchange(&state.nextJump, with: OneShot())
        }.fire(())
    }
}
