import ConclaveAdmin
import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveSystem
import ConclaveTransport

/// Connects a ``ReplicaMachine``, which makes all decisions, to real sockets, storage threads and clocks.
///
/// The driver is confined to its event loop. It passes each event to the machine immediately, but performs the
/// resulting actions at the end of the loop's turn. One sync, and one write for each connection, then cover all
/// requests of that turn.
final class ServerDriver {
    /// Above this many unsent bytes a connection gets nothing more from the machine until it has drained.
    static let connectionHighWaterBytes = 1 << 20
    /// The maximum number of times that the machine's output is processed in one turn of the event loop.
    private static let roundsPerTurn = 5

    let loop: EventLoop
    private(set) var configuration: ServerConfiguration
    var replica: ReplicaMachine
    /// The actions that the machine has requested and the driver has not yet performed.
    var output = ReplicaOutput()
    var storageStatistics = StorageStatistics()
    var connections: [ConnectionID: ClientLink] = [:]
    /// The client listeners, one for each address and port.
    private var listeners: [Listener] = []
    private var worker: StorageWorker?
    var peers: PeerNetwork?
    /// When the current snapshot was started, for measuring its duration.
    private var snapshotStart = Instant.start
    private var timer: (token: TimerToken, deadline: Instant)?
    var limits = ConnectionLimits()
    let security: ServerSecurity
    let audit: AuditLog?
    /// The client connections that are still in their TLS handshake and not yet known to the machine.
    let handshakes: TLSAcceptor
    let securityReloader: CertificateAndPasswordReloader
    private(set) lazy var monitor = Monitor(self, on: loop, adminConfiguration)
    /// The plaintext and TLS client ports. Each is `nil` if it is not open.
    private(set) var port: Int?
    private(set) var securePort: Int?
    private var isStopping = false
    private var isKilled = false
    /// The error with which the driver itself has ended the server.
    private var failure: ZooKeeperError?
    /// Called on every change of role, so that tasks can wait until the server is serving.
    var onRole: ((ServingRole) -> Void)?
    let log: ServerLog
    private let ended: @Sendable (ZooKeeperError?) -> Void

