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
        (admission.hasSequenceNumbers, admission.hasRivals) = (true, false)
        admission.filled(1, of: QueueRoom(places: 33, version: nil), limit: 33)
        var other = admission
        #expect(other.takeCredit(for: 1, limit: 5) == nil)
        var versions: [Int32?] = []
        while let room = admission.takeCredit(for: 1, limit: 33) {
            versions.append(room.version)
            admission.filled(1, of: room, limit: 33)
        }
        #expect(versions == [0, 1])
        admission.received(sequence: 2, count: 1)
        admission.received(sequence: 5, count: 3)
        #expect(admission.hasRivals == false)
        // Another producer has put the item 6.
        admission.received(sequence: 7, count: 1)
        admission.filled(1, of: QueueRoom(places: 1_000, version: 7), limit: 1_000)
        #expect(admission.takeCredit(for: 1, limit: 1_000) == nil)
    }

    @Test("A producer gets no credit at the version -1, which no write can be conditional on")
    func lastVersion() {
        var admission = QueueAdmission()
        (admission.hasSequenceNumbers, admission.hasRivals) = (true, false)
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

    @Test("Producers that have shares of the room still stop exactly at the limit", arguments: [150, 333, 1_000])
    func shares(_ limit: Int) async throws {
        try await Live.run { live in
            var queues: [DistributedQueue<String>] = []
            for _ in 0..<7 { queues.append(DistributedQueue(try await live.connect(), at: live.path, limit: limit)) }
            for _ in 0..<2 {
                try await withThrowingTaskGroup(of: Void.self) { group in
                    // Each producer has another number of tasks, whose puts share transactions.
                    for (tasks, queue) in queues.enumerated() {
                        for _ in 0...(tasks * tasks) { group.addTask { while try await queue.tryPut("job") {} } }
                    }
                    try await group.waitForAll()
                }
                #expect(try await queues[0].count() == limit)
                while try await queues[0].count() > 0 { _ = try await queues[0].take(upTo: 100) }
            }
        }
    }

    @Test(
        "While a queue has ample room, its producers do not race, even if they make a queue object for each put",
        arguments: [true, false])
    func noRace(keepsObjects: Bool) async throws {
        try await Live.run { live in
            var producers: [@Sendable () async throws -> Void] = []
            for _ in 0..<7 {
                let client = try await live.connect()
                let make: @Sendable () -> DistributedQueue<String> = { .init(client, at: live.path, limit: 10_000) }
                let kept = keepsObjects ? make() : nil
                producers.append { try await (kept ?? make()).put("job") }
            }
            try await withThrowingTaskGroup(of: Void.self) { group in
                for put in producers { group.addTask { for _ in 0..<50 { try await put() } } }
                try await group.waitForAll()
            }
            // Only a put that takes part in the race writes this node.
            let limit = try await live.connect().exists(live.path + "-state/_limit")
            #expect(try #require(limit).version < 7 * 50 / 3)
        }
    }

    @Test("A delayed batch and its producer's credit still fit after others have filled their shares")
    func delayedBatch() {
        let (limit, mark) = (640, QueueMark(path: "/mark", exists: true))
        var (slow, size) = (QueueAdmission(), 0)
        (slow.hasSequenceNumbers, slow.hasRivals) = (true, false)
        let counted = QueueRoom(places: limit, version: 0)
        while true {
            var room = QueueRoom(places: limit - size, version: 0)
            room.offerShare(to: mark, among: 1, limit: limit)
            guard let share = room.share else { break }
            size += share.places
        }
        #expect(size > limit / 2)
        slow.filled(100, of: counted, limit: limit)
        size += 100
        while let room = slow.takeCredit(for: 1, limit: limit) {
            slow.filled(1, of: room, limit: limit)
            size += 1
        }
        #expect(size <= limit)
    }

    @Test("A mark gets a share only if every mark could fill one beside the reserve, and loses it at any other use")
    func share() throws {
        let mark = QueueMark(path: "/mark", exists: true)
        var (tight, ample) = (QueueRoom(places: 145, version: 4), QueueRoom(places: 146, version: 4))
        tight.offerShare(to: mark, among: 3, limit: 640)
        ample.offerShare(to: mark, among: 3, limit: 640)
        #expect(!tight.isShared(by: mark, putting: 1) && ample.isShared(by: mark, putting: 10))
        #expect(!ample.isShared(by: mark, putting: 11) && !ample.isShared(by: mark.used, putting: 1))
        var admission = QueueAdmission()
        admission.hasSequenceNumbers = true
        admission.filled(7, of: ample, limit: 640, isShared: true)
        var other = admission
        #expect(other.takeCredit(for: 1, limit: 640, mark: mark.used.used) == nil)
        let credit = admission.takeCredit(for: 1, limit: 640, mark: mark.used)
        #expect(credit?.places == 3 && credit?.version == 4)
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
