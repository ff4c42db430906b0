import ClusterSimulation
import ConclaveArguments
import ConclaveSimulator
import Foundation
import RecipeSimulation

/// What the command line asks for.
struct SimulateArguments {
    enum Enumeration {
        case all(depth: Int)
        case one([OperatorStep])
    }

    /// The number of seeds for each profile.
    var seeds: UInt64 = 100
    var first: UInt64 = 1
    var servers: Int?
    var observers: Int?
    var jobs = ProcessInfo.processInfo.activeProcessorCount
    /// The recipes that clients use. If this is `nil`, clients read and write plain nodes.
    var recipes: [RecipeFamily]?
    /// Whether the clients behave like services.
    var isServices = false
    /// Whether each seed runs with and without a disturbance.
    var judgesRecovery = false
    /// Each server shares a process with one client.
    var isEmbedded = false
    /// Whether a simulated operator handles disks and server lists.
    var hasOperator = false
    /// The operator's steps are enumerated, in place of runs from seeds.
    var enumeration: Enumeration?
    /// The name of the planted bug. The available bugs depend on the kind of client.
    var planted: String?
    /// Whether servers have small size limits, which clients test.
    var triesLimits = false
    /// Whether clients move between servers while they write, and restart their request numbers on each connection.
    var clientsMove = false
    /// Servers enforce SASL, one behaves like an old Apache server, and with odd seeds clients behave like Curator.
    var hasForeignParties = false
    /// Servers refuse and throttle writes by themselves.
    var hasRefusals = false
    /// Locks, elections and semaphores run without receipts, the local line and short listings.
    var hasPlainLocks = false
    /// The ensemble grows and shrinks.
    var resizes = false
    var hasRollouts = false
    /// Disks are damaged and replaced.
    var damagesDisks = false
    /// Every step is checked against the model of ZAB.
    var checksSpecification = false
    /// The simulator's own judges are on.
    var hasJudges = true
    /// The bounds that are explored breadth-first, in place of runs from seeds, and the time limit for that.
    var explored: [ExplorationBounds] = []
    var seconds: UInt64 = 180
    /// Whether to search for every planted bug in turn, and print the table.
    var wantsTable = false
    var replay: UInt64?
    var lines = 400
    var profiles = FaultProfile.all
    var wantsHelp = false

    init(_ words: [String]) throws(UsageError) {
        let given = try ArgumentParser(SimulateOption.command).parse(words)
        wantsHelp = given.has(.help)
        isServices = given.has(SimulateOption.services)
        judgesRecovery = given.has(SimulateOption.recovery)
        hasOperator = given.has(SimulateOption.withOperator)
        clientsMove = given.has(SimulateOption.moves)
        hasForeignParties = given.has(SimulateOption.foreign)
        triesLimits = given.has(SimulateOption.limits)
        resizes = given.has(SimulateOption.resize)
        hasRollouts = given.has(SimulateOption.rollouts)
        damagesDisks = given.has(SimulateOption.damage)
        if let mode = given.text(SimulateOption.specification) {
            guard mode.isEmpty || mode == "only" else { throw UsageError("--specification takes `only`, or no value") }
            (checksSpecification, hasJudges) = (true, mode.isEmpty)
        }
        if let name = given.text(SimulateOption.planted) {
            (wantsTable, planted, seeds) = (name.isEmpty, name.isEmpty ? nil : name, 400)
        }
        if let names = given.text(SimulateOption.recipes) { recipes = try Self.families(names) }
        if isServices, recipes == nil { recipes = RecipeFamily.mixed }
        isEmbedded = given.has(SimulateOption.embedded)
        if isEmbedded, recipes == nil { recipes = RecipeFamily.ofReplicas }
        hasRefusals = given.has(SimulateOption.refusals)
        if hasRefusals, recipes == nil { recipes = RecipeBug.countsRefusals.families }
        hasPlainLocks = given.has(SimulateOption.plainLocks)
        if hasPlainLocks, recipes == nil { recipes = RecipeFamily.mixed }
        if let names = given.text(SimulateOption.profile) { profiles = try Self.profiles(names) }
        for text in given.texts(SimulateOption.explore) { explored += try Self.bounds(text) }

        seeds = try given.integer(SimulateOption.seeds, in: 1...1 << 40).map(UInt64.init) ?? seeds
        first = try given.integer(SimulateOption.first, in: 0...1 << 60).map(UInt64.init) ?? first
        seconds = try given.integer(SimulateOption.seconds, in: 1...1 << 30).map(UInt64.init) ?? seconds
        replay = try given.integer(SimulateOption.replay, in: 0...Int.max).map(UInt64.init)
        servers = try given.integer(SimulateOption.servers, in: 1...63)
        observers = try given.integer(SimulateOption.observers, in: 0...31)
        jobs = try given.integer(SimulateOption.jobs, in: 1...255) ?? jobs
        lines = try given.integer(SimulateOption.lines, in: 0...100_000_000) ?? lines
        enumeration = try given.integer(SimulateOption.enumerate, in: 1...6).map { .all(depth: $0) }
        if let names = given.text(SimulateOption.sequence) { enumeration = .one(try Self.steps(names)) }
        try refuseConflicts(among: SimulateOption.command.options.filter(given.has).map(\.name))
    }

