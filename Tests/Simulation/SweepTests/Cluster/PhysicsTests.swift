import ClusterSimulation
import ConclaveSimulator
import TestLanes
import Testing

/// Runs with distance, slow links, proxies and work that takes time; `simulate --profile physics` makes many more.
@Suite(.aside) struct PhysicsTests {
    private func sweep(_ bug: PlantedBug?) -> ClusterSweep {
        ClusterSweep(.physics, servers: .init(planted: bug), clients: .init(planted: bug)) { seed in
            var options = SimulationOptions.withPhysics(seed: seed)
            options.physics?.bitsPerSecond = 5_000_000
            options.physics?.sites = Array(0..<3)
            return options
        }
    }

    @Test("On links of 5 Mbit/s, the ensemble keeps its leader unless the leader hangs")
    func stable() {
        let report = sweep(nil).run(1...3)
        #expect(report.failures.map(\.violation) == [] && report.answeredWrites > 50)
    }

    @Test(
        "The checker finds planted timing bugs that cause needless elections or make clients leave a healthy server",
        arguments: PlantedBug.allCases.filter(\.needsPhysics).map(\.rawValue))
    func planted(_ name: String) {
        let failures = sweep(PlantedBug(rawValue: name)).run(1...8, stopsAtFailure: true).failures
        // A follower that works without a pause is left by its clients before a leader has done so.
        let rules = ["no needless election", name == "worksWithoutBudget" ? "a server that is well is not left" : ""]
        #expect(failures.contains { rules.contains($0.violation?.rule ?? "none") })
    }

    @Test("Slow disks on all servers cause neither an election nor a lost lock")
    func slowDisks() {
        let report = ClusterSweep(.slowDisks, servers: .init(), clients: .init(planted: nil)) {
            .withSlowDisks(seed: $0)
        }.run(1...2)
        #expect(report.failures.map(\.violation) == [] && report.answeredWrites > 20)
    }
}
