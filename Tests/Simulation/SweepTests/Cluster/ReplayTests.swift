import ClusterSimulation
import ConclaveSimulator
import TestLanes
import Testing

/// Debugging relies on two properties: equal seeds give equal runs, and a failure can be replayed.
@Suite(.aside) struct ReplayTests {
    private static func sweep(_ profile: FaultProfile, _ bug: PlantedBug? = nil) -> ClusterSweep {
        ClusterSweep(profile, servers: .init(planted: bug), clients: .init(planted: bug)) { seed in
            var options = SimulationOptions.drawn(seed: seed)
            options.safetyMilliseconds = 1_000
            return options
        }
    }

    @Test("The same seed gives the same run with or without tracing, and another seed gives a different run")
    func sameSeedSameRun() {
        let sweep = Self.sweep(.everything)
        let first = sweep.run(seed: 100)
        let second = sweep.run(seed: 100, keepsTrace: true)
        #expect(first.digest == second.digest)
        #expect(first.events == second.events)
        #expect(first.trace == nil)
        #expect(second.trace?.lines.isEmpty == false)
        #expect(first.digest != sweep.run(seed: 101).digest)
    }

    @Test("A failed run names the violated guarantee and a replay command, and its seed reproduces the violation")
    func failureCanBeReplayed() throws {
        let sweep = Self.sweep(.none, .commitsAtOnce)
        let failure = try #require(sweep.run(0..<5, stopsAtFailure: true).failures.first)
        let text = ReplayCommand(filter: "ClusterTests", commit: "abc").text(failure, profile: "none")
        #expect(text.contains("CONCLAVE_SIMULATION_SEED=\(failure.options.seed) "))
        #expect(text.contains("git checkout abc"))
        #expect(text.contains("a commit is durable on a quorum"))
        let again = sweep.run(seed: failure.options.seed, keepsTrace: true)
        #expect(again.violation == failure.violation)
        #expect(again.trace?.lines.last?.contains("VIOLATION") == true)
    }
}
