import ClusterSimulation
import ConclaveSimulator
import Foundation
import RecipeSimulation

/// What the command line asks for.
struct Arguments {
    struct Mistake: Error {
        let message: String
    }

    /// How many of each profile.
    var seeds: UInt64 = 100
    var first: UInt64 = 1
    var servers: Int?
    var observers: Int?
    var jobs = ProcessInfo.processInfo.activeProcessorCount
    /// Clients use these recipes; `nil`: they read and write nodes.
    var recipes: [RecipeFamily]?
    /// They live like services.
    var isServices = false
    /// An operator handles disks and lists.
    var hasOperator = false
    /// The name of the bug; which bugs there are depends on the clients.
    var planted: String?
    /// Servers have small limits, and clients try them.
    var triesLimits = false
    /// Clients move while they write, and count their requests anew.
    var clientsMove = false
    /// The ensemble grows and shrinks.
    var resizes = false
    /// Disks are damaged and replaced.
    var damagesDisks = false
    /// Every step is checked against the model of ZAB.
    var checksSpecification = false
    /// The simulator's own judges are on.
    var hasJudges = true
    /// What is explored breadth-first, in place of runs from seeds, and for how long.
    var explored: [ExplorationBounds] = []
    var seconds: UInt64 = 180
    /// All bugs, one after another.
    var wantsTable = false
    var replay: UInt64?
    var lines = 400
    var profiles = FaultProfile.all
    var wantsHelp = false

    init(_ arguments: some Collection<String>) throws(Mistake) {
        var rest = Array(arguments)[...]
        if rest.contains("--planted") { seeds = 400 }
        while let name = rest.popFirst() {
            if name == "--help" || name == "-h" {
                wantsHelp = true
                continue
            }
            if name == "--specification" {
                checksSpecification = true
                if rest.first == "only" {
                    hasJudges = false
                    rest.removeFirst()
                }
                continue
            }
            if name == "--resize" || name == "--damage" {
                if name == "--resize" { resizes = true } else { damagesDisks = true }
                continue
            }
            if name == "--services" {
                isServices = true
                continue
            }
            if name == "--operator" {
                hasOperator = true
                continue
            }
            if name == "--moves" {
                clientsMove = true
                continue
            }
            if name == "--limits" {
                triesLimits = true
                continue
            }
            if name == "--planted", rest.first?.hasPrefix("--") ?? true {
                wantsTable = true
                continue
            }
            if name == "--recipes", rest.first?.hasPrefix("--") ?? true {
                recipes = RecipeFamily.mixed
                continue
            }
            if name == "--explore", rest.first?.hasPrefix("--") ?? true {
                explored += ExplorationBounds.ladder
                continue
            }
            guard let value = rest.popFirst() else { throw Mistake(message: "\(name) needs a value, or is not known") }
            switch name {
            case "--seeds": seeds = min(try Self.number(value, name), 1 << 40)
            case "--first": first = min(try Self.number(value, name), 1 << 60)
            case "--servers": servers = max(1, Int(try Self.number(value, name) % 64))
            case "--observers": observers = Int(try Self.number(value, name) % 32)
            case "--jobs": jobs = max(1, Int(try Self.number(value, name) % 256))
            case "--replay": replay = try Self.number(value, name)
            case "--lines": lines = Int(try Self.number(value, name) % 100_000_000)
            case "--seconds": seconds = max(1, min(try Self.number(value, name), 1 << 30))
            case "--explore":
                guard let bounds = ExplorationBounds(value) else { throw Mistake(message: "\(value) are no bounds") }
                explored.append(bounds)
            case "--planted": planted = value
            case "--recipes": recipes = try Self.families(value)
            case "--profile": profiles = try Self.profiles(value)
            default: throw Mistake(message: "\(name) is not known")
            }
        }
        if isServices, recipes == nil { recipes = RecipeFamily.mixed }
        if isServices, checksSpecification || triesLimits {
            throw Mistake(message: "--services goes with neither --specification nor --limits")
        }
        if clientsMove, recipes != nil || triesLimits || planted != nil || wantsTable || profiles.contains(.physics) {
            throw Mistake(message: "--moves goes with none of --recipes, --services, --limits, --planted and physics")
        }
        if let planted, !bugs.contains(planted) { throw Mistake(message: "no bug is called \(planted)") }
        let others = arguments.filter {
            $0.hasPrefix("--") && !["--explore", "--seconds", "--planted", "--help"].contains($0)
        }
        if !explored.isEmpty, wantsTable || !others.isEmpty {
            throw Mistake(message: "--explore goes only with --seconds and --planted NAME")
        }
        let ofOperator = ["--operator", "--seeds", "--first", "--jobs", "--replay", "--lines", "--planted", "--help"]
        if hasOperator, let other = arguments.first(where: { $0.hasPrefix("--") && !ofOperator.contains($0) }) {
            throw Mistake(message: "--operator does not go with \(other)")
        }
        if profiles.contains(.physics),
            recipes != nil || triesLimits || resizes || damagesDisks || servers ?? observers != nil
        {
            throw Mistake(message: "the profile physics chooses its servers and clients itself")
        }
        if resizes, servers != nil || observers != nil { throw Mistake(message: "--resize chooses the servers itself") }
        if checksSpecification, resizes || damagesDisks {
            throw Mistake(message: "the specification knows neither changes of the ensemble nor damaged disks")
        }
        if checksSpecification, servers == 1, observers ?? 0 == 0 {
            throw Mistake(message: "the specification knows no server that stands alone")
        }
    }

