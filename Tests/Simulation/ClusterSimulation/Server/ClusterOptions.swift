import ConclaveConsensus
import ConclaveCore
import ConclaveReplica
import ConclaveSimulator
import ConclaveStorage
import ConclaveTree

/// The settings of the servers in one run. They differ from seed to seed, and their limits are so small that everything
/// happens within seconds.
struct ClusterOptions: Sendable {
    static let tickMilliseconds: Int64 = 200
    static let observerPort = 2190

    let servers: Int
    let observers: Int
    let resizes: Bool
    var commitLogCount: Int
    var snapshotEvery: Int
    /// The factor of each server, by index. They may differ, so a leader that sends snapshots may be succeeded by one
    /// that sends logs.
    let snapshotSizeFactors: [Double]
    var diskBacklogBytes: Int
    var burstBytes: Int
    var sliceBytes: Int
    let historyBytes: Int
    var batchLimit: Int
    let followersServeObservers: Bool
    /// How often old files are removed.
    let purgeMilliseconds: Int64
    /// How often a snapshot is postponed for lack of disk space.
    var shortagePerMille: Int64
    /// How often empty containers are removed.
    var containerMilliseconds: Int64
    /// The size limits of each server. They are the defaults, except in runs that test limits.
    let sizes: [SizeLimits]
    var leaderTimeoutMilliseconds: Int64
    var leaseMilliseconds: Int64
    var triesLeases: Bool
    /// Whether snapshots, purges and log rolls follow the rules that apply when the configuration does not mention
    /// them.
    var hasDefaultUpkeep: Bool
    /// The id of the server that has no heartbeats and leases, like one of Apache's. In most runs, no server has this
    /// id.
    let plainServer: Int64
    /// Whether the run has physics, in which case the servers have the default settings.
    let hasPhysics: Bool
    /// Whether the servers send heartbeats to their peers. The `plainServer` never does.
    var sendsPulses = true
    /// The turn budget and the two limits below are so small that a few requests exhaust them. `nil` means no limit.
    var turnNanoseconds: Int?
    var sendWindowBytes: Int
    var outstandingBytes: Int
    var outstandingLimit = ServerOptions().backPressure.outstandingLimit
    /// The timing of the one server that owns these options. It may be different after a restart.
    var timing = ServerTiming()
    // The following settings are not drawn from the seed. Tests set them with ``ReplicaServer/Setup/adjust``.
    var groups: [EnsembleConfiguration.Group] = []
    var weights: [EnsembleConfiguration.Weight] = []
    var readOnlyMode = false
    var forceSnapshotSync = false
    var refusesWrites = false
    var enforcesSASL = false

