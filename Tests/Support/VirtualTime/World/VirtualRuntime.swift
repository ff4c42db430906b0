import ConclaveClient
import ConclaveCore
import ConclaveSession
import ConclaveSimulator

/// The runtime of one real client session in a ``VirtualWorld``.
// Safe to share: only the scheduler's thread changes the runtime.
final class VirtualRuntime: ClientRuntime, @unchecked Sendable {
    private let world: VirtualWorld
    private let scheduler: Scheduler
    private let timer: VirtualTimer
    /// The session's driver, from the start of the session until its end.
    private var driver: SessionDriver?
    /// The port of the latest connection attempt. All host names lead to the same machine.
    private var port = 0
    /// The present connection, or the attempt to open it.
    private var line: (number: UInt32, link: VirtualLink?)?

    init(in world: VirtualWorld) {
        (self.world, scheduler, timer) = (world, world.scheduler, VirtualTimer(on: world.scheduler))
    }

    /// Describes what the session waits for, if anything.
    var unfinished: String? {
        guard let count = driver?.load.waiters, count > 0 || line?.link == nil else { return nil }
        return "a client that is \(line?.link == nil ? "connecting" : "connected") to port \(port), "
            + "with \(count) unanswered requests"
    }

    /// Ends the session as the death of its process would.
    func abandon() { submit { self.driver?.loopEnded() } }

    // MARK: Time and tasks

    var now: Instant { scheduler.now }
    var turn: Instant { scheduler.now }
    var continuousNow: ContinuousClock.Instant { scheduler.continuousNow }
    var wallTime: WallTime { scheduler.moment.wall }
    var executor: (any TaskExecutor)? { scheduler }
    var warningLog: WarningLog? { world.warningLog }
    /// The real host name and process id would make the runs of one seed differ.
    var processIdentity: String { "virtual:1" }

    func random() -> UInt64 { scheduler.random.next() }

    func sleep(until moment: Instant) async throws(CancellationError) { try await scheduler.sleep(until: moment) }

    func submit(_ work: @escaping @Sendable () -> Void) { scheduler.submit(work) }

    func runtimeForClosing() -> (any ClientRuntime)? { world.makeRuntime() }

    func wake(_ driver: SessionDriver, at moment: Instant) { timer.fire(by: moment) { driver.timerFired() } }

    func stop() {
        driver = nil
        timer.cancel()
    }

    // MARK: The network

    func resolve(_ attempt: UInt32, _ host: HostAddress, for driver: SessionDriver) {
        (self.driver, port) = (driver, Int(host.port))
        submit { driver.resolved(attempt, addresses: 1) }
    }

    func connect(_ number: UInt32, address: Int, for driver: SessionDriver) {
        line = (number, nil)
        scheduler.after(VirtualLink.latencyNanoseconds) { [self] in
            guard line?.number == number else { return }
            guard let link = world.network.open(to: port) else { return driver.lost(number, "connection refused") }
            line = (number, link)
            link.receive { [self] bytes in
                guard line?.number == number else { return }
                if let bytes { return driver.received(number, bytes.span) }
                disconnect(number)
                driver.lost(number, "the server closed the connection")
            }
            driver.opened(number, link)
        }
    }

    func disconnect(_ number: UInt32) {
        if line?.number == number { line.take()?.link?.cut() }
    }

    func awaitWritable() {
        guard let link = line?.link else { return }
        link.whenWritable { [self] in if line?.link === link { driver?.becameWritable() } }
    }

    func probe(_ host: HostAddress, for driver: SessionDriver) {
        askIsReadOnly(Int(host.port), within: 1_000) { driver.probed(host, hasQuorum: $0 == Array("rw".utf8)) }
    }

    func check(_ id: UInt32, _ host: HostAddress?, for driver: SessionDriver) {
        let other = host.map { Int($0.port) }
        guard other != port else { return }
        askIsReadOnly(other ?? port, within: SessionMachine.checkMilliseconds) { answer in
            // As in the system's runtime, a close counts as a response only from the present server.
            if let answer, !answer.isEmpty || other == nil { driver.checked(id) }
        }
    }

    /// Sends the word `isro`. The answer is empty if the server closes the connection, and `nil` if it stays silent.
    private func askIsReadOnly(_ port: Int, within milliseconds: Int64, _ done: @escaping @Sendable ([UInt8]?) -> Void)
    {
        guard let link = world.network.open(to: port) else { return submit { done(nil) } }
        let finish: @Sendable ([UInt8]?) -> Void = { [self] answer in
            guard !link.isCut else { return }
            link.cut()
            if driver != nil { done(answer) }
        }
        link.receive { finish($0 ?? []) }
        link.send(Array("isro".utf8))
        scheduler.at(now.advanced(byMilliseconds: milliseconds)) { finish(nil) }
    }
}