    private func refuseConflicts(among options: [String]) throws(UsageError) {
        if isServices, checksSpecification || triesLimits || hasRefusals {
            throw UsageError("--services goes with none of --specification, --limits and --refusals")
        }
        if clientsMove,
            recipes != nil || triesLimits || planted != nil || wantsTable
                || profiles.contains(where: { $0 == .physics || $0 == .slowDisks })
        {
            throw UsageError("--moves goes with none of --recipes, --services, --limits, --planted and physics")
        }
        let ofForeign = [
            "--foreign", "--seeds", "--first", "--jobs", "--replay", "--lines", "--profile", "--servers", "--observers",
            "--planted", "--help",
        ]
        if hasForeignParties, let other = wantsTable ? "--planted" : options.first(where: { !ofForeign.contains($0) }) {
            throw UsageError("--foreign does not go with \(other)")
        }
        let ofRecovery = ["--recovery", "--seeds", "--first", "--jobs", "--replay", "--planted", "--help"]
        if judgesRecovery, let other = options.first(where: { !ofRecovery.contains($0) }) {
            throw UsageError("--recovery does not go with \(other)")
        }
        if let planted, !bugs.contains(planted) { throw UsageError("no bug is called \(planted)") }
        let others = options.filter { !["--explore", "--seconds", "--planted", "--help"].contains($0) }
        if !explored.isEmpty, wantsTable || !others.isEmpty {
            throw UsageError("--explore goes only with --seconds and --planted NAME")
        }
        if enumeration != nil, !hasOperator { throw UsageError("--enumerate and --sequence need --operator") }
        let ofOperator =
            ["--operator", "--jobs", "--lines", "--planted", "--help"]
            + (enumeration == nil ? ["--seeds", "--first", "--replay"] : ["--enumerate", "--sequence"])
        if hasOperator, let other = options.first(where: { !ofOperator.contains($0) }) {
            throw UsageError("--operator does not go with \(other)")
        }
        if profiles.contains(where: { $0 == .physics || $0 == .slowDisks }),
            recipes != nil || hasForeignParties || triesLimits || resizes || hasRollouts || damagesDisks
                || servers ?? observers != nil
        {
            throw UsageError("the profiles physics and slow-disks choose their servers and clients themselves")
        }
        let notEmbedded = [
            "--services", "--limits", "--refusals", "--resize", "--damage", "--specification", "--planted",
            "--observers",
        ]
        if isEmbedded, let other = options.first(where: notEmbedded.contains) {
            throw UsageError("--embedded does not go with \(other)")
        }
        let notWithRollouts = notEmbedded + ["--servers", "--foreign"]
        if hasRollouts, let other = options.first(where: notWithRollouts.contains) {
            throw UsageError("--rollouts does not go with \(other)")
        }
        if isEmbedded, servers ?? 3 < 3 { throw UsageError("--embedded needs at least three servers") }
        if resizes, servers != nil || observers != nil { throw UsageError("--resize chooses the servers itself") }
        if checksSpecification, resizes || damagesDisks {
            throw UsageError("the specification knows neither changes of the ensemble nor damaged disks")
        }
        if checksSpecification, servers == 1, observers ?? 0 == 0 {
            throw UsageError("the specification knows no server that stands alone")
        }
    }

