import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

/// A client must not act on what it has read of a queue once the queue has changed.
@Suite("Stale knowledge of a queue's items", .virtual)
struct QueueStalenessTests {
    /// Does what the server does with an empty container, and puts new items under the old names.
    private static func renew(_ path: String, with items: [String], _ client: ZooKeeperClient) async throws {
        let queue = DistributedQueue<String>(client, at: path)
        while try await queue.tryTake() != nil {}
        try await client.delete(path)
        try await queue.put(contentsOf: items)
    }

    private static func next(_ queue: DistributedQueue<String>, claims: Bool) async throws -> String? {
        guard claims else { return try await queue.tryTake() }
        let delivery = try await queue.tryReceive()
        try await delivery?.finish()
        return delivery?.item
    }

    @Test(
        "Items that were read ahead are not mistaken for new items of the same names in a recreated queue",
        arguments: [false, true])
    func readAhead(_ claims: Bool) async throws {
        try await Live.run { live in
            let (client, other) = (try await live.connect(), try await live.connect())
            let queue = DistributedQueue<String>(client, at: live.path)
            try await queue.put(contentsOf: (0..<8).map { "old \($0)" })
            for _ in 0..<2 { _ = try await Self.next(queue, claims: claims) }
            let new = (0..<8).map { "new \($0)" }
            try await Self.renew(live.path, with: new, other)
            try await client.sync()
            var got: [String] = []
            while let item = try await Self.next(queue, claims: claims) { got.append(item) }
            #expect(got == new)
        }
    }

    @Test(
        "A take or claim that is retried after a lost reply returns the new item of a recreated queue",
        arguments: [false, true])
    func repeated(_ claims: Bool) async throws {
        try await Live.run { live in
            let (client, relay) = try await LostConnectionTests.relayed(live)
            defer { relay.stop() }
            let other = try await live.connect()
            try await DistributedQueue<String>(other, at: live.path).put("old")
            try await other.stampQueue(at: live.path)
            let (cut, renewed) = (OneShot<Void>(), OneShot<Void>())
            let got = try await ClientStep.$observer.withValue({ step in
                if step.hasPrefix("send transaction"), cut.fire(()) {
                    // The item has gone, so that the transaction fails; its answer is lost.
                    try? await other.delete(live.path + "/qn-0000000000")
                    relay.loseNextAnswer()
                }
                guard step.hasPrefix("send sync"), renewed.fire(()) else { return }
                do { try await Self.renew(live.path, with: ["new"], other) } catch { Issue.record(error) }
            }) {
                let queue = DistributedQueue<String>(client, at: live.path)
                return claims ? try await queue.receive().item : try await queue.take()
            }
            #expect(renewed.value != nil)
            #expect(got == "new")
        }
    }

    @Test(
        "A take or claim that is under way while the queue is recreated does not destroy the new item of that name",
        arguments: [false, true], [false, true])
    func underWay(_ claims: Bool, _ isStampedAgain: Bool) async throws {
        try await Live.run { live in
            let (client, other) = (try await live.connect(), try await live.connect())
            let queue = DistributedQueue<String>(client, at: live.path)
            try await queue.put(contentsOf: ["old 0", "old 1"])
            _ = try await Self.next(queue, claims: claims)
            let renewed = OneShot<Void>()
            var got = try await ClientStep.$observer.withValue({ step in
                guard step.hasPrefix("send transaction"), renewed.fire(()) else { return }
                await ClientStep.$observer.withValue(nil) {
                    do {
                        try await Self.renew(live.path, with: ["new 0", "new 1"], other)
                        if isStampedAgain { _ = try await DistributedQueue<String>(other, at: live.path).take() }
                    } catch {
                        Issue.record(error)
                    }
                }
            }) { [try await Self.next(queue, claims: claims)] }
            while let item = try await queue.tryTake() { got.append(item) }
            #expect(got.compactMap(\.self).sorted() == (isStampedAgain ? ["new 1"] : ["new 0", "new 1"]))
        }
    }

