import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Jobs that fail, and their pauses", .virtualOnly)
struct FailingJobTests {
    private struct Refused: Error {}

    private static let slow = RetryPauses(first: .seconds(60), longest: .seconds(600))

    private func wait(on client: ZooKeeperClient, until isDone: () async throws -> Bool) async throws {
        while try await !isDone() { try await client.runtime.sleep(for: .milliseconds(20)) }
    }

    /// Uses up a session's room for the claims of paused items, except for `left` claims at this queue.
    private func fillRoom(of client: ZooKeeperClient, except left: Int, at path: String) throws {
        let (name, timers) = (
            try #require(QueueItemName("qn-0000000000", ordering: .arrival)), client.locals[RetryTimers.self]
        )
        let free = RecipeLimits.pausedClaimBytes.value - left * QueueNodes(items: path).claim(name).utf8.count
        let nodes = QueueNodes(
            items: String(repeating: "/", count: free - QueueNodes(items: "").claim(name).utf8.count))
        let item = PausedItem(
            nodes: nodes, name: name, version: 1, claim: AttemptID(drawnBy: client))
        timers.keep(item, until: .distantFuture, backsOff: false, client)
    }

    @Test("Healthy jobs behind many failing ones run at once", arguments: QueueKind.allCases, [true, false])
    func healthyJobs(_ kind: QueueKind, hasRoom: Bool) async throws {
        try await Live.run { live in
            let (client, path, done) = (try await live.connect(), live.path + "/jobs", Shared(0))
            if !hasRoom { try fillRoom(of: client, except: 5, at: path) }
            try await kind.put(
                Array(repeating: "down", count: 30) + Array(repeating: "up", count: 5), at: path, with: client)
            let failures = Shared(0)
            let consumer = startTask {
                try await kind.consume(at: path, with: client, pauses: Self.slow) { delivery in
                    guard delivery.item == "down" else { return done.change { $0 += 1 } }
                    failures.change { $0 += 1 }
                    throw Refused()
                }
            }
            defer { consumer.cancel() }
            try await expectEnd(within: .seconds(3)) { try await wait(on: client) { done.value == 5 } }
            try await client.runtime.sleep(for: .seconds(50))
            #expect(failures.value == 30)
            let claims = try await client.children(of: QueueNodes(items: path).claims).names.count
            #expect(hasRoom ? claims == 30 : (1...5).contains(claims))
            // The last delivery has succeeded, so the first of the retries need not wait.
            try await expectEnd(within: .seconds(15)) { try await wait(on: client) { failures.value > 30 } }
        }
    }

    @Test(
        "An outage leaves no dead letters and no records, and all jobs are done soon after its end",
        arguments: [(seconds: 2, within: 5), (seconds: 200, within: 40)], [(1, true), (3, true), (2, false)])
    func outage(_ outage: (seconds: Int, within: Int), _ consumers: (count: Int, hasRoom: Bool)) async throws {
        try await Live.run { live in
            let (other, path, isDown) = (try await live.connect(), live.path + "/jobs", Shared(true))
            let queue = DistributedQueue<String>(other, at: path)
            try await queue.put(contentsOf: (0..<40).map(String.init))
            var tasks: [Task<Void, any Error>] = []
            defer { for task in tasks { task.cancel() } }
            for _ in 0..<consumers.count {
                let client = try await live.connect()
                if !consumers.hasRoom { try fillRoom(of: client, except: 5, at: path) }
                tasks.append(
                    startTask {
                        try await QueueKind.fifo.consume(at: path, with: client) { _ in
                            if isDown.value { throw Refused() }
                        }
                    })
            }
            try await other.runtime.sleep(for: .seconds(outage.seconds))
            isDown.change { $0 = false }
            try await expectEnd(within: .seconds(outage.within)) {
                try await wait(on: other) { try await queue.count() == 0 }
            }
            #expect(try await queue.deadLetters.count() == 0)
            #expect(try await other.childrenIfPresent(of: QueueNodes(items: path).pauses) == [])
        }
    }

