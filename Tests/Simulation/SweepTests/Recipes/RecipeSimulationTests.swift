import ClusterSimulation
import ConclaveSimulator
import RecipeSimulation
import TestLanes
import Testing

/// Recipes as they ship, on real servers under faults, a few seeds of each kind; `simulate --recipes all`
/// runs as many as one likes.
@Suite(.aside) struct RecipeSimulationTests {
    @Test("Recipes keep their guarantees under each fault profile", arguments: FaultProfile.all.map(\.name))
    func promises(_ name: String) throws {
        let profile = try #require(FaultProfile.named(name))
        let report = RecipeSweep.recipes(profile, safetyMilliseconds: 1_500).run(1...2)
        for failure in report.failures {
            let seed = failure.options.seed
            Issue.record(
                "\(failure.violation.map { "\($0)" } ?? ""); simulate --recipes all --replay \(seed) --profile \(name)")
        }
        // Whatever the seeds have chosen, something must have come of it.
        let fruits = [
            "grants", "additions", "revisions", "snapshots", "nodes copied", "commands given", "items put", "passages",
            "gates and latches", "pictures", "due times run", "changes committed", "changes aborted",
            "ids", "states acknowledged", "upgrades", "members called gone", "workers", "waits at broken barriers",
        ]
        #expect(fruits.contains { report.tallies[$0, default: 0] > 0 }, "\(report.tallies)")
    }

    @Test(
        "Locks, elections and semaphores keep their guarantees with the lock's optimisations switched off",
        arguments: [RecipeFamily.lock, .readWrite, .election, .semaphore])
    func plainLocks(_ family: RecipeFamily) {
        let sweep = RecipeSweep.recipes(.everything, families: [family], safetyMilliseconds: 1_500)
        let report = sweep.withPlainLocks().run(1...2)
        #expect(report.failures.isEmpty, "simulate --plain-locks --recipes \(family.rawValue) --profile everything")
        #expect(report.tallies["grants", default: 0] > 0)
        #expect(report.tallies["grants by receipt", default: 0] == 0)
    }

    @Test("Locks, groups and services keep their guarantees when their client replaces an ended session")
    func sessions() throws {
        let profile = try #require(FaultProfile.named("absences"))
        let sweep = RecipeSweep.recipes(profile, families: [.lock, .group, .services])
        // The stage `simulations` runs all of these seeds.
        let hasReplacedSession = (1...16 as ClosedRange<UInt64>).contains { seed in
            let report = sweep.run(seed...seed)
            #expect(report.failures.isEmpty, "seed \(seed)")
            return report.tallies["sessions replaced", default: 0] > 0
        }
        #expect(hasReplacedSession)
    }

    @Test("A lock keeps its guarantees when a release is lost after the next holder has begun")
    func lostReleases() {
        let report = RecipeSweep.recipes(.handOvers, families: [.lock, .readWrite]).run(1...16)
        #expect(report.failures.isEmpty, "simulate --recipes lock,readWrite --profile hand-overs --seeds 16")
        #expect(report.tallies["early grants after a lost release", default: 0] > 0, "\(report.tallies)")
    }

    @Test("Without fencing, a stalled lock holder writes after a newer holder; with fencing, its write is refused")
    func stalledHolders() {
        let report = RecipeSweep.recipes(.everything, families: [.lock], safetyMilliseconds: 3_000).run(5...8)
        #expect(report.failures.isEmpty)
        #expect(report.tallies["overtaken writes", default: 0] > 0)
        #expect(report.tallies["refused uses", default: 0] > 0)
    }
}