    @Test("A finish that is retried after a lost reply does not delete a new item of the same name")
    func repeatedFinish() async throws {
        try await Live.run { live in
            let (client, relay) = try await LostConnectionTests.relayed(live)
            defer { relay.stop() }
            let other = try await live.connect()
            let queue = DistributedQueue<String>(client, at: live.path)
            try await queue.put("old")
            let delivery = try await queue.receive()
            let next = OneShot<QueueDelivery<String>>()
            try await ClientStep.$observer.withValue({ step in
                if step.hasPrefix("send transaction") { relay.loseNextAnswer() }
                guard step.hasPrefix("answer transaction") else { return }
                await ClientStep.$observer.withValue(nil) {
                    do {
                        try await Self.renew(live.path, with: ["new"], other)
                        next.fire(try await DistributedQueue<String>(other, at: live.path).receive())
                    } catch {
                        Issue.record(error)
                    }
                }
            }) { try await delivery.finish() }
            await queue.waitUntilClean()
            #expect(try #require(next.value).name == delivery.name)
            #expect(try await queue.list().map(\.bytes) == [Array("new".utf8)])
        }
    }

    @Test("A consumer that waits while the queue's node is recreated gets the new item, although its name is reused")
    func waiter() async throws {
        try await Live.run { live in
            let (client, other) = (try await live.connect(), try await live.connect())
            // An item that this client cannot read, so that it does not wait for its name.
            try await other.ensurePath(live.path)
            try await other.create(
                live.path + "/qn-", [], mode: .persistentSequential, acl: [ACL(.write, for: .anyone)])
            async let got = DistributedQueue<String>(client, at: live.path).take()
            try await Live.waitUntil(1, contendAt: live.path + "-state/takers", with: other)
            try await other.transaction([.delete(live.path + "/qn-0000000000"), .delete(live.path)])
            try await DistributedQueue<String>(other, at: live.path).put("new")
            #expect(try await got == "new")
        }
    }

    @Test("A waiting consumer gets an item whose name is reused just before the server lists the queue")
    func recreatedDuringListing() async throws {
        try await Live.run { live in
            let (client, other) = (try await live.connect(), try await live.connect())
            try await other.ensurePath(live.path)
            let unreadable = try await other.create(
                live.path + "/qn-", [], mode: .persistentSequential, acl: [ACL(.write, for: .anyone)])
            let (isInLine, lists, mayGoOn) = (OneShot<Void>(), OneShot<Void>(), OneShot<Void>())
            let taking = startTask {
                try await ClientStep.$observer.withValue({ step in
                    if step.contains("/takers") { isInLine.fire(()) }
                    guard isInLine.value != nil, step.hasPrefix("send getChildren"), step.hasSuffix(live.path) else {
                        return
                    }
                    lists.fire(())
                    await mayGoOn.outcome()
                }) {
                    try await DistributedQueue<String>(client, at: live.path).take(timeout: .seconds(120))
                }
            }
            try await lists.wait()
            try await other.transaction([.delete(unreadable.path), .delete(live.path)])
            try await DistributedQueue<String>(other, at: live.path).put("new")
            mayGoOn.fire(())
            #expect(try await taking.value == "new")
        }
    }

    @Test("A new consumer gets an item whose name is reused just before the consumer watches the queue's node")
    func recreatedBeforeWatch() async throws {
        try await Live.run { live in
            let (client, other) = (try await live.connect(), try await live.connect())
            try await other.ensurePath(live.path)
            let unreadable = try await other.create(
                live.path + "/qn-", [], mode: .persistentSequential, acl: [ACL(.write, for: .anyone)])
            let (watches, mayGoOn) = (OneShot<Void>(), OneShot<Void>())
            let taking = startTask {
                try await ClientStep.$observer.withValue({ step in
                    if step == "send exists \(live.path)", watches.fire(()) { await mayGoOn.outcome() }
                }) {
                    try await DistributedQueue<String>(client, at: live.path).take(timeout: .seconds(120))
                }
            }
            try await watches.wait()
            // These round trips let a search finish that has wrongly begun without the watch.
            for _ in 0..<10 { try await client.sync() }
            try await other.transaction([.delete(unreadable.path), .delete(live.path)])
            try await DistributedQueue<String>(other, at: live.path).put("new")
            try await client.sync()
            mayGoOn.fire(())
            #expect(try await taking.value == "new")
        }
    }

