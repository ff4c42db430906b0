import ClusterSimulation
import ConclaveSimulator
import TestLanes
import Testing

/// The checker on runs of real servers, with the simulator's judges off. `simulate --specification` does more of it.
@Suite(.aside) struct SpecificationTests {
    private static func run(_ plan: [FaultKind], _ bug: PlantedBug? = nil, checks: Bool = true, seed: UInt64 = 1)
        -> RunReport
    {
        var servers = ReplicaServer.Setup(planted: bug)
        servers.checksSpecification = checks
        var options = SimulationOptions(seed: seed)
        (options.clients, options.hasJudges) = (1, false)
        (options.safetyMilliseconds, options.healingMilliseconds, options.settlingMilliseconds) = (900, 2_000, 1_000)
        let faults = plan.map {
            PlannedFault($0, atMilliseconds: 600, lastsMilliseconds: 200, target: .leader, choice: 0)
        }
        var simulation = Simulation<ReplicaServer, WorkloadClient>(
            options, plan: FaultPlan(faults: faults), servers: servers, clients: .init())
        return simulation.run()
    }

    @Test("The ZAB checker accepts a run with a change of leader, and does not alter its trace")
    func accepted() {
        let report = Self.run([.powerLoss])
        #expect(report.violation == nil)
        #expect(report.elections == 2)
        #expect(report.tallies[SpecificationChecker.Tally.accepted.rawValue] == 1)
        #expect(report.digest == Self.run([.powerLoss], checks: false).digest)
    }

    @Test(
        "The ZAB checker rejects a planted bug at the protocol action that the bug violates",
        arguments: [
            (PlantedBug.countsItselfAsQuorum, "LeaderProcessFOLLOWERINFO"), (.commitsAtOnce, "LeaderProcessACK"),
            (.electsTheStale, "FollowerProcessLEADERINFO"), (.forgetsCurrentEpoch, "NodeStart"),
        ])
    func rejected(_ bug: PlantedBug, _ rule: String) {
        // Whether a server is stale at the power loss depends on the seed.
        for seed: UInt64 in 1...10 {
            guard let violation = Self.run([.powerLossAll], bug, seed: seed).violation else { continue }
            #expect(violation.rule == rule)
            return
        }
        Issue.record("the bug is not found")
    }

    @Test("A planted bug goes unreported when the ZAB checker and the simulator's own checkers are switched off")
    func unnoticed() { #expect(Self.run([], .commitsAtOnce, checks: false).violation == nil) }

    @Test("The ZAB checker counts a run with a damaged disk as left out, not as accepted")
    func leftOut() { #expect(Self.run([.flipBit]).tallies == [SpecificationChecker.Tally.leftOut.rawValue: 1]) }
}
