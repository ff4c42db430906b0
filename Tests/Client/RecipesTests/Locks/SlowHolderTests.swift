import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Calls that time out behind a slow holder", .virtualOnly)
struct SlowHolderTests {
    @Test(
        "Calls that time out behind a holder of any session do not hold back the calls for which it ends in time",
        arguments: WaitingRecipe.allCases, [false, true])
    func slowTurn(_ recipe: WaitingRecipe, isHolderLocal: Bool) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let holder = isHolderLocal ? client : try await live.connect()
            let grants = try await startTask { try await recipe.hold(at: live.path, with: holder) }.value
            var calls: [Task<Bool, any Error>] = []
            for _ in 0..<50 {
                calls.append(
                    startTask {
                        let grant = try? await recipe.acquire(at: live.path, with: client, timeout: .seconds(1))
                        await grant?.release()
                        return grant != nil
                    })
                try await client.runtime.sleep(for: .milliseconds(40))
            }
            for grant in grants { await grant.release() }
            var outcomes: [Bool] = []
            for call in calls { outcomes.append(try await call.value) }
            #expect(!outcomes.prefix(20).contains(true))
            #expect(!outcomes.suffix(20).contains(false))
        }
    }

    @Test(
        "Calls with two different timeouts keep their places ahead of the holder's next turn",
        arguments: [WaitingRecipe.lock, .reader, .semaphore], [1, 3])
    func mixedTimeouts(_ recipe: WaitingRecipe, services: Int) async throws {
        try await Live.run { live in
            let batch = try await live.connect()
            var clients: [ZooKeeperClient] = []
            for _ in 0..<services { clients.append(try await live.connect()) }
            let grants = try await recipe.hold(at: live.path, with: batch)
            var calls: [Task<Bool, any Error>] = []
            for number in 0..<60 {
                let (client, timeout) = (clients[number % services], Duration.seconds(number % 10 == 0 ? 4 : 1))
                calls.append(
                    startTask {
                        let grant = try? await recipe.acquire(at: live.path, with: client, timeout: timeout)
                        await grant?.release()
                        return grant != nil
                    })
                try await batch.runtime.sleep(for: .milliseconds(35))
            }
            try await batch.runtime.sleep(for: .milliseconds(100))
            for grant in grants { await grant.release() }
            let nextTurn = try await recipe.hold(at: live.path, with: batch)
            var outcomes: [Bool] = []
            for call in calls { outcomes.append(try await call.value) }
            #expect(outcomes.prefix(30).count { $0 } == 3)
            #expect(!outcomes.suffix(10).contains(false))
            withExtendedLifetime(nextTurn) {}
        }
    }
}
