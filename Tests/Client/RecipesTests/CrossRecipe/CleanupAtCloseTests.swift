import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Cleanup that is pending when a client closes", .virtual)
struct CleanupAtCloseTests {
    /// Starts a take, and returns when the server has removed the item. The relay swallows the answer.
    private static func takeUnanswered(
        _ live: Live, _ client: ZooKeeperClient, _ relay: Relay
    ) async throws -> (take: Task<String, any Error>, observer: DistributedQueue<String>) {
        let observer = DistributedQueue<String>(try await live.connect(), at: live.path + "/queue")
        let queue = DistributedQueue<String>(client, at: live.path + "/queue")
        try await observer.put(contentsOf: ["first", "item"])
        // The first take creates the queue's other nodes, and reads the second item ahead.
        _ = try await queue.take()
        let isHeld = OneShot<Void>()
        let take = startTask {
            try await ClientStep.$observer.withValue({
                if $0.hasPrefix("send transaction"), isHeld.fire(()) { relay.holdAnswers() }
            }) {
                try await queue.take()
            }
        }
        try await until { try await observer.count() == 0 }
        return (take, observer)
    }

    @Test("The item of a cancelled take is back in the queue when close returns", arguments: [true, false])
    func cancelledTake(closesAfterTheTake: Bool) async throws {
        try await Live.run { live in
            let relay = try Relay()
            defer { relay.stop() }
            let client = try await live.connect(to: relay.connectString, options: .init(sessionTimeout: .seconds(40)))
            let (take, observer) = try await Self.takeUnanswered(live, client, relay)
            take.cancel()
            if closesAfterTheTake { _ = await take.result }
            async let closed: Void = client.close()
            await #expect(throws: ZooKeeperError.self) { try await take.value }
            try await until { client.scopes.isClosing }
            relay.drop()
            await closed
            #expect(try await observer.tryTake() == "item")
        }
    }

    @Test("If no server is reachable at close, the failure to return a cancelled take's item is reported once")
    func unfinished() async throws {
        try await Live.run { live in
            let (relay, recorder) = (try Relay(), ClientRecorder())
            var options = recorder.options
            options.sessionTimeout = .seconds(6)
            let client = try await live.connect(to: relay.connectString, options: options)
            let (take, _) = try await Self.takeUnanswered(live, client, relay)
            relay.stop()
            take.cancel()
            _ = await take.result
            await client.close()
            await client.cleaner.waitUntilIdle()
            #expect(recorder.recipes.values.filter { $0.kind == .failed }.map(\.path) == [live.path + "/queue"])
        }
    }

    @Test("Closing the client right after dropping a grant with a lock delay leaves no delay marker")
    func lockDelay() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            _ = try await DistributedLock(client, at: live.path, lockDelay: .seconds(600)).acquire()
            await client.close()
            #expect(try await live.names(with: live.connect()) == [])
        }
    }

    @Test("Closing the client right after drawing an id leaves no sequential node behind")
    func ids() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            _ = try await SequentialIDs(client, at: live.path).next()
            await client.close()
            #expect(try await live.names(with: live.connect()).compactMap(ContenderName.init) == [])
        }
    }

    @Test("A lock release that the server throttles is retried until the node is gone")
    func throttledRelease() async throws {
        try await Live.run { live in
            let refuser = Refuser(with: .throttled)
            let relay = try Relay(refuser: refuser)
            defer { relay.stop() }
            let client = try await live.connect(to: relay.connectString)
            let grant = try await DistributedLock(client, at: live.path, order: .firstCome).acquire()
            try await until { client.driver.load.registered > 0 }
            refuser.refuse(at: 0)
            await grant.release()
            #expect(refuser.stop().refusals > 0)
            await client.cleaner.waitUntilIdle()
            #expect(try await live.names(with: client) == [])
        }
    }
}
