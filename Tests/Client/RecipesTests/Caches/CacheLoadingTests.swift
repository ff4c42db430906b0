import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Loading large caches", .virtualOnly)
struct CacheLoadingTests {
    /// Creates children with data of these sizes, and returns their paths.
    @discardableResult
    private static func fill(_ parent: String, _ sizes: [Int], _ client: ZooKeeperClient) async throws -> [String] {
        let paths = sizes.indices.map { "\(parent)/n\(10_000 + $0)" }
        var (operations, bytes) = ([WriteOperation](), 0)
        for (path, size) in zip(paths, sizes) {
            operations.append(.create(path, [UInt8](repeating: 7, count: size)))
            bytes += size + 200
            guard bytes > 300_000 || path == paths.last else { continue }
            try await client.transaction(exchange(&operations, with: []))
            bytes = 0
        }
        return paths
    }

    /// Runs the body with a client near the server, and one at the far end of a link with a round trip of 100 ms.
    private static func withLink(
        bitsPerSecond: Int,
        _ body: @Sendable (_ path: String, _ near: ZooKeeperClient, _ far: ZooKeeperClient) async throws -> Void
    ) async throws {
        try await Live.run { live in
            let near = try await live.connect()
            let link = try SlowLink(roundTrip: .milliseconds(100), bitsPerSecond: bitsPerSecond, on: near.runtime)
            defer { link.stop() }
            try await near.ensurePath(live.path + "/cached")
            let far = try await live.connect(to: link.connectString)
            try await body(live.path + "/cached", near, far)
            await far.close()
        }
    }

    @Test(
        "A cache loads 2,000 nodes in at most ten round trips",
        arguments: [[2_000], [40, 49], [10, 10, 19]])
    func roundTrips(widths: [Int]) async throws {
        try await Self.withLink(bitsPerSecond: 1_000_000_000) { path, near, far in
            var (level, count) = ([path], 1)
            for width in widths {
                for parent in exchange(&level, with: []) {
                    level += try await Self.fill(parent, Array(repeating: 100, count: width), near)
                }
                count += level.count
            }
            var start = TestClock.now
            let subtree = SubtreeCache(far, at: path)
            try await subtree.ready()
            let time = TestClock.now - start
            #expect(subtree.count == count && time < .milliseconds(600 + 400 * widths.count))
            withKnownIssue("Each further level costs up to four round trips.", isIntermittent: true) {
                #expect(time < .seconds(1))
            } when: {
                widths.count > 1
            }
            start = TestClock.now
            let children = ChildrenCache(far, at: path)
            try await children.ready()
            #expect(children.count == widths[0] && TestClock.now - start < .seconds(1))
        }
    }

    /// What is loaded over a slow link.
    enum Load: CaseIterable {
        case largeAfterSmall, verySlowLink, manyCaches, wideFolders

        var bitsPerSecond: Int { self == .verySlowLink ? 120_000 : self == .wideFolders ? 1_000_000 : 5_000_000 }
    }

    @Test("Loading caches over a slow link costs the client no lock", arguments: Load.allCases)
    func slowLink(_ load: Load) async throws {
        try await Self.withLink(bitsPerSecond: load.bitsPerSecond) {
            path, near, far in
            switch load {
            case .largeAfterSmall:
                try await Self.fill(path, Array(repeating: 10, count: 100) + Array(repeating: 400_000, count: 24), near)
            case .verySlowLink: try await Self.fill(path, Array(repeating: 1_000, count: 400), near)
            case .manyCaches: try await Self.fill(path, Array(repeating: 6_000, count: 40), near)
            case .wideFolders:
                let padding = String(repeating: "x", count: 55)
                for folder in try await Self.fill(path, Array(repeating: 0, count: effort(10, full: 100)), near) {
                    try await near.transaction((0..<300).map { .create("\(folder)/\(padding)\($0)", []) })
                }
            }
            try await DistributedLock(far, at: path + "-lock").withLock { _ in
                let caches = (0..<(load == .manyCaches ? 40 : 1)).map { _ in ChildrenCache(far, at: path) }
                for cache in caches { try await cache.ready() }
                try await SubtreeCache(far, at: path).ready()
            }
            #expect(far.state == .connected)
        }
    }

    @Test("A cache loads more nodes than its client admits pending requests")
    func fewPendingRequests() async throws {
        try await Live.run { live in
            let writer = try await live.connect()
            try await writer.ensurePath(live.path)
            try await Self.fill(live.path, Array(repeating: 1, count: 200), writer)
            var options = ZooKeeperClient.Options()
            options.maximumPendingRequests = 40
            let cache = SubtreeCache(try await live.connect(options: options), at: live.path)
            try await cache.ready(timeout: .seconds(10))
            #expect(cache.count == 201)
        }
    }

    @Test("A cache stops reading a batch as soon as the data exceeds its limit")
    func overflow() async throws {
        try await Live.run { live in
            let (writer, relay) = (try await live.connect(), try Relay())
            defer { relay.stop() }
            try await writer.ensurePath(live.path)
            try await Self.fill(live.path, Array(repeating: 100_000, count: 20), writer)
            let client = try await live.connect(to: relay.connectString)
            await #expect(throws: ZooKeeperError(.quotaExceeded, path: live.path)) {
                try await ChildrenCache(client, at: live.path, limits: CacheLimits(bytes: 50_000)).ready()
            }
            #expect(relay.answerBytes < 1_000_000)
            await client.close()
        }
    }
}
