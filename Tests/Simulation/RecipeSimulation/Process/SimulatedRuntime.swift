import ClusterSimulation
import ConclaveClient
import ConclaveCore
import ConclaveSession
import ConclaveSimulator
import ConclaveSystem

/// The runtime of a real client in the simulator. It provides the process's tasks, the run's clocks and random numbers,
/// and the simulated network.
///
/// Like ``ClientProcess``, this class is used only by the thread that runs the simulation.
final class SimulatedRuntime: ClientRuntime, @unchecked Sendable {
    /// The client's present connection, or the attempt to get it.
    private struct Line {
        let number: UInt32
        let link: Link
    }

    let process: ClientProcess
    /// The real host name and process id would make the runs of one seed differ.
    let processIdentity = "simulated:1"
    var usesLockShortcuts = true
    /// Provides further connections to the same process. Without it, a session that was given up has to expire.
    weak var closingRuntimes: ClosingRuntimes?
    private(set) var witness: WireWitness
    /// The session's driver, from the start of the session until its end.
    private(set) var driver: SessionDriver?
    /// The server of the latest connection attempt.
    private(set) var host = 0
    private var line: Line?
    private var checks = ServerChecks()
    private var wakesAt = Instant.distantFuture
    private var isFull = false
    private var wireBugInjector: WireBugInjector?

    init(_ process: ClientProcess, continuing witness: WireWitness, planted: RecipeBug?) {
        self.process = process
        self.witness = witness
        wireBugInjector = planted.flatMap(WireBugInjector.init)
    }

    // MARK: From the simulation

    var nextDeadline: Instant { wakesAt }

    func tick() {
        guard let driver, wakesAt <= process.now else { return }
        wakesAt = .distantFuture
        driver.timerFired()
    }

    func dialled(_ link: Link) {
        if checks.has(link) { return process.tell { checks.dialled(link, &$0) } }
        guard let driver, line?.link == link, let number = line?.number else { return }
        isFull = false
        witness.opened()
        wireBugInjector?.opened()
        driver.opened(number, SimulatedConnection(link, of: self))
    }

    func closed(_ link: Link) {
        guard let driver, let line, line.link == link else { return endCheck(link, wasAnswered: false) }
        self.line = nil
        process.tell { witness.closed(&$0) }
        driver.lost(line.number, "the connection has ended")
    }

    func drained(_ link: Link) {
        guard let driver, line?.link == link, isFull else { return }
        isFull = false
        driver.becameWritable()
    }

    func received(_ bytes: [UInt8], on link: Link) {
        guard let driver, let line, line.link == link else { return endCheck(link, wasAnswered: true) }
        process.tell { witness.received(bytes.span, &$0) }
        guard wireBugInjector != nil else { return driver.received(line.number, bytes.span) }
        let changed = wireBugInjector?.received(bytes) ?? bytes
        if !changed.isEmpty { driver.received(line.number, changed.span) }
    }

    private func endCheck(_ link: Link, wasAnswered: Bool) {
        var id: UInt32?
        process.tell { id = checks.ended(link, wasAnswered: wasAnswered, &$0) }
        if let id { driver?.checked(id) }
    }

    /// Tells the driver that its process has died.
    func abandon() { driver?.loopEnded() }

    // MARK: From the client

    var now: Instant { process.now }
    var wallTime: WallTime { process.wallTime }
    var turn: Instant { process.now }
    var executor: (any TaskExecutor)? { process }

    func random() -> UInt64 {
        var number: UInt64 = 0
        process.tell { number = $0.random.next() }
        return number
    }

    func sleep(until moment: Instant) async throws(CancellationError) { try await process.sleep(until: moment) }

    func submit(_ work: @escaping @Sendable () -> Void) { process.submit(work) }

    func runtimeForClosing() -> (any ClientRuntime)? { closingRuntimes?.make() }

    func resolve(_ attempt: UInt32, _ host: HostAddress, for driver: SessionDriver) {
        self.driver = driver
        self.host = (Int(host.host.dropFirst()) ?? 1) - 1
        submit { driver.resolved(attempt, addresses: 1) }
    }

    func connect(_ link: UInt32, address: Int, for driver: SessionDriver) {
        if let line { process.tell { $0.close(line.link) } }
        process.tell { line = Line(number: link, link: $0.dial(host, .client)) }
    }

    func disconnect(_ link: UInt32) {
        guard let line, line.number == link else { return }
        self.line = nil
        process.tell { world in
            world.close(line.link)
            witness.closed(&world)
        }
    }

    func probe(_ host: HostAddress, for driver: SessionDriver) { submit { driver.probed(host, hasQuorum: true) } }

    func check(_ id: UInt32, _ other: HostAddress?, for driver: SessionDriver) {
        process.tell { checks.begin(id, other, present: host, &$0) }
    }

    func awaitWritable() {
        // The link may have drained before the client asked to be told.
        guard let line, !isFull else { return }
        submit { [self] in if self.line?.link == line.link { driver?.becameWritable() } }
    }

    func wake(_ driver: SessionDriver, at moment: Instant) {
        self.driver = driver
        wakesAt = min(wakesAt, moment)
    }

    func stop() {
        driver = nil
        wakesAt = .distantFuture
    }

    /// Sends as a socket does: all of the bytes, only some of them, or none while too much is in flight.
    fileprivate func send(_ bytes: [UInt8], from offset: Int, on link: Link) -> TransferResult {
        guard line?.link == link else { return .bytes(bytes.count - offset) }
        var sent = bytes.count - offset
        process.tell { world in
            guard world.hasRoom(link) else {
                isFull = true
                return
            }
            if sent > 1, world.random.chance(perMille: 20) { sent = 1 + world.random.index(below: sent - 1) }
            var piece = Array(bytes[offset..<(offset + sent)])
            if wireBugInjector != nil { piece = wireBugInjector?.sent(piece) ?? piece }
            witness.sent(piece.span, &world)
            world.send(piece, on: link)
        }
        return isFull ? .wouldBlock : .bytes(sent)
    }
}

private final class SimulatedConnection: ClientConnection {
    private let link: Link
    // Only the client uses this connection, and the client lives as long as its runtime.
    private let runtime: SimulatedRuntime

    init(_ link: Link, of runtime: SimulatedRuntime) {
        self.link = link
        self.runtime = runtime
    }

    func send(_ bytes: [UInt8], from offset: Int) -> TransferResult { runtime.send(bytes, from: offset, on: link) }
}
