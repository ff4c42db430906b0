import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Caches", .virtual)
struct CacheTests {
    static func text(_ node: CachedNode?) -> String? { node.map { String(decoding: $0.bytes, as: UTF8.self) } }

    /// Reads changes until one is the expected one.
    static func skip(
        _ changes: inout some AsyncIteratorProtocol<CacheChange, ZooKeeperError>,
        until isExpected: (CacheChange) -> Bool
    ) async throws {
        while let change = try await changes.next(isolation: #isolation) {
            if isExpected(change) { return }
        }
        Issue.record("the changes have ended")
    }

    @Test("A node cache follows its node through creation, change, deletion and recreation", .alsoOnSockets)
    func node() async throws {
        try await Live.run { live in
            let writer = try await live.connect()
            let cache = NodeCache(try await live.connect(), at: live.path)
            try await cache.ready(timeout: .seconds(60))
            #expect(cache.node == nil)
            #expect(cache.status == .current)
            var changes = cache.changes.makeAsyncIterator()
            #expect(try await changes.next() == .status(.current))
            try await writer.create(live.path, Array("1".utf8))
            guard case .added(let node)? = try await changes.next() else { throw Missed() }
            #expect(Self.text(node) == "1")
            try await writer.setData(at: live.path, to: Array("2".utf8))
            guard case .changed(let changed)? = try await changes.next() else { throw Missed() }
            #expect(Self.text(changed) == "2" && changed.stat.version == 1)
            #expect(Self.text(cache.node) == "2")
            try await writer.delete(live.path)
            #expect(try await changes.next() == .removed(changed))
            try await writer.create(live.path, Array("3".utf8))
            guard case .added? = try await changes.next() else { throw Missed() }
            await cache.close()
            #expect(try await changes.next() == nil)
            #expect(cache.status == .ended(nil))
            #expect(Self.text(cache.node) == "3")
        }
    }

    struct Missed: Error {}

    @Test("A children cache holds the children and their values, but not the parent or deeper nodes", .alsoOnSockets)
    func children() async throws {
        try await Live.run { live in
            let writer = try await live.connect()
            try await writer.ensurePath(live.path + "/a/deeper")
            let cache = ChildrenCache(try await live.connect(), at: live.path)
            try await cache.ready(timeout: .seconds(60))
            #expect(cache.nodes.map(\.name) == ["a"])
            var changes = cache.changes.makeAsyncIterator()
            for number in 0..<50 { try await writer.create(live.path + "/n\(number)", Array("\(number)".utf8)) }
            try await writer.setData(at: live.path, to: [1])
            try await writer.setData(at: live.path + "/a/deeper", to: [1])
            try await writer.setData(at: live.path + "/n7", to: [1])
            try await Self.skip(&changes) { _ in cache["n7"]?.bytes == [1] && cache.count == 51 }
            for number in 0..<50 { try await writer.delete(live.path + "/n\(number)") }
            try await Self.skip(&changes) { _ in cache.count == 1 }
            #expect(cache["a"] != nil)
        }
    }

