import RecipesTesting
import TestLanes
import Testing

/// With `CONCLAVE_TEST_EFFORT=full`, these tests also print the figures of the page "Testing your code".
@Suite("Finding the bugs of a user's service", .serialized)
struct PlantedServiceBugTests {
    /// Runs the service with ten faults, and returns what is wrong with its books or its replicas.
    private static func finding(_ bug: BillingService.Bug?, seed: Int) async throws -> String? {
        var finding: String?
        try await withPatientEnsemble { servers in
            let ledger = TestLedger { try await servers.pausePoint() }
            // A stale master never stops, so its runs would spend most of their time waiting for that.
            let patience = Duration.seconds(bug == .staleMaster ? 1 : 60)
            do {
                try await servers.run(replicas: 3, faults: 10, seed: seed, patience: patience, log: { _ in }) {
                    try await BillingService(ensemble: $0, ledger: ledger, bug: bug).run()
                }
                #expect(await !ledger.booked.isEmpty)
            } catch let failure as TestEnsemble.RunFailure where failure.replica != nil {
                finding = failure.message
            }
            await ledger.shutDown()
            finding = await ledger.fault ?? finding
        }
        return finding
    }

    @Test("A correct service raises no alarm", .live, arguments: 1...effort(2, full: 100))
    func correct(seed: Int) async throws { #expect(try await Self.finding(nil, seed: seed) == nil) }

    /// Each seed finds the hardest bug more often than not, so twenty misses in a row mean that the kit is broken.
    @Test(
        "One of twenty seeds finds a planted bug", .live, arguments: [BillingService.Bug.unfencedWrite, .repeatedJob])
    func found(bug: BillingService.Bug) async throws {
        for seed in 1...20 where try await Self.finding(bug, seed: seed) != nil { return }
        Issue.record("no seed has found the bug")
    }

    @Test(
        "Most seeds find each planted bug", .live, .enabled(if: effort(false, full: true)),
        arguments: BillingService.Bug.allCases)
    func rates(bug: BillingService.Bug) async throws {
        var (found, durations) = (0, [Duration]())
        for seed in 1...20 {
            let start = ContinuousClock.now
            if try await Self.finding(bug, seed: seed) != nil { found += 1 }
            durations.append(.now - start)
        }
        durations.sort()
        print("\(bug): found by \(found) of 20 seeds; median \(durations[10]), longest \(durations[19])")
        #expect(found >= (bug == .lateToken ? 8 : 16))
    }
}