    /// The bugs that can be planted.
    var bugs: [String] {
        if hasOperator { return OperatorRun.Bug.allCases.map(\.rawValue) }
        guard recipes != nil else { return PlantedBug.allCases.map(\.rawValue) }
        return RecipeBug.allCases.filter { $0.isOfServices == isServices }.map(\.rawValue)
    }

    private static func families(_ text: String) throws(Mistake) -> [RecipeFamily] {
        if text == "all" { return RecipeFamily.mixed }
        var families: [RecipeFamily] = []
        for name in text.split(separator: ",") {
            guard let family = RecipeFamily(rawValue: String(name)) else {
                throw Mistake(message: "no recipe is called \(name)")
            }
            families.append(family)
        }
        guard !families.isEmpty else { throw Mistake(message: "--recipes \(text): expected names") }
        return families
    }

    private static func number(_ text: String, _ name: String) throws(Mistake) -> UInt64 {
        guard let number = UInt64(text) else { throw Mistake(message: "\(name) \(text): expected a number") }
        return number
    }

    private static func profiles(_ text: String) throws(Mistake) -> [FaultProfile] {
        if text == "all" { return FaultProfile.all }
        if text == "faults" { return FaultProfile.all.filter { !$0.kinds.isEmpty } }
        var profiles: [FaultProfile] = []
        for name in text.split(separator: ",") {
            guard let profile = FaultProfile.named(String(name)) else {
                throw Mistake(message: "no profile is called \(name)")
            }
            profiles.append(profile)
        }
        guard !profiles.isEmpty else { throw Mistake(message: "--profile \(text): expected names") }
        return profiles
    }

    /// What runs one seed.
    func runner(_ profile: FaultProfile) -> @Sendable (UInt64) -> RunReport {
        let run = traced(profile)
        return { run($0, false) }
    }

    /// The same, keeping the trace or not.
    func traced(_ profile: FaultProfile) -> @Sendable (UInt64, Bool) -> RunReport {
        let lines = lines
        if clientsMove {
            let sweep = MovingSweep(profile, servers: checked(.init()), clients: (), options: options(profile))
            return { sweep.run(seed: $0, keepsTrace: $1, traceLimit: lines) }
        }
        guard let recipes else {
            let sweep = clusters(profile)
            return { sweep.run(seed: $0, keepsTrace: $1, traceLimit: lines) }
        }
        let sweep = clusters(profile, using: recipes)
        return { sweep.run(seed: $0, keepsTrace: $1, traceLimit: lines) }
    }

    private func clusters(_ profile: FaultProfile, using recipes: [RecipeFamily]) -> RecipeSweep {
        let bug = planted.flatMap(RecipeBug.init(rawValue:))
        let recipes = isServices && recipes == RecipeFamily.mixed ? RecipeFamily.ofServices : recipes
        // A bug is looked for where it can be made.
        let possible = recipes.filter { bug?.families.contains($0) ?? true }
        let families = possible.isEmpty ? recipes : possible
        let options = options(profile)
        if isServices { return .services(profile, families: families, planted: bug, options: options) }
        return RecipeSweep(
            profile, servers: checked(.init()), clients: .init(families: families, planted: bug)
        ) { seed in
            RecipeSweep.shortened(options(seed))
        }
    }

