import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// `Tests/Interop/run client` also runs these tests against Apache ZooKeeper 3.8 and 3.9 with each watch manager.
@Suite("Long queues and the other watches of their session", .virtual)
struct LongQueueWatchTests {
    private static let items = (0..<RecipeLimits.longListing.value + 44).map { "\($0)" }

    @Test(
        "Queues and caches work without a persistent watch, whatever code the server refuses it with",
        arguments: [ZooKeeperError.Code.marshallingError, .unimplemented, .systemError, .noAuth, .badArguments])
    func refused(code: ZooKeeperError.Code) async throws {
        try await Live.run { live in
            let refuser = Refuser(with: code)
            let relay = try Relay(refuser: refuser)
            defer { relay.stop() }
            let client = try await live.connect(to: relay.connectString)
            refuser.refusePersistentWatches()
            let queue = PriorityQueue<String>(client, at: live.path + "/queue")
            try await queue.put(contentsOf: Self.items, priority: 1)
            for item in Self.items.prefix(10) { #expect(try await queue.take() == item) }

            let cache = ChildrenCache(client, at: live.path)
            try await cache.ready(timeout: .seconds(60))
            let count = cache.count
            try await client.create(live.path + "/new")
            try await until { cache.count == count + 1 }
            #expect((2...4).contains(refuser.stop().refusals))
        }
    }

    @Test("A children watch on a long queue fires although the same session consumes the queue")
    func childrenWatch() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let queue = PriorityQueue<String>(client, at: live.path + "/queue")
            try await queue.put(contentsOf: Self.items, priority: 1)
            for _ in 0..<5 {
                let change = try await client.watchChildren(of: live.path + "/queue").change
                _ = try await queue.take()
                #expect(change.event?.kind == .childrenChanged)
            }
        }
    }

    @Test("A cache of a full queue stays current while the same session waits for room and takes items")
    func cacheBesideProducer() async throws {
        try await Live.run { live in
            let (client, path) = (try await live.connect(), live.path + "/queue")
            let queue = PriorityQueue<String>(client, at: path, limit: Self.items.count)
            try await queue.put(contentsOf: Self.items, priority: 1)
            let cache = ChildrenCache(client, at: path)
            try await cache.ready(timeout: .seconds(60))
            async let put: Void = queue.put("late", priority: 0)
            try await Live.waitUntil(1, contendAt: QueueNodes(items: path).putters, with: client)
            _ = try await queue.take()
            try await put
            #expect(try await queue.take() == "late")
            try await until { cache.count == Self.items.count - 1 }
        }
    }

    @Test("A consumer that waits at a long delay queue gets a new item that is due")
    func delayQueue() async throws {
        try await Live.run { live in
            let (client, path) = (try await live.connect(), live.path + "/queue")
            let queue = DelayQueue<String>(client, at: path)
            for item in Self.items { try await queue.put(item, after: .seconds(3_600)) }
            for round in 0..<3 {
                let change = try await client.watchChildren(of: path).change
                async let taken = queue.take()
                try await queue.put("due \(round)", after: .milliseconds(50))
                #expect(try await taken == "due \(round)")
                #expect(change.event != nil)
            }
        }
    }
}
