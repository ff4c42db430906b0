import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStartup
import ConclaveStorage
import ConclaveTree

/// One machine of an ensemble that an operator looks after: its disk, its list of servers, and its process if it is
/// running.
final class OperatedServer {
    static let folder = "/data/version-2/"

    /// How a server is started.
    enum Manner {
        case member(of: [ServerID])
        case alone
        /// Standalone, under an earlier release that has no cluster ids.
        case aloneAsEarlierRelease
    }

    let id: ServerID
    var manner = Manner.alone
    /// Whether the server behaves like Apache's: it has no cluster id, never skips epochs, and votes for any candidate
    /// with a higher epoch.
    var isApache = false
    var logDirectory = "/data"
    /// A hook that changes the data that a start has read from disk, to plant a bug.
    var misread: (inout MemberData) -> Void = { _ in }
    var replica: ReplicaMachine?
    var performer: StoragePerformer<SimulatedDisk>?
    /// Counts the stops, so that events for an earlier process do not reach the current one.
    private(set) var life = 0
    private(set) var isRunning = false
    private(set) var isServing = false
    private(set) var nextDeadline = Instant.distantFuture
    /// The time at which the disk will have completed its queued requests.
    var diskBusyUntil: Int64 = 0
    /// The events that the server has logged.
    var said: [ServerEvent] = []
    /// The remedy that each call for the operator has asked for.
    var remedies: [ServerEvent: Remedy] = [:]
    private var restingDisk = SimulatedDisk()

    init(_ number: Int) { id = ServerID(rawValue: Int64(number)) }

    var disk: SimulatedDisk {
        get { performer?.store.disk ?? restingDisk }
        set { if performer == nil { restingDisk = newValue } else { performer?.store.disk = newValue } }
    }

    var list: [ServerID] { if case .member(let list) = manner { list } else { [id] } }

    /// The ensemble in this server's configuration file, or `nil` if it runs standalone.
    private var configuration: EnsembleConfiguration? {
        guard case .member(let list) = manner else { return nil }
        let members = list.map {
            EnsembleMember(
                id: $0, addresses: [.init(host: "s\($0)", quorumPort: 1, electionPort: 2)], role: .participant)
        }
        guard let configuration = try? EnsembleConfiguration(members: members) else {
            preconditionFailure("\(list) is no list of servers")
        }
        return configuration
    }

    /// Caches the machine's deadline and role. Call this after every event. The cache is needed because each read
    /// through the optional copies the whole machine.
    func refresh() { (nextDeadline, isServing) = replica?.glance() ?? (.distantFuture, false) }

    /// Returns, for each path, whether the server's tree has that node.
    func shows(_ paths: [NodePath]) -> [Bool] { replica?.shows(paths) ?? paths.map { _ in false } }

    func decide(_ decision: Decision) {
        // Release a745ac62 recorded decisions as empty files, and had no `recover`.
        guard decision == .recover else { return disk.put([], at: "/data/" + decision.fileName) }
        var decisions = PendingDecisions(dataDirectory: "/data", disk: disk)
        do { try decisions.record(decision) } catch {
            preconditionFailure("a disk without faults has failed: \(error)")
        }
        disk = decisions.disk
    }

    func stop(_ survival: Survival, seed: UInt64) {
        guard let disk = performer?.store.disk else { return }
        (restingDisk, replica, performer) = (disk.afterCrash(survival, seed: seed), nil, nil)
        if isApache { restingDisk = restingDisk.removing("/data/conclave.").removing(Self.folder + "conclave.") }
        (life, isRunning) = (life + 1, false)
        refresh()
    }

