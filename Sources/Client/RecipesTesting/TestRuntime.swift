import ConclaveClient
import ConclaveCore
import ConclaveSession
import Synchronization

/// Wraps one session's system runtime with a test clock and a network that can be disconnected.
///
/// Recipes see every jump of the clock. The session's own timers see only the jumps that happen while it is cut off.
final class TestRuntime: ClientRuntime {
    private struct State {
        /// The session's driver, from its first connection attempt until its end.
        var driver: SessionDriver?
        /// The number of the current connection or connection attempt.
        var link: UInt32?
    }

    private static let reason = "the test has cut this client off"

    let connection: TestConnection
    private let system: SystemRuntime
    private let state = Mutex(State())

    init(_ system: SystemRuntime, _ connection: TestConnection) {
        self.system = system
        self.connection = connection
    }

    // MARK: From the test, on the event loop

    func dropConnection() {
        guard case (let driver?, let link?) = state.withLock({ ($0.driver, $0.link) }) else { return }
        disconnect(link)
        driver.lost(link, Self.reason)
    }

    func runTimers() { state.withLock(\.driver)?.timerFired() }

    private var clock: EnsembleClock { connection.clock }
    private var isCutOff: Bool { connection.isCutOff }
    private var skipped: Duration { connection.timerOffset }

    // MARK: Time

    var now: Instant { clock.now.value }
    var wallTime: WallTime { clock.wallTime }
    var sessionNow: Instant { connection.sessionNow }
    var turn: Instant { system.turn.advanced(by: skipped) }

    func sleep(until moment: Instant) async throws(CancellationError) {
        try await clock.sleepUncounted(until: .init(value: moment))
    }

    func wait(until moment: Instant) async throws(CancellationError) {
        Upkeep.isRunning ? try await sleep(until: moment) : try await clock.sleep(until: .init(value: moment))
    }

    func alarm(at moment: Instant, _ action: @escaping @Sendable () -> Void) -> Alarm {
        let task = Task.detached(executorPreference: executor) { [self, isUpkeep = Upkeep.isRunning] in
            // The sleep throws only when the alarm is cancelled.
            if (try? await isUpkeep ? sleep(until: moment) : wait(until: moment)) != nil { action() }
        }
        return Alarm { task.cancel() }
    }

    func wake(_ driver: SessionDriver, at moment: Instant) {
        if moment < .distantFuture { system.wake(driver, at: moment.advanced(by: .zero - skipped)) }
    }

    // MARK: Network

    func runtimeForClosing() -> (any ClientRuntime)? { connection.makeRuntime() }

    func resolve(_ attempt: UInt32, _ host: HostAddress, for driver: SessionDriver) {
        if state.withLock({ exchange(&$0.driver, with: driver) }) == nil { connection.began(self) }
        system.resolve(attempt, host, for: driver)
    }

    func stop() {
        connection.ended(self)
        state.withLock { $0.driver = nil }
        system.stop()
    }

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
}
