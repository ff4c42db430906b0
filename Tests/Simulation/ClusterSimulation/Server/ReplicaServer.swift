import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import ConclaveTree
import ConclaveWire

/// A server of the product in the simulator: the real machine and the real store, driven by the simulator's
/// connections, disk and clocks.
///
/// Server n of the simulator has the id n + 1. This driver makes no decisions. It carries out the machine's actions,
/// passes their results back, and reports facts to the judge. Planted bugs are the exception: they are implemented here
/// so that the product contains none.
package struct ReplicaServer: SimulatedServer {
    package struct Setup: Sendable {
        package var planted: PlantedBug?
        /// Whether servers accept requests of only a few thousand bytes, with limits that may differ between servers.
        package var triesLimits: Bool
        /// Whether each server draws its own tick and limits for session timeouts, and draws them again at each
        /// restart.
        package var variesTimeouts: Bool
        /// Every step is checked against the model of ZAB.
        package var checksSpecification = false
        /// Servers refuse open ACLs without asking the leader, and every second server also throttles requests.
        package var refusesWrites = false
        /// Servers enforce SASL, and one of the voters behaves like an ``OldApacheServer``.
        package var hasForeignParties = false
        /// When a client closes a connection, the server learns only that its input has ended, as it does in TCP.
        package var finishesInput = false
        /// How often empty containers are removed. It overrides the value that the seed has drawn.
        package var containerMilliseconds: Int64?
        /// The disk with which a server starts for the first time.
        package var firstDisk: SimulatedDisk?
        /// Changes the options that the seed has drawn.
        var adjust: (@Sendable (inout ClusterOptions) -> Void)?

        /// Raises the servers' limit for session timeouts.
        package mutating func allowSessions(upToMilliseconds limit: Int64) {
            adjust = { $0.timing.maximumSessionMilliseconds = limit }
        }

        package init(planted: PlantedBug? = nil, triesLimits: Bool = false, variesTimeouts: Bool = false) {
            self.planted = planted
            self.triesLimits = triesLimits
            self.variesTimeouts = variesTimeouts || triesLimits || planted == .tellsLongerTimeout
        }
    }

    /// A connection to another server.
    struct Peer: Sendable {
        var link: Link
        var port: PeerPort
        /// The other server, if this server dialled the connection.
        var dialled: ServerID?

        /// Whether this is the connection to the server from which this server gets its transactions.
        var isToLeader: Bool { port != .election && dialled != nil }
    }

    let id: ServerID
    let planted: PlantedBug?
    let cluster: ClusterOptions
    var performer: StoragePerformer<PlantedDisk>?
    /// Performs the background jobs. It holds the disk only while it runs one.
    var companion: BackgroundPerformer<PlantedDisk>?
    /// The disk of a server whose start failed.
    private var lostDisk = SimulatedDisk()
    /// The machine, or `nil` if the start failed.
    var replica: ReplicaMachine?
    /// The machine's output that has not been carried out yet.
    private var output = ReplicaOutput()

    // This dictionary is never iterated, so its order cannot affect the run.
    var peers: [LinkID: Peer] = [:]
    var clients: [ConnectionID: Link] = [:]
    var connections: [Link: ConnectionID] = [:]
    /// The client connections that have not been sent a connect response yet.
    var awaitingConnectResponse: Set<ConnectionID> = []
    /// Connections with output for which the socket has no room.
    var blocked: [ConnectionID] = []
    /// The storage requests that have been queued but not yet performed.
    var orders = RingBuffer<StorageRequest>()
    var backgroundJobs = RingBuffer<StorageRequest>()
    var slowDisk: SlowDisk?

    // The following fields track what the judge has been told.
    /// How many of the machine's waiting storage steps have been reported to the judge.
    var observedSteps = 0
    var unapplied = RingBuffer<Zxid>()
    var lastLogged = Zxid.zero
    /// The end of the history when the last epoch was adopted.
    var adopted = Zxid.zero
    var shownThrough: Zxid?
    var isReadOnly = false
    var acknowledging = QuorumPacketDecoder()
    /// Whether something was done for clients that may have given the machine more work.
    var hasClientWork = false
    /// The nanoseconds of the machine's work that have already been charged as simulated time.
    var worked = 0
    let triesLimits: Bool
    let finishesInput: Bool
    var oldApache: OldApacheServer?
    var plantedBugState = PlantedBugState()
    var resizer = Resizer()
    /// What the replica has stored about its members, in runs with rollouts.
    var roster: MemberRoster?

    package var disk: SimulatedDisk {
        get { performer?.store.disk.disk ?? lostDisk }
        set { if performer == nil { lostDisk = newValue } else { performer?.store.disk.disk = newValue } }
    }

    package init(_ setup: Setup, disk: consuming SimulatedDisk, world: inout World) {
        let index = world.process
        id = ServerID(rawValue: Int64(index) + 1)
        planted = setup.planted
        var cluster = ClusterOptions(world.options, triesLimits: setup.triesLimits)
        if setup.variesTimeouts { cluster.timing = .drawn(seed: world.random.next()) }
        if let milliseconds = setup.containerMilliseconds { cluster.containerMilliseconds = milliseconds }
        if setup.planted == .worksWithoutBudget { cluster.turnNanoseconds = nil }
        if setup.planted == .handsOnGaps {
            // Old logs must stay, and a long lease gives a returning server the time to join an epoch at its start.
            (cluster.snapshotEvery, cluster.commitLogCount, cluster.leaseMilliseconds) = (100_000, 2, 200)
        }
        cluster.refusesWrites = setup.refusesWrites
        cluster.enforcesSASL = setup.hasForeignParties
        finishesInput = setup.finishesInput
        if setup.hasForeignParties, index == Int(world.options.seed / 2 % 3) {
            oldApache = OldApacheServer(level: world.options.seed / 6 % 2 == 0 ? .plain : .confirmed)
        }
        setup.adjust?(&cluster)
        self.cluster = cluster
        triesLimits = setup.triesLimits
        slowDisk = world.options.physics?.slowSyncs.map(SlowDisk.init)
        if setup.checksSpecification { attachSpecification(&world) }
        let seed = world.random.next()
        if let first = setup.firstDisk, Self.isNew(disk) { disk = first }
        let desired = Self.desiredMembers(world)
        if let desired, !openRoster(desired, on: &disk, &world) {
            lostDisk = disk
            return
        }
        let isForgotten = setup.planted == .startsEmpty && seed % 8 == 0
        var recovery = Recovery(
            disk: PlantedDisk(isForgotten ? SimulatedDisk() : disk, planted: setup.planted), dataDirectory: "/data",
            logDirectory: "/data",
            options: cluster.storage(id, seed: seed))
        do throws(StorageError) {
            try start(&recovery, setup, desired, seed: seed, &world)
        } catch {
            lostDisk = recovery.disk.disk
            stop(error, lostDisk, &world)
        }
    }

    private static func isNew(_ disk: SimulatedDisk) -> Bool {
        // Use a copy, because a planned fault counts the reads. A disk whose read fails does not count as new.
        var disk = disk
        return (try? disk.exists("/data")) == false
    }

    private mutating func start(
        _ recovery: inout Recovery<PlantedDisk>, _ setup: Setup, _ desired: DesiredMembers?, seed: UInt64,
        _ world: inout World
    ) throws(StorageError) {
        var (ensemble, serverOptions) = (cluster.ensemble(id, planted), cluster.server(id, hashSeed: seed))
        if let own = roster?.server?.id {
            (ensemble.myID, ensemble.membership) = (own, .embedded)
            serverOptions.serverID = UInt8(truncatingIfNeeded: own.rawValue)
        }
        var treeOptions = TreeOptions()
        treeOptions.hashSeed = seed
        var loader = TreeLoader(options: treeOptions, keepingRecent: ensemble.commitLogLimit)
        let store: Store<PlantedDisk>
        var found: MemberData
        if cluster.servers == 1 {
            (store, found) = try recovery.openStandalone(into: &loader)
        } else {
            (store, found) = try recovery.open(member: ensemble.myID.rawValue, into: &loader)
        }
        let (recovered, epochs) = (found.recovered, found.epochs)
        var stored = Resizer.configurations(on: store.disk.disk)
        if let roster { stored = (roster.list, roster.pending) }
        if let mismatch = loader.digestMismatches.first {
            world.fail("equal histories give equal states", "replaying \(mismatch.zxid) gave another digest")
        }
        if let problem = loader.problems.first { world.fail("a snapshot is whole", "\(problem)") }
        observe(found, &world)
        world.tap(.started(acceptedEpoch: epochs.accepted, currentEpoch: epochs.current, last: lastLogged))
        let server = ServerMachine(
            options: serverOptions, tree: loader.tree, commandWords: [ServerChecks.word],
            at: Moment(world.now, world.wall))
        var replica =
            if cluster.servers == 1 {
                ReplicaMachine(
                    alone: server, rules: cluster.rules, replayed: recovered.replayed, now: world.now)
            } else {
                ReplicaMachine(
                    options: ensemble, configuration: stored.inForce ?? cluster.configuration(seenBy: id, planted),
                    pending: stored.pending,
                    role: cluster.role(of: id, planted), standaloneEnabled: false, server: server, rules: cluster.rules,
                    replayed: recovered.replayed, acceptedEpoch: epochs.accepted, currentEpoch: epochs.current,
                    hasDatabase: !recovered.isBlank, history: loader.takeRecent(), now: world.now)
            }
        if planted == .votesWithEmptyDisk, found.soundness == .empty { found.soundness = .whole }
        if let desired, let roster, let own = roster.server { replica.pursue(desired, as: own, roster) }
        replica.assess(found)
        performer = StoragePerformer(store, for: replica)
        companion = performer?.forBackgroundJobs(on: PlantedDisk(SimulatedDisk(), planted: nil))
        replica.handle(.start, at: Moment(world.now, world.wall))
        self.replica = replica
        for port in Port.allCases { world.listen(on: port) }
        work(&world)
    }

    /// Stops the server after a storage error. The run fails unless the error has a legitimate cause: an injected
    /// failure, or deliberate damage.
    func stop(_ error: StorageError, _ disk: borrowing SimulatedDisk, _ world: inout World) {
        let hasFailed = disk.failureCount > 0
        let isDamaged = world.view.servers[world.process].isDamaged
        let isOfDisk =
            switch error.code {
            case .disk, .full: hasFailed
            // An unreadable snapshot counts as damaged, and the logs may not reach back to an older one.
            case .corrupt, .missing, .gap: hasFailed || isDamaged
            case .noSnapshot, .unsupported: isDamaged
            case .layout, .epochs, .misuse, .stopped: false
            }
        world.stop(isOfDisk ? .disk(error.description) : .fatal(error.description))
    }

    // MARK: Time

    package var nextDeadline: Instant {
        min(replica?.nextDeadline ?? .distantFuture, slowDisk?.nextDeadline ?? .distantFuture)
    }

    package mutating func tick(world: inout World) {
        tellDelayedReports(&world)
        endSessionEarly(world)
        if cluster.resizes { resize(&world) }
        let waited = world.processorWaitMilliseconds
        if cluster.hasPhysics { replica?.sampleProcessorWait(now: world.now) { waited } }
        replica?.handle(.tick, at: Self.moment(world, planted))
        if planted == nil { checkSessionDeadlines(&world) }
        work(&world)
    }

    static func moment(_ world: borrowing World, _ planted: PlantedBug?) -> Moment {
        let isWrong = planted == .countsWallTime
        return Moment(isWrong ? Instant(milliseconds: world.wall.milliseconds) : world.now, world.wall)
    }

    // MARK: A turn

    /// Runs the machine until it has no more output.
    mutating func work(_ world: inout World) {
        hasClientWork = true
        while let actions = turn(&world) {
            for action in actions where isRunning { perform(action, &world) }
            observeApplied(&world)
            serveClients(&world)
        }
        for order in take(endsTurn: true, { exchange(&$0.storage, with: []) }) {
            if order.isBackground { backgroundJobs.append(order) } else { orders.append(order) }
            world.orderStorage(bytes: order.byteCount, syncs: order.syncs, delayMilliseconds: delay(of: order))
        }
        observedSteps = replica?.inPlace({ $0.waitingStepCount }) ?? 0
        guard cluster.hasPhysics, let total = replica?.workNanoseconds else { return }
        world.work(nanoseconds: Int64((total - exchange(&worked, with: total)) * Physics.scale))
    }

    /// Whether the server has neither failed nor stopped itself. The getter is mutating so that it does not copy the
    /// machine.
    private var isRunning: Bool { mutating get { replica?.inPlace { _ in true } ?? false } }

    /// Takes one part of the machine's output. The judges inspect the machine between the parts.
    mutating func take<Part>(endsTurn: Bool = false, _ part: (inout ReplicaOutput) -> Part) -> Part {
        replica?.takeOutput(into: &output, endsTurn: endsTurn)
        return part(&output)
    }

    /// - Returns: `nil` if there is nothing to do.
    private mutating func turn(_ world: inout World) -> [ReplicaAction]? {
        replica?.handle(.turn, at: Self.moment(world, planted))
        observeSteps(&world)
        let actions = take { exchange(&$0.actions, with: []) }
        let hasMore = !actions.isEmpty || hasClientWork
        return hasMore ? actions : nil
    }

    private mutating func perform(_ action: ReplicaAction, _ world: inout World) {
        switch action {
        case .link(let action): perform(action, &world)
        case .adopt(let list) where roster != nil: adoptMembers(list, &world)
        case .announced(let list) where roster != nil: changeRoster(&world) { $0.expect(list) }
        case .restart(let next): restart(with: next, &world)
        case .adopt(let configuration): adopt(configuration, &world)
        case .announced(let configuration): announce(configuration)
        case .roleChanged(let role): changed(role, &world)
        case .log(let event), .advise(_, let event):
            world.note("\(event.level): \(event.message)")
            if triesLimits, event.message.contains(LearnerMachine.malformedPacketReason) {
                world.fail(Self.fits, event.message)
            }
        }
    }

    static let fits = "what one server takes fits into every later step"
}