    /// - Parameter ended: called once, on the loop, when the server has shut down. It receives the fatal error, if any.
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
        securityReloader = CertificateAndPasswordReloader(
            security.gatekeeper, on: loop, everyMilliseconds: interval, log: log)
        self.replica = replica
        self.log = log
        self.ended = ended
    }

    /// The current time, using the monotonic clock reading that the event loop has cached for this turn.
    var moment: Moment { Moment(loop.now, wallTime) }
    /// The current time, read afresh from the system clocks.
    var exactMoment: Moment { Moment(SystemClock.now(), wallTime) }
    private var wallTime: WallTime { configuration.timeOfDay?() ?? SystemClock.wallTime() }

    // MARK: Lifecycle

    /// Starts the listeners and the state machine. Must be called on the event loop.
    ///
    /// Takes ownership of the worker and the sockets, even if this throws. The caller must then shut the loop down,
    /// which closes the sockets that already have a listener.
    func start(worker: StorageWorker, sockets: Sockets, severed: Set<UInt16>) throws(SystemError) {
        self.worker = worker
        do throws(SystemError) {
            try serve(on: sockets, severed: severed)
        } catch {
            for socket in sockets.all where !loop.isWatching(socket.descriptor) { socket.stopListening() }
            kill()
            throw error
        }
    }

    private func serve(on sockets: Sockets, severed: Set<UInt16>) throws(SystemError) {
        loop.enableSpinWait()
        loop.beforeWaiting { [weak self] in self?.endTurn() }
        if let ensemble = configuration.ensemble {
            let peers = PeerNetwork(
                loop: loop, connectTimeoutMilliseconds: ensemble.consensus.connectTimeoutMilliseconds,
                keepsAlive: ensemble.keepsConnectionsAlive,
                // Use the leader's queue limit for one learner, so that the largest transaction fits.
                outputLimitBytes: replica.options.learnerQueueBytes, security: security.peers,
                gatekeeper: security.gatekeeper, members: { [weak self] in self?.replica.listedMembers ?? [] },
                delegate: self)
            peers.embeddedLogin = ensemble.embedded?.login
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
        // Publish the initial role now, because the caller may read it as soon as the start returns.
        performOutput()
    }

    /// Reloads certificates and passwords, and applies the settings of `new` that need no restart.
    func reload(_ new: ServerConfiguration?) {
        guard !isStopping else { return }
        securityReloader.pollNow()
        guard let new else { return }
        ConfigurationReload.apply(new, to: &configuration)
        monitor.reload(adminConfiguration)
    }

    private func stopAccepting() {
        for listener in listeners { listener.close() }
        handshakes.close()
        monitor.close()
        securityReloader.stop()
    }

    /// Shuts down gracefully: refuses new clients and lets writes in flight reach the disk.
    func stop() {
        guard !isStopping else { return }
        isStopping = true
        stopAccepting()
        replica.handle(.stop, at: exactMoment)
        performOutput()
        peers?.finish()
        for link in connections.values { link.connection.finish() }
    }

    /// Stops immediately and abandons all work in progress.
    func kill() {
        guard !isKilled else { return }
        isKilled = true
        isStopping = true
        stopAccepting()
        peers?.close()
        for link in connections.values { link.connection.close() }
        // If there is no worker, storage has already stopped and reported it.
        worker?.kill()
    }

    func cutClients() {
        for link in connections.values { link.connection.reset() }
    }

    /// Expires a session now. Returns `false` if it does not exist, and `nil` if another server controls its expiry.
    func expire(_ session: SessionID) -> Bool? { replica.expire(session, at: moment) }

    private func finish(_ error: ZooKeeperError?) {
        worker = nil
        if let timer { loop.cancel(timer.token) }
        timer = nil
        peers?.close()
        // A killed server logs nothing more, like a killed process.
        if error == nil, !isKilled { note(.info, "stopped", .stopped) }
        finishAudit { [ended, failure] in ended(error ?? failure) }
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

    /// Shuts down after a storage error. Requests in flight get no reply, because their durability is unknown.
    private func fail(_ error: StorageError) {
        let failure = ZooKeeperError(.storageFailure, path: error.file, message: error.description)
        let advice =
            error.code == .full ? ". Free some space before you start it again. " + configuration.adviceOnFullDisk : ""
        note(.error, "storage failed, the server shuts down: \(error)\(advice)", .failed)
        isStopping = true
        stopAccepting()
        peers?.close()
        for link in connections.values { link.connection.reset() }
        finish(failure)
    }

    /// Changes and stores the roster of an embedded server. The write blocks the event loop, so that nothing which
    /// depends on it is sent or logged first. A server that cannot store its roster shuts down.
    func changeRoster(_ change: (inout MemberRoster) -> Void) {
        guard !isStopping, var roster = configuration.ensemble?.embedded?.roster else { return }
        change(&roster)
        configuration.ensemble?.embedded?.roster = roster
        peers?.embeddedLogin = configuration.ensemble?.embedded?.login
        do {
            try StoredMemberList(inDataDirectory: configuration.dataDirectory).save(roster)
        } catch {
            note(.error, "the members could not be stored, the server shuts down: \(error)", .failed)
            failure = error
            kill()
        }
    }

    /// Ends an embedded server without an error, so that its replica starts again from the roster.
    private func restart(with roster: MemberRoster) {
        changeRoster { $0 = roster }
        // The stopping server may still hear of lists, which must not reach the new roster.
        configuration.ensemble?.embedded = nil
        loop.schedule(at: loop.now) { [weak self] in self?.stop() }
    }

    // MARK: The end of a turn

    private func endTurn() {
        guard !isKilled else { return }
        defer {
            // The clients of a dead leader arrive together. Their handshakes would slow the election down until the
            // kept connections are closed too, and these clients could do nothing before it ends.
            handshakes.isPaused = replica.awaitsLeader
            updateTimer()
        }
        // Flushing unblocks connections that were held back by pending output, and they then produce more output. Limit
        // the rounds so that other connections are not starved.
        for _ in 0..<Self.roundsPerTurn {
            replica.handle(.turn, at: moment)
            guard performOutput() else { return }
        }
        scheduleTurn()
    }

    /// Performs the machine's pending actions.
    /// - Returns: whether they may have fed new events to the machine, so that another round is needed.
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
        if let id = taken.urgent {
            flush(id)
            connections[id]?.connection.flush()
        }
        // Send proposals before waking the local disk thread. A commit waits for the followers, whose acknowledgements
        // take longer.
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
        case .restart(let roster): restart(with: roster)
        case .roleChanged(let role):
            note(.debug, "role: \(role)", role.hasQuorum ? .serving : .other)
            onRole?(role)
        case .log(let event), .advise(_, let event):
            monitor.heard(event)
            log.record(event)
        }
    }

    /// Schedules another turn of the event loop. This handles events that arrive after the end of a turn, such as a
    /// connection that drains or closes while it is sending.
    func scheduleTurn() { loop.schedule(at: loop.now) {} }

    /// Takes the machine `inout`, because reading the property through this class would copy the entire machine.
    @inline(never)
    private static func deadline(of replica: inout ReplicaMachine) -> Instant { replica.nextDeadline }

    private func updateTimer() {
        let deadline = Self.deadline(of: &replica)
        // Keep an earlier timer. An early tick is harmless, and some deadlines move with every packet.
        if let timer, timer.deadline <= deadline { return }
        if let timer { loop.cancel(timer.token) }
        let token = loop.schedule(at: deadline) { [weak self] in
            guard let self else { return }
            timer = nil
            let moment = exactMoment
            replica.sampleProcessorWait(now: moment.now, ProcessStatistics.threadWaitMilliseconds)
            replica.handle(.tick, at: moment)
        }
        timer = (token, deadline)
    }

    func note(
        _ level: EventLevel, _ message: String, _ kind: ServerEvent.Kind = .other, duration: Duration? = nil
    ) { log.record(ServerEvent(level, message, kind, duration: duration)) }
}
