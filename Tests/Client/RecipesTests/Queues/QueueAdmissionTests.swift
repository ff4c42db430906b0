import ConclaveClient
import ConclaveCore
import TestFixtures
import TestLanes
import Testing

@testable import Recipes

@Suite("The limit of a queue", .onServer, .live)
struct QueueAdmissionTests {
    private func queue(of count: Int32, made: Int32? = nil) -> Stat {
        Stat(
            czxid: .zero, mzxid: .zero, ctime: 0, mtime: 0, version: 0, cversion: 2 &* (made ?? count) &- count,
            aversion: 0, ephemeralOwner: .none, dataLength: 0, numChildren: count, pzxid: .zero)
    }

    @Test("Puts that were under way during a count take room, until a later count includes them")
    func underWay() {
        var admission = QueueAdmission()
        #expect(admission.admit(2, limit: 3, queue: nil, counted: 0) == .admitted)
        #expect(admission.admit(2, limit: 3, queue: nil, counted: 0) == .uncertain(untilFinished: 2))
        admission.finish(2, sequence: 1)
        #expect(admission.admit(1, limit: 3, queue: queue(of: 2), counted: 0) == .uncertain(untilFinished: 2))
        #expect(admission.admit(2, limit: 3, queue: queue(of: 2), counted: 2) == .full)
        #expect(admission.admit(1, limit: 3, queue: queue(of: 2), counted: 2) == .admitted)
    }

    @Test("Credit is a sixteenth of the room that is left, and only for the limit under which it was counted")
    func credit() {
        var admission = QueueAdmission()
        var unseen = [admission.admitFromCache(1, limit: nil)]
        #expect(admission.admit(1, limit: 33, queue: nil, counted: 0) == .admitted)
        for limit in [5, 33, 33, 33, nil] { unseen.append(admission.admitFromCache(1, limit: limit)) }
        #expect(unseen == [false, false, true, true, false, true])
    }

    @Test("The counter is read from a stat, up to where it stands still")
    func numbers() {
        let last = QueueItemName.lastSequence
        let found = [0, last, last + 1, .max].map { QueueAdmission.hasSequenceNumbers(queue(of: 0, made: $0)) }
        #expect(found == [true, true, false, false])
        #expect(!QueueAdmission.hasSequenceNumbers(queue(of: 7, made: last + 1)))
    }

    @Test(
        "Tasks of one client fill a queue exactly, through one object or many", arguments: [1, 10, 50], [false, true])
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

    @Test("Tasks of one client that wait for room never exceed the limit, and all get their turn")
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

    @Test("The pin of a value at the same path takes no room")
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

    @Test("Nor does a pin whose value was never written keep a put waiting")
    func pinWithoutValue() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await client.ensurePath(live.path + "/" + LastingNode.pinName)
            let queue = DistributedQueue<String>(client, at: live.path, limit: 1)
            try await queue.put("a")
            #expect(try await queue.count() == 1)
        }
    }

    @Test("A client forgets queues beyond its limit, except those that are in use")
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