    @Test(
        "Workers that fail every job neither make dead letters nor keep jobs from the healthy workers",
        arguments: QueueKind.allCases, [(broken: 1, gap: 0), (broken: 5, gap: 0), (broken: 1, gap: 600)])
    func brokenWorkers(_ kind: QueueKind, _ load: (broken: Int, gap: Int)) async throws {
        try await Live.run { live in
            let (other, path, done) = (try await live.connect(), live.path + "/jobs", Shared(0))
            var tasks: [Task<Void, any Error>] = []
            defer { for task in tasks { task.cancel() } }
            for number in 0..<load.broken + 2 {
                let client = try await live.connect()
                tasks.append(
                    startTask {
                        try await kind.consume(at: path, with: client) { _ in
                            guard number >= load.broken else { throw Refused() }
                            try await client.runtime.sleep(for: .seconds(1))
                            done.change { $0 += 1 }
                        }
                    })
            }
            // The two healthy workers need 25 s.
            try await expectEnd(within: .seconds(60)) {
                for job in 0..<50 {
                    try await kind.put([String(job)], at: path, with: other)
                    try await other.runtime.sleep(for: .milliseconds(load.gap))
                }
                try await wait(on: other) { try await other.exists(path)?.numChildren == 0 }
            }
            // A broken worker does retry a few jobs, and several such workers can pick the same one.
            #expect(done.value >= (load.broken == 1 ? 50 : 45))
        }
    }

    @Test("A job that leaves the queue during an outage does not let a failing client retry the others")
    func deletedJob() async throws {
        try await Live.run { live in
            let (client, path, failures) = (try await live.connect(), live.path + "/jobs", Shared(0))
            try await QueueKind.fifo.put((0..<50).map(String.init), at: path, with: client)
            let consumer = startTask {
                try await QueueKind.fifo.consume(at: path, with: client) { _ in
                    failures.change { $0 += 1 }
                    throw Refused()
                }
            }
            defer { consumer.cancel() }
            for name in try await client.children(of: path).names.sorted().prefix(10) {
                try await client.runtime.sleep(for: .seconds(10))
                try await client.delete(path + "/" + name)
            }
            #expect((55...65).contains(failures.value))
        }
    }

    @Test("A new client passes over more paused jobs than it can claim without a search for each")
    func manyOrphans() async throws {
        try await Live.run { live in
            let (first, path) = (try await live.connect(), live.path + "/jobs")
            try await QueueKind.fifo.put((0...300).map(String.init), at: path, with: first)
            for _ in 0..<300 {
                try await QueueKind.fifo.receive(at: path, with: first).giveBack(after: .seconds(3_600))
            }
            try await first.runtime.sleep(for: .seconds(1))
            await first.close()
            let ((second, relay), requests) = (try await live.connectCounted(), Shared(0))
            defer { relay.stop() }
            try fillRoom(of: second, except: 5, at: path)
            relay.screenRequests {
                requests.change { $0 += 1 }
                return true
            }
            let delivery = try await QueueKind.fifo.receive(at: path, with: second)
            #expect(delivery.item == "300" && requests.value < 400)
        }
    }

    @Test("A client that keeps failed jobs gives them up when another client succeeds")
    func successElsewhere() async throws {
        try await Live.run { live in
            let (client, path) = (try await live.connect(), live.path + "/jobs")
            let queue = DistributedQueue<String>(try await live.connect(), at: path)
            try await queue.put(contentsOf: (0..<30).map(String.init))
            let consumer = startTask {
                try await QueueKind.fifo.consume(at: path, with: client) { _ in throw Refused() }
            }
            try await client.runtime.sleep(for: .seconds(100))
            consumer.cancel()
            _ = await consumer.result
            try await expectEnd(within: .seconds(35)) { for _ in 0..<30 { try await queue.receive().finish() } }
        }
    }

    @Test("A pause outlasts one consumer after the other", arguments: QueueKind.allCases, [true, false])
    func deploy(_ kind: QueueKind, isExplicit: Bool) async throws {
        try await Live.run { live in
            let (other, path, deliveries) = (try await live.connect(), live.path + "/jobs", Shared<[Int]>([]))
            try await kind.put(["a", "b", "c"], at: path, with: other)
            var replicas: [ZooKeeperClient] = []
            for _ in 0..<6 {
                let client = try await live.connect()
                startTask {
                    try await kind.consume(at: path, with: client, pauses: Self.slow) { delivery in
                        deliveries.change { $0.append(delivery.count) }
                        guard delivery.count == 1 else { return }
                        guard isExplicit else { throw Refused() }
                        try await delivery.giveBack(after: .seconds(60))
                    }
                }
                replicas.append(client)
                try await other.runtime.sleep(for: .seconds(5))
                if replicas.count > 1 { await replicas.removeFirst().close() }
            }
            try await other.runtime.sleep(for: .seconds(25))
            #expect(deliveries.value == [1, 1, 1])
            try await other.runtime.sleep(for: .seconds(7))
            #expect(deliveries.value == [1, 1, 1, 2, 2, 2])
            #expect(try await other.childrenIfPresent(of: QueueNodes(items: path).pauses) == [])
        }
    }

