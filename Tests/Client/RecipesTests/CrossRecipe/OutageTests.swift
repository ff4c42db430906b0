import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// No server can be reached: tries fail at once, releases return at once, deadlines end every wait.
@Suite("Recipes while no server is reachable", .virtual)
struct OutageTests {
    /// Somebody whose servers have just gone away, for good or until the relay lets it through again.
    private static func cutOff(
        _ live: Live, _ body: (ZooKeeperClient) async throws -> Void,
        then after: (ZooKeeperClient) async throws -> Void
    ) async throws {
        let relay = try Relay()
        defer { relay.stop() }
        // Far longer than the test: whatever waited for the end of the session would be noticed.
        let client = try await live.connect(
            to: relay.connectString, options: .init(sessionTimeout: .seconds(40)))
        try await body(client)
        relay.stop()
        for await state in client.states where state == .suspended { break }
        try await expectEnd(within: .seconds(10)) { try await after(client) }
    }

    private static let attempts: [(String, @Sendable (ZooKeeperClient, String) async throws -> Void)] = [
        ("lock", { _ = try await DistributedLock($0, at: $1).tryAcquire() }),
        ("lock within no time", { try await DistributedLock($0, at: $1).withLock(timeout: .zero) { _ in } }),
        ("first come", { _ = try await DistributedLock($0, at: $1, order: .firstCome).tryAcquire() }),
        ("read", { _ = try await ReadWriteLock($0, at: $1).tryAcquireRead() }),
        ("several locks", { _ = try await MultiLock($0, at: [$1]).tryAcquire() }),
        ("semaphore", { _ = try await DistributedSemaphore($0, at: $1, limit: 1).tryAcquire() }),
        ("election", { _ = try await MasterElection($0, at: $1).tryCampaign() }),
        ("number", { _ = try await WorkerSlots($0, at: $1, count: 1).tryAcquire() }),
        ("put", { _ = try await DistributedQueue<String>($0, at: $1).tryPut("a") }),
        ("take", { _ = try await DistributedQueue<String>($0, at: $1).tryTake() }),
        ("receive", { _ = try await DistributedQueue<String>($0, at: $1).tryReceive() }),
        ("group", { _ = try await Group($0, at: $1).join(as: "me", timeout: .zero) }),
    ]

    @Test("Without a server, every non-blocking attempt fails at once with connectionLoss")
    func tries() async throws {
        try await Live.run { live in
            try await Self.cutOff(live) { _ in
            } then: { client in
                for (name, attempt) in Self.attempts {
                    do {
                        try await attempt(client, live.path)
                        Issue.record("\(name) has succeeded without a server")
                    } catch let error as ZooKeeperError {
                        #expect(error.code == .connectionLoss, "\(name): \(error)")
                    }
                }
            }
        }
    }

    private static let waits: [(String, @Sendable (ZooKeeperClient, String, Duration) async throws -> Void)] = [
        ("lock", { _ = try await DistributedLock($0, at: $1).acquire(timeout: $2) }),
        ("first come", { _ = try await DistributedLock($0, at: $1, order: .firstCome).acquire(timeout: $2) }),
        ("semaphore", { _ = try await DistributedSemaphore($0, at: $1, limit: 1).acquire(timeout: $2) }),
        ("election", { _ = try await MasterElection($0, at: $1).campaign(timeout: $2) }),
        ("number", { _ = try await WorkerSlots($0, at: $1, count: 1).acquire(timeout: $2) }),
        ("put", { try await DistributedQueue<String>($0, at: $1).put("a", timeout: $2) }),
        ("take", { _ = try await DistributedQueue<String>($0, at: $1).take(timeout: $2) }),
        ("receive", { _ = try await DistributedQueue<String>($0, at: $1).receive(timeout: $2) }),
        ("group", { _ = try await Group($0, at: $1).join(as: "me", timeout: $2) }),
        ("counter", { _ = try await SharedCounter($0, at: $1).add(1, timeout: $2) }),
        ("gate", { try await Gate($0, at: $1).pass(timeout: $2) }),
        ("latch", { try await CountDownLatch($0, at: $1, count: 1).wait(timeout: $2) }),
        ("barrier", { _ = try await CountBarrier($0, at: $1, count: 1).pass(timeout: $2) }),
    ]

    @Test("Without a server, every waiting call throws deadlineExceeded at its timeout")
    func deadlines() async throws {
        try await Live.run { live in
            try await Self.cutOff(live) { _ in
            } then: { client in
                for (name, wait) in Self.waits {
                    do {
                        try await wait(client, live.path, .milliseconds(50))
                        Issue.record("\(name) has succeeded without a server")
                    } catch let error as ZooKeeperError {
                        #expect(error.code == .deadlineExceeded, "\(name): \(error)")
                    }
                }
            }
        }
    }

    @Test("Without a server, cancellation ends a queue's put, take and receive")
    func cancellation() async throws {
        try await Live.run { live in
            try await Self.cutOff(live) { _ in
            } then: { client in
                let queue = DistributedQueue<String>(client, at: live.path)
                let calls: [@Sendable () async throws -> Void] = [
                    { try await queue.put("a") }, { _ = try await queue.take() }, { _ = try await queue.receive() },
                ]
                for call in calls {
                    let task = startTask { try await call() }
                    task.cancel()
                    await #expect(throws: ZooKeeperError(.cancelled, path: live.path)) { try await task.value }
                }
            }
        }
    }

    @Test("Without a server, releasing a lock, delivery, membership or registration returns at once")
    func releases() async throws {
        try await Live.run { live in
            let held = Shared<[@Sendable () async throws -> Void]>([])
            try await Self.cutOff(live) { client in
                let lock = try await DistributedLock(client, at: live.path + "/lock").acquire()
                let queue = DistributedQueue<String>(client, at: live.path + "/queue")
                try await queue.put(contentsOf: ["a", "b"])
                let (postponed, undone) = (try await queue.receive(), try await queue.receive())
                let member = try await Group(client, at: live.path + "/group").join(as: "me")
                let services = Services<[String: String]>(client, at: live.path + "/services")
                let service = try await services.register(ServiceInstance(service: "a", address: "b"))
                held.change {
                    $0 = [
                        { await lock.release() }, { try await postponed.giveBack(after: .seconds(1)) },
                        { try await undone.giveBack() },
                        { await member.leave() }, { await service.release() },
                    ]
                }
            } then: { _ in
                for release in held.value { try await release() }
            }
        }
    }
}
