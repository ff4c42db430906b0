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

    @Test("Puts in flight count against a queue's limit until a later child count includes them")
    func underWay() {
        var admission = QueueAdmission()
        #expect(admission.admit(2, limit: 3, queue: nil, counted: 0) == .admitted)
        #expect(admission.admit(2, limit: 3, queue: nil, counted: 0) == .uncertain(untilFinished: 2))
        admission.finish(2, sequence: 1)
        #expect(admission.admit(1, limit: 3, queue: queue(of: 2), counted: 0) == .uncertain(untilFinished: 2))
        #expect(admission.admit(2, limit: 3, queue: queue(of: 2), counted: 2) == .full)
        #expect(admission.admit(1, limit: 3, queue: queue(of: 2), counted: 2) == .admitted)
    }

    @Test("A producer may fill a sixteenth of the free room without recounting, but only under the same queue limit")
    func credit() {
        var admission = QueueAdmission()
        var unseen = [admission.admitFromCache(1, limit: nil)]
        #expect(admission.admit(1, limit: 33, queue: nil, counted: 0) == .admitted)
        for limit in [5, 33, 33, 33, nil] { unseen.append(admission.admitFromCache(1, limit: limit)) }
        #expect(unseen == [false, false, true, true, false, true])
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