    /// - Throws: the error with which the server refuses to start.
    func start(_ settings: OperatorRun.Settings, seed: UInt64, at moment: Moment) throws(StorageError) {
        var storage = StorageOptions()
        (storage.preallocateBytes, storage.snapshotEvery, storage.seed) = (1_024, settings.snapshotEvery, seed)
        var (tree, server) = (TreeOptions(), ServerOptions())
        tree.digestEnabled = settings.planted != .servesWrongDigest
        (server.digestEnabled, server.tickMilliseconds) = (tree.digestEnabled, OperatorRun.tickMilliseconds)
        (server.serverID, server.turnNanoseconds) = (UInt8(id.rawValue), nil)
        var loader = TreeLoader(options: tree, keepingRecent: (settings.commitLogCount + 1, .max))
        let files = StoppedDirectory(
            disk: restingDisk, dataDirectory: "/data", logDirectory: logDirectory, options: storage)
        var found = MemberData()
        let (store, loaded): (Store<SimulatedDisk>, DataTree)
        if case .aloneAsEarlierRelease = manner {
            var recovery = files.recovery
            (store, found.recovered) = try recovery.open(into: &loader)
            loaded = loader.tree
        } else {
            let plan = StartPlan(member: configuration.map { .init(id, of: $0) }, at: moment.wall)
            var opener = DataOpener(plan, files, loader: loader, seed: seed)
            defer {
                said += opener.warnings.map { ServerEvent(.warning, $0) }
                restingDisk = opener.disk
            }
            let opened = try opener.open()
            (store, found, loader, loaded) = (opened.store, opened.found, opened.loader, opened.tree)
        }
        if settings.planted == .forgetsClusterID || settings.planted == .keepsNothing {
            found.history.record?.claim = .unnamed
        }
        misread(&found)
        var replica = machine(
            ServerMachine(options: server, tree: loaded, commandWords: [], at: moment), found,
            loader.takeRecent(), settings, moment.now)
        if case .aloneAsEarlierRelease = manner {} else if !isApache { replica.assess(found) }
        performer = StoragePerformer(store, for: replica)
        replica.handle(.start, at: moment)
        (self.replica, isRunning) = (replica, true)
    }

    private func machine(
        _ server: ServerMachine, _ found: MemberData, _ recent: [Proposal], _ settings: OperatorRun.Settings,
        _ now: Instant
    ) -> ReplicaMachine {
        var rules = StorageRules()
        rules.snapshotsInProportion = false
        guard let configuration else {
            return ReplicaMachine(alone: server, rules: rules, replayed: found.recovered.replayed, now: now)
        }
        var options = EnsembleOptions(myID: id)
        (options.tickMilliseconds, options.commitLogCount) = (OperatorRun.tickMilliseconds, settings.commitLogCount)
        (options.leaderTimeoutMilliseconds, options.leaseMilliseconds) = (settings.leaderTimeoutMilliseconds, 20)
        (options.initLimit, options.syncLimit) = (settings.initLimit, settings.syncLimit)
        options.snapshotSizeFactor = settings.snapshotSizeFactor
        if isApache {
            options.disableHeartbeatsAndLeases()
        } else {
            options.settings = MemberSettings(options, server.options)
        }
        return ReplicaMachine(
            options: options, configuration: configuration, role: .participant, standaloneEnabled: false,
            server: server,
            rules: rules, replayed: found.recovered.replayed, acceptedEpoch: found.epochs.accepted,
            currentEpoch: found.epochs.current, hasDatabase: !found.recovered.isBlank, history: recent, now: now)
    }
}

/// These methods are mutating so that they run in place, without a copy of the machine.
extension ReplicaMachine {
    fileprivate mutating func glance() -> (Instant, Bool) { (nextDeadline, servingRole.hasQuorum) }

    fileprivate mutating func shows(_ paths: [NodePath]) -> [Bool] {
        let tree = tree
        return paths.map { tree.find($0) != nil }
    }
}

extension SimulatedDisk {
    /// A copy without the files whose paths have this prefix.
    func removing(_ prefix: String) -> SimulatedDisk {
        var next = SimulatedDisk()
        for path in paths where !path.utf8.starts(with: prefix.utf8) { next.put(contents(of: path) ?? [], at: path) }
        return next
    }
}
