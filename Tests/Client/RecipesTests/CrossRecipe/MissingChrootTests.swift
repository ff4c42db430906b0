import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// Recipes create a missing chroot like any other parent node.
@Suite("Recipes below a chroot that does not exist", .virtual)
struct MissingChrootTests {
    static let uses: [(String, @Sendable (ZooKeeperClient) async throws -> Void)] = [
        ("lock", { try await DistributedLock($0, at: "/a").withLock { _ in } }),
        ("first come", { try await DistributedLock($0, at: "/a", order: .firstCome).withLock { _ in } }),
        ("several locks", { try await MultiLock($0, at: ["/a", "/b"]).withLock { _ in } }),
        ("semaphore", { try await DistributedSemaphore($0, at: "/a", limitAt: "/b", initially: 1).withLease { _ in } }),
        ("value", { try await SharedConfiguration<String>($0, at: "/a").publish("b") }),
        (
            "value with history",
            { try await SharedConfiguration<String>($0, at: "/a", options: .init(historyLimit: 2)).publish("b") }
        ),
        ("set of values", { _ = try await ConfigurationSet($0, at: "/a").update { try $0.set("b", to: "c") } }),
        ("ids", { _ = try await SequentialIDs($0, at: "/a").next() }),
        ("ids in blocks", { _ = try await SequentialIDs($0, at: "/a", form: .blocks(of: 2)).next() }),
        ("counter", { _ = try await SharedCounter($0, at: "/a").add(1) }),
        ("queue", { try await DistributedQueue<String>($0, at: "/a").put("b") }),
        ("gate", { try await Gate($0, at: "/a").close() }),
        ("latch", { try await CountDownLatch($0, at: "/a", count: 1).countDown() }),
        ("barrier", { try await CountBarrier($0, at: "/a", count: 1).pass() }),
        ("group", { await (try await Group($0, at: "/a").join(as: "me")).leave() }),
        (
            "service",
            {
                let service = ServiceInstance<String>(service: "a", address: "b")
                await (try await Services<String>($0, at: "/a").register(service)).release()
            }
        ), ("number", { try await WorkerSlots($0, at: "/a", count: 1).withSlot { _ in } }),
        ("command", { try await CommandChannel($0, at: "/a").publish("b") }),
    ]

    @Test("Every recipe creates a missing chroot")
    func made() async throws {
        try await Live.run { live in
            let observer = try await live.connect()
            for (place, (name, use)) in Self.uses.enumerated() {
                let root = live.path + "/new/\(place)"
                do {
                    try await use(try await live.connect(to: LiveServer.servers + root))
                } catch {
                    Issue.record("\(name): \(error)")
                }
                #expect(try await observer.exists(root) != nil, "\(name)")
            }
        }
    }

    @Test("Every recipe that may not create a missing chroot throws noAuth with its path instead of retrying")
    func forbidden() async throws {
        try await Live.run { live in
            let owner = try await live.connect()
            try await owner.ensurePath(live.path)
            let closed = live.path + "/closed"
            try await owner.create(closed, [], acl: [ACL(.read, for: .anyone)])
            for (name, use) in Self.uses {
                let client = try await live.connect(to: LiveServer.servers + closed + "/new")
                do {
                    try await use(client)
                    Issue.record("\(name) has worked")
                } catch let error as ZooKeeperError {
                    #expect(error.code == .noAuth, "\(name): \(error)")
                    #expect(error.message.contains(closed + "/new"), "\(name): \(error)")
                }
            }
        }
    }
}