    @Test("A single attempt of a new client skips a paused item, and gets it after the pause")
    func singleAttempts() async throws {
        try await Live.run { live in
            let path = live.path + "/jobs"
            func attempt(_ body: (DistributedQueue<String>) async throws -> Void) async throws {
                let client = try await live.connect()
                try await body(DistributedQueue<String>(client, at: path))
                await client.close()
            }
            try await attempt { queue in
                try await queue.put(contentsOf: ["a", "b"])
                try await queue.receive().giveBack(after: .seconds(10))
            }
            try await attempt { queue in
                let items = try await [queue.tryTake(), queue.tryTake()]
                #expect(items == ["b", nil])
            }
            try await live.connect().runtime.sleep(for: .seconds(10))
            try await attempt { queue in
                let item = try await queue.tryTake()
                #expect(item == "a")
            }
        }
    }

    @Test("An item is free for a release that ignores pauses, and the next idle consumer deletes its record")
    func rollback() async throws {
        try await Live.run { live in
            let (client, old, nodes) = (
                try await live.connect(), try await live.connect(), QueueNodes(items: live.path + "/jobs")
            )
            let queue = DistributedQueue<String>(client, at: nodes.items)
            try await queue.put("a")
            let delivery = try await queue.receive()
            try await delivery.giveBack(after: .seconds(3_600))
            await client.close()
            #expect(try await old.childrenIfPresent(of: nodes.claims) == [])
            try await old.delete(nodes.items + "/" + delivery.name)
            #expect(try await old.children(of: nodes.pauses).names.count == 1)
            let consumer = startTask { try await DistributedQueue<String>(old, at: nodes.items).take() }
            defer { consumer.cancel() }
            try await wait(on: old) { try await old.childrenIfPresent(of: nodes.pauses).isEmpty }
        }
    }

    @Test("A pause ends on time although the reply to its record, its adoption or its release is lost")
    func lostReplies() async throws {
        for step in 1...20 {
            try await Live.run { live in
                let (first, relay) = try await live.connectCounted()
                defer { relay.stop() }
                let (second, path) = (try await live.connect(to: relay.connectString), live.path + "/jobs")
                try await QueueKind.fifo.put(["a"], at: path, with: first)
                let delivery = try await QueueKind.fifo.receive(at: path, with: first)
                let (requests, start) = (Shared(0), TestClock.now)
                relay.screenRequests {
                    if requests.change({
                        $0 += 1; return $0
                    }) == step {
                        relay.loseNextAnswer()
                    }
                    return true
                }
                try await delivery.giveBack(after: .seconds(3))
                await delivery.waitUntilSettled()
                await first.close()
                let again = try await QueueKind.fifo.receive(at: path, with: second)
                #expect(again.count == 2 && TestClock.now - start >= .milliseconds(2_900), "step \(step)")
                #expect(TestClock.now - start < .seconds(6), "step \(step)")
            }
        }
    }

    @Test("A consumer that may not store a pause still keeps it for as long as its session lasts")
    func unstoredPause() async throws {
        try await Live.run { live in
            let (client, nodes) = (try await live.connect(), QueueNodes(items: live.path + "/jobs"))
            let queue = DistributedQueue<String>(client, at: nodes.items)
            try await queue.put("a")
            try await client.create(nodes.pauses, [], acl: .readOnly)
            try await queue.receive().giveBack(after: .seconds(10))
            try await client.runtime.sleep(for: .seconds(9))
            #expect(try await queue.tryTake() == nil)
            #expect(try await queue.take(timeout: .seconds(2)) == "a")
        }
    }

    @Test("Idle and busy consumers go on after their client has refused requests for a while")
    func throttled() async throws {
        try await Live.run { live in
            let (relay, other, path) = (try Relay(), try await live.connect(), live.path + "/jobs")
            defer { relay.stop() }
            let client = try await live.connect(to: relay.connectString, options: .init(maximumPendingRequests: 20))
            let done = Shared<[Int]>([])
            let consumer = startTask {
                try await DistributedQueue<String>(client, at: path).consume(concurrency: 3) { delivery in
                    try await client.runtime.sleep(for: .milliseconds(300))
                    done.change { $0.append(delivery.count) }
                }
            }
            defer { consumer.cancel() }
            try await QueueKind.fifo.put(["a"], at: path, with: other)
            try await client.runtime.sleep(for: .milliseconds(200))
            relay.screenRequests { false }
            for _ in 0..<30 { startTask { try await client.exists("/") } }
            try await client.runtime.sleep(for: .seconds(2))
            relay.screenRequests(nil)
            relay.drop()
            try await QueueKind.fifo.put(["b", "c", "d"], at: path, with: other)
            try await wait(on: other) { try await DistributedQueue<String>(other, at: path).count() == 0 }
            #expect(done.value == [1, 1, 1, 1])
        }
    }
}
