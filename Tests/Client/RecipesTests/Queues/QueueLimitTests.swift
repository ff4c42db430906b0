import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("The limit of a queue", .virtual)
struct QueueLimitTests {
    private func queue(of count: Int32, made: Int32? = nil) -> Stat {
        Stat(
            czxid: .zero, mzxid: .zero, ctime: 0, mtime: 0, version: 0, cversion: 2 &* (made ?? count) &- count,
            aversion: 0, ephemeralOwner: .none, dataLength: 0, numChildren: count, pzxid: .zero)
    }

    @Test(
        "A lone producer may fill a sixteenth of the free room without recounting, but only under the same queue limit")
    func credit() throws {
        var admission = QueueAdmission()
        admission.hasSequenceNumbers = true
        admission.filled(1, of: QueueRoom(places: 33, version: nil), limit: 33)
        var other = admission
        #expect(other.takeCredit(for: 1, limit: 5) == nil)
        var versions: [Int32?] = []
        while let room = admission.takeCredit(for: 1, limit: 33) {
            versions.append(room.version)
            admission.filled(1, of: room, limit: 33)
        }
        #expect(versions == [0, 1])
        // Another producer has written the versions from 3 to 7.
        admission.filled(1, of: QueueRoom(places: 1_000, version: 7), limit: 1_000)
        #expect(admission.takeCredit(for: 1, limit: 1_000) == nil)
    }

    @Test("A producer gets no credit at the version -1, which no write can be conditional on")
    func lastVersion() {
        var admission = QueueAdmission()
        admission.hasSequenceNumbers = true
        admission.filled(1, of: QueueRoom(places: 1_000, version: -2), limit: 1_000)
        #expect(admission.takeCredit(for: 1, limit: 1_000) == nil)
    }

    @Test("Several clients fill a queue exactly to its limit", arguments: [1, 10, 100])
    func producers(_ limit: Int) async throws {
        try await Live.run { live in
            var queues: [DistributedQueue<String>] = []
            for _ in 0..<6 { queues.append(DistributedQueue(try await live.connect(), at: live.path, limit: limit)) }
            let accepted = try await withThrowingTaskGroup(of: Bool.self) { group in
                for _ in 0..<20 { for queue in queues { group.addTask { try await queue.tryPut("job") } } }
                return try await group.reduce(0) { $0 + ($1 ? 1 : 0) }
            }
            #expect(accepted == limit)
            #expect(try await queues[0].count() == limit)
        }
    }

    @Test("A paused item counts towards the limit until it is finished or removed", arguments: [false, true])
    func paused(isRemoved: Bool) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let queue = DistributedQueue<String>(client, at: live.path, limit: 1)
            try await queue.put("a")
            try await queue.receive().giveBack(after: .seconds(isRemoved ? 3_600 : 1))
            #expect(try await queue.tryPut("b") == false)
            async let put: Void = queue.put("b")
            try await Live.waitUntil(1, contendAt: live.path + "-state/putters", with: client)
            if isRemoved {
                #expect(try await QueueOperator(client, at: live.path).remove("qn-0000000000"))
            } else {
                #expect(try await queue.take() == "a")
            }
            try await put
        }
    }

    @Test("Dead letters return only as far as the queue has room")
    func deadLetters() async throws {
        try await Live.run { live in
            let queue = DistributedQueue<String>(try await live.connect(), at: live.path, limit: 3)
            try await queue.put("a")
            try await queue.deadLetters.put(contentsOf: Array(repeating: [98], count: 5))
            #expect(try await queue.retryDeadLetters() == 2)
            #expect(try await [queue.count(), queue.deadLetters.count()] == [3, 3])
        }
    }

    @Test("A queue's stat shows whether its sequence numbers are exhausted")
    func numbers() {
        let last = QueueItemName.lastSequence
        let found = [0, last, last + 1, .max].map { QueueAdmission.hasSequenceNumbers(queue(of: 0, made: $0)) }
        #expect(found == [true, true, false, false])
        #expect(!QueueAdmission.hasSequenceNumbers(queue(of: 7, made: last + 1)))
    }

    @Test(
        "Concurrent tryPut calls of one client fill a queue exactly to its limit, through one object or many",
        arguments: [1, 10, 50], [false, true])
    func tries(_ limit: Int, _ sharesObject: Bool) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let shared = DistributedQueue<String>(client, at: live.path, limit: limit)
            let accepted = try await withThrowingTaskGroup(of: Bool.self) { group in
                for _ in 0..<100 {
                    let queue = sharesObject ? shared : DistributedQueue(client, at: live.path, limit: limit)
                    group.addTask { try await queue.tryPut("job") }
                }
                return try await group.reduce(0) { $0 + ($1 ? 1 : 0) }
            }
            #expect(accepted == limit)
            #expect(try await shared.count() == limit)
        }
    }

    @Test("Producers of one client that wait for room never exceed the queue's limit, and all succeed")
    func waiters() async throws {
        try await Live.run { live in
            let queue = DistributedQueue<String>(try await live.connect(), at: live.path, limit: 3)
            let consumer = DistributedQueue<String>(try await live.connect(), at: live.path)
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 0..<30 { group.addTask { try await queue.put("\(number)") } }
                var taken: Set<String> = []
                for _ in 0..<30 {
                    taken.insert(try await consumer.take())
                    #expect(try await consumer.count() <= 3)
                }
                #expect(taken.count == 30)
                try await group.waitForAll()
            }
        }
    }

    @Test("The pin child of a configuration at a queue's path does not count against the queue's limit")
    func pin() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let queue = DistributedQueue<String>(client, at: live.path, limit: 1)
            try await queue.put("a")
            try await SharedConfiguration<String>(client, at: live.path).publish("value")
            #expect(try await live.names(with: client).contains(LastingNode.pinName))
            #expect(try await queue.count() == 1)
            async let put: Void = queue.put("b")
            try await Live.waitUntil(1, contendAt: live.path + "-state/putters", with: client)
            #expect(try await queue.take() == "a")
            try await put
        }
    }

    @Test("A pin child without a stored value does not block a put or count as an item")
    func pinWithoutValue() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await client.ensurePath(live.path + "/" + LastingNode.pinName)
            let queue = DistributedQueue<String>(client, at: live.path, limit: 1)
            try await queue.put("a")
            #expect(try await queue.count() == 1)
        }
    }

    @Test("A client evicts idle queue producers beyond its limit, and keeps those in use")
    func forgetting() {
        let table = QueueProducer.Table()
        let used = table.producer(at: "/used")
        weak var idle: QueueProducer?
        idle = table.producer(at: "/idle")
        for number in 2..<RecipeLimits.producers.value { _ = table.producer(at: "/\(number)") }
        #expect(idle != nil)
        _ = table.producer(at: "/one-more")
        #expect(idle == nil)
        #expect(table.producer(at: "/used") === used)
    }
}