    private func clusters(_ profile: FaultProfile) -> ClusterSweep {
        let bug = planted.flatMap(PlantedBug.init(rawValue:))
        // That bug shows only there.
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
        // That bug shows only there.
        let (resizes, damagesDisks) = (resizes, damagesDisks || planted == PlantedBug.votesWithEmptyDisk.rawValue)
        return { [isServices] seed in
            var options: SimulationOptions = isServices ? .ofService(seed: seed) : .drawn(seed: seed)
            if profile == .physics { options = .withPhysics(seed: seed) }
            options.hasJudges = hasJudges
            options.damagesDisks = damagesDisks
            if resizes { options.resize() }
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

    /// What replays a seed.
    func replayCommand(_ seed: UInt64, _ profile: FaultProfile) -> String {
        var command = "swift run -c release simulate --replay \(seed) --profile \(profile.name)"
        if let servers { command += " --servers \(servers)" }
        if let observers { command += " --observers \(observers)" }
        if let recipes { command += " --recipes \(Self.names(recipes))" }
        if isServices { command += " --services" }
        if resizes { command += " --resize" }
        if damagesDisks { command += " --damage" }
        if clientsMove { command += " --moves" }
        if triesLimits { command += " --limits" }
        if checksSpecification { command += hasJudges ? " --specification" : " --specification only" }
        if let planted { command += " --planted \(planted)" }
        return command
    }

    private static func names(_ families: [RecipeFamily]) -> String {
        families == RecipeFamily.mixed ? "all" : families.map(\.rawValue).joined(separator: ",")
    }

    private static func lines(_ bugs: [RecipeBug]) -> String {
        bugs.map(\.rawValue).joined(separator: "\n                           ")
    }

    static var help: String {
        """
        simulate: runs whole clusters of servers and clients in simulated time, with faults, one cluster for each seed, and
        checks every promise.

          --seeds N        how many seeds of every profile (100; with --planted at most 400)
          --first S        the first one (1)
          --profile NAMES  only these kinds of faults: \(FaultProfile.all.map(\.name).joined(separator: ",")),leaders,physics
                           all: those but leaders and physics; faults: all but none
                           physics: default settings, distance, slow links, proxies and work that takes time; no
                           needless election is allowed
          --servers N      voters, instead of what the seed says
          --observers K    observers, instead of what the seed says
          --jobs N         clusters at a time (as many as there are processors)
          --replay SEED    one seed, with its trace; together with --profile
          --lines N        how much of the trace (400)
          --recipes        clients use recipes, instead of only reading and writing nodes
          --recipes NAMES  these recipes: \(RecipeFamily.allCases.map(\.rawValue).joined(separator: ","))
          --services       clients use recipes as services do: on nested paths, in scopes, with many tasks, at the end of
                           the sequence numbers; servers differ in their ticks and limits for sessions
          --limits         servers take no more than some thousand bytes, some less than others, and clients try that;
                           their ticks and limits for sessions differ
          --moves          clients move between servers with writes in flight, and reuse their xids as kazoo does
          --resize         the ensemble grows from one voter to three and five, and shrinks to three
          --damage         disks are damaged and replaced, besides the faults of the profile
          --operator       no profiles: an operator grows the ensemble and restores, swaps, copies, rolls back and wipes disks
          --specification  every step is also checked against the published model of ZAB
          --specification only
                           by nothing else; --planted then takes the bugs of consensus
          --explore        no seeds: every state of small ensembles, breadth-first, within growing bounds
          --explore BOUNDS within these; any part of
                           servers=3,writes=1,crashes=1,breaks=1,timeouts=1,serving,votes,snapshots
          --seconds N      how long that may take (180)
          --planted        with every planted bug, one after another: prints how many runs each took to find
          --planted NAME   with a planted bug, up to the run that finds it:
                           \(PlantedBug.allCases.map(\.rawValue).joined(separator: "\n                           "))
                           with --recipes:
                           \(Self.lines(RecipeBug.allCases.filter { !$0.isOfServices }))
                           with --services:
                           \(Self.lines(RecipeBug.allCases.filter(\.isOfServices)))
                           with --operator: \(OperatorRun.Bug.allCases.map(\.rawValue).joined(separator: ", "))
          --help

        Ends with status 1 if a promise was broken, 2 if the command line was not understood.
        """
    }
}
