import ConclaveClient
import ConclaveCore
import RecipeLayouts
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Jobs that fail, and their pauses", .virtualOnly)
struct FailingJobTests {
    private struct Refused: Error, CustomStringConvertible {
        var description: String { "the customer has refused" }
    }

    private static let slow = RetryPauses(first: .seconds(60), longest: .seconds(600))
    /// A tenth of the default pauses, so that all of an item's deliveries fit into a test's virtual time.
    private static let tenth = RetryPauses(first: RetryPauses().first / 10, longest: RetryPauses().longest / 10)

    private func wait(on client: ZooKeeperClient, until isDone: () async throws -> Bool) async throws {
        while try await !isDone() { try await client.runtime.sleep(for: .milliseconds(20)) }
    }

    private func pausedCount(at path: String, with client: ZooKeeperClient) async throws -> Int {
        try await QueueLength(of: QueueNodes(items: path), client).paused
    }

    @Test("Failing jobs leave the line without a claim, and healthy jobs run at once", arguments: QueueKind.allCases)
    func healthyJobs(_ kind: QueueKind) async throws {
        try await Live.run { live in
            let (client, path, done) = (try await live.connect(), live.path + "/jobs", Shared(0))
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
            #expect(try await client.childrenIfPresent(of: QueueNodes(items: path).claims) == [])
            #expect(try await client.childrenIfPresent(of: path) == [])
            #expect(try await DistributedQueue<String>(client, at: path).count() == 30)
            try await expectEnd(within: .seconds(13)) { try await wait(on: client) { failures.value == 60 } }
        }
    }

