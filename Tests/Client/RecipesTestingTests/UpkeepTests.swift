import ConclaveClient
import ConclaveCore
import Recipes
import TestLanes
import Testing

@testable import RecipesTesting

@Suite("The library's own timers on the clock of a test ensemble", .live)
struct UpkeepTests {
    @Test("untilWaiting counts a lock's timeout, but no timer of a live setting, a latch, a holder or a waiter")
    func ownTimers() async throws {
        try await withTestEnsemble(servers: 1) { ensemble in
            let client = try await ensemble.connect(options: .patient)
            let setting = LiveConfiguration(client, at: "/setting", default: "a", as: "replica")
            try await setting.ready()
            let latch = Task { try await CountDownLatch(client, at: "/latch", count: 1).wait() }
            let lock = DistributedLock(client, at: "/lock")
            let grant = try await lock.acquire()
            let waiter = Task { try await lock.acquire(timeout: .seconds(3_600), onPosition: { _ in }) }
            try await ensemble.clock.untilWaiting(longerThan: .zero)
            // These reads use the recipes' session, so the server answers them after the recipes' requests.
            for _ in 0..<50 {
                try await client.sync()
                #expect(ensemble.clock.waitingCount(longerThan: .zero) == 1)
            }
            latch.cancel()
            waiter.cancel()
            await grant.release()
            await setting.close()
        }
    }
}
