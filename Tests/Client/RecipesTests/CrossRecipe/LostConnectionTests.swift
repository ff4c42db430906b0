import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// The connection fails while the session survives. No contender may lose its place or its hold, or create two nodes.
@Suite("Locks, semaphores and elections with lost connections", .virtual)
struct LostConnectionTests {
    enum Fault: CaseIterable, Sendable { case droppedConnection, lostAnswer }

    /// A client behind a relay to the first server of the suite.
    static func relayed(_ live: Live) async throws -> (client: ZooKeeperClient, relay: Relay) {
        let relay = try Relay()
        return (try await live.connect(to: relay.connectString), relay)
    }

    @Test(
        "An acquire succeeds with exactly one contender when the connection fails at any step",
        arguments: AnyRecipe.Kind.allCases, Fault.allCases)
    func duringAcquire(_ kind: AnyRecipe.Kind, _ fault: Fault) async throws {
        try await Live.run { live in
            let (client, relay) = try await Self.relayed(live)
            defer { relay.stop() }
            let observer = AnyRecipe(kind, try await live.connect(), at: live.path)
            for step in 1... {
                let recipe = AnyRecipe(kind, client, at: live.path)
                let trigger = StepTrigger(at: step) {
                    fault == .droppedConnection ? relay.drop() : relay.loseNextAnswer()
                }
                let grant = try await trigger.observe { try await recipe.acquire() }
                let contenders = try await observer.contenders()
                #expect(contenders.map(\.token) == [grant.token], "step \(step)")
                #expect(contenders.map(\.session) == [client.sessionID], "step \(step)")
                let other = try await observer.tryAcquire()
                #expect((other != nil) == (kind == .read), "step \(step)")
                await other?.release()
                await grant.release()
                await recipe.waitUntilClean()
                #expect(try await observer.contenders().isEmpty, "step \(step)")
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test(
        "A waiter whose connection is dropped repeatedly keeps its place, and is granted when the holder releases",
        arguments: AnyRecipe.Kind.allCases)
    func whileWaiting(_ kind: AnyRecipe.Kind) async throws {
        try await Live.run { live in
            let (client, relay) = try await Self.relayed(live)
            defer { relay.stop() }
            let other = try await live.connect()
            let holder = AnyRecipe(kind == .read ? .write : kind, other, at: live.path)
            let grant = try await holder.acquire()
            let armed = OneShot<Void>()
            let waiter = AnyRecipe(kind, client, at: live.path)
            let waiting = startTask {
                try await ClientStep.$observer.withValue({ step in
                    if step.hasPrefix("answer exists") { armed.fire(()) }
                }) { try await waiter.acquire() }
            }
            try await armed.wait()
            let places = try await holder.contenders().map(\.path)
            for _ in 0..<3 {
                relay.drop()
                // The answer comes over the next connection.
                try await until { (try? await client.sync()) != nil }
            }
            let kept = try await holder.contenders().map(\.path)
            // A semaphore's waiter moves from one node to another while it waits.
            #expect(places.allSatisfy(kept.contains) || kind == .semaphore || kind == .sharedLimit)
            await grant.release()
            let next = try await waiting.value
            #expect(next.token > grant.token || kind != .firstCome)
            await next.release()
        }
    }

    @Test("A holder whose connection is lost keeps its lock within the hold window, and can still release it")
    func whileHolding() async throws {
        try await Live.run { live in
            let (client, relay) = try await Self.relayed(live)
            defer { relay.stop() }
            let lock = DistributedLock(client, at: live.path)
            try await lock.withLock { grant in
                relay.drop()
                try await until { (try? await client.sync()) != nil }
                #expect(grant.isHeld)
                try await grant.guarded([.check(grant.path)])
            }
            await lock.waitUntilClean()
            #expect(try await lock.contenders().isEmpty)
        }
    }

    @Test("A lock release whose connection or reply is lost is finished in the background")
    func whileReleasing() async throws {
        try await Live.run { live in
            let (client, relay) = try await Self.relayed(live)
            defer { relay.stop() }
            for order in [DistributedLock.Order.fair, .firstCome] {
                let lock = DistributedLock(client, at: live.path + "/\(order)", order: order)
                for lose in [relay.drop, relay.loseNextAnswer] {
                    let grant = try await lock.acquire()
                    lose()
                    await grant.release()
                    #expect(!grant.isHeld)
                    #expect(grant.loss == nil)
                    await lock.waitUntilClean()
                    #expect(try await lock.contenders().isEmpty)
                }
            }
        }
    }

    @Test("A lock is free once its client has closed, even if the connection broke at the release")
    func closeAfterLostRelease() async throws {
        try await Live.run { live in
            let (client, relay) = try await Self.relayed(live)
            defer { relay.stop() }
            let next = DistributedLock(try await live.connect(), at: live.path)
            let grant = try await DistributedLock(client, at: live.path).acquire()
            relay.drop()
            await grant.release()
            await client.close()
            try await #require(try await next.tryAcquire()).release()
        }
    }

    @Test("Without a reachable server, a lock expires by the client's own clock and withLock throws holdLost")
    func noServer() async throws {
        try await Live.run { live in
            let relay = try Relay()
            var options = ZooKeeperClient.Options()
            options.sessionTimeout = .milliseconds(10_000)
            let client = try await live.connect(to: relay.connectString, options: options)
            let lock = DistributedLock(client, at: live.path)
            let work = startTask {
                try await lock.withLock { grant in
                    relay.stop()
                    // Only cancellation ends this body.
                    do {
                        try await OneShot<Void>().wait()
                    } catch {
                        #expect(!grant.isHeld)
                        #expect(grant.validUntil <= TestClock.now)
                        throw error
                    }
                }
            }
            do {
                try await work.value
                Issue.record("a lost hold must throw")
            } catch let error as ZooKeeperError {
                #expect(error.code == .holdLost)
            }
        }
    }
}