    @Test("A consumer that wakes for an item of a deleted queue gets a later item of the same name")
    func recreatedAfterListing() async throws {
        try await Live.run { live in
            let (client, other) = (try await live.connect(), try await live.connect())
            try await other.ensurePath(live.path)
            let producer = DistributedQueue<String>(other, at: live.path)
            let isInLine = OneShot<Void>()
            // The consumer pauses before its first listing in the line, after that listing, and before it waits again.
            let (items, claims) = ("getChildren \(live.path)", "getChildren \(live.path)-state/claims")
            let pauses = ["send \(items)", "answer \(items)", "send \(claims)"].map {
                (step: $0, begins: OneShot<Void>(), ends: OneShot<Void>())
            }
            let taking = startTask {
                try await ClientStep.$observer.withValue({ step in
                    if step.contains("/takers") { isInLine.fire(()) }
                    guard isInLine.value != nil, let pause = pauses.first(where: { $0.begins.value == nil }),
                        pause.step == step
                    else { return }
                    pause.begins.fire(())
                    await pause.ends.outcome()
                }) {
                    try await DistributedQueue<String>(client, at: live.path).take(timeout: .seconds(120))
                }
            }
            func during(pause index: Int, _ change: () async throws -> Void) async throws {
                defer { pauses[index].ends.fire(()) }
                try await pauses[index].begins.wait()
                try await change()
                try await client.sync()
            }
            try await during(pause: 0) { try await producer.put("old") }
            try await during(pause: 1) {
                try await Self.renew(live.path, with: [], other)
                try await other.ensurePath(live.path)
            }
            try await during(pause: 2) { try await producer.put("new") }
            #expect(try await taking.value == "new")
        }
    }

    @Test("The claim on an item that another library has taken does not block a new item of the same name")
    func orphanedClaim() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let queue = DistributedQueue<String>(client, at: live.path)
            try await queue.put("old")
            let delivery = try await queue.receive()
            try await client.delete(live.path + "/" + delivery.name)
            try await Self.renew(live.path, with: ["new"], client)
            await #expect(throws: ZooKeeperError.self) { try await delivery.finish() }
            await queue.waitUntilClean()
            #expect(try await queue.tryReceive()?.item == "new")
        }
    }

    @Test("A take that is cancelled at any step leaves no prefetched item that overtakes a more urgent one")
    func abandonedTake() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let producer = PriorityQueue<String>(client, at: live.path)
            for step in 1... {
                while try await producer.tryTake() != nil {}
                try await producer.put("some day", priority: 100)
                let queue = PriorityQueue<String>(client, at: live.path)
                let task = OneShot<Task<Void, Never>>()
                let trigger = StepTrigger(at: step) { try? await task.wait().cancel() }
                task.fire(startTask { _ = try? await trigger.observe { try await queue.take() } })
                await task.outcome().value
                await queue.waitUntilClean()
                // The search goes on by itself; it needs fewer round trips than these.
                for _ in 0..<5 { try await client.sync() }
                try await producer.put("urgent", priority: -100)
                #expect(try await queue.tryTake() == "urgent", "step \(step)")
                guard trigger.hasFired else { break }
            }
        }
    }

    @Test("A put, take or receive with a timeout of zero tries once, and throws deadlineExceeded if it must wait")
    func zeroTimeout() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let queue = DistributedQueue<String>(client, at: live.path, limit: 2)
            let late = ZooKeeperError(.deadlineExceeded, path: live.path)
            for item in ["a", "b"] { try await queue.put(item, timeout: .zero) }
            await #expect(throws: late) { try await queue.put("c", timeout: .zero) }
            #expect(try await queue.take(timeout: .zero) == "a")
            try await queue.receive(timeout: .zero).finish()
            await #expect(throws: late) { try await queue.take(timeout: .zero) }
            await #expect(throws: late) { try await queue.receive(timeout: .zero) }
        }
    }
}
