import ClusterSimulation
import ConclaveArguments
import ConclaveSimulator
import RecipeSimulation

/// The options of `simulate`, and its help.
enum SimulateOption {
    static let seeds = OptionSpecification(
        "--seeds", value: "N", repeats: true,
        help: "the number of seeds of every profile (100, or 400 with --planted)")
    static let first = OptionSpecification("--first", value: "S", repeats: true, help: "the first seed (1)")
    static let profile = OptionSpecification(
        "--profile", value: "NAMES", repeats: true, help: "runs only these profiles of faults, separated by commas")
    static let servers = OptionSpecification(
        "--servers", value: "N", repeats: true, help: "the number of voters, which the seed chooses otherwise")
    static let observers = OptionSpecification(
        "--observers", value: "K", repeats: true, help: "the number of observers, which the seed chooses otherwise")
    static let jobs = OptionSpecification(
        "--jobs", value: "N", repeats: true, help: "how many clusters run at a time (one for each processor)")
    static let replay = OptionSpecification(
        "--replay", value: "SEED", repeats: true, help: "runs one seed of each profile, and prints its trace")
    static let lines = OptionSpecification(
        "--lines", value: "N", repeats: true, help: "how many lines of the trace are printed (400)")
    static let recipes = OptionSpecification(
        "--recipes", value: "NAMES", isValueOptional: true, repeats: true,
        help: "clients use all recipes, or these, instead of only reading and writing nodes")
    static let services = OptionSpecification(
        "--services", repeats: true,
        help: "clients use recipes as services do: on nested paths, in scopes, with many tasks, at the end of the "
            + "sequence numbers; servers differ in their ticks and limits for sessions")
    static let recovery = OptionSpecification(
        "--recovery", repeats: true,
        help: "runs a service's load with and without one disturbance, after which both must succeed equally often")
    static let embedded = OptionSpecification(
        "--embedded", repeats: true,
        help: "each server shares a process with a client that uses recipes, and up to two volumes are lost")
    static let limits = OptionSpecification(
        "--limits", repeats: true,
        help: "servers accept only a few thousand bytes, some fewer than others, and clients try those limits; "
            + "servers also differ in their ticks and limits for sessions")
    static let moves = OptionSpecification(
        "--moves", repeats: true,
        help: "clients move between servers with writes in flight, and reuse their xids as kazoo does")
    static let foreign = OptionSpecification(
        "--foreign", repeats: true,
        help: "servers enforce SASL, one of them stores its epoch early as Apache 3.8.0 does, and with odd seeds "
            + "the clients believe what Curator and kazoo believe")
    static let refusals = OptionSpecification(
        "--refusals", repeats: true,
        help: "clients use locks and elections at servers that refuse or throttle writes without their leader")
    static let plainLocks = OptionSpecification(
        "--plain-locks", repeats: true,
        help: "clients use recipes whose locks run without receipts, the local line and short listings")
    static let resize = OptionSpecification(
        "--resize", repeats: true, help: "the ensemble grows from one voter to three and five, and shrinks to three")
    static let rollouts = OptionSpecification(
        "--rollouts", repeats: true,
        help: "rolling deploys add, remove and rename the members of an embedded ensemble, and are rolled back")
    static let damage = OptionSpecification(
        "--damage", repeats: true, help: "disks are damaged and replaced, besides the faults of the profile")
    static let withOperator = OptionSpecification(
        "--operator", repeats: true,
        help: "an operator grows the ensemble and restores, swaps, copies, rolls back and wipes disks; no profiles")
    static let enumerate = OptionSpecification(
        "--enumerate", value: "DEPTH", repeats: true,
        help: "with --operator, runs every sequence of up to DEPTH operator steps on three members")
    static let sequence = OptionSpecification(
        "--sequence", value: "STEPS", repeats: true,
        help: "with --operator, runs one such sequence, such as wipe:1,wipe:2,recover:3, and prints its trace")
    static let specification = OptionSpecification(
        "--specification", value: "only", isValueOptional: true, repeats: true,
        help: "checks every step against the published model of ZAB; with `only` no other judge runs, "
            + "and --planted takes the bugs of consensus")
    static let explore = OptionSpecification(
        "--explore", value: "BOUNDS", isValueOptional: true, repeats: true,
        help: "visits every state of small ensembles breadth-first, within growing bounds or within any part of "
            + "servers=3,writes=1,crashes=1,breaks=1,timeouts=1,serving,votes,snapshots")
    static let seconds = OptionSpecification(
        "--seconds", value: "N", repeats: true, help: "how long --explore may take (180)")
    static let planted = OptionSpecification(
        "--planted", value: "NAME", isValueOptional: true, repeats: true,
        help: "plants this bug, or each bug in turn, and runs until it is found")

    static let command = CommandSpecification(
        "simulate", summary: "runs whole clusters in simulated time, one for each seed, and checks every promise",
        usage: "[OPTIONS]",
        options: [
            seeds, first, profile, servers, observers, jobs, replay, lines, recipes, services, limits, moves, refusals,
            foreign, embedded, plainLocks, resize, rollouts, damage, withOperator, enumerate, sequence, specification,
            explore, recovery, seconds, planted,
        ])

    static var help: String {
        let names: [(String, [String])] = [
            (
                "Profiles",
                FaultProfile.all.map(\.name) + [
                    "leaders", "last-words", "expiries", "synchronisations", "hand-overs", "physics", "slow-disks",
                ]
            ),
            ("Recipes", RecipeFamily.allCases.map(\.rawValue)),
            ("Planted bugs", PlantedBug.allCases.map(\.rawValue)),
            ("  with --recipes", RecipeBug.allCases.filter { !$0.isOfServices }.map(\.rawValue)),
            ("  with --services", RecipeBug.allCases.filter(\.isOfServices).map(\.rawValue)),
            ("  with --recovery", [RecoveryCampaign.plantedBug]),
            ("  with --operator", OperatorRun.Bug.allCases.map(\.rawValue)),
            ("  with --enumerate", OperatorBug.allCases.map(\.rawValue)),
        ]
        return """
            simulate: \(command.summary).

            \(HelpText.options(of: command))
            \(HelpText.columns(names.map { ($0, $1.joined(separator: ", ")) }, width: 120))
            `--profile all` leaves out the last seven profiles, and `--profile faults` also leaves out none. The
            profile physics has default settings, distance, slow links, proxies and work that takes time. In slow-disks,
            the syncs of all servers take from 1 ms to 3 s. Neither allows a needless election.

            The status is 1 if a promise was broken, and 2 if the command line was not understood.
            """
    }
}
