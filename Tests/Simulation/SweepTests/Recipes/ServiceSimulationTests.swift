import ClusterSimulation
import ConclaveSimulator
import RecipeSimulation
import TestLanes
import Testing

/// Recipes as services use them, a few seeds of each situation; `simulate --services` runs as many as one likes.
@Suite(.aside) struct ServiceSimulationTests {
    struct Case: Sendable, CustomTestStringConvertible {
        let family: RecipeFamily
        /// What must have happened, so that the runs test something.
        let tally: String
        /// A seed with a short run in which it does. If a change of the code ends that, the next ones are tried.
        let first: UInt64

        init(_ family: RecipeFamily, _ tally: String, from first: UInt64) {
            (self.family, self.tally, self.first) = (family, tally, first)
        }

        var testDescription: String { "\(family.rawValue): \(tally)" }
    }

    private static let cases: [Case] = [
        Case(.configuration, "pins", from: 2),
        Case(.queue, "containers removed at shared paths", from: 26),
        Case(.ids, "calls beyond the last number", from: 21),
        Case(.lock, "scopes that lost their hold", from: 9),
        Case(.lock, "grants before the delete", from: 1),
        Case(.readWrite, "grants of other libraries", from: 21),
        Case(.delayedLock, "grants by receipt", from: 2),
        Case(.boundedQueue, "runs crowded", from: 5),
        Case(.readWrite, "runs overloaded", from: 3),
        Case(.changingLock, "downgrades in scopes", from: 2),
        Case(.heartbeats, "members called silent", from: 7),
        Case(.progress, "workers", from: 1),
        Case(.priorityQueue, "ranked items taken", from: 2),
        Case(.delayQueue, "ranked items taken", from: 2),
        Case(.doubleBarrier, "members that failed", from: 2),
        Case(.breakingBarrier, "waits at broken barriers", from: 1),
        Case(.breakingDoubleBarrier, "waits at broken barriers", from: 1),
    ]

    private static func sweep(_ families: [RecipeFamily], planted: RecipeBug? = nil) -> RecipeSweep {
        .services(.everything, families: families, planted: planted)
    }

    @Test(
        "A recipe that a simulated service uses keeps its guarantees under faults, and reaches the targeted scenario",
        arguments: cases)
    func promises(_ tried: Case) {
        let sweep = Self.sweep([tried.family])
        let hasHappened = (tried.first..<tried.first + 30).contains { seed in
            let report = sweep.run(seed...seed)
            #expect(report.failures.first?.violation == nil, "seed \(seed)")
            return report.tallies[tried.tally, default: 0] > 0
        }
        #expect(hasHappened)
    }

    @Test(
        "A bug planted in a simulated service is reported as a violation of the expected guarantee",
        arguments: [
            (RecipeBug.leavesContainer, RecipeFamily.configuration, "what was acknowledged stays", 6 as UInt64),
            (.downgradeEndsScope, .changingLock, "S5: windows of holders do not overlap", 8),
            (.ignoresLostHold, .lock, "no scope returns success if its hold ended before its body did", 2),
        ])
    func found(_ bug: RecipeBug, _ family: RecipeFamily, _ rule: String, _ first: UInt64) {
        let report = Self.sweep([family], planted: bug).run(first..<first + 40, stopsAtFailure: true)
        #expect(report.failures.first?.violation?.rule == rule)
    }
}
