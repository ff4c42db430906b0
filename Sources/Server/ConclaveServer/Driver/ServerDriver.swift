import ConclaveAdmin
import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveSystem
import ConclaveTransport

/// Drives a ``ReplicaMachine``: sockets on an event loop, storage threads, clocks. What has to be decided, the machine decides.
///
/// Lives on its loop. Everything that happens is told to the machine at once; what it wants done is done at the end of the loop's turn,
/// so that one sync and one system call for each connection serve everything that came in the meantime.
final class ServerDriver {
    /// Above this many unsent bytes a connection gets nothing more from the machine until it has drained.
    static let connectionHighWaterBytes = 1 << 20
    /// How often connections are served again within one turn.
    private static let roundsPerTurn = 5

    let loop: EventLoop
    private(set) var configuration: ServerConfiguration
    var replica: ReplicaMachine
    /// What the machine has asked for and is not done yet.
    var output = ReplicaOutput()
    var storageStatistics = StorageStatistics()
    var connections: [ConnectionID: ClientLink] = [:]
    /// One for each address that clients connect to.
    private var listeners: [Listener] = []
    private var worker: StorageWorker?
    var peers: PeerNetwork?
    /// When storage was given the snapshot that it writes.
    private var snapshotStart = Instant.start
    private var timer: (token: TimerToken, deadline: Instant)?
    var limits = ConnectionLimits()
    let security: ServerSecurity
    let audit: AuditLog?
    /// Clients that the machine has not heard of yet.
    let handshakes: TLSAcceptor
    let securityWatch: SecurityWatch
    private(set) lazy var monitor = Monitor(self, on: loop, adminConfiguration)
    /// The ports for clients, if there are such.
    private(set) var port: Int?
    private(set) var securePort: Int?
    private var isStopping = false
    private var isKilled = false
    /// Hears of every change of role, for whoever waits for the server to serve.
    var onRole: ((ServingRole) -> Void)?
    let log: ServerLog
    private let ended: @Sendable (ZooKeeperError?) -> Void

    /// - Parameter ended: called once, on the loop, when everything has been written, or with the error that ended the server.
    init(
        loop: EventLoop, configuration: ServerConfiguration, security: ServerSecurity, audit: AuditLog?,
        replica: ReplicaMachine, log: ServerLog,
        ended: @escaping @Sendable (ZooKeeperError?) -> Void
    ) {
        self.loop = loop
        self.configuration = configuration
        self.security = security
        self.audit = audit
        handshakes = TLSAcceptor(loop: loop, options: .init(alertsPlainClients: true))
        let interval = Int64(configuration.security.reloadMilliseconds)
        securityWatch = SecurityWatch(security.gatekeeper, on: loop, everyMilliseconds: interval, log: log)
        self.replica = replica
        self.log = log
        self.ended = ended
    }

    /// The moment of this turn of the loop.
    var moment: Moment { Moment(loop.now, wallTime) }
    /// The moment of the call.
    var exactMoment: Moment { Moment(SystemClock.now(), wallTime) }
    private var wallTime: WallTime { configuration.timeOfDay?() ?? SystemClock.wallTime() }

    // MARK: Life

    /// Begins to serve. On the loop.
    func start(worker: StorageWorker, sockets: Sockets, severed: Set<UInt16>) throws(SystemError) {
        self.worker = worker
        loop.enableSpinWait()
        loop.beforeWaiting { [weak self] in self?.endTurn() }
        if let ensemble = configuration.ensemble {
            let peers = PeerNetwork(
                loop: loop, connectTimeoutMilliseconds: Int64(ensemble.connectTimeoutMilliseconds),
                keepsAlive: ensemble.keepsConnectionsAlive,
                // As much as a leader keeps for a learner: the longest transaction has to fit.
                outputLimitBytes: replica.options.learnerQueueBytes, security: security.peers,
                gatekeeper: security.gatekeeper, members: { [weak self] in self?.replica.listedMembers ?? [] },
                delegate: self)
            peers.sever(from: severed)
            for (port, socket) in sockets.peers { try peers.listen(socket, for: port) }
            self.peers = peers
        }
        port = sockets.clients.first?.localAddress.map { Int($0.port) }
        securePort = sockets.secureClients.first?.localAddress.map { Int($0.port) }
        for clients in sockets.clients + sockets.secureClients {
            let isSecure = sockets.secureClients.contains(clients)
            listeners.append(
                try Listener(
                    loop: loop, socket: clients, reservedCount: DescriptorReserve.current.storageAndServers,
                    onShortage: { [weak self] errno, closed in self?.refused(closed, errno) },
                    onAccept: { [weak self] socket, peer in self?.accept(socket, peer, isSecure: isSecure) }))
        }
        watchSecurity()
        try monitor.start(admin: sockets.http.admin, metrics: sockets.http.metrics)
        writeAudit(AuditEntry("serverStart", .success))
        replica.handle(.start, at: exactMoment)
        // Who waits for the start may ask for the role at once.
        performOutput()
    }

    /// See ``ZooKeeperServer/reload(_:)``.
    func reload(_ new: ServerConfiguration?) {
        guard !isStopping else { return }
        securityWatch.lookNow()
        guard let new else { return }
        ConfigurationReload.apply(new, to: &configuration)
        monitor.reload(adminConfiguration)
    }

    private func stopAccepting() {
        for listener in listeners { listener.close() }
        handshakes.close()
        monitor.close()
        securityWatch.stop()
    }

    /// Refuses new clients, lets what is in flight reach the disk, and ends.
    func stop() {
        guard !isStopping else { return }
        isStopping = true
        stopAccepting()
        replica.handle(.stop, at: exactMoment)
        performOutput()
        peers?.finish()
        for link in connections.values { link.connection.finish() }
    }

