import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Dead letters of queues", .virtual)
struct DeadLetterTests {
    @Test("A failing item becomes a dead letter after its last delivery, and an undecodable item at once")
    func deadLetters() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let raw = DistributedQueue<String>(client, at: live.path)
            try await raw.put("no JSON")
            let queue = DistributedQueue<QueuedJob>(client, at: live.path, deliveries: 3)
            try await queue.put(QueuedJob(number: 1))
            try await queue.put(QueuedJob(number: 2))
            let counts = Shared<[Int]>([])
            let reported = Shared<[Int]>([])
            let (done, lastReported) = (OneShot<Void>(), OneShot<Void>())
            let report: QueueConsumer<QueuedJob>.Listener = { delivery, _ in
                reported.change { $0.append(delivery.count) }
                if delivery.count == 3 { lastReported.fire(()) }
            }
            let consumer = startTask {
                try await queue.consume(pauses: .none, onFailure: report) { delivery in
                    guard delivery.item.number == 2 else {
                        counts.change { $0.append(delivery.count) }
                        throw InvalidConfiguration("cannot do it")
                    }
                    done.fire(())
                }
            }
            try await done.wait()
            let dead = queue.deadLetters
            #expect(try await dead.take(upTo: 1) == [Array("no JSON".utf8)])
            #expect(try await dead.take() == Array("{\"number\":1,\"text\":\"\"}".utf8))
            // The dead letter exists before its failure is reported, and a cancelled consumer reports nothing.
            try await lastReported.wait()
            consumer.cancel()
            try await consumer.value
            #expect(counts.value == [1, 2, 3])
            #expect(reported.value == [1, 2, 3])
            await queue.waitUntilClean()
            #expect(try await client.children(of: live.path).names == [])
            #expect(try await client.children(of: live.path + "-state/claims").names == [])
        }
    }

    @Test("A consumer's retry pauses keep items out of the dead letters while its handler fails temporarily")
    func failingConsumer() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let queue = DistributedQueue<QueuedJob>(client, at: live.path, deliveries: 3)
            let total = 20
            for number in 0..<total { try await queue.put(QueuedJob(number: number)) }
            let (firstCall, done) = (Shared<Instant?>(nil), Shared<Set<Int>>([]))
            let isDone = OneShot<Void>()
            let consumer = startTask {
                try await queue.consume(
                    concurrency: 2, pauses: .init(first: .milliseconds(100), longest: .milliseconds(400))
                ) { delivery in
                    let now = client.runtime.now
                    let elapsed = firstCall.change { first in
                        first = first ?? now
                        return now.duration(since: first ?? now)
                    }
                    // The outage is shorter than an item's two pauses, so it ends before the last delivery on any
                    // machine.
                    guard elapsed > .milliseconds(450) else { throw InvalidConfiguration("the database is away") }
                    if done.change({
                        $0.insert(delivery.item.number); return $0.count
                    }) == total {
                        isDone.fire(())
                    }
                }
            }
            try await isDone.wait()
            consumer.cancel()
            try await consumer.value
            #expect(try await queue.deadLetters.count() == 0)
        }
    }

    @Test("Retried dead letters return to the queue as new items, with a fresh delivery count or priority")
    func retried() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let queue = DistributedQueue<String>(client, at: live.path, deliveries: 1, layout: .curator)
            let texts = (0..<150).map { "\($0)" }
            try await queue.put(contentsOf: texts)
            for _ in texts { try await queue.receive().giveBack() }
            #expect(try await queue.deadLetters.count() == 150)
            #expect(try await queue.retryDeadLetters(limit: 1) == 1)
            #expect(try await queue.receive().count == 1)
            #expect(try await queue.retryDeadLetters() == 149)
            #expect(try await queue.retryDeadLetters() == 0)
            var taken: Set<String> = []
            while let text = try await queue.tryTake() { taken.insert(text) }
            #expect(taken.count >= 149)

            let urgent = PriorityQueue<String>(client, at: live.path + "/urgent", deliveries: 1)
            try await urgent.put("a", priority: 7)
            try await urgent.receive().giveBack()
            #expect(try await urgent.retryDeadLetters(priority: 3) == 1)
            #expect(try await urgent.list().map(\.rank) == [3])
        }
    }
}