    /// The bugs that can be planted.
    var bugs: [String] {
        if judgesRecovery { return [RecoveryCampaign.plantedBug] }
        if enumeration != nil { return OperatorBug.allCases.map(\.rawValue) }
        if hasOperator { return OperatorRun.Bug.allCases.map(\.rawValue) }
        guard recipes != nil else { return PlantedBug.allCases.map(\.rawValue) }
        return RecipeBug.allCases.filter { $0.isOfServices == isServices }.map(\.rawValue)
    }

    private static func families(_ text: String) throws(UsageError) -> [RecipeFamily] {
        if text.isEmpty || text == "all" { return RecipeFamily.mixed }
        var families: [RecipeFamily] = []
        for name in text.split(separator: ",") {
            guard let family = RecipeFamily(rawValue: String(name)) else {
                throw UsageError("no recipe is called \(name)")
            }
            families.append(family)
        }
        guard !families.isEmpty else { throw UsageError("--recipes \(text): expected names") }
        return families
    }

    private static func steps(_ text: String) throws(UsageError) -> [OperatorStep] {
        var steps: [OperatorStep] = []
        for name in text.split(separator: ",") {
            guard let step = OperatorStep(name) else { throw UsageError("no step is called \(name)") }
            steps.append(step)
        }
        guard steps.count <= 8 else { throw UsageError("--sequence takes at most 8 steps") }
        return steps
    }

    private static func bounds(_ text: String) throws(UsageError) -> [ExplorationBounds] {
        if text.isEmpty { return ExplorationBounds.ladder }
        guard let bounds = ExplorationBounds(text) else { throw UsageError("--explore \(text): expected bounds") }
        return [bounds]
    }

    private static func profiles(_ text: String) throws(UsageError) -> [FaultProfile] {
        if text == "all" { return FaultProfile.all }
        if text == "faults" { return FaultProfile.all.filter { !$0.kinds.isEmpty } }
        var profiles: [FaultProfile] = []
        for name in text.split(separator: ",") {
            guard let profile = FaultProfile.named(String(name)) else {
                throw UsageError("no profile is called \(name)")
            }
            profiles.append(profile)
        }
        guard !profiles.isEmpty else { throw UsageError("--profile \(text): expected names") }
        return profiles
    }

    /// Returns a function that runs one seed.
    func runner(_ profile: FaultProfile) -> @Sendable (UInt64) -> RunReport {
        let run = traced(profile)
        return { run($0, false) }
    }

    /// Returns a function that runs one seed, and keeps a trace if its second argument is `true`.
    func traced(_ profile: FaultProfile) -> @Sendable (UInt64, Bool) -> RunReport {
        let lines = lines
        let bug = recipes == nil ? planted.flatMap(PlantedBug.init(rawValue:)) : nil
        if clientsMove || bug?.needsMoves == true {
            var servers = checked(.init(planted: bug))
            servers.finishesInput = true
            let sweep = MovingSweep(profile, servers: servers, clients: (), options: options(profile))
            return { sweep.run(seed: $0, keepsTrace: $1, traceLimit: lines) }
        }
        if hasForeignParties || bug?.needsForeignParties == true { return foreign(profile, planted: bug) }
        guard let recipes else {
            let sweep = clusters(profile)
            return { sweep.run(seed: $0, keepsTrace: $1, traceLimit: lines) }
        }
        let sweep = clusters(profile, using: recipes).withPlainLocks(hasPlainLocks)
        return { sweep.run(seed: $0, keepsTrace: $1, traceLimit: lines) }
    }

    /// Runs odd seeds with foreign clients, and even seeds with Conclave's client, which then logs in too.
    private func foreign(_ profile: FaultProfile, planted: PlantedBug?) -> @Sendable (UInt64, Bool) -> RunReport {
        var (servers, clients) = (ReplicaServer.Setup(planted: planted), WorkloadClient.Setup(planted: planted))
        (servers.hasForeignParties, clients.logsIn) = (true, true)
        let foreign = ForeignSweep(profile, servers: servers, clients: (), options: options(profile))
        let own = ClusterSweep(profile, servers: servers, clients: clients, options: options(profile))
        return { [lines] seed, keepsTrace in
            seed.isMultiple(of: 2)
                ? own.run(seed: seed, keepsTrace: keepsTrace, traceLimit: lines)
                : foreign.run(seed: seed, keepsTrace: keepsTrace, traceLimit: lines)
        }
    }

