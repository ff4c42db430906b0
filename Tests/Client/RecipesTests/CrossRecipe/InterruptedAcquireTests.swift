import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// Checks the guarantees S7 and S9 by injecting a fault at each suspension point of an acquire in turn.
@Suite("Acquires that are interrupted at every suspension point", .virtual)
struct InterruptedAcquireTests {
    @Test(
        "S7: an acquire that is cancelled at any step leaves no node, and the next contender succeeds",
        arguments: AnyRecipe.Kind.allCases
    )
    func cancelled(_ kind: AnyRecipe.Kind) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let rival = AnyRecipe(kind, try await live.connect(), at: live.path)
            var cancelledRuns = 0
            for step in 1... {
                let recipe = AnyRecipe(kind, client, at: live.path)
                let task = OneShot<Task<Void, any Error>>()
                let trigger = StepTrigger(at: step) { try? await task.wait().cancel() }
                let attempt = startTask {
                    do {
                        try await trigger.observe { try await recipe.acquire() }.release()
                    } catch let error as ZooKeeperError where error.code == .cancelled {
                        // The release that a grant in the last moment gets is the other way out.
                    }
                }
                task.fire(attempt)
                try await attempt.value
                await recipe.waitUntilClean()
                #expect(try await rival.contenders().isEmpty, "cancelled at step \(step)")
                let next = try #require(try await rival.tryAcquire(), "cancelled at step \(step)")
                await next.release()
                guard trigger.hasFired else { break }
                cancelledRuns += 1
            }
            #expect(cancelledRuns >= 2)
        }
    }

    @Test(
        "S7: a waiter that is cancelled at any step leaves the queue, and does not block another waiter",
        arguments: AnyRecipe.Kind.allCases)
    func waiterCancelled(_ kind: AnyRecipe.Kind) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let other = try await live.connect()
            let holder = AnyRecipe(kind == .read ? .write : kind, try await live.connect(), at: live.path)
            for step in 1... {
                let grant = try await holder.acquire()
                let recipe = AnyRecipe(kind, client, at: live.path)
                let task = OneShot<Task<Void, any Error>>()
                let trigger = StepTrigger(at: step) { try? await task.wait().cancel() }
                let attempt = startTask {
                    do {
                        try await trigger.observe { try await recipe.acquire() }.release()
                    } catch let error as ZooKeeperError where error.code == .cancelled {
                        // Cancelled before it was its turn.
                    }
                }
                task.fire(attempt)
                let next = AnyRecipe(kind, other, at: live.path)
                let behind = startTask { try await next.acquire().release() }
                // The holder goes while the waiter is somewhere between its first and its last step.
                await grant.release()
                try await attempt.value
                try await behind.value
                await next.waitUntilClean()
                await recipe.waitUntilClean()
                #expect(try await holder.contenders().isEmpty, "cancelled at step \(step)")
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test(
        "S9: a session expiry at any step ends the acquire or the hold, and the next contender succeeds",
        arguments: AnyRecipe.Kind.allCases.filter { $0 != .upgradable })
    func expired(_ kind: AnyRecipe.Kind) async throws {
        try await Live.run { live in
            let rival = AnyRecipe(kind, try await live.connect(), at: live.path)
            for step in 1... {
                let client = try await live.connect()
                let recipe = AnyRecipe(kind, client, at: live.path)
                let trigger = StepTrigger(at: step) {
                    do { try await Live.expire(client) } catch { Issue.record(error) }
                }
                do {
                    let grant = try await trigger.observe { try await recipe.acquire() }
                    if trigger.hasFired {
                        async let poked: Void = Live.poke(client)
                        #expect(try await grant.lost() != nil, "expired at step \(step)")
                        await poked
                    } else {
                        await grant.release()
                    }
                } catch let error as ZooKeeperError {
                    #expect(error.isSessionOver, "expired at step \(step): \(error)")
                    #expect(trigger.hasFired)
                }
                await recipe.waitUntilClean()
                let next = try #require(try await rival.tryAcquire(), "expired at step \(step)")
                await next.release()
                guard trigger.hasFired else { break }
            }
        }
    }
}
