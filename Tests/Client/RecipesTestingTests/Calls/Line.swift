import ConclaveClient
import ConclaveCore
import ConclaveSession
import ConclaveSystem
import Dispatch
import Synchronization

@testable import RecipesTesting

/// The network and the clock of one `EnsembleClient`, over all of its sessions.
///
/// A `TestEnsemble` has one clock for all clients and ends all outages together. With a line of its own each client has its
/// outage when it needs it, so hundreds share a server.
final class Line: Sendable {
    private struct Session {
        let system: SystemRuntime
        let driver: SessionDriver
        var link: UInt32?
    }

    private struct State {
        var isCut = false
        var skipped = Duration.zero
        var sessions: [ObjectIdentifier: Session] = [:]
    }

    private static let reason = "the test has cut this line"

    private let warningLog: WarningLog?
    private let clock = EnsembleClock()
    private let system: SystemRuntime
    private let state = Mutex(State())

    /// - Parameter warningLog: where a client without instruments prints.
    init(warningLog: WarningLog? = nil) throws { (system, self.warningLog) = (try SystemRuntime(), warningLog) }

    /// For the next session.
    func runtime() -> any ClientRuntime { Runtime(line: self, system: system.sibling()) }

    /// Ends the connection and lets no other come to be.
    func cut() async {
        await onLoop { [self] in
            state.withLock { $0.isCut = true }
            for session in sessions {
                guard let link = session.link else { continue }
                session.driver.runtime.disconnect(link)
                session.driver.lost(link, Self.reason)
            }
        }
    }

    /// Requests still reach the server, but no answer is read any more. Blocks for one turn of the clients' loop.
    func dropAnswers() {
        let done = DispatchSemaphore(value: 0)
        system.submit { [self] in
            for session in sessions { session.link.map(session.system.disconnect) }
            done.signal()
        }
        precondition(done.wait(timeout: .now() + 60) == .success, "the clients' loop does not run")
    }

    /// Lets connections come to be again, and skips the client's backoff.
    func heal() async {
        state.withLock { $0.isCut = false }
        await skip(.seconds(1))
    }

    /// Lets time pass at once, for recipes and sessions. The time of day stays that of the server.
    func skip(_ duration: Duration) async {
        await onLoop { [self] in
            state.withLock { $0.skipped += duration }
            clock.advance(by: duration)
            for session in sessions { session.driver.timerFired() }
        }
    }

    private var sessions: [Session] { state.withLock { Array($0.sessions.values) } }
    private var skipped: Duration { state.withLock(\.skipped) }

    private func onLoop(_ work: @escaping @Sendable () -> Void) async {
        let done = OneShot<Void>()
        system.submit { done.fire(work()) }
        // Cancelled tasks use the line too, and the wait takes only one turn of the loop.
        await done.outcome()
    }

    private final class Runtime: ClientRuntime {
        private let line: Line
        private let system: SystemRuntime
        private var id: ObjectIdentifier { ObjectIdentifier(self) }

        init(line: Line, system: SystemRuntime) { (self.line, self.system) = (line, system) }

        var now: Instant { line.clock.now.value }
        var turn: Instant { system.turn.advanced(by: line.skipped) }

        func sleep(until moment: Instant) async throws(CancellationError) {
            try await line.clock.sleep(until: .init(value: moment))
        }

        func wake(_ driver: SessionDriver, at moment: Instant) {
            if moment < .distantFuture { system.wake(driver, at: moment.advanced(by: .zero - line.skipped)) }
        }

        func resolve(_ attempt: UInt32, _ host: HostAddress, for driver: SessionDriver) {
            line.state.withLock { $0.sessions[id] = Session(system: system, driver: driver) }
            system.resolve(attempt, host, for: driver)
        }

        func connect(_ link: UInt32, address: Int, for driver: SessionDriver) {
            guard !line.state.withLock(\.isCut) else { return submit { driver.lost(link, Line.reason) } }
            line.state.withLock { $0.sessions[id]?.link = link }
            system.connect(link, address: address, for: driver)
        }

        func disconnect(_ link: UInt32) {
            line.state.withLock { if $0.sessions[id]?.link == link { $0.sessions[id]?.link = nil } }
            system.disconnect(link)
        }

        func stop() {
            line.state.withLock { $0.sessions[id] = nil }
            system.stop()
        }

        var warningLog: WarningLog? { line.warningLog }
        var wallTime: WallTime { system.wallTime }
        var executor: (any TaskExecutor)? { system.executor }
        func random() -> UInt64 { system.random() }
        func submit(_ work: @escaping @Sendable () -> Void) { system.submit(work) }
        func probe(_ host: HostAddress, for driver: SessionDriver) { system.probe(host, for: driver) }
        func check(_ id: UInt32, _ host: HostAddress?, for driver: SessionDriver) {
            system.check(id, host, for: driver)
        }
        func awaitWritable() { system.awaitWritable() }
    }
}
