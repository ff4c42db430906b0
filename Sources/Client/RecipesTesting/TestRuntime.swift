import ConclaveClient
import ConclaveCore
import ConclaveSession
import Synchronization

/// Wraps one session's system runtime with a test clock and a network that can be disconnected.
///
/// Recipes see every jump of the clock. The session's own timers see only the jumps that happen while it is cut off.
final class TestRuntime: ClientRuntime {
    private struct State {
        /// The total duration of the clock jumps that happened while the session was cut off.
        var skipped = Duration.zero
        /// The value of `sessionNow` when the session was cut off, or `nil` if it is not cut off.
        var cutSince: Instant?
        /// The number of the current connection or connection attempt.
        var link: UInt32?
    }

    private static let reason = "the test has cut this client off"

    let clock: EnsembleClock
    private let system: SystemRuntime
    private let state = Mutex(State())

    init(_ system: SystemRuntime, _ clock: EnsembleClock) {
        self.system = system
        self.clock = clock
    }

    // MARK: From the test

    /// Closes the connection, and makes all new connections fail until ``heal()`` is called.
    /// - Returns: `false` if the session was already cut off.
    func cutOff(_ driver: SessionDriver) async -> Bool {
        await onLoop { [self] in
            guard !isCutOff else { return false }
            let now = sessionNow
            state.withLock { $0.cutSince = now }
            guard let link = state.withLock(\.link) else { return true }
            disconnect(link)
            driver.lost(link, Self.reason)
            return true
        }
    }

    func heal() { state.withLock { $0.cutSince = nil } }

    /// Advances the clock of a session that is cut off, and runs its timers.
    /// - Returns: the total time for which the session has been cut off.
    func staySilent(for duration: Duration, _ driver: SessionDriver) async -> Duration {
        await onLoop { [self] in
            guard let since = state.withLock(\.cutSince) else { return .zero }
            state.withLock { $0.skipped += duration }
            driver.timerFired()
            return sessionNow.duration(since: since)
        }
    }

    private var isCutOff: Bool { state.withLock { $0.cutSince != nil } }
    private var skipped: Duration { state.withLock(\.skipped) }

    private func onLoop<R: Sendable>(_ work: @escaping @Sendable () -> R) async -> R {
        await withCheckedContinuation { waiter in submit { waiter.resume(returning: work()) } }
    }

    // MARK: Time

    var now: Instant { clock.now.value }
    var wallTime: WallTime { clock.wallTime }
    var sessionNow: Instant { system.now.advanced(by: skipped) }
    var turn: Instant { system.turn.advanced(by: skipped) }

    func sleep(until moment: Instant) async throws(CancellationError) {
        try await clock.sleep(until: .init(value: moment))
    }

    func wake(_ driver: SessionDriver, at moment: Instant) {
        if moment < .distantFuture { system.wake(driver, at: moment.advanced(by: .zero - skipped)) }
    }

    // MARK: Network

    func connect(_ link: UInt32, address: Int, for driver: SessionDriver) {
        guard !isCutOff else { return submit { driver.lost(link, Self.reason) } }
        state.withLock { $0.link = link }
        system.connect(link, address: address, for: driver)
    }

    func disconnect(_ link: UInt32) {
        state.withLock { if $0.link == link { $0.link = nil } }
        system.disconnect(link)
    }

    func check(_ id: UInt32, _ host: HostAddress?, for driver: SessionDriver) {
        if !isCutOff { system.check(id, host, for: driver) }
    }

    // MARK: Forwarded to the system runtime

    var executor: (any TaskExecutor)? { system.executor }
    func random() -> UInt64 { system.random() }
    func submit(_ work: @escaping @Sendable () -> Void) { system.submit(work) }
    func probe(_ host: HostAddress, for driver: SessionDriver) { system.probe(host, for: driver) }
    func awaitWritable() { system.awaitWritable() }
    func stop() { system.stop() }

    func resolve(_ attempt: UInt32, _ host: HostAddress, for driver: SessionDriver) {
        system.resolve(attempt, host, for: driver)
    }
}