    /// Ends at once, whatever is under way.
    func kill() {
        guard !isKilled else { return }
        isKilled = true
        isStopping = true
        stopAccepting()
        peers?.close()
        for link in connections.values { link.connection.close() }
        // Without one storage has ended, and reported that.
        worker?.kill()
    }

    func cutClients() {
        for link in connections.values { link.connection.reset() }
    }

    /// - Returns: `false` if there is no such session, `nil` if another server decides about it.
    func expire(_ session: SessionID) -> Bool? { replica.expire(session, at: moment) }

    private func finish(_ error: ZooKeeperError?) {
        worker = nil
        if let timer { loop.cancel(timer.token) }
        timer = nil
        peers?.close()
        // Who is killed has no last words.
        if error == nil, !isKilled { note(.info, "stopped", .stopped) }
        finishAudit { [ended] in ended(error) }
    }

    // MARK: Storage

    func report(_ report: StorageWorker.Report) {
        switch report {
        case .done(let report, let microseconds):
            guard !isKilled else { return }
            record(report, microseconds)
            replica.handle(.stored(report), at: moment)
        case .failed(let error): if isKilled { finish(nil) } else { fail(error) }
        case .stopped: finish(nil)
        }
    }

    private func record(_ report: StorageReport, _ microseconds: Int64) {
        switch report {
        case .appended:
            storageStatistics.syncs.record(microseconds)
            let milliseconds = microseconds / 1_000
            guard milliseconds > configuration.slowSyncMilliseconds else { return }
            storageStatistics.slowSyncs += 1
            note(
                .warning, "a sync of the transaction log took \(milliseconds) ms", .diskSlow,
                duration: .milliseconds(milliseconds))
        case .snapshot(.finished, _):
            let milliseconds = loop.now.milliseconds(since: snapshotStart)
            storageStatistics.snapshots.record(from: snapshotStart, to: loop.now)
            note(
                .info, "snapshot written in \(milliseconds) ms", .snapshotWritten,
                duration: .milliseconds(milliseconds))
        default: break
        }
    }

    /// Storage is gone, and with it everything that could be promised: nothing in flight is answered.
    private func fail(_ error: StorageError) {
        let failure = ZooKeeperError(.storageFailure, path: error.file, message: error.description)
        let advice =
            error.code == .full
            ? ". Free some space before you start it again. " + configuration.storageRules.adviceOnSpace : ""
        note(.error, "storage failed, the server shuts down: \(error)\(advice)", .failed)
        isStopping = true
        stopAccepting()
        peers?.close()
        for link in connections.values { link.connection.reset() }
        finish(failure)
    }

    // MARK: The end of a turn

    private func endTurn() {
        guard !isKilled else { return }
        defer { updateTimer() }
        // Flushing lets connections go on that were held back by their output, which makes more of it. A few rounds here,
        // then the others have their turn.
        for _ in 0..<Self.roundsPerTurn {
            replica.handle(.turn, at: moment)
            guard performOutput() else { return }
        }
        comeBack()
    }

    /// - Returns: whether the machine has been told something meanwhile.
    @discardableResult
    private func performOutput() -> Bool {
        replica.takeOutput(into: &output, endsTurn: true)
        guard !output.isEmpty else { return false }
        var taken = exchange(&output, with: ReplicaOutput())
        defer {
            taken.removeAll()
            if output.isEmpty { output = taken }
        }
        for action in taken.actions { perform(action) }
        // A commit waits for the followers, who have the longer way: their proposals leave before the own disk is woken.
        if !taken.storage.isEmpty { peers?.flush(taken.actions) }
        for request in taken.storage {
            if case .snapshot(.begin, _) = request { snapshotStart = loop.now }
            worker?.send(request)
        }
        for action in taken.clients { perform(action) }
        for id in taken.flushable { flush(id) }
        if !taken.audit.isEmpty { audit?.record(taken.audit, at: SystemClock.wallTime()) }
        return !taken.actions.isEmpty || !taken.clients.isEmpty || !taken.flushable.isEmpty
    }

    private func perform(_ action: ReplicaAction) {
        switch action {
        case .link(let action): peers?.perform(action)
        case .adopt(let configuration): store(configuration, isInForce: true)
        case .announced(let configuration): store(configuration, isInForce: false)
        case .roleChanged(let role):
            note(.debug, "role: \(role)", role.hasQuorum ? .serving : .other)
            onRole?(role)
        case .log(let event):
            monitor.heard(event)
            log.record(event)
        }
    }

    /// Has the loop turn once more although nothing new has come: for what happens behind the end of a turn, when connections
    /// send and report that they have drained or are closed.
    func comeBack() { loop.schedule(at: loop.now) {} }

    /// Asked in place: reading a property of the machine through this class would copy all of it.
    @inline(never)
    private static func deadline(of replica: inout ReplicaMachine) -> Instant { replica.nextDeadline }

    private func updateTimer() {
        let deadline = Self.deadline(of: &replica)
        // A tick that comes too early does no harm, and some deadlines move with every packet.
        if let timer, timer.deadline <= deadline { return }
        if let timer { loop.cancel(timer.token) }
        let token = loop.schedule(at: deadline) { [weak self] in
            guard let self else { return }
            timer = nil
            let moment = exactMoment
            replica.weighProcessor(now: moment.now, ProcessStatistics.threadWaitMilliseconds)
            replica.handle(.tick, at: moment)
        }
        timer = (token, deadline)
    }

    func note(
        _ level: EventLevel, _ message: String, _ kind: ServerEvent.Kind = .other, duration: Duration? = nil
    ) { log.record(ServerEvent(level, message, kind, duration: duration)) }
}
