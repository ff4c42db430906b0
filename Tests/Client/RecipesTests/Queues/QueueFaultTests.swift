import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// Cancellation, lost connections and lost sessions at every suspension point of a queue: no item is lost or doubled.
@Suite("Queues under cancellation, lost connections and expired sessions", .virtual)
struct QueueFaultTests {
    enum Operation: CaseIterable, Sendable { case put, boundedPut, take, consume }

    /// Does one thing with a queue that has one item more, or less, afterwards.
    private static func perform(_ operation: Operation, _ queue: DistributedQueue<String>) async throws {
        switch operation {
        case .put, .boundedPut: try await queue.put("new")
        case .take: _ = try await queue.take()
        case .consume: try await queue.receive().finish()
        }
    }

    private static func queue(_ operation: Operation, _ client: ZooKeeperClient, _ path: String) -> DistributedQueue<
        String
    > {
        DistributedQueue(client, at: path, limit: operation == .boundedPut ? 100 : nil, deliveries: nil)
    }

    @Test(
        "A put, take or receive takes effect exactly once when the connection fails at any step",
        arguments: Operation.allCases,
        LostConnectionTests.Fault.allCases)
    func lostConnection(_ operation: Operation, _ fault: LostConnectionTests.Fault) async throws {
        try await Live.run { live in
            let relay = try Relay()
            defer { relay.stop() }
            let observer = DistributedQueue<String>(try await live.connect(), at: live.path, deliveries: nil)
            let isPut = operation == .put || operation == .boundedPut
            for step in 1... {
                while try await observer.tryTake() != nil {}
                try await observer.put(contentsOf: ["a", "b"])
                // A new object each time, so that marks are made too.
                let client = try await live.connect(to: relay.connectString)
                let queue = Self.queue(operation, client, live.path)
                let trigger = StepTrigger(at: step) {
                    fault == .droppedConnection ? relay.drop() : relay.loseNextAnswer()
                }
                try await trigger.observe { try await Self.perform(operation, queue) }
                await queue.waitUntilClean()
                #expect(try await observer.count() == (isPut ? 3 : 1), "step \(step)")
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test(
        "A put, take or receive that is cancelled at any step either succeeds or throws without effect",
        arguments: Operation.allCases)
    func cancelled(_ operation: Operation) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let observer = DistributedQueue<String>(try await live.connect(), at: live.path, deliveries: nil)
            let isPut = operation == .put || operation == .boundedPut
            for step in 1... {
                while try await observer.tryTake() != nil {}
                try await observer.put(contentsOf: ["a", "b"])
                let queue = Self.queue(operation, client, live.path)
                let task = OneShot<Task<Bool, any Error>>()
                let trigger = StepTrigger(at: step) { try? await task.wait().cancel() }
                let attempt = startTask {
                    do {
                        try await trigger.observe { try await Self.perform(operation, queue) }
                        return true
                    } catch let error as ZooKeeperError where error.code == .cancelled {
                        return false
                    }
                }
                task.fire(attempt)
                let isDone = try await attempt.value
                await queue.waitUntilClean()
                #expect(try await observer.count() == (isDone ? (isPut ? 3 : 1) : 2), "step \(step)")
                // Whatever is left is free for others.
                var left = 0
                while try await observer.tryTake() != nil { left += 1 }
                #expect(left == (isDone ? (isPut ? 3 : 1) : 2), "step \(step)")
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test(
        "A waiting consumer that is cancelled at any step stops waiting and loses no item",
        arguments: [Operation.take, .consume])
    func waiterCancelled(_ operation: Operation) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let other = DistributedQueue<String>(try await live.connect(), at: live.path)
            for step in 1...40 {
                let queue = Self.queue(operation, client, live.path)
                let task = OneShot<Task<Bool, any Error>>()
                let trigger = StepTrigger(at: step) { try? await task.wait().cancel() }
                let attempt = startTask {
                    do {
                        try await trigger.observe { try await Self.perform(operation, queue) }
                        return true
                    } catch let error as ZooKeeperError where error.code == .cancelled {
                        return false
                    }
                }
                task.fire(attempt)
                // The item comes while the other is somewhere between its first and its last step.
                try await other.put("it")
                if try await !attempt.value { #expect(try await other.take() == "it", "step \(step)") }
                await queue.waitUntilClean()
                // If the second consumer had to wait for the item's return, it leaves the line in the background.
                await other.waitUntilClean()
                #expect(try await other.count() == 0)
                #expect(try await client.childrenIfPresent(of: live.path + "-state/takers") == [], "step \(step)")
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test("A producer at a full queue that is cancelled at any step stops waiting, and adds its item only on success")
    func producerCancelled() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let other = DistributedQueue<String>(try await live.connect(), at: live.path)
            for step in 1... {
                try await other.put("first")
                let queue = DistributedQueue<String>(client, at: live.path, limit: 1)
                let task = OneShot<Task<Bool, any Error>>()
                let trigger = StepTrigger(at: step) { try? await task.wait().cancel() }
                let attempt = startTask {
                    do {
                        try await trigger.observe { try await queue.put("second") }
                        return true
                    } catch let error as ZooKeeperError where error.code == .cancelled {
                        return false
                    }
                }
                task.fire(attempt)
                #expect(try await other.take() == "first")
                let isPut = try await attempt.value
                let second = try await other.tryTake()
                #expect(isPut == (second != nil), "step \(step)")
                await queue.waitUntilClean()
                #expect(try await client.childrenIfPresent(of: live.path + "-state/putters") == [], "step \(step)")
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test(
        "A waiting consumer gets the item exactly once when its connection fails at any step",
        arguments: [Operation.take, .consume], LostConnectionTests.Fault.allCases)
    func waiterDisconnected(_ operation: Operation, _ fault: LostConnectionTests.Fault) async throws {
        try await Live.run { live in
            let relay = try Relay()
            defer { relay.stop() }
            let judge = try await live.connect()
            let other = DistributedQueue<String>(judge, at: live.path)
            for step in 1... {
                let client = try await live.connect(to: relay.connectString)
                let queue = Self.queue(operation, client, live.path)
                let trigger = StepTrigger(at: step) {
                    fault == .droppedConnection ? relay.drop() : relay.loseNextAnswer()
                }
                async let got: Void = trigger.observe { try await Self.perform(operation, queue) }
                try await other.put("it")
                try await got
                await queue.waitUntilClean()
                #expect(try await other.count() == 0, "step \(step)")
                #expect(try await judge.childrenIfPresent(of: live.path + "-state/takers") == [], "step \(step)")
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test(
        "When a waiting consumer's session expires at any step, the next consumer still gets an item",
        arguments: [Operation.take, .consume])
    func waiterExpired(_ operation: Operation) async throws {
        try await Live.run { live in
            let other = DistributedQueue<String>(try await live.connect(), at: live.path)
            let behind = Self.queue(operation, try await live.connect(), live.path)
            for step in 1... {
                let client = try await live.connect()
                let queue = Self.queue(operation, client, live.path)
                let trigger = StepTrigger(at: step) {
                    do { try await Live.expire(client) } catch { Issue.record(error) }
                }
                let dying = startTask { try await trigger.observe { try await Self.perform(operation, queue) } }
                let waiting = startTask { try await Self.perform(operation, behind) }
                try await other.put(contentsOf: ["a", "b"])
                do {
                    try await dying.value
                } catch let error as ZooKeeperError {
                    #expect(error.isSessionOver || error.code == .holdLost, "step \(step): \(error)")
                    #expect(trigger.hasFired)
                }
                try await waiting.value
                while try await other.tryTake() != nil {}
                #expect(try await other.count() == 0, "step \(step)")
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test(
        "An item is available again if the reply to its take or claim is lost and the caller is then cancelled",
        arguments: [Operation.take, .consume])
    func leftUnanswered(_ operation: Operation) async throws {
        try await Live.run { live in
            let relay = try Relay()
            defer { relay.stop() }
            let client = try await live.connect()
            let observer = DistributedQueue<String>(client, at: live.path)
            try await observer.put(contentsOf: ["a", "b"])
            try await client.ensurePath(live.path + "-state/claims")
            try await client.stampQueue(at: live.path)
            let queue = Self.queue(operation, try await live.connect(to: relay.connectString), live.path)
            let task = OneShot<Task<Void, any Error>>()
            let attempt = startTask {
                try await ClientStep.$observer.withValue({ step in
                    if step.hasPrefix("send transaction") { relay.loseNextAnswer() }
                    guard step.hasPrefix("send sync") else { return }
                    try? await task.wait().cancel()
                    // Until the queue does not wait for the answer any more.
                    try? await OneShot<Void>().wait()
                }) { try await Self.perform(operation, queue) }
            }
            task.fire(attempt)
            await #expect(throws: ZooKeeperError(.cancelled, path: live.path)) { try await attempt.value }
            await queue.waitUntilClean()
            let entries = try await observer.list()
            #expect(entries.map(\.consumer) == [nil, nil])
            // It had been got: a taken item comes back as a new one, a claimed one stays where it is.
            #expect(entries.map(\.deliveries) == [0, 0])
            #expect(entries.last?.name == (operation == .take ? "qn-0000000002" : "qn-0000000001"))
        }
    }

    @Test("A claimed item is not delivered if the claim's reply is read only after the hold window has closed")
    func lateClaim() async throws {
        try await Live.run { live in
            let relay = try Relay()
            defer { relay.stop() }
            let other = try await live.connect()
            try await DistributedQueue<String>(other, at: live.path).put("a")
            try await other.ensurePath(live.path + "-state/claims")
            try await other.stampQueue(at: live.path)
            let client = try await live.connect(
                to: relay.connectString, options: .init(sessionTimeout: Live.shortSessionTimeout))
            let queue = DistributedQueue<String>(client, at: live.path)
            // Instead of delivering the item, the call waits for a connection until its session is over.
            let error = await #expect(throws: ZooKeeperError.self) {
                try await ClientStep.$observer.withValue({ step in
                    guard step.hasPrefix("answer transaction") else { return }
                    relay.stop()
                    _ = try? await client.holdEnd()
                }) { _ = try await queue.receive() }
            }
            #expect(error?.code == .sessionExpired)
            // The count shows that the server had granted the claim.
            #expect(try await DistributedQueue<String>(other, at: live.path).list().map(\.deliveries) == [1])
        }
    }

    @Test(
        "A session expiry at any step ends a queue call, and all remaining items can still be taken",
        arguments: Operation.allCases)
    func expired(_ operation: Operation) async throws {
        try await Live.run { live in
            let observer = DistributedQueue<String>(try await live.connect(), at: live.path, deliveries: nil)
            for step in 1... {
                while try await observer.tryTake() != nil {}
                try await observer.put(contentsOf: ["a", "b"])
                let client = try await live.connect()
                let queue = Self.queue(operation, client, live.path)
                let trigger = StepTrigger(at: step) {
                    do { try await Live.expire(client) } catch { Issue.record(error) }
                }
                do {
                    try await trigger.observe { try await Self.perform(operation, queue) }
                } catch let error as ZooKeeperError {
                    #expect(error.isSessionOver || error.code == .holdLost, "step \(step): \(error)")
                    #expect(trigger.hasFired)
                }
                await queue.waitUntilClean()
                let count = try await observer.count()
                #expect((1...3).contains(count), "step \(step)")
                // Nothing is stuck with the dead.
                for _ in 0..<count { _ = try await observer.take() }
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test("Undoing an abandoned take returns the item to the queue exactly once, even if the undo is repeated")
    func givenBack() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let queue = DistributedQueue<String>(client, at: live.path)
            try await queue.put(contentsOf: ["a", "b"])
            let nodes = queue.core.nodes
            let id = AttemptID(high: 1, low: 2)
            let mark = QueueMark(path: nodes.marks + "/gone")
            try await client.transaction([mark.write(id, acl: .open), .delete(nodes.items + "/qn-0000000000")])
            #expect(try await queue.count() == 1)
            let name = try #require(QueueItemName("qn-0000000000", ordering: .arrival))
            let taken = QueueCandidate(name: name, data: Array("a".utf8), version: 0)
            // The second time the mark is gone: the item has been given back.
            for _ in 0..<2 {
                queue.core.taker.transactions.undo(id, mark, restoring: [taken])
                await queue.waitUntilClean()
                #expect(try await queue.count() == 2)
            }
            #expect(try await queue.take() == "b")
            #expect(try await queue.take() == "a")
        }
    }

    @Test("A claim that is cancelled while its reply is missing does not count as a delivery")
    func cancelledClaim() async throws {
        try await Live.run { live in
            let ((client, relay), other) = (try await live.connectCounted(), try await live.connect())
            defer { relay.stop() }
            let path = live.path + "/jobs"
            let (queue, peer) = (DistributedQueue<String>(client, at: path), DistributedQueue<String>(other, at: path))
            try await peer.put(contentsOf: ["first", "job", "last"])
            // The second claim reads the third item ahead, so that the next request is the claim itself.
            for _ in 0..<2 { try await queue.receive().finish() }
            relay.holdAnswers()
            let claiming = startTask { try await queue.receive() }
            try await until { try await peer.list().first?.deliveries == 1 }
            claiming.cancel()
            await #expect(throws: ZooKeeperError.self) { try await claiming.value }
            relay.drop()
            #expect(try await peer.receive().count == 1)
        }
    }

    @Test("A failure of the body reaches onFailure even if the consumer is cancelled while it gives the item back")
    func failureAtCancellation() async throws {
        try await Live.run { live in
            let (client, relay) = try await live.connectCounted()
            defer { relay.stop() }
            let queue = DistributedQueue<String>(client, at: live.path + "/jobs", deliveries: 1)
            let (failures, isGivingBack) = (Shared<[String]>([]), OneShot<Void>())
            try await queue.put("job")
            let consumer = startTask {
                try await queue.consume(onFailure: { _, error in failures.change { $0.append("\(error)") } }) { _ in
                    relay.screenRequests {
                        isGivingBack.fire(())
                        return true
                    }
                    throw InvalidConfiguration("on purpose")
                }
            }
            isGivingBack.observe { consumer.cancel() }
            _ = await consumer.result
            #expect(failures.value == ["on purpose"])
        }
    }
}