    @Test(
        "An outage leaves no dead letters and no records, and each job is done when its own pause is over",
        arguments: [(seconds: 2, within: 8), (seconds: 60, within: 12)], [1, 3])
    func outage(_ outage: (seconds: Int, within: Int), _ consumers: Int) async throws {
        try await Live.run { live in
            let (other, path, isDown) = (try await live.connect(), live.path + "/jobs", Shared(true))
            let queue = DistributedQueue<String>(other, at: path)
            try await queue.put(contentsOf: (0..<40).map(String.init))
            var tasks: [Task<Void, any Error>] = []
            defer { for task in tasks { task.cancel() } }
            for _ in 0..<consumers {
                let client = try await live.connect()
                tasks.append(
                    startTask {
                        try await QueueKind.fifo.consume(at: path, with: client, pauses: Self.tenth) { _ in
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
            #expect(try await pausedCount(at: path, with: other) == 0)
        }
    }

    @Test("An urgent job is retried after its own pause, however many other jobs are failing")
    func urgentRetry() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let (queue, times) = (PriorityQueue<String>(client, at: live.path + "/jobs"), Shared<[Duration]>([]))
            try await queue.put(contentsOf: Array(repeating: "bulk", count: 40), priority: 100)
            let start = TestClock.now
            let consumer = startTask {
                try await queue.consume { delivery in
                    if delivery.item == "urgent" { times.change { $0.append(TestClock.now - start) } }
                    if delivery.item == "bulk" || delivery.count == 1 { throw Refused() }
                }
            }
            defer { consumer.cancel() }
            try await client.runtime.sleep(for: .seconds(30))
            try await queue.put("urgent", priority: -100)
            try await wait(on: client) { times.value.count == 2 }
            #expect((.seconds(1) ... .seconds(2)).contains(times.value[1] - times.value[0]))
        }
    }

    @Test("A retry does not wait behind a backlog that its consumer has read ahead", arguments: QueueKind.allCases)
    func backlog(_ kind: QueueKind) async throws {
        try await Live.run { live in
            let (client, path, times) = (try await live.connect(), live.path + "/jobs", Shared<[Duration]>([]))
            try await kind.put((0..<300).map(String.init), at: path, with: client)
            let start = TestClock.now
            let consumer = startTask {
                try await kind.consume(at: path, with: client) { delivery in
                    guard delivery.item == "20" else { return try await client.runtime.sleep(for: .milliseconds(100)) }
                    times.change { $0.append(TestClock.now - start) }
                    if delivery.count == 1 { throw Refused() }
                }
            }
            defer { consumer.cancel() }
            try await wait(on: client) { times.value.count == 2 }
            #expect(times.value[1] - times.value[0] < .seconds(2))
        }
    }

    @Test(
        "A retry begins within a second although the consumer at the head of the line is dead",
        arguments: QueueKind.allCases, [1_000, 5_010, 5_500, 5_990])
    func deadHead(_ kind: QueueKind, milliseconds: Int) async throws {
        try await Live.run { live in
            let (first, second, path) = (try await live.connect(), try await live.connect(), live.path + "/jobs")
            try await kind.put(["a"], at: path, with: first)
            let delivery = try await kind.receive(at: path, with: first)
            if kind == .delay {
                // The polls of such a long queue do not show which items are due.
                let later = Array(repeating: "later", count: RecipeLimits.polledNames.value + 1)
                try await DelayQueue<String>(first, at: path).put(contentsOf: later, after: .seconds(3_600))
            }
            // This place in the line belongs to a client that does nothing, like one whose session has yet to expire.
            let head = try await DistributedLock(first, at: QueueNodes(items: path).takers).acquire()
            let (start, pause) = (TestClock.now, Duration.milliseconds(milliseconds))
            try await delivery.giveBack(after: pause)
            _ = try await kind.receive(at: path, with: second)
            #expect((pause...pause + .seconds(1)).contains(TestClock.now - start))
            await head.release()
        }
    }

    @Test("All items that are due return in one pass, at the limit of a round and past it", arguments: [0, 1])
    func rounds(excess: Int) async throws {
        try await Live.run { live in
            let (client, path) = (try await live.connect(), live.path + "/jobs")
            let (queue, count) = (DistributedQueue<String>(client, at: path), RecipeLimits.resumedAtOnce.value + excess)
            try await queue.put(contentsOf: (0..<count).map(String.init))
            let due = (client.runtime.wallTime.milliseconds / 1_000 + 30) * 1_000
            for _ in 0..<count {
                try await queue.receive().giveBack(after: .milliseconds(due - client.runtime.wallTime.milliseconds))
            }
            try await client.runtime.sleep(for: .seconds(31))
            #expect(try await queue.tryTake() == "0")
            #expect(try await pausedCount(at: path, with: client) == 0)
        }
    }

    @Test("A call gets the earliest of many due items before all have returned, and the others follow")
    func manyOverdue() async throws {
        try await Live.run { live in
            let (client, path) = (try await live.connect(), live.path + "/jobs")
            let (queue, count) = (DistributedQueue<String>(client, at: path), 10 * RecipeLimits.resumedAtOnce.value)
            try await queue.put(contentsOf: (0..<count).map(String.init))
            for _ in 0..<count { try await queue.receive().giveBack(after: .seconds(100)) }
            try await client.runtime.sleep(for: .seconds(101))
            #expect(try await queue.tryTake() == "0")
            #expect(try await pausedCount(at: path, with: client) > 0)
            try await wait(on: client) { try await pausedCount(at: path, with: client) == 0 }
            #expect(try await queue.count() == count - 1)
        }
    }

    @Test("The pauses and the limit of an open queue stay open, although a client with a login has begun them")
    func openQueue() async throws {
        try await Live.run { live in
            var options = ZooKeeperClient.Options()
            options.credentials = [.digest(user: "ann", password: "secret")]
            let (named, other) = (try await live.connect(options: options), try await live.connect())
            let nodes = QueueNodes(items: live.path + "/jobs")
            let open = DistributedQueue<String>(other, at: nodes.items, limit: 10)
            try await DistributedQueue<String>(other, at: nodes.items).put("a")
            let queue = DistributedQueue<String>(named, at: nodes.items, limit: 10, acl: .creatorOnly)
            try await queue.put("private")
            try await queue.receive().giveBack(after: .seconds(1))
            #expect(try await queue.take() == "private")
            await named.close()
            try await open.put("b")
            #expect(try await open.count() == 2)
            try await other.runtime.sleep(for: .seconds(2))
            #expect(try await open.take(timeout: .seconds(5)) == "a")
        }
    }

    @Test("One pause of release 0.4.0 leads to the conversion of all that have no claim")
    func manyEarlierPauses() async throws {
        try await Live.run { live in
            let (client, nodes) = (try await live.connect(), QueueNodes(items: live.path + "/jobs"))
            let (queue, count) = (DistributedQueue<String>(client, at: nodes.items), 100)
            try await queue.put(contentsOf: (0..<count).map(String.init))
            try await client.ensurePath(nodes.earlierPauses)
            // The second item is healthy, so the consumer has to draw only one of the paused items.
            for entry in try await queue.list() where entry.bytes != Array("1".utf8) {
                try await client.setData(at: nodes.items + "/" + entry.name, to: entry.bytes)
                try await client.create(nodes.earlierPauses + "/\(entry.name)-ms", Array("3600000".utf8))
            }
            #expect(try await queue.tryTake() == "1")
            #expect(try await pausedCount(at: nodes.items, with: client) == count - 1)
        }
    }

    @Test("A list of a FIFO queue's first items has the paused and running ones, and does not read all names")
    func shortList() async throws {
        try await Live.run { live in
            let (other, path) = (try await live.connect(), live.path + "/jobs")
            let queue = DistributedQueue<String>(other, at: path, identity: "ann")
            try await queue.put(contentsOf: (0..<1_000).map(String.init))
            try await queue.receive().giveBack(after: .seconds(3_600))
            let running = try await queue.receive()
            let (client, relay) = try await live.connectCounted()
            defer { relay.stop() }
            let entries = try await DistributedQueue<String>(client, at: path).list(limit: 3)
            #expect(entries.map(\.bytes) == ["0", "1", "2"].map { Array($0.utf8) })
            #expect(entries.map { $0.retryMilliseconds != nil } == [true, false, false])
            #expect(entries.map(\.consumer) == [nil, "ann", nil])
            #expect(relay.answerBytes < 2_000)
            // These nodes have the lowest numbers, but are no items.
            for number in 0..<3 { try await other.create(path + "/lock-000000000\(number)", []) }
            #expect(try await queue.list(limit: 3).map(\.name) == entries.map(\.name))
            try await running.finish()
        }
    }

    @Test("Many items that are due together each return once, although several consumers compete for them")
    func manyDue() async throws {
        try await Live.run { live in
            let (client, path, done) = (try await live.connect(), live.path + "/jobs", Shared<[String]>([]))
            let queue = DistributedQueue<String>(client, at: path)
            try await queue.put(contentsOf: (0..<250).map(String.init))
            let end = TestClock.now + .seconds(60)
            for _ in 0..<250 { try await queue.receive().giveBack(after: end - TestClock.now) }
            try await client.runtime.sleep(for: .seconds(61))
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<3 {
                    let own = DistributedQueue<String>(try await live.connect(), at: path)
                    group.addTask { while let item = try await own.tryTake() { done.change { $0.append(item) } } }
                }
                try await group.waitForAll()
            }
            #expect(done.value.compactMap { Int($0) }.sorted() == Array(0..<250))
        }
    }

    @Test("A paused item keeps its name, priority, ACL and count, shows its failure, and gets a higher token")
    func identity() async throws {
        try await Live.run { live in
            let (client, path) = (try await live.connect(), live.path + "/jobs")
            let acl = [ACL([.read, .write], for: .anyone)]
            let queue = PriorityQueue<String>(client, at: path)
            try await queue.put("a", priority: 7)
            try await queue.receive().giveBack()
            let name = try #require(try await queue.list().first).name
            _ = try await client.setACL(of: path + "/" + name, to: acl)
            let first = try await queue.receive()
            #expect(try await queue.list().map { $0.claimedMilliseconds != nil } == [true])
            try await first.fail(pausing: RetryPauses(), because: "it broke")
            let entry = try #require(try await queue.list().first)
            #expect(entry.name == name && entry.rank == 7 && entry.deliveries == 2 && entry.bytes == Array("a".utf8))
            #expect(entry.consumer == nil && entry.lastFailure == "it broke")
            #expect((4_000...4_500).contains((entry.retryMilliseconds ?? 0) - (entry.failedMilliseconds ?? 0)))
            let second = try await queue.receive()
            #expect(second.name == name && second.count == 3 && second.token > first.token)
            #expect(try await client.acl(of: path + "/" + name).acl == acl)
        }
    }

    @Test("Postponing an item uses up none of its deliveries", arguments: [0, 1])
    func postponing(seconds: Int) async throws {
        try await Live.run { live in
            let queue = DistributedQueue<String>(try await live.connect(), at: live.path + "/jobs", deliveries: 1)
            try await queue.put("a")
            for _ in 0..<5 {
                let delivery = try await queue.receive()
                #expect(delivery.count == 1)
                try await delivery.giveBack(after: .seconds(seconds))
            }
            #expect(try await queue.deadLetters.count() == 0)
        }
    }

    @Test("A pause keeps a count of deliveries up to its limit", arguments: [0, 1])
    func highCount(excess: Int) async throws {
        try await Live.run { live in
            let (client, path) = (try await live.connect(), live.path + "/jobs")
            let (queue, limit) = (
                DistributedQueue<String>(client, at: path, deliveries: nil), RecipeLimits.pausedDeliveries.value
            )
            try await queue.put("a")
            try await client.transaction(
                Array(repeating: .setData(path + "/qn-0000000000", Array("a".utf8)), count: limit + excess))
            try await queue.receive().giveBack(after: .seconds(1))
            #expect(try await queue.receive().count == limit + 1)
        }
    }

    @Test("By default an item dies after ten deliveries and nine pauses, and its dead letter says why")
    func deadLetter() async throws {
        try await Live.run { live in
            let (client, path, start) = (try await live.connect(), live.path + "/jobs", TestClock.now)
            let queue = DistributedQueue<String>(client, at: path)
            try await queue.put(contentsOf: ["good", "bad"])
            let consumer = startTask {
                try await queue.consume(pauses: Self.tenth) { if $0.item == "bad" { throw Refused() } }
            }
            defer { consumer.cancel() }
            try await client.runtime.sleep(for: .seconds(153))
            try await wait(on: client) { try await queue.deadLetters.list().first?.lastFailure != nil }
            #expect((.seconds(154) ... .seconds(163)).contains(TestClock.now - start))
            let letter = try #require(try await queue.deadLetters.list().first)
            #expect(letter.originalName == "qn-0000000001" && letter.deliveries == 10)
            #expect(letter.lastFailure == "the customer has refused")
            #expect(try await client.data(at: path + "-dead/" + letter.name).bytes == Array("bad".utf8))
            consumer.cancel()
            #expect(try await queue.retryDeadLetters() == 1)
            #expect(try await client.childrenIfPresent(of: QueueNodes(items: path).failures) == [])
        }
    }

    @Test("A paused item outlasts its queue's node, and displaces no new item of the same name", arguments: [0, 3])
    func recreatedQueue(newCount: Int) async throws {
        try await Live.run { live in
            let (client, path) = (try await live.connect(), live.path + "/jobs")
            let queue = DistributedQueue<String>(client, at: path)
            try await queue.put(contentsOf: ["taken", "old"])
            _ = try await queue.take()
            try await queue.receive().giveBack(after: .seconds(1))
            try await client.delete(path)
            let new = (0..<newCount).map(String.init)
            try await queue.put(contentsOf: new)
            try await client.runtime.sleep(for: .seconds(2))
            var taken = [try await queue.take()]
            try await queue.put(contentsOf: ["x", "y"])
            while let item = try await queue.tryTake() { taken.append(item) }
            #expect(taken == new + ["old", "x", "y"])
        }
    }

    @Test("A record that was deleted by hand, or that cannot be read, does not hold up the other paused items")
    func damagedRecords() async throws {
        try await Live.run { live in
            let (client, nodes) = (try await live.connect(), QueueNodes(items: live.path + "/jobs"))
            let queue = DistributedQueue<String>(client, at: nodes.items)
            try await queue.put(contentsOf: ["a", "b", "c"])
            for _ in 0..<3 { try await queue.receive().giveBack(after: .seconds(5)) }
            try await client.delete(nodes.paused + "/qn-0000000000-item")
            try await client.setData(at: nodes.paused + "/qn-0000000001-item", to: Array("conclave-item 2\n\n".utf8))
            #expect(try await queue.take(timeout: .seconds(8)) == "c")
            #expect(try await queue.count() == 1)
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
                        let isFirst = deliveries.change {
                            $0.append(delivery.count)
                            return $0.count <= 3
                        }
                        guard isFirst else { return }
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
            #expect(deliveries.value == [1, 1, 1] + (isExplicit ? [1, 1, 1] : [2, 2, 2]))
            #expect(try await pausedCount(at: path, with: other) == 0)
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

    @Test("A pause that release 0.4.0 has stored lasts to its end, and its records are deleted")
    func earlierRelease() async throws {
        try await Live.run { live in
            let (client, nodes) = (try await live.connect(), QueueNodes(items: live.path + "/jobs"))
            let queue = DistributedQueue<String>(client, at: nodes.items)
            try await queue.put(contentsOf: ["paused", "over"])
            try await client.ensurePath(nodes.earlierPauses)
            for (number, item) in ["paused", "over"].enumerated() {
                try await client.setData(at: nodes.items + "/qn-000000000\(number)", to: Array(item.utf8))
            }
            for (number, length) in ["10000", "1000", "10000"].enumerated() {
                try await client.create(nodes.earlierPauses + "/qn-000000000\(number)-ms", Array(length.utf8))
            }
            try await client.runtime.sleep(for: .seconds(2))
            #expect(try await [queue.tryTake(), queue.tryTake()] == ["over", nil])
            try await client.runtime.sleep(for: .seconds(6))
            #expect(try await queue.tryTake() == nil)
            #expect(try await queue.receive(timeout: .seconds(3)).count == 2)
            #expect(try await client.childrenIfPresent(of: nodes.earlierPauses) == [])
        }
    }

    @Test("A pause ends on time, and leaves one item, although the reply to any one of its requests is lost")
    func lostReplies() async throws {
        for step in 1...32 {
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
                #expect(again.count == 1 && TestClock.now - start >= .milliseconds(2_900), "step \(step)")
                #expect(TestClock.now - start < .seconds(6), "step \(step)")
                #expect(try await DistributedQueue<String>(second, at: path).count() == 1, "step \(step)")
            }
        }
    }

    @Test(
        "A consumer that may not move an item out of the line, or back, keeps its claim for the pause",
        arguments: [false, true])
    func unstoredPause(mayMoveOut: Bool) async throws {
        try await Live.run { live in
            let (client, nodes) = (try await live.connect(), QueueNodes(items: live.path + "/jobs"))
            let queue = DistributedQueue<String>(client, at: nodes.items)
            try await queue.put("a")
            if mayMoveOut {
                _ = try await client.setACL(of: nodes.items, to: [ACL([.read, .delete], for: .anyone)])
            } else {
                try await client.create(nodes.paused, [], acl: .readOnly)
            }
            try await queue.receive().giveBack(after: .seconds(10))
            try await client.runtime.sleep(for: .seconds(9))
            #expect(try await queue.tryTake() == nil)
            #expect(try await queue.take(timeout: .seconds(2)) == "a")
        }
    }

    @Test("Beyond the limit on unstored pauses, an item is delivered again at once")
    func unstoredPauseLimit() async throws {
        try await Live.run { live in
            let (client, nodes) = (try await live.connect(), QueueNodes(items: live.path + "/jobs"))
            let (queue, limit) = (DistributedQueue<String>(client, at: nodes.items), RecipeLimits.unstoredPauses.value)
            try await queue.put(contentsOf: ["kept", "returned"])
            try await client.create(nodes.paused, [], acl: .readOnly)
            for _ in 1..<limit {
                client.locals[KeptClaims.self].keep("/absent", created: .zero, for: .seconds(3_600), client)
            }
            for _ in 0..<2 { try await queue.receive().giveBack(after: .seconds(3_600)) }
            #expect(try await queue.take(timeout: .seconds(5)) == "returned")
            #expect(try await queue.tryTake() == nil)
        }
    }

    @Test("A finish that has lost its connection returns only when its item has gone", arguments: [false, true])
    func finishing(sessionEnds: Bool) async throws {
        try await Live.run { live in
            let (client, relay) = try await live.connectCounted()
            defer { relay.stop() }
            let (other, path) = (try await live.connect(), live.path + "/jobs")
            try await QueueKind.fifo.put(["a"], at: path, with: other)
            let delivery = try await QueueKind.fifo.receive(at: path, with: client)
            relay.screenRequests { false }
            let finishing = startTask { try await delivery.finish() }
            try await other.runtime.sleep(for: .milliseconds(200))
            relay.drop()
            try await other.runtime.sleep(for: .milliseconds(200))
            if sessionEnds {
                try await wait(on: other) { try await other.childrenIfPresent(of: path + "-state/claims") == [] }
            }
            relay.screenRequests(nil)
            relay.drop()
            let result = await finishing.result
            #expect(try await other.children(of: path).names.count == (sessionEnds ? 1 : 0))
            guard sessionEnds else { return try result.get() }
            let error = #expect(throws: ZooKeeperError.self) { try result.get() }
            #expect(error?.code == .holdLost)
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