    @Test("A cache that is no longer referenced stops, and its client gives up the watch")
    func dropped() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            var cache: SubtreeCache? = SubtreeCache(client, at: live.path)
            try await cache?.ready(timeout: .seconds(60))
            weak var dropped: SubtreeCache?
            dropped = cache
            cache = nil
            try await until { dropped == nil && client.driver.load.registered == 0 }
        }
    }

    @Test("A cache that exceeds its node limit fails its change stream and its ready call with quotaExceeded")
    func overflow() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await client.ensurePath(live.path)
            let cache = ChildrenCache(client, at: live.path, limits: CacheLimits(nodes: 2))
            try await cache.ready(timeout: .seconds(60))
            var changes = cache.changes.makeAsyncIterator()
            for number in 0..<3 { try await client.create(live.path + "/\(number)") }
            await #expect(throws: ZooKeeperError(.quotaExceeded, path: live.path)) {
                while try await changes.next() != nil {}
            }
            await #expect(throws: ZooKeeperError(.quotaExceeded, path: live.path)) {
                try await ChildrenCache(client, at: live.path, limits: CacheLimits(nodes: 2)).ready()
            }
        }
    }

    @Test("A session expiry ends a cache with an error, and the cached data stays readable")
    func expired() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await client.create(live.path, [7])
            let caches = (NodeCache(client, at: live.path), SubtreeCache(client, at: live.path))
            try await caches.0.ready()
            try await caches.1.ready()
            var changes = caches.1.changes.makeAsyncIterator()
            try await Live.expire(client)
            await Live.poke(client)
            await #expect(throws: ZooKeeperError.self) { while try await changes.next() != nil {} }
            guard case .ended(.some) = caches.1.status else { throw Missed() }
            #expect(caches.0.node?.bytes == [7])
        }
    }

    @Test("Waiting for a cache to fill ends on a timeout, on cancellation, or when the cache fails")
    func readiness() async throws {
        let core = CacheCore(path: "/c", of: try EnsembleClient(connectingTo: LiveServer.servers))
        await #expect(throws: ZooKeeperError(.deadlineExceeded, path: "/c")) {
            try await core.waitUntilFilled(timeout: .milliseconds(1))
        }
        let waiting = startTask { try await core.waitUntilFilled(timeout: nil) }
        waiting.cancel()
        await #expect(throws: ZooKeeperError(.cancelled, path: "/c")) { try await waiting.value }
        #expect(core.status == .filling)
        let ended = startTask { try await core.waitUntilFilled(timeout: nil) }
        core.apply([.status(.ended(ZooKeeperError(.sessionExpired, path: "/c")))])
        await #expect(throws: ZooKeeperError(.sessionExpired, path: "/c")) { try await ended.value }
    }

    @Test(
        "Every kind of cache converges on the server's tree after random writes and dropped connections", .alsoOnSockets
    )
    func churn() async throws {
        try await Live.run { live in
            let writer = try await live.connect()
            // Apache's server 3.8 keeps only the latest kind of watch that a connection has at a path (ZOOKEEPER-4466).
            let (first, firstRelay) = try await LostConnectionTests.relayed(live)
            defer { firstRelay.stop() }
            let (second, secondRelay) = try await LostConnectionTests.relayed(live)
            defer { secondRelay.stop() }
            let (third, thirdRelay) = try await LostConnectionTests.relayed(live)
            defer { thirdRelay.stop() }
            let whole = SubtreeCache(first, at: live.path)
            let children = ChildrenCache(second, at: live.path)
            let root = NodeCache(third, at: live.path)
            try await whole.ready(timeout: .seconds(60))
            var random = SplitMix(seed: 42)
            for round in 0..<effort(130, full: 400) {
                var path = live.path
                for _ in 0..<Int.random(in: 0...3, using: &random) {
                    path += "/" + ["a", "b", "c"][Int.random(in: 0..<3, using: &random)]
                }
                switch Int.random(in: 0..<6, using: &random) {
                case 0...2: try await writer.ensurePath(path)
                case 3: _ = try? await writer.setData(at: path, to: Array("\(round)".utf8))
                default: _ = try? await writer.deleteSubtree(path)
                }
                if round % 80 == 40 { for relay in [firstRelay, secondRelay, thirdRelay] { relay.drop() } }
            }
            try await writer.ensurePath(live.path + "/end")
            var expected: [String: [UInt8]] = [:]
            var stack = [live.path]
            while let path = stack.popLast() {
                expected[path] = try await writer.data(at: path).bytes
                for name in try await writer.children(of: path).names { stack.append(path + "/" + name) }
            }
            let content = expected
            var changes = whole.changes.makeAsyncIterator()
            try await Self.skip(&changes) { _ in
                Dictionary(uniqueKeysWithValues: whole.nodes.map { ($0.path, $0.bytes) }) == content
            }
            var listed = children.changes.makeAsyncIterator()
            let listing = content.filter { $0.key.split(separator: "/").count == 2 }
            try await Self.skip(&listed) { _ in
                Dictionary(uniqueKeysWithValues: children.nodes.map { ($0.path, $0.bytes) }) == listing
            }
            var single = root.changes.makeAsyncIterator()
            try await Self.skip(&single) { _ in root.node?.bytes == content[live.path] }
        }
    }

    @Test("A cache keeps the one-shot watch on a node's children when the read of that node's data fails")
    func failedRead() async throws {
        try await Live.run { live in
            let (writer, refuser) = (try await live.connect(), Refuser(with: .throttled))
            let relay = try Relay(refuser: refuser)
            defer { relay.stop() }
            let client = try await live.connect(to: relay.connectString)
            try await writer.ensurePath(live.path)
            refuser.refuse(at: 1)
            let core = CacheCore(path: live.path, of: writer)
            let task = CacheDriver.start(client, core, .subtree, CacheLimits(), watchMode: .oneShot)
            defer { task.cancel() }
            try await until { refuser.refusals > 0 }
            #expect(refuser.stop().kind == "get \(live.path)")
            try await core.waitUntilFilled(timeout: .seconds(60))
            try await writer.create(live.path + "/a", [1])
            try await until { core.node(at: live.path + "/a")?.bytes == [1] }
        }
    }

    @Test("A subtree cache follows creations, changes and deletions with one-shot watches alone")
    func oneShot() async throws {
        try await Live.run { live in
            let writer = try await live.connect()
            let core = CacheCore(path: live.path, of: writer)
            let task = CacheDriver.start(
                try await live.connect(), core, .subtree, CacheLimits(), watchMode: .oneShot)
            defer { task.cancel() }
            try await core.waitUntilFilled(timeout: .seconds(60))
            var changes = core.changes.makeAsyncIterator()
            for round in 0..<3 {
                try await writer.ensurePath(live.path + "/a/b")
                try await writer.create(live.path + "/a/c", [1])
                try await Self.skip(&changes) { _ in core.count == 4 && core.node(at: live.path + "/a/c")?.bytes == [1]
                }
                try await writer.setData(at: live.path + "/a/c", to: [2])
                try await Self.skip(&changes) { _ in core.node(at: live.path + "/a/c")?.bytes == [2] }
                try await writer.deleteSubtree(round == 1 ? live.path : live.path + "/a")
                try await Self.skip(&changes) { _ in core.count == (round == 1 ? 0 : 1) }
            }
        }
    }

    @Test("A lost connection marks a cache as stale, and the cached data stays readable")
    func stale() async throws {
        try await Live.run { live in
            let (client, relay) = try await LostConnectionTests.relayed(live)
            defer { relay.stop() }
            try await client.create(live.path, [9])
            let cache = SubtreeCache(client, at: live.path)
            var changes = cache.changes.makeAsyncIterator()
            try await Self.skip(&changes) { $0 == .status(.current) }
            let before = TestClock.now
            relay.stop()
            guard case .status(.stale(let since))? = try await changes.next() else { throw Missed() }
            #expect(since >= before)
            #expect(cache[live.path]?.bytes == [9])
        }
    }
}
