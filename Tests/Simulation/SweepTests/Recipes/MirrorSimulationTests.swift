import ConclaveSimulator
import RecipeSimulation
import TestLanes
import Testing

/// A few seeds of `simulate --services --recipes subtreeMirror`.
@Suite(.aside) struct MirrorSimulationTests {
    private func sweep(planted: RecipeBug? = nil) -> RecipeSweep {
        .services(.everything, families: [.subtreeMirror], planted: planted)
    }

    @Test("Subtree mirrors keep their guarantees under simulated faults")
    func promises() {
        let report = sweep().run(1...3)
        #expect(report.failures.isEmpty)
        for tally in ["exact copies", "mirror rounds interrupted"] { #expect(report.tallies[tally, default: 0] > 0) }
    }

    @Test(
        "The simulator finds a mirror that misses events or writes without fencing",
        arguments: [(RecipeBug.sleepsOn, "is no state since"), (.writesBlindly, "past the fence")])
    func found(_ bug: RecipeBug, _ finding: String) throws {
        let violation = try #require(sweep(planted: bug).run(1...100, stopsAtFailure: true).failures.first?.violation)
        #expect("\(violation)".contains(finding))
    }
}
