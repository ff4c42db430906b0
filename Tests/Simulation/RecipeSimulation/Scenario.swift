import ConclaveCore
import ConclaveSimulator
import Recipes

/// What the clients of one run do. All clients share the scenario, and each seed draws a different one.
package struct Scenario: Sendable {
    package var places: [Place] = []
    let clients: Int
    /// Whether each client shares a replica with a server.
    let isEmbedded: Bool
    /// The number of concurrent tasks with which each client uses recipes.
    package var actors: Int
    package var restMilliseconds: Int64
    package var holdMilliseconds: Int64
    package var patienceMilliseconds: Int64
    package var withdrawsPerMille: Int64
    package var triesPerMille: Int64
    package var usesPerMille: Int64
    /// How often leaders hand over to a candidate instead of giving up.
    package var handsOverPerMille: Int64
    /// Whether each client has one `EnsembleClient` for all its sessions.
    package var isLasting: Bool
    /// The longest time after which a client closes its session, or `nil` if clients never do.
    package var sessionMilliseconds: Int64?
    /// The longest session timeout that a client asks for.
    var longestTimeoutMilliseconds: Int64 = 4_000

    /// How often a client with a single session is closed soon after one of its calls was cancelled.
    var closesPerMille: Int64
    /// Clients repeat a write that their servers refuse without asking the leader.
    var hasRefusals = false
    /// Locks, elections and semaphores run without receipts, the local line and short listings.
    var hasPlainLocks = false

    /// The situation, or `nil` unless this is the run of a service. The following fields are set only in such runs.
    var situation: Situation?
    /// How often the work of a member of a double barrier fails.
    var failsPerMille: Int64 = 0
    /// Whether clients remove the nodes of holders and waiters, as an operator might.
    var removesNodes = false
    /// How often a contender behaves like one of another library.
    var foreignPerMille: Int64 = 0
    /// A client of another library makes containers at the path of lasting state.
    var makesContainers = false
    /// Until this time, that client stops before it creates the first child of the lasting node.
    var childlessMilliseconds: Int64 = 0
    /// Every call has a timeout, because what it waits for may never come.
    var limitsEveryWait = false

    /// - Parameter families: the recipes to choose from.
    package init(_ options: SimulationOptions, families: [RecipeFamily]) {
        var random = SeededRandom(seed: options.seed ^ 0x7265_6369_7065_7321)
        let first = families[random.index(below: families.count)]
        let second = families[random.index(below: families.count)]
        let chosen = random.chance(perMille: 600) ? [first] : [first, second]
        for (number, family) in chosen.enumerated() {
            let limit = 1 + random.index(below: 4)
            places.append(Place(family: family, name: "\(family.rawValue)\(number)", limit: limit))
        }
        (clients, isEmbedded) = (options.clients, options.isEmbedded)
        actors = Int(random.between(1...3))
        restMilliseconds = random.magnitude(1...500)
        holdMilliseconds = random.magnitude(2...1_000)
        patienceMilliseconds = random.magnitude(1...3_000)
        withdrawsPerMille = random.chance(perMille: 300) ? 0 : random.between(50...600)
        triesPerMille = random.chance(perMille: 500) ? 0 : random.between(50...500)
        usesPerMille = random.between(100...900)
        sessionMilliseconds = random.magnitude(1_000...60_000)
        handsOverPerMille = random.chance(perMille: 500) ? 0 : random.between(50...700)
        isLasting = random.chance(perMille: 400) || options.isEmbedded
        closesPerMille = isLasting || random.chance(perMille: 500) ? 0 : random.between(20...500)
    }

    /// Adds the refused writes. Sessions become shorter than the time for which a cut-off server goes on serving.
    mutating func addRefusals() { (hasRefusals, longestTimeoutMilliseconds) = (true, 1_000) }

    /// Nodes that are children of one recipe's node and belong to another.
    var neighbours: Set<String> {
        guard situation == .nested else { return [] }
        let endings = ["/" + StateWorkload.foreignLockName, "/history", "-state"]
        return Set(places.flatMap { place in endings.flatMap { RecipeHistory.steps(to: place.path + $0) } })
    }
}
