import ConclaveClient
import ConclaveCore
import ConclaveSystem
import RecipeLayouts
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// Queues against a server: order, bounds, claims, and what the nodes look like.
@Suite("Queues", .virtual)
struct DistributedQueueTests {
    @Test(
        "A queue delivers typed and raw items in FIFO order, with the node names of ZooKeeper's own queue recipe",
        .alsoOnSockets)
    func firstInFirstOut() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let queue = DistributedQueue<QueuedJob>(client, at: live.path + "/jobs")
            for number in 0..<20 { try await queue.put(QueuedJob(number: number)) }
            #expect(try await queue.count() == 20)
            let names = try await client.children(of: live.path + "/jobs").names
            #expect(names.first == "qn-0000000000" && names.last == "qn-0000000019")
            #expect(
                try await client.data(at: live.path + "/jobs/qn-0000000007").bytes
                    == Array("{\"number\":7,\"text\":\"\"}".utf8))
            for number in 0..<20 { #expect(try await queue.tryTake() == QueuedJob(number: number)) }
            #expect(try await queue.tryTake() == nil)
            let bytes = DistributedQueue<[UInt8]>(client, at: live.path + "/jobs")
            try await bytes.put(contentsOf: (0..<250).map { [UInt8($0)] })
            var taken: [[UInt8]] = []
            while taken.count < 250 { taken += try await bytes.take(upTo: 40) }
            #expect(taken == (0..<250).map { [UInt8($0)] })
        }
    }

    @Test("With many producers and consumers, each item is taken exactly once and none is left")
    func manyOfBoth() async throws {
        try await Live.run { live in
            let clients = [try await live.connect(), try await live.connect(), try await live.connect()]
            let each = effort(20, full: 60)
            let taken = Shared<[Int]>([])
            try await withThrowingTaskGroup(of: Void.self) { group in
                for producer in 0..<6 {
                    group.addTask {
                        let queue = DistributedQueue<QueuedJob>(clients[producer % 3], at: live.path, limit: 40)
                        for number in 0..<each { try await queue.put(QueuedJob(number: producer * each + number)) }
                    }
                }
                for consumer in 0..<6 {
                    group.addTask {
                        let queue = DistributedQueue<QueuedJob>(clients[consumer % 3], at: live.path)
                        for _ in 0..<each {
                            let job = try await queue.take()
                            taken.change { $0.append(job.number) }
                        }
                    }
                }
                try await group.waitForAll()
            }
            #expect(taken.value.sorted() == Array(0..<6 * each))
            #expect(try await clients[0].children(of: live.path).names == [])
        }
    }

    @Test("Twenty waiting consumers each get one item, without all of them waking for every put")
    func waiting() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let queue = DistributedQueue<String>(client, at: live.path)
            let lists = Shared(0)
            let takers = (0..<20).map { number in
                startTask {
                    let taker = try await live.connect()
                    return try await ClientStep.$observer.withValue({ step in
                        if step == "send getChildren \(live.path)" { lists.change { $0 += 1 } }
                    }) { try await DistributedQueue<String>(taker, at: live.path).take() }
                }
            }
            try await Live.waitUntil(20, contendAt: live.path + "-state/takers", with: client)
            try await client.waitForWatch(lists)
            let before = lists.value
            for number in 0..<20 {
                try await queue.put("\(number)")
                try await Live.waitUntil(19 - number, contendAt: live.path + "-state/takers", with: client)
            }
            var taken: [String] = []
            for taker in takers { taken.append(try await taker.value) }
            #expect(taken.sorted() == (0..<20).map { "\($0)" }.sorted())
            // A herd of twenty would list two hundred times; one in line lists when it wakes and when the next one
            // does.
            #expect(lists.value - before <= 20 * 5)
            await queue.waitUntilClean()
            #expect(try await client.children(of: live.path).names == [])
        }
    }

    @Test("On a full queue tryPut returns false, and put times out or waits until an item is taken")
    func bounded() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let queue = DistributedQueue<String>(client, at: live.path, limit: 3)
            for text in ["a", "b", "c"] { #expect(try await queue.tryPut(text)) }
            #expect(try await !queue.tryPut("d"))
            await #expect(throws: ZooKeeperError(.deadlineExceeded, path: live.path)) {
                try await queue.put("d", timeout: .milliseconds(30))
            }
            let waiting = startTask { try await queue.put("d") }
            try await Live.waitUntil(1, contendAt: live.path + "-state/putters", with: client)
            #expect(try await queue.take() == "a")
            try await waiting.value
            var rest: [String] = []
            while rest.count < 3 { rest += try await queue.take(upTo: 3 - rest.count) }
            #expect(rest == ["b", "c", "d"])
        }
    }

    @Test("An item that is given back with a delay is not delivered again before the delay has passed")
    func postponed() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let queue = DistributedQueue<String>(client, at: live.path)
            let other = DistributedQueue<String>(try await live.connect(), at: live.path)
            try await queue.put(contentsOf: ["a", "b"])
            let delivery = try await queue.receive()
            let start = TestClock.now
            try await delivery.giveBack(after: .milliseconds(100))
            await #expect(throws: ZooKeeperError.self) { try await delivery.finish() }
            // On a busy machine the time may be over already.
            let first = try await other.receive()
            let again = first.item == "b" ? try await other.receive() : first
            #expect(again.item == "a" && again.count == 1 && TestClock.now - start >= .milliseconds(100))
        }
    }

    @Test("A claimed item goes to no other consumer until the claiming session expires")
    func claims() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let other = try await live.connect()
            let queue = DistributedQueue<String>(client, at: live.path)
            let mine = DistributedQueue<String>(other, at: live.path, identity: "worker 7")
            try await queue.put("first")
            try await queue.put("second")
            let delivery = try await mine.receive()
            #expect(delivery.item == "first" && delivery.count == 1 && delivery.isHeld)
            let entries = try await queue.list()
            #expect(entries.map(\.consumer) == ["worker 7", nil])
            #expect(entries.map(\.deliveries) == [1, 0])
            #expect(try await queue.tryTake() == "second")
            #expect(try await queue.tryTake() == nil)
            #expect(try await queue.tryReceive() == nil)
            let waiting = startTask { try await queue.receive() }
            try await Live.waitUntil(1, contendAt: live.path + "-state/takers", with: client)
            try await Live.expire(other)
            let again = try await waiting.value
            #expect(again.item == "first" && again.count == 2 && again.token > delivery.token)
            async let poked: Void = Live.poke(other)
            #expect(try await delivery.lost() == .sessionOver)
            await poked
            await #expect(throws: ZooKeeperError.self) { try await delivery.finish() }
            try await again.finish()
            #expect(try await queue.count() == 0)
        }
    }

    @Test("An abandoned delivery returns to the queue, and a delivery whose claim was deleted cannot be finished")
    func droppedDelivery() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let queue = DistributedQueue<String>(client, at: live.path)
            try await queue.put("it")
            do { _ = try await queue.receive() }
            await queue.waitUntilClean()
            let second = try await queue.receive()
            #expect(second.count == 2)
            try await client.delete(live.path + "-state/claims/" + second.name)
            let third = try await queue.receive()
            await #expect(throws: ZooKeeperError(.holdLost, path: live.path + "-state/claims/" + second.name)) {
                try await second.finish()
            }
            try await third.giveBack()
            #expect(try await queue.take() == "it")
        }
    }

    @Test("A queue takes items of all layouts in sequence order, and splits a Curator envelope of several items")
    func otherLayouts() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            for layout in QueueLayout.allCases {
                try await DistributedQueue<String>(client, at: live.path, layout: layout).put("\(layout)")
            }
            let names = try await client.children(of: live.path).names
            #expect(names == ["entry-100-0000000002", "qn-0000000000", "queue-0000000001"])
            let several = CuratorEnvelope.seal([Array("x".utf8), Array("y".utf8)])
            try await client.create(live.path + "/queue-", several, mode: .persistentSequential)
            let queue = DistributedQueue<String>(client, at: live.path)
            for expected in ["zooKeeper", "curator", "kazoo", "x", "y"] { #expect(try await queue.take() == expected) }
        }
    }
}

extension ZooKeeperClient {
    /// Waits until one of those who wait in line has listed the queue.
    fileprivate func waitForWatch(_ lists: Shared<Int>) async throws {
        while lists.value == 0 { try await sync() }
    }
}
