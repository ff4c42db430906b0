import ClusterSimulation
import ConclaveSimulator
import RecipeSimulation
import TestLanes
import Testing

/// One short run of each simulator. The sweeps are in `SweepTests`, because a debug build simulates slowly.
@Suite("One short run of each simulator", .aside) struct ShortRunTests {
    @Test("A simulated cluster whose leader loses power violates neither a guarantee nor the model of ZAB")
    func cluster() {
        var (servers, options) = (ReplicaServer.Setup(), SimulationOptions(seed: 1))
        (servers.checksSpecification, options.clients, options.safetyMilliseconds) = (true, 1, 900)
        let fault = PlannedFault(.powerLoss, atMilliseconds: 600, lastsMilliseconds: 200, target: .leader, choice: 0)
        var simulation = Simulation<ReplicaServer, WorkloadClient>(
            options, plan: FaultPlan(faults: [fault]), servers: servers, clients: .init())
        let report = simulation.run()
        #expect(report.violation == nil && report.elections == 2)
    }

    @Test("Simulated clients that compete for a lock under faults violate no guarantee")
    func recipes() {
        let report = RecipeSweep.recipes(.everything, families: [.lock], safetyMilliseconds: 1_000).run(seed: 1)
        #expect(report.violation == nil && report.tallies["grants", default: 0] > 0)
    }

    @Test("A simulated ensemble violates no guarantee under one seed's operator actions")
    func operatorActions() {
        let run = OperatorRun(seed: 1)
        #expect(run.failure == nil && run.acknowledged > 0, "simulate --operator --replay 1")
    }

    @Test("A simulated ensemble keeps every guarantee when an operator wipes one member")
    func operatorStep() throws {
        let (_, excuses, broken) = OperatorEnumeration.replay([try #require(OperatorStep("wipe:1"))])
        #expect(broken == nil && excuses.isEmpty, "simulate --operator --sequence wipe:1")
    }
}
