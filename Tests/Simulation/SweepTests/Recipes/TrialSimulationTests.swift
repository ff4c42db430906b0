import ConclaveSimulator
import RecipeSimulation
import TestLanes
import Testing

/// A few seeds of `simulate --services --recipes settingTrials`.
@Suite(.aside) struct TrialSimulationTests {
    private func sweep(planted: RecipeBug? = nil) -> RecipeSweep {
        .services(.everything, families: [.settingTrials], planted: planted)
    }

    @Test("Trials of settings keep their guarantees under simulated faults")
    func promises() {
        let report = sweep().run(1...24)
        #expect(report.failures.isEmpty)
        for tally in ["candidates used", "trials passed"] { #expect(report.tallies[tally, default: 0] > 0) }
    }

    @Test("The simulator finds trials whose writes check no version")
    func found() throws {
        let failure = sweep(planted: .writesBlindly).run(1...1_000, stopsAtFailure: true).failures.first
        #expect("\(try #require(failure?.violation))".contains("trials:"))
    }
}
