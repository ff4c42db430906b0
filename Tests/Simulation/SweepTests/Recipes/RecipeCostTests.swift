import ClusterSimulation
import ConclaveSimulator
import RecipeSimulation
import TestLanes
import Testing

/// What recipes cost when nothing goes wrong: counted in requests and notifications, not in time.
@Suite(.aside) struct RecipeCostTests {
    private typealias Run = Simulation<ReplicaServer, RecipeClient>

    /// One run without faults and without anybody who gives up.
    private static func run(_ family: RecipeFamily, clients: Int, actors: Int) throws -> Run {
        try run(family, clients: clients, actors: actors, hasPlainLocks: false).run
    }

    private static func run(
        _ family: RecipeFamily, clients: Int, actors: Int, hasPlainLocks: Bool
    ) throws -> (run: Run, report: RunReport) {
        var options = SimulationOptions(seed: 5)
        options.clients = clients
        // A hold that waits longer for an answer than it watches nothing would cost a request more.
        options.network.spikesPerMille = 0
        options.safetyMilliseconds = 1_000
        var scenario = Scenario(options, families: [family])
        scenario.places = [.init(family: family, name: "cost")]
        scenario.actors = actors
        scenario.restMilliseconds = 3
        scenario.holdMilliseconds = 3
        scenario.withdrawsPerMille = 0
        scenario.triesPerMille = 0
        scenario.usesPerMille = 0
        scenario.handsOverPerMille = 0
        scenario.sessionMilliseconds = nil
        var setup = RecipeClient.Setup(families: [family], scenario: scenario)
        setup.hasPlainLocks = hasPlainLocks
        var run = Run(options, plan: .none, servers: .init(), clients: setup)
        let report = run.run()
        try #require(report.violation == nil)
        return (run, report)
    }

    /// The requests below the place of the recipe, without those that made it, or found that the server had removed it.
    private static func requests(_ client: RecipeClient) -> Int {
        client.record.operations.count { operation in
            if case .error = operation.answer?.response { return false }
            return switch operation.request {
            case .create(let path, _, _, let isSequential): isSequential && path.hasPrefix("/recipe/cost/")
            case .delete(let path, _), .exists(let path), .get(let path), .children(let path), .sync(let path):
                path.hasPrefix("/recipe/cost")
            case .multi(let parts): !parts.isEmpty
            case .set, .check, .bundle: false
            }
        }
    }

    @Test(
        "Acquiring and releasing an uncontended lock or leadership costs at most three requests",
        arguments: [(RecipeFamily.lock, 3), (.election, 3), (.readWrite, 3), (.firstCome, 2)])
    func alone(_ family: RecipeFamily, _ limit: Int) throws {
        let run = try Self.run(family, clients: 1, actors: 1)
        let client = try #require(run.clients[0])
        #expect(client.grants > 15)
        // The first attempt finds no parent and asks once more.
        #expect(Self.requests(client) <= client.grants * limit + 1)
    }

    @Test("Releasing a lock notifies at most the holder and one waiter, however many clients wait", arguments: [2, 16])
    func herd(_ waiters: Int) throws {
        let run = try Self.run(.lock, clients: 2, actors: waiters / 2)
        let clients = run.clients.compactMap(\.self)
        let grants = clients.reduce(0) { $0 + $1.grants }
        let told = clients.reduce(0) { sum, client in sum + client.record.watches.count(where: \.hasWoken) }
        #expect(grants > 15)
        #expect(told <= grants * 2)
        #expect(told > grants / 2)
    }

    @Test(
        "A contended lock uses all three optimisations, and none of them when they are switched off",
        arguments: [false, true])
    func shortcuts(areOff: Bool) throws {
        let (run, report) = try Self.run(.lock, clients: 2, actors: 8, hasPlainLocks: areOff)
        // The record has a short listing as an `exists` of the lock's parent.
        let shortListings = run.clients.compactMap(\.self).flatMap(\.record.operations).count { operation in
            if case .exists("/recipe/cost") = operation.request { true } else { false }
        }
        #expect(report.tallies["grants", default: 0] > 15)
        #expect((report.tallies["grants by receipt", default: 0] == 0) == areOff)
        #expect((report.tallies["grants before the delete", default: 0] == 0) == areOff)
        #expect((shortListings == 0) == areOff)
    }
}
