import ConclaveAdmin
import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveStorage
import ConclaveSystem
import ConclaveTransport
import ConclaveTree
import Synchronization

/// Starts a server from its configuration: opens the sockets, recovers the data and starts the threads. Its calls
/// block.
enum Starter {
    struct Started: Sendable {
        let loop: EventLoop
        let driver: LoopConfined<ServerDriver>
        let worker: StorageWorker
        let ending: Termination
        let port: Int
        let securePort: Int?
        /// The effective configuration, after the server's id was read from the `myid` file.
        let configuration: ServerConfiguration
        let warnings: [String]
        let roles: RolePublisher
        let gate: FaultGate
    }

    /// Optional hooks and resources that a caller can supply in addition to the configuration.
    struct Hooks: Sendable {
        var log = ServerLog()
        /// Sockets that are already listening; `nil` to open the configured ones.
        var sockets: Sockets?
        /// Called on any thread for every change of role, and with `nil` when the server stops.
        var onRole: @Sendable (ServingRole?) -> Void = { _ in }
        /// Ports of servers that this one is cut off from, for tests.
        var severed: Set<UInt16> = []
        /// The data directory is removed at the end, so it need not survive a loss of power.
        var isDataTemporary = false
        /// The server is a guest in an application's process; see ``ZooKeeperServer/startEmbedded(_:)``.
        var isEmbedded = false
    }

    static func start(_ configuration: ServerConfiguration, _ hooks: Hooks) -> Result<Started, ZooKeeperError> {
        var opened = hooks.sockets
        do throws(ZooKeeperError) {
            if hooks.isEmbedded {
                // The server's threads inherit this mask, so a failed write returns an error without ending the process.
                Signals.blockInThisThread([.brokenPipe, .fileTooLarge])
            } else {
                Signals.ignoreBrokenPipe()
                _ = ProcessStatistics.raiseDescriptorLimit()
            }
            var configuration = configuration
            var warnings = try EnsembleStarter.identify(&configuration)
            var security = try ServerSecurity(configuration)
            // Open the sockets first, so that a port in use is reported before a large snapshot is read.
            let sockets = if let opened { opened } else { try Sockets(configuration) }
            opened = sockets
            configuration.http.opened = sockets.http.ports
            security.complete(admin: sockets.http.admin?.tls, configuration.security)
            warnings += EnsembleStarter.warnings(configuration, listeningAt: sockets.peerAddresses)
            warnings += sockets.warnings + security.warnings
            warnings += security.exposure(
                plain: sockets.clients.compactMap(\.localAddress),
                secure: sockets.secureClients.compactMap(\.localAddress), peers: sockets.peerAddresses)
            opened = nil
            return .success(try start(configuration, security, on: sockets, warnings, hooks))
        } catch {
            opened?.close()
            return .failure(error)
        }
    }

    /// Takes ownership of the sockets, even if this throws.
    private static func start(
        _ configuration: ServerConfiguration, _ security: ServerSecurity, on sockets: Sockets, _ warnings: [String],
        _ hooks: Hooks
    ) throws(ZooKeeperError) -> Started {
        // Once there is a worker, the driver gets both it and the sockets.
        var startedWorker: StorageWorker?
        defer { if startedWorker == nil { sockets.close() } }
        var log = hooks.log
        log.server = configuration.ensemble?.myID
        var random = SystemRandom()
        var options = configuration.serverOptions
        options.hashSeed = random.next()
        options.access = security.access
        var treeOptions = TreeOptions()
        treeOptions.digestEnabled = options.digestEnabled
        treeOptions.extendedTypes = options.extendedTypes
        treeOptions.hashSeed = options.hashSeed
        let locks = HeldLocks(try OpenedData.lock(configuration, isTemporary: hooks.isDataTemporary))
        // Open the audit log before the data, so that a refused start has not carried out an operator's decision.
        let audit = try openAudit(configuration, log)
        var isStarted = false
        defer { if !isStarted { audit?.finish() } }
        var allWarnings = warnings
        let data: OpenedData
        do throws(ZooKeeperError) {
            data = try OpenedData.open(
                configuration, treeOptions: treeOptions, seed: random.next(), isTemporary: hooks.isDataTemporary,
                warnings: &allWarnings)
        } catch {
            for warning in allWarnings.dropFirst(warnings.count) { log.record(ServerEvent(.warning, warning)) }
            throw error
        }
        for warning in allWarnings { log.record(ServerEvent(.warning, warning)) }

        let loop = try EventLoop(name: "conclave-loop")
        let (ending, roles, gate) = (Termination(), RolePublisher(onChange: hooks.onRole), FaultGate())
        let ended: @Sendable (ZooKeeperError?) -> Void = { [log] error in
            log.finish()
            // Release the directory locks before signalling the end, because a waiter may start another server there at
            // once.
            locks.release()
            roles.end()
            ending.outcome.fire(error)
        }
        let server = ServerMachine(
            options: options, tree: data.tree, commandWords: WordCommands.words, at: SystemClock.moment())
        var replica =
            if let ensemble = configuration.ensemble, let id = ensemble.myID {
                EnsembleStarter.replica(configuration, ensemble, as: id, server, data)
            } else {
                ReplicaMachine(
                    alone: server, rules: configuration.storageRules, replayed: data.recovered.replayed,
                    now: SystemClock.now())
            }
        if let embedded = configuration.ensemble?.embedded {
            replica.pursue(embedded.desired, as: embedded.server, embedded.roster)
        }
        replica.assess(data.found)
        let driver = ServerDriver(
            loop: loop, configuration: configuration, security: security, audit: audit, replica: replica, log: log,
            ended: ended)
        driver.onRole = { roles.set($0) }
        driver.storageStatistics = data.statistics
        let confined = LoopConfined(driver, on: loop)
        do throws(SystemError) {
            let worker = try StorageWorker(
                StoragePerformer(data.store, for: replica), room: configuration.snapshotRoom, gate: gate
            ) { report in
                loop.submit { confined.withValue { $0.report(report) } }
            }
            startedWorker = worker
            let (port, securePort) = try onLoop(loop) { () throws(SystemError) -> (Int, Int?) in
                try confined.withValue { driver throws(SystemError) -> (Int, Int?) in
                    try driver.start(worker: worker, sockets: sockets, severed: hooks.severed)
                    return (driver.port ?? driver.securePort ?? 0, driver.securePort)
                }
            }
            isStarted = true
            return Started(
                loop: loop, driver: confined, worker: worker, ending: ending, port: port, securePort: securePort,
                configuration: configuration,
                warnings: allWarnings, roles: roles, gate: gate)
        } catch {
            startedWorker?.join()
            loop.shutdown()
            loop.join()
            locks.release()
            throw ZooKeeperError(.systemError, message: "cannot start the server", underlying: error)
        }
    }

