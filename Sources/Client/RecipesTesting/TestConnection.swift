import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Synchronization

/// The network of one test client, which a test can cut. All sessions of the client share it, so an `EnsembleClient`
/// stays cut off when it replaces its session.
final class TestConnection: Sendable {
    private struct State {
        /// The total duration of the clock jumps that happened while the client was cut off.
        var skipped = Duration.zero
        /// The part of `skipped` that the sessions' timers have not seen yet, because the client is frozen.
        var unseen = Duration.zero
        /// The value of ``sessionNow`` when the client was cut off, or `nil` if it is not cut off.
        var cutSince: Instant?
        /// The runtimes of the sessions that have not ended.
        var runtimes: [TestRuntime] = []
    }

    let clock: EnsembleClock
    private let system: SystemRuntime
    private let state = Mutex(State())

    init(_ clock: EnsembleClock) throws(ZooKeeperError) { (system, self.clock) = (try SystemRuntime(), clock) }

    /// Returns the runtime for a new session.
    func makeRuntime() -> TestRuntime { TestRuntime(system.sibling(), self) }

    var isCutOff: Bool { state.withLock { $0.cutSince != nil } }
    var sessionNow: Instant { system.now.advanced(by: state.withLock(\.skipped)) }
    /// How far the sessions' timers are ahead of real time.
    var timerOffset: Duration { state.withLock { $0.skipped - $0.unseen } }

    // MARK: From the sessions

    func began(_ runtime: TestRuntime) { state.withLock { $0.runtimes.append(runtime) } }

    func ended(_ runtime: TestRuntime) { state.withLock { $0.runtimes.removeAll { $0 === runtime } } }

    // MARK: From the test

    /// Closes the client's connections, and makes all new ones fail until ``heal()`` is called.
    ///
    /// - Returns: `false` if the client was already cut off.
    @discardableResult
    func cutOff() async -> Bool {
        await onLoop { [self] in
            guard !isCutOff else { return false }
            let now = sessionNow
            state.withLock { $0.cutSince = now }
            for runtime in state.withLock(\.runtimes) { runtime.dropConnection() }
            return true
        }
    }

    func heal() { state.withLock { $0.cutSince = nil } }

    /// Advances the clock of a client that is cut off, and runs the timers of its sessions.
    ///
    /// - Returns: the total time for which the client has been cut off.
    @discardableResult
    func staySilent(for duration: Duration) async -> Duration {
        await onLoop { [self] in
            guard let since = state.withLock(\.cutSince) else { return .zero }
            state.withLock { $0.skipped += duration }
            for runtime in state.withLock(\.runtimes) { runtime.runTimers() }
            return sessionNow.duration(since: since)
        }
    }

    /// Cuts the client off, and lets time pass for it without running its timers. Its holds then count as invalid, but
    /// its closures are not cancelled yet, as in a process that has just woken up.
    func freeze(for duration: Duration) async {
        await cutOff()
        state.withLock { ($0.skipped, $0.unseen) = ($0.skipped + duration, $0.unseen + duration) }
    }

    /// Runs the timers that ``freeze(for:)`` has held back, and reconnects the client.
    func thaw() async {
        state.withLock { $0.unseen = .zero }
        await staySilent(for: .zero)
        heal()
    }

    private func onLoop<R: Sendable>(_ work: @escaping @Sendable () -> R) async -> R {
        await withCheckedContinuation { waiter in system.submit { waiter.resume(returning: work()) } }
    }
}