    init(_ options: SimulationOptions, triesLimits: Bool = false) {
        servers = options.servers
        observers = options.observers
        resizes = options.resizes
        var random = SeededRandom(seed: options.seed ^ 0x636C_7573_7465_7221)
        commitLogCount = Int(random.magnitude(2...200))
        snapshotEvery = Int(random.magnitude(8...400))
        diskBacklogBytes = Int(SeededRandom.magnitude(4_096...1 << 20, seed: options.seed))
        let factors = [0.33, 0.33, 0, -1]
        let factor = factors[random.index(below: 4)]
        let isMixed = SeededRandom.magnitude(1...8, seed: options.seed ^ 0x6D69_7865) > 2
        snapshotSizeFactors = (0..<options.servers).map { number in
            isMixed
                ? factors[Int(SeededRandom.magnitude(1...4, seed: options.seed &+ UInt64(number) &* 77)) - 1] : factor
        }
        burstBytes = Int(random.magnitude(256...65_536))
        sliceBytes = Int(random.magnitude(256...8_192))
        historyBytes = Int(random.magnitude(64...65_536))
        batchLimit = Int(random.magnitude(1...200))
        containerMilliseconds = random.magnitude(200...60_000)
        followersServeObservers = observers > 0 && SeededRandom.magnitude(1...8, seed: options.seed ^ 0x6F62) > 2
        purgeMilliseconds = SeededRandom.magnitude(200...10_000, seed: options.seed ^ 0x7075_7267)
        shortagePerMille = SeededRandom.magnitude(1...300, seed: options.seed ^ 0x726F_6F6D)
        var later = SeededRandom(seed: options.seed ^ 0x6265_6174)
        leaderTimeoutMilliseconds = later.between(240...800)
        leaseMilliseconds = later.chance(perMille: 150) ? 0 : later.magnitude(10...200)
        triesLeases = Self.triesLeases(options)
        hasDefaultUpkeep = later.chance(perMille: 300)
        hasPhysics = options.physics != nil
        plainServer = hasPhysics ? 0 : later.between(1...20)
        turnNanoseconds = Int(later.magnitude(5_000...Int64(TurnBudget.defaultNanoseconds)))
        sendWindowBytes = Int(later.magnitude(100...1 << 20))
        outstandingBytes = Int(later.magnitude(50...1 << 20))
        if hasPhysics {
            outstandingBytes = Limits.writesInFlight.value / Physics.scale
            timing.tickMilliseconds = 2_000
            (leaderTimeoutMilliseconds, leaseMilliseconds, shortagePerMille) = (800, 20, 0)
            (diskBacklogBytes, burstBytes, sliceBytes) = (2 << 20, 32 << 10, 8 << 10)
            (hasDefaultUpkeep, containerMilliseconds) = (true, 60_000)
            turnNanoseconds = TurnBudget.defaultNanoseconds / Physics.scale
            sendWindowBytes = EnsembleOptions(myID: 1).sendWindowBytes / Physics.scale
        }
        if options.physics?.slowSyncs != nil {
            (commitLogCount, batchLimit) = (EnsembleOptions(myID: 1).commitLogCount, StorageRules().batchLimit)
            outstandingLimit = Int(later.magnitude(2...1_000))
        }
        guard triesLimits else {
            sizes = [SizeLimits](repeating: SizeLimits(), count: options.servers)
            return
        }
        let request = random.between(1_024...5_000)
        let extra = random.chance(perMille: 500) ? nil : 0
        // In half of the runs, the servers have different limits.
        let spread = random.chance(perMille: 500) ? 1_000 : random.between(1_000...3_000)
        var sizes = (0..<options.servers).map { _ in
            SizeLimits(requestBytes: Int(request * random.between(1_000...spread) / 1_000), extraBytes: extra)
        }
        // Make the limits for what other servers may forward and create as tight as the rule allows, so that a mistake
        // in the rule shows.
        let longest = sizes.map(\.requestBytes).max() ?? 0
        let longestTransaction = sizes.map(\.transactionBytes).max() ?? 0
        for index in sizes.indices {
            sizes[index].identityBytes = 2_000
            sizes[index].packetBytes = longest + 2_000 + 32
            sizes[index].entryBytes = longestTransaction
        }
        self.sizes = sizes
    }

    /// Whether this run tests leases, as every eighth run does. In such a run, only the expiry of its lease keeps a
    /// leader from giving stale answers: it has no heartbeats that would make it step down, and a longer timeout than
    /// its followers. Only one client writes, because a sync waits for the writes in flight.
    static func triesLeases(_ options: SimulationOptions) -> Bool { options.seed % 8 == 7 && options.physics == nil }

    /// The size of the longest request that every server accepts.
    var shortestLimit: Int { sizes.map(\.requestBytes).min() ?? 0 }

    var rules: StorageRules {
        var rules = StorageRules()
        rules.batchLimit = batchLimit
        rules.sliceBytes = sliceBytes
        rules.checkedBytes = sliceBytes * 4
        rules.historyBytes = historyBytes
        rules.purgeMilliseconds = hasDefaultUpkeep ? 0 : purgeMilliseconds
        rules.purgesAfterSnapshots = hasDefaultUpkeep
        rules.snapshotsInProportion = hasDefaultUpkeep
        rules.retryMilliseconds = 700
        rules.urgentRetryMilliseconds = 100
        return rules
    }

    private func sizes(of id: ServerID) -> SizeLimits { sizes[Int(id.rawValue) - 1] }

    static func host(_ id: ServerID) -> String { "s\(id)" }

    static func index(ofHost host: String) -> Int { (Int(host.dropFirst()) ?? 1) - 1 }

    func role(of id: ServerID, _ planted: PlantedBug?) -> EnsembleMember.Role {
        if planted == .letsObserversVote { return .participant }
        return Int(id.rawValue) > servers - observers ? .observer : .participant
    }

    func configuration(seenBy id: ServerID, _ planted: PlantedBug?) -> EnsembleConfiguration {
        // The configuration of a server that is to join lists the present members and the server itself.
        let members = (1...servers).filter { !resizes || $0 == 1 || $0 == id.rawValue }.map { number in
            let member = ServerID(rawValue: Int64(number))
            return EnsembleMember(
                id: member,
                addresses: [.init(host: Self.host(member), quorumPort: 2888, electionPort: 3888)],
                role: role(of: member, planted))
        }
        let voters = members.filter { $0.role == .participant }.map(\.id)
        do {
            switch planted {
            case .countsItselfAsQuorum where voters.contains(id):
                // The bug: each server gives its own vote more weight than all others together.
                return try EnsembleConfiguration(
                    members: members, groups: [.init(id: 1, members: voters)], weights: [.init(server: id, weight: 100)]
                )
            case .letsObserversVote:
                // The bug: an observer completes a quorum that is one voter short of a majority.
                let weights = voters.suffix(observers).map { EnsembleConfiguration.Weight(server: $0, weight: 2) }
                return try EnsembleConfiguration(
                    members: members, groups: [.init(id: 1, members: voters)], weights: weights)
            default: return try EnsembleConfiguration(members: members, groups: groups, weights: weights)
            }
        } catch {
            preconditionFailure("the configuration of the run is wrong: \(error)")
        }
    }