    private static func openAudit(_ configuration: ServerConfiguration, _ log: ServerLog) throws(ZooKeeperError)
        -> AuditLog?
    {
        guard configuration.security.audits else { return nil }
        let path = configuration.security.auditFile ?? configuration.logDirectory + "/audit.log"
        do { return try AuditLog(AuditFile(path), log: log) } catch {
            throw ZooKeeperError(.badConfiguration, message: "cannot write the audit log: \(error)")
        }
    }

    /// Runs `body` on the event loop and waits for its result. It must not be called from that loop.
    private static func onLoop<R: Sendable>(
        _ loop: EventLoop, _ body: @escaping @Sendable () throws(SystemError) -> R
    ) throws(SystemError) -> R {
        let results = BlockingQueue<Result<R, SystemError>>(limit: 1)
        loop.submit {
            do throws(SystemError) {
                results.send(.success(try body()))
            } catch {
                results.send(.failure(error))
            }
        }
        guard let result = results.receive().first else {
            preconditionFailure("the result queue was closed unexpectedly")
        }
        return try result.get()
    }
}

/// Holds the locks on the data directories until `release()` is called.
private final class HeldLocks: Sendable {
    private let locks: Mutex<[DirectoryLock]>

    init(_ locks: [DirectoryLock]) { self.locks = Mutex(locks) }

    func release() { locks.withLock { $0 = [] } }
}

extension ServerConfiguration {
    /// The options for the server's state machine.
    package var serverOptions: ServerOptions {
        var options = ServerOptions()
        options.tickMilliseconds = Int64(tickTimeMilliseconds)
        options.minimumSessionTimeoutMilliseconds = Int64(sessionTimeoutMilliseconds.lowerBound)
        options.maximumSessionTimeoutMilliseconds = Int64(sessionTimeoutMilliseconds.upperBound)
        options.sizes = SizeLimits(requestBytes: maximumFrameBytes, extraBytes: ensemble?.extraPacketBytes)
        options.backPressure.outstandingLimit = outstandingRequestLimit
        options.sessionLimit = maximumSessions
        options.backPressure.requestsInProgress = requestsInProgress
        options.backPressure.longestWaitMilliseconds = Int64(longestWaitMilliseconds)
        options.backPressure.dropsLateRequests = checksLateRequests && dropsLateRequests
        options.connectionThrottle = connectionThrottle
        if maximumWatchesPerConnection > 0 { options.watchBudget.pathsPerWatcher = maximumWatchesPerConnection }
        options.watchBudget.bytesPerWatcher = maximumWatchBytesPerConnection
        options.watchBudget.bytes = maximumWatchBytes
        if maximumMultiOperations > 0 { options.multiLimit = maximumMultiOperations }
        options.outputLimitBytes = maximumOutputBytesPerConnection
        options.digestAuthentication = digestAuthenticationEnabled
        options.extendedTypes = extendedTypesEnabled
        options.enforceQuota = enforcesQuota
        options.skipACL = skipsACL
        options.superDigest = superDigest
        options.digestAlgorithm = digestAlgorithm
        options.digestEnabled = digestEnabled
        options.existsRequiresRead = checksReadOnExistsAndEvents
        options.checksReadOnEvents = checksReadOnExistsAndEvents
        options.sessionlessTimeoutMilliseconds = Int64(sessionlessTimeoutMilliseconds)
        options.containerCheckMilliseconds = Int64(containerCheckIntervalMilliseconds)
        options.containerDeletesPerMinute = containerMaximumPerMinute
        options.containerNeverUsedMilliseconds = containerMaximumNeverUsedMilliseconds
        options.reconfigEnabled = ensemble?.reconfigEnabled ?? isReconfigurationEnabled
        // Servers of an ensemble must not give out the same session ids.
        if let id = ensemble?.myID { options.serverID = UInt8(truncatingIfNeeded: id.rawValue) }
        if let ensemble {
            options.leaderServesClients = ensemble.leaderServesClients
            options.localSessions = ensemble.localSessionsEnabled
            options.upgradesLocalSessions = ensemble.localSessionsUpgradingEnabled
            options.readOnlyMode = ensemble.readOnlyModeEnabled
        }
        return options
    }
}
