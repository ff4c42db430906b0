import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Graceful shutdown of long-running recipes", .virtual)
struct GracefulShutdownTests {
    private struct Failure: Error {}

    typealias Work = @Sendable () async throws -> Void

    /// Each has more to do than one body, or would begin again.
    enum Call: CaseIterable {
        case election, singleton, partitioner, commands, revisions, consumer, consumers

        /// - Parameter isFinished: whether the one body is expected to succeed.
        func run(
            _ client: ZooKeeperClient, _ path: String, isFinished: Bool = true, until end: @escaping Work,
            _ work: @escaping Work
        ) async throws {
            try await start(client, path, until: end, work)
            switch self {
            case .election, .singleton, .partitioner: break
            case .commands:
                let statuses = try await CommandChannel(client, at: path).statuses()
                #expect(statuses.map(\.acknowledged.count).sorted() == [0, isFinished ? 1 : 0])
            case .revisions:
                let answers = try await SharedConfiguration<Int>(client, at: path).acknowledgements()
                #expect(answers.map(\.version) == (isFinished ? [0] : []))
            case .consumer, .consumers:
                let entries = try await DistributedQueue<Int>(client, at: path + "/queue").list()
                #expect(entries.map(\.deliveries) == (isFinished ? [0] : [0, 0]))
            }
        }

        func start(_ client: ZooKeeperClient, _ path: String, until end: Work?, _ work: @escaping Work) async throws {
            switch self {
            case .election:
                try await MasterElection(client, at: path).run(until: end) { _ in
                    try await work()
                    return .competeAgain
                }
            case .singleton: try await Singleton(client, at: path).run(until: end) { _ in try await work() }
            case .partitioner:
                try await Partitioner(client, at: path, member: "a", shares: ["x"], settle: .zero).run(until: end) {
                    _ in try await work()
                }
            case .commands:
                let channel = CommandChannel(client, at: path)
                for text in ["a", "b"] { try await channel.publish(text) }
                try await channel.run(as: "a", startingAt: .oldest, until: end) { _ in
                    try await work()
                    return CommandOutcome()
                }
            case .revisions:
                let value = SharedConfiguration<Int>(client, at: path)
                try await value.publish(1)
                try await value.follow(as: "a", until: end) { revision in
                    try await value.publish(revision.value + 1)
                    try await work()
                }
            case .consumer, .consumers:
                let queue = DistributedQueue<Int>(client, at: path + "/queue")
                try await queue.put(contentsOf: [1, 2])
                if self == .consumer {
                    try await queue.consume(until: end) { _ in try await work() }
                } else {
                    try await queue.consume(concurrency: 1, until: end) { _ in try await work() }
                }
            }
        }
    }

    /// Runs a call whose first body asks for the end, and does something once that has been heard.
    private func end(_ call: Call, _ live: Live, then last: @escaping Work) async throws -> Int {
        let (client, begun, entries) = (try await live.connect(), OneShot<Void>(), Heard<Int>())
        let heard = OneShot<Void>()
        try await call.run(client, live.path) {
            try await begun.wait()
            heard.fire(())
        } _: {
            entries.put(1)
            begun.fire(())
            try await heard.wait()
            // Takes a while, and throws if the body is cancelled.
            for _ in 0..<20 { try await client.sync() }
            try await last()
        }
        return entries.values.count
    }

    @Test(
        "At a graceful shutdown the running body finishes, no other starts, and the call returns",
        arguments: Call.allCases)
    func finishes(_ call: Call) async throws {
        try await Live.run { live in
            let ended = OneShot<Void>()
            let entries = try await end(call, live) { ended.fire(()) }
            #expect(entries == 1 && ended.value != nil)
        }
    }

    @Test(
        "A long-running call returns when its task is cancelled, with or without a graceful shutdown",
        arguments: Call.allCases, [true, false])
    func cancelled(_ call: Call, hasEnd: Bool) async throws {
        try await Live.run { live in
            let (client, begun) = (try await live.connect(), OneShot<Void>())
            let never: Work = { try await OneShot<Void>().wait() }
            let task = startTask {
                try await call.start(client, live.path, until: hasEnd ? never : nil) {
                    begun.fire(())
                    try await never()
                }
            }
            try await begun.wait()
            task.cancel()
            try await task.value
        }
    }

    @Test(
        "An error that the body throws during a graceful shutdown is thrown to the caller",
        arguments: [Call.election, .singleton, .partitioner])
    func lastError(_ call: Call) async throws {
        try await Live.run { live in
            await #expect(throws: Failure.self) { try await end(call, live) { throw Failure() } }
        }
    }

