import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Revocation requests", .virtual)
struct LockRevocationTests {
    @Test("A holder sees a revocation request in Curator's format, whether it listens before or after the request")
    func revocation() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let other = Contenders(try await live.connect(), at: live.path)
            let lock = DistributedLock(client, at: live.path, identity: "me")
            let grant = try await lock.acquire()
            let asked = startTask { try await grant.revocationRequested() }
            let holder = try #require(try await other.list().first)
            #expect(!holder.isAskedToGiveUp)
            #expect(try await other.requestRevocation(of: holder))
            #expect(try await asked.value)
            #expect(try await grant.revocationRequested())
            #expect(try await client.data(at: grant.path).bytes == Array("__REVOKE__".utf8))
            #expect(try await other.list().first?.isAskedToGiveUp == true)
            #expect(grant.isHeld, "a request is only that")
            await grant.release()
            #expect(try await !other.requestRevocation(of: holder), "it has gone")
        }
    }

    @Test("Waiting for a revocation request returns false after a release, and can be cancelled")
    func notRevoked() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            for recipe in [AnyRecipe.Kind.fair, .firstCome, .semaphore, .multiLock, .read] {
                let path = live.path + "/" + recipe.rawValue
                let grant = try #require(try await AnyRecipe(recipe, client, at: path).acquire() as? LockGrant)
                let asked = startTask { try await grant.revocationRequested() }
                let cancelled = startTask { try await grant.revocationRequested() }
                cancelled.cancel()
                await #expect(throws: CancellationError.self) { try await cancelled.value }
                await grant.release()
                #expect(try await asked.value == false)
                #expect(try await grant.revocationRequested() == false)
            }
        }
    }
}