    private func clusters(_ profile: FaultProfile, using recipes: [RecipeFamily]) -> RecipeSweep {
        let bug = planted.flatMap(RecipeBug.init(rawValue:))
        let recipes = isServices && recipes == RecipeFamily.mixed ? RecipeFamily.ofServices : recipes
        // Search for a bug only in the recipes in which it can occur.
        let possible = recipes.filter { bug?.families.contains($0) ?? true }
        let families = possible.isEmpty ? recipes : possible
        let options = options(profile)
        if isEmbedded { return .embedded(profile, families: families, options: options) }
        if isServices { return .services(profile, families: families, planted: bug, options: options) }
        var (servers, clients) = (checked(.init()), RecipeClient.Setup(families: families, planted: bug))
        if hasRefusals || bug == .countsRefusals { (servers.refusesWrites, clients.hasRefusals) = (true, true) }
        return RecipeSweep(profile, servers: servers, clients: clients) { RecipeSweep.shortened(options($0)) }
    }

    private func clusters(_ profile: FaultProfile) -> ClusterSweep {
        let bug = planted.flatMap(PlantedBug.init(rawValue:))
        // The bug `takesShorterPackets` shows only in runs that test limits.
        let triesLimits = triesLimits || bug == .takesShorterPackets
        return ClusterSweep(
            profile, servers: checked(.init(planted: bug, triesLimits: triesLimits)),
            clients: .init(planted: bug, triesLimits: triesLimits), options: options(profile))
    }

    private func checked(_ setup: ReplicaServer.Setup) -> ReplicaServer.Setup {
        var setup = setup
        setup.checksSpecification = checksSpecification
        return setup
    }

    private func options(_ profile: FaultProfile) -> @Sendable (UInt64) -> SimulationOptions {
        let (servers, observers, hasJudges) = (servers, observers, hasJudges)
        // The bug `votesWithEmptyDisk` shows only in runs that damage disks.
        let (resizes, damagesDisks) = (resizes, damagesDisks || planted == PlantedBug.votesWithEmptyDisk.rawValue)
        return { [isServices, hasRollouts] seed in
            var options: SimulationOptions = isServices ? .ofService(seed: seed) : .drawn(seed: seed)
            if profile == .physics { options = .withPhysics(seed: seed) }
            if profile == .slowDisks { options = .withSlowDisks(seed: seed) }
            options.hasJudges = hasJudges
            options.damagesDisks = damagesDisks
            if resizes { options.resize() }
            if hasRollouts { options.rollOut() }
            if let servers {
                options.servers = servers
                options.observers = 0
            }
            if let observers {
                options.servers += observers - options.observers
                options.observers = observers
            }
            return options
        }
    }

    /// Returns the command that replays a seed.
    func replayCommand(_ seed: UInt64, _ profile: FaultProfile) -> String {
        var command = "swift run -c release simulate --replay \(seed) --profile \(profile.name)"
        if let servers { command += " --servers \(servers)" }
        if let observers { command += " --observers \(observers)" }
        if let recipes { command += " --recipes \(Self.names(recipes))" }
        if isServices { command += " --services" }
        if isEmbedded { command += " --embedded" }
        if hasRefusals { command += " --refusals" }
        if hasPlainLocks { command += " --plain-locks" }
        if resizes { command += " --resize" }
        if hasRollouts { command += " --rollouts" }
        if damagesDisks { command += " --damage" }
        if clientsMove { command += " --moves" }
        if hasForeignParties { command += " --foreign" }
        if triesLimits { command += " --limits" }
        if checksSpecification { command += hasJudges ? " --specification" : " --specification only" }
        if let planted { command += " --planted \(planted)" }
        return command
    }

    private static func names(_ families: [RecipeFamily]) -> String {
        families == RecipeFamily.mixed ? "all" : families.map(\.rawValue).joined(separator: ",")
    }
}
