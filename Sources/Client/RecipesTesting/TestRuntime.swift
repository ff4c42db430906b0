import ConclaveClient
import ConclaveCore
import ConclaveSession
import Synchronization

/// The system's runtime of one session, with the clock of a test and a network that can be cut.
///
/// Recipes see every jump of the clock. The session sees only those during which it was cut off.
final class TestRuntime: ClientRuntime {
    private struct State {
        /// The jumps that the session has seen.
        var skipped = Duration.zero
        /// By the session's clock.
        var cutSince: Instant?
        /// The connection, or the attempt to get it.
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

    /// Ends the connection and lets no other come to be.
    /// - Returns: `false` if it was cut off already.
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

    /// Lets time pass for the session.
    /// - Returns: how long it has been cut off now.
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

    // MARK: As the system's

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