    @Test(
        "A body that throws CancellationError just before the shutdown signal arrives does not fail the call",
        arguments: Call.allCases)
    func bodyIsFirst(_ call: Call) async throws {
        try await Live.run { live in
            let (client, stopped) = (try await live.connect(), OneShot<Void>())
            try await call.run(client, live.path, isFinished: false) {
                try await stopped.wait()
                for _ in 0..<2 { await Task.yield() }
            } _: {
                #expect(stopped.fire(()))
                throw CancellationError()
            }
        }
    }

    @Test("Losing the leadership term during a graceful shutdown is not an error")
    func lostTerm() async throws {
        try await Live.run { live in
            let (client, begun) = (try await live.connect(), OneShot<Void>())
            try await MasterElection(client, at: live.path).run(until: { try await begun.wait() }) { term in
                begun.fire(())
                try await client.delete(term.path)
                try await OneShot<Void>().wait()
                return .stop
            }
        }
    }

    @Test("A subscriber throws noAuth if its acknowledgement is refused during a graceful shutdown")
    func refusedAcknowledgement() async throws {
        try await Live.run { live in
            let (client, begun) = (try await live.connect(), OneShot<Void>())
            let value = SharedConfiguration<String>(client, at: live.path)
            try await value.publish("a")
            _ = try await client.setACL(of: live.path, to: .readOnly)
            let error = await #expect(throws: ZooKeeperError.self) {
                try await value.follow(as: "a", until: { try await begun.wait() }) { _ in begun.fire(()) }
            }
            #expect(error?.code == .noAuth)
        }
    }

    @Test("putBack resets the delivery count despite a lost reply, and only frees the item without create permission")
    func puttingBack() async throws {
        try await Live.run { live in
            let relay = try Relay()
            defer { relay.stop() }
            let (client, path) = (try await live.connect(to: relay.connectString), live.path + "/queue")
            let queue = DistributedQueue<String>(client, at: path)
            try await queue.put("long")
            let delivery = try await queue.receive()
            relay.loseNextAnswer()
            try await delivery.putBack()
            await queue.waitUntilClean()
            #expect(try await queue.list().map(\.deliveries) == [0])

            _ = try await client.setACL(of: path, to: [ACL([.read, .delete], for: .anyone)])
            try await queue.receive().putBack()
            #expect(try await queue.list().map { "\($0.deliveries) \($0.consumer ?? "free")" } == ["1 free"])
        }
    }

    @Test("The item that a consumer finishes during shutdown leaves the queue even if the connection drops")
    func lastItem() async throws {
        try await Live.run { live in
            let relay = try Relay()
            defer { relay.stop() }
            let (client, path) = (try await live.connect(to: relay.connectString), live.path + "/queue")
            let (queue, begun) = (DistributedQueue<String>(client, at: path), OneShot<Void>())
            try await queue.put("last")
            try await queue.consume(until: { try await begun.wait() }) { _ in
                begun.fire(())
                try await client.sync()
                relay.drop()
            }
            await client.close()
            #expect(try await DistributedQueue<String>(try await live.connect(), at: path).count() == 0)
        }
    }

    @Test(
        "An item that is claimed as the shutdown begins goes back uncounted, unless this is its last delivery",
        arguments: [1, 2])
    func claimUnderWay(deliveries: Int) async throws {
        try await Live.run { live in
            let (owner, relay) = (try await live.connect(), try Relay())
            defer { relay.stop() }
            let client = try await live.connect(to: relay.connectString)
            // The shutdown begins at ever later requests, until one of them is the claim.
            for request in 1...20 {
                let (path, closing, sent, jobs) = (live.path + "/\(request)", OneShot<Void>(), Shared(0), Shared(0))
                let queue = DistributedQueue<String>(owner, at: path, deliveries: deliveries)
                try await queue.put("job")
                let item = path + "/" + (try #require(try await queue.list().first).name)
                let created = try await owner.exists(item)?.czxid
                relay.screenRequests {
                    sent.change { $0 += 1 }
                    if sent.value == request { closing.fire(()) }
                    return true
                }
                let consumer = QueueConsumer(
                    core: DistributedQueue<String>(client, at: path, deliveries: deliveries).core, pauses: .none,
                    onFailure: nil, shutdown: GracefulShutdown(requestedBy: closing))
                try await consumer.run { _ in
                    jobs.change { $0 += 1 }
                    closing.fire(())
                }
                try await owner.sync()
                guard try await owner.exists(item)?.czxid != created else { continue }
                #expect(jobs.value == (deliveries == 1 ? 1 : 0))
                let left = try await queue.list().map { "\($0.deliveries) \($0.consumer ?? "free")" }
                return #expect(left == (deliveries == 1 ? [] : ["0 free"]))
            }
            Issue.record("the consumer has never claimed the item")
        }
    }

    @Test("A subscriber's graceful shutdown does not wait for unreachable servers to acknowledge its last revision")
    func followerInAnOutage() async throws {
        try await Live.run { live in
            let (relay, begun) = (try Relay(), OneShot<Void>())
            try await withEnsembleClient(connectingTo: relay.connectString) { ensemble in
                let value = SharedConfiguration<String>(ensemble, at: live.path)
                try await value.publish("a")
                try await value.follow(as: "a", until: { try await begun.wait() }) { _ in
                    relay.stop()
                    begun.fire(())
                }
            }
            #expect(!Task.isCancelled)
        }
    }

    @Test("A graceful shutdown ends a waiting candidate or an idle consumer, and the candidate leaves the election")
    func waiting() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let term = try await MasterElection(try await live.connect(), at: live.path).campaign()
            try await Call.election.run(client, live.path) {
                try await Live.waitUntil(2, contendAt: live.path, with: client)
            } _: {
                Issue.record("a second leader")
            }
            try await Live.waitUntil(1, contendAt: live.path, with: client)
            #expect(term.isLeading)
            try await DistributedQueue<Int>(client, at: live.path + "/queue").consume(concurrency: 3, until: {}) { _ in
            }
        }
    }

    enum Stop: CaseIterable { case cancellation, closing, shutdownThatCancelsTheBody }

    @Test(
        "Stopping a consumer does not count as a delivery: the item keeps its name, ACL and earlier delivery count",
        arguments: Stop.allCases)
    func orderlyStops(_ stop: Stop) async throws {
        try await Live.run { live in
            let (owner, path) = (try await live.connect(), live.path + "/queue")
            let queue = DistributedQueue<String>(owner, at: path, deliveries: 3)
            try await queue.put("long")
            let name = try #require(try await queue.list().first).name
            _ = try await owner.setACL(of: path + "/" + name, to: .open + .readOnly)
            let acl = try await owner.acl(of: path + "/" + name).acl
            for failures in 0..<3 {
                for _ in 0..<2 { #expect(try await interrupt(by: stop, at: path, live) == failures + 1) }
                try await owner.sync()
                let entries = try await queue.list()
                #expect(entries.map { "\($0.name) \($0.deliveries)" } == ["\(name) \(failures)"])
                #expect(try await owner.acl(of: path + "/" + name).acl == acl)
                let delivery = try await queue.receive()
                #expect(delivery.item == "long")
                try await delivery.giveBack()
            }
            #expect(try await queue.deadLetters.count() == 1)
        }
    }

    /// - Returns: the count of the delivery that was interrupted.
    private func interrupt(by stop: Stop, at path: String, _ live: Live) async throws -> Int {
        let (client, begun, end) = (try await live.connect(), OneShot<Int>(), OneShot<Void>())
        let consumer = startTask {
            try await DistributedQueue<String>(client, at: path, deliveries: 3).consume(until: { try await end.wait() })
            {
                begun.fire($0.count)
                try await end.wait()
                throw CancellationError()
            }
        }
        let count = try await begun.wait()
        switch stop {
        case .cancellation: consumer.cancel()
        case .closing: await client.close()
        case .shutdownThatCancelsTheBody: end.fire(())
        }
        _ = await consumer.result
        await client.close()
        return count
    }

    @Test("A delivery cannot be uncounted if the item's ACL is masked or it has too many earlier deliveries")
    func counted() throws {
        let name = try #require(QueueItemName("qn-0000000001", ordering: .arrival))
        func count(after earlier: Int, _ acl: [ACL] = .open) -> Int? {
            QueueNodes(items: "/q").uncounting(
                QueueCandidate(name: name, data: [1], version: Int32(earlier + 1)), acl: acl)?.count
        }
        let limit = RecipeLimits.earlierDeliveries.value
        #expect(count(after: limit) == limit + 3 && count(after: limit + 1) == nil)
        #expect(count(after: 0, [ACL(.all, for: Identity(scheme: "digest", id: "ann:x"))]) == nil)
    }
}