    func ensemble(_ id: ServerID, _ planted: PlantedBug? = nil) -> EnsembleOptions {
        var options = EnsembleOptions(myID: id)
        let sizes = sizes(of: id)
        // The bug: the limit for packets is too low for the longest request that a follower may forward.
        options.maximumPacketBytes = planted == .takesShorterPackets ? sizes.requestBytes : sizes.packetBytes
        options.tickMilliseconds = timing.tickMilliseconds
        (options.leaderTimeoutMilliseconds, options.leaseMilliseconds) = (leaderTimeoutMilliseconds, leaseMilliseconds)
        if id.rawValue == plainServer { options.disableHeartbeatsAndLeases() }
        if triesLeases {
            (options.leaderTimeoutMilliseconds, options.leaseMilliseconds) = (0, 100 + leaseMilliseconds / 2)
            if id.rawValue != servers - observers { options.syncLimit = 2 }
        }
        if planted == .overstaysLease { options.leasePercent = 1_000 }
        options.reconfigEnabled = resizes
        options.commitLogCount = commitLogCount
        options.snapshotSizeFactor = snapshotSizeFactors[Int(id.rawValue) - 1]
        // This bug needs one server that sends snapshots, and another that has received a snapshot and then sends its
        // logs.
        if planted == .handsOnGaps { options.snapshotSizeFactor = Int(id.rawValue) == servers ? 0 : -1 }
        options.forceSnapshotSync = forceSnapshotSync
        options.learnerBurstBytes = burstBytes
        options.diskBacklogBytes = diskBacklogBytes
        if !hasPhysics { options.connectTimeoutMilliseconds = 1_000 }
        options.observerPort = followersServeObservers ? Self.observerPort : nil
        options.sendWindowBytes = sendWindowBytes
        if sendsPulses, id.rawValue != plainServer {
            options.settings = MemberSettings(options, server(id, hashSeed: 0))
        }
        return options
    }

    func server(_ id: ServerID, hashSeed: UInt64) -> ServerOptions {
        var options = ServerOptions()
        options.tickMilliseconds = timing.tickMilliseconds
        options.minimumSessionTimeoutMilliseconds = timing.minimumSessionMilliseconds
        options.maximumSessionTimeoutMilliseconds = timing.maximumSessionMilliseconds
        options.serverID = UInt8(truncatingIfNeeded: id.rawValue)
        options.hashSeed = hashSeed
        if resizes { (options.reconfigEnabled, options.superDigest) = (true, Resizer.digest) }
        options.readOnlyMode = readOnlyMode
        options.turnNanoseconds = turnNanoseconds
        options.backPressure.outstandingBytes = outstandingBytes
        options.backPressure.outstandingLimit = outstandingLimit
        options.containerCheckMilliseconds = containerMilliseconds
        options.sizes = sizes(of: id)
        if enforcesSASL { (options.access.requiredSchemes, options.access.logins) = ([.sasl], [ForeignClient.login]) }
        if refusesWrites {
            options.access.openNodes = .refuse
            if id.rawValue.isMultiple(of: 2) {
                (options.backPressure.requestsInProgress, options.backPressure.longestWaitMilliseconds) = (2, 5)
            }
        }
        return options
    }

    func storage(_ id: ServerID, seed: UInt64) -> StorageOptions {
        var options = StorageOptions()
        options.maximumEntryBytes = sizes(of: id).entryBytes
        options.snapshotEvery = snapshotEvery
        options.seed = seed
        options.preallocateBytes = 4_096
        options.zeroedBytes = 1_500
        if hasDefaultUpkeep { options.logSizeLimitBytes = 10_000 }
        return options
    }
}

extension SeededRandom {
    /// Draws one number from a generator of its own, so that the other draws of the seed do not change.
    fileprivate static func magnitude(_ range: ClosedRange<Int64>, seed: UInt64) -> Int64 {
        var random = SeededRandom(seed: seed ^ 0x6469_736B)
        return random.magnitude(range)
    }
}
