import ConclaveSimulator
import RecipeSimulation
import TestLanes
import Testing

/// Mistakes planted between recipes and their servers are found: here those that show within a few seeds; the table in
/// `RecipeBug` has all, and `simulate --recipes --planted` finds each.
@Suite(.aside) struct PlantedRecipeBugTests {
    private static let quick: [RecipeBug] = [
        .watchesFirst, .takesEventForGrant, .sleepsOn, .takesLeaseTooMany, .readsPastWriters, .looksAtOneLock,
        .writesBlindly, .finishesBlindly, .countsItselfTwice, .forgetsDelay, .readsWithoutWatch, .takesRepetitionForNew,
        .forgetsMissedTimes, .votesLate, .looksOnce, .takesWakingForDone, .forgesReceipt, .announcesAheadOfWrite,
        .announcesOutOfTurn,
    ]
    /// Seed 1 finds most bugs. For the others, the search begins at a seed that finds them, which only saves time.
    private static let firstSeeds: [RecipeBug: UInt64] = [.takesRepetitionForNew: 35, .votesLate: 6, .forgetsDelay: 5]

    @Test(
        "The simulator finds each of the quickly detected bugs planted in recipes within a hundred seeds",
        arguments: quick.map(\.rawValue))
    func found(_ name: String) throws {
        let bug = try #require(RecipeBug(rawValue: name))
        let sweep = RecipeSweep.recipes(.everything, families: bug.families, planted: bug, safetyMilliseconds: 3_000)
        let first = Self.firstSeeds[bug, default: 1]
        #expect(!sweep.run(first...100, stopsAtFailure: true).failures.isEmpty)
    }
}
