import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// Refuses each request of each call in turn, permanently, and checks that the call does not keep retrying it.
@Suite("Requests that the server permanently refuses", .virtual)
struct RefusedRequestTests {
    /// A call, and what another client has made for it before.
    struct Subject: Sendable, CustomTestStringConvertible {
        let testDescription: String
        let prepare: @Sendable (ZooKeeperClient, String) async throws -> Void
        let call: @Sendable (ZooKeeperClient, String) async throws -> Void

        init(
            _ name: String,
            after prepare: @escaping @Sendable (ZooKeeperClient, String) async throws -> Void = { _, _ in },
            _ call: @escaping @Sendable (ZooKeeperClient, String) async throws -> Void
        ) {
            testDescription = name
            self.prepare = prepare
            self.call = call
        }
    }

    /// For calls that wait for somebody who does not come. Long enough to get to their last request.
    private static let moment = Duration.milliseconds(300)

    private static func busy(_ client: ZooKeeperClient, _ path: String) async throws {
        _ = try await client.ensurePath(path)
        _ = try await client.create(
            path + "/_c_\(AttemptID(high: 8, low: 8).text)-lock-", [], mode: .ephemeralSequential)
    }

    /// Behind whoever comes next.
    private static func candidate(_ client: ZooKeeperClient, _ path: String) async throws {
        _ = try await client.ensurePath(path)
        _ = try await client.create(
            path + "/_c_\(AttemptID(high: 8, low: 8).text)-latch-0000000009", [], mode: .ephemeral)
    }

    private static func filled(_ client: ZooKeeperClient, _ path: String) async throws {
        try await DistributedQueue<String>(client, at: path).put("a")
    }

    static let subjects: [Subject] = [
        Subject("lock") { _ = try await DistributedLock($0, at: $1).acquire() },
        Subject("lock, behind another", after: busy) {
            _ = try await DistributedLock($0, at: $1).acquire(timeout: moment)
        },
        Subject("lock with a delay") { _ = try await DistributedLock($0, at: $1, lockDelay: .seconds(1)).acquire() },
        Subject("try") { _ = try await DistributedLock($0, at: $1).tryAcquire() },
        Subject("first come") { _ = try await DistributedLock($0, at: $1, order: .firstCome).acquire() },
        Subject("read") { _ = try await ReadWriteLock($0, at: $1).acquireRead() },
        Subject("hand over", after: candidate) { client, path in
            let term = try await MasterElection(client, at: path).campaign()
            let candidates = try await Contenders(client, at: path).list()
            if let next = candidates.last { _ = try await term.handOver(to: next, within: moment) }
        },
        Subject("several locks") { _ = try await MultiLock($0, at: [$1 + "/a", $1 + "/b"]).acquire() },
        Subject("semaphore") { _ = try await DistributedSemaphore($0, at: $1, limit: 1).acquire(timeout: moment) },
        Subject("number") { _ = try await WorkerSlots($0, at: $1, count: 3).acquire() },
        Subject("put") { try await DistributedQueue<String>($0, at: $1).put("a") },
        Subject("put into a queue with a limit", after: filled) {
            try await DistributedQueue<String>($0, at: $1, limit: 9).put("a")
        },
        Subject("take", after: filled) { _ = try await DistributedQueue<String>($0, at: $1).take(timeout: moment) },
        Subject("give back", after: filled) {
            try await DistributedQueue<String>($0, at: $1).receive(timeout: moment).giveBack()
        },
        Subject("wait for an item") { _ = try await DistributedQueue<String>($0, at: $1).take(timeout: moment) },
        Subject("publish with history") {
            try await SharedConfiguration<String>($0, at: $1, options: .init(historyLimit: 2)).publish("a")
        },
        Subject("switch a set") { client, path in
            let set = ConfigurationSet(client, at: path)
            _ = try await set.update { try $0.set("a", to: "b") }
        },
        Subject("join") { client, path in
            let group = Group(client, at: path)
            _ = try await group.join(as: "me")
            _ = try await group.members()
        },
        Subject("register") { client, path in
            let services = Services<[String: String]>(client, at: path)
            _ = try await services.register(ServiceInstance(service: "a", address: "b"))
        },
        Subject("count") { _ = try await SharedCounter($0, at: $1 + "/new").add(1) },
        Subject("gate") { client, path in
            let gate = Gate(client, at: path + "/gate")
            try await gate.close()
            try await gate.pass(timeout: moment)
        },
        Subject("count down") { client, path in
            try await CountDownLatch(client, at: path + "/latch", count: 2).countDown()
        },
        Subject("barrier") { _ = try await CountBarrier($0, at: $1 + "/new", count: 1).pass(timeout: moment) },
        Subject("double barrier") { client, path in
            let barrier = DoubleBarrier(client, at: path, count: 1)
            try await barrier.enter(timeout: moment).leave(timeout: moment)
        },
    ]

    @Test(
        "When the server permanently refuses any one request of a recipe call, the call ends without a retry loop",
        arguments: subjects, [ZooKeeperError.Code.badArguments, .noAuth, .invalidACL, .quotaExceeded])
    func once(_ subject: Subject, _ code: ZooKeeperError.Code) async throws {
        try await Live.run { live in
            let other = try await live.connect()
            let refuser = Refuser(with: code)
            let relay = try Relay(refuser: refuser)
            defer { relay.stop() }
            let client = try await live.connect(to: relay.connectString)
            var (place, calls) = (0, 0)
            while place < 60 {
                let path = live.path + "/\(calls)"
                calls += 1
                try await subject.prepare(other, path)
                refuser.refuse(at: place)
                // Whatever comes of it is right, if it comes.
                try? await subject.call(client, path)
                let (refusals, kind) = refuser.stop()
                guard let kind else {
                    // On a busy machine a deadline may pass before anything was asked.
                    if place == 0, calls < 100 { continue }
                    #expect(place > 0)
                    break
                }
                place += 1
                // Parents are guessed twice before they are made one by one, and reads travel with each guess.
                let travelsAhead = ["make ", "list ", "watch ", "create below"].contains(where: kind.hasPrefix)
                #expect(refusals == 1 || travelsAhead && refusals <= 3, "request \(place - 1): \(kind)")
                // By the limit of every test.
                if Task.isCancelled {
                    Issue.record("the call has no end once request \(place - 1) is refused: \(kind)")
                    return
                }
            }
        }
    }
}
