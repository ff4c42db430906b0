import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Recipes that share a path", .virtual)
struct SharedPathTests {
    private func refusal(_ call: () async throws -> Void) async -> ZooKeeperError? {
        await #expect(throws: ZooKeeperError.self) { try await call() }
    }

    @Test(
        "Ids from blocks and ids from sequential nodes refuse to share a path, with an error that names both",
        arguments: [false, true])
    func idForms(blocksFirst: Bool) async throws {
        try await Live.run { live in
            let nodes = SequentialIDs(try await live.connect(), at: live.path)
            let blocks = SequentialIDs(try await live.connect(), at: live.path, form: .blocks(of: 10))
            let (first, second) = blocksFirst ? (blocks, nodes) : (nodes, blocks)
            #expect(try await first.next() == 0)
            let error = await refusal { _ = try await second.next() }
            #expect(error?.code == .dataInconsistency)
            #expect(error?.message.contains("blocks") == true && error?.message.contains("sequential nodes") == true)
            #expect(try await first.next() == 1)
        }
    }

    @Test("Block ids continue above the ids that an earlier release drew from sequential nodes")
    func aboveEarlierIDs() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await client.ensurePath(live.path)
            for number in 0..<3 {
                let node = try await client.create(live.path + "/id-", mode: .persistentSequential)
                if number != 1 { try await client.delete(node.path) }
            }
            #expect(try await SequentialIDs(client, at: live.path, form: .blocks(of: 10)).next() == 3)
        }
    }

    @Test("Block ids throw dataInconsistency for a node with eight bytes of text, until their client is closed")
    func blocksRefuse() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await SharedConfiguration<String>(client, at: live.path).publish("12345678")
            let ids = SequentialIDs(client, at: live.path, form: .blocks(of: 5))
            #expect(await refusal { _ = try await ids.next() }?.code == .dataInconsistency)
            async let closing: Void = client.close()
            try await until { await refusal({ _ = try await ids.next() })?.code != .dataInconsistency }
            await closing
        }
    }

    @Test("Ids and a configuration can share a path, and a leftover id node does not block a lock there")
    func idsBesideOthers() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let (value, ids) = (
                SharedConfiguration<String>(client, at: live.path), SequentialIDs(client, at: live.path)
            )
            var last = try await ids.next()
            #expect(try await value.current() == nil)
            for text in ["rate=100", "", "rate=200"] {
                try await value.update { _ in text }
                let next = try await ids.next()
                #expect(next > last)
                last = next
                #expect(try await value.current()?.value == text)
            }
            let left = live.path + "/_c_\(AttemptID(drawnBy: client).text)-id-"
            try await client.create(left, mode: .persistentSequential)
            #expect(try await DistributedLock(client, at: live.path).tryWithLock { _ in true } == true)
        }
    }

    @Test("A fair lock and a first-come lock at one path refuse each other with an error, whichever is held first")
    func orders() async throws {
        try await Live.run { live in
            let (one, other) = (try await live.connect(), try await live.connect())
            let (fair, simple) = (
                DistributedLock(one, at: live.path), DistributedLock(other, at: live.path, order: .firstCome)
            )
            func expectMixed(_ form: Comment, _ call: () async throws -> Void) async {
                let error = await refusal(call)
                #expect(error?.code == .badArguments, form)
                #expect(error?.message.contains("fair") == true && error?.message.contains("first-come") == true, form)
                // The node of a refused call goes after the call has thrown. Until then a try finds the lock taken.
                await fair.waitUntilClean()
                await simple.waitUntilClean()
            }
            // Twice: a session that knows the path asks less.
            for _ in 0..<2 {
                try await fair.withLock { _ in await expectMixed("first-come") { _ = try await simple.acquire() } }
                try await simple.withLock { _ in
                    await expectMixed("fair") { _ = try await fair.acquire() }
                    await expectMixed("try") { _ = try await fair.tryAcquire() }
                    await expectMixed("multi") { _ = try await MultiLock(one, at: [live.path]).acquire() }
                    await expectMixed("election") { _ = try await MasterElection(one, at: live.path).campaign() }
                }
            }
            #expect(try await live.names(with: one) == ["_pin"])
        }
    }

    @Test("A first-come lock does not overwrite a value at its path, even one published while it was held")
    func firstComeAtAValue() async throws {
        try await Live.run { live in
            let value = SharedConfiguration<String>(try await live.connect(), at: live.path)
            let client = try await live.connect()
            let lock = DistributedLock(client, at: live.path, order: .firstCome)
            try await lock.withLock { _ in _ = try await value.publish("rate=100") }
            #expect(try await client.exists(live.path + "/lock") == nil)
            #expect(await refusal { _ = try await lock.acquire() }?.code == .badArguments)
            #expect(try await value.current()?.value == "rate=100")
        }
    }

    @Test("A lock below a latch's path does not count the latch down")
    func belowALatch() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let latch = CountDownLatch(client, at: live.path, count: 2)
            try await latch.countDown(as: "a")
            try await DistributedLock(client, at: live.path + "/lock").withLock { _ in
                #expect(try await latch.remaining() == 1)
                #expect(await refusal { try await latch.wait(timeout: .zero) }?.code == .deadlineExceeded)
                #expect(try await latch.countDown(as: "b") == 0)
                try await latch.wait(timeout: .zero)
            }
        }
    }

    @Test("A latch refuses a path that holds a configuration and a name with a slash, and leaves no node behind")
    func latchRefusals() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await SharedConfiguration<String>(client, at: live.path).publish("rate=100")
            let latch = CountDownLatch(client, at: live.path, count: 2)
            #expect(await refusal { try await latch.countDown() }?.code == .dataInconsistency)
            #expect(await refusal { try await latch.countDown(as: "eu/shard-7") }?.code == .badArguments)
            await client.cleaner.waitUntilIdle()
            #expect(try await live.names(with: client) == [])
        }
    }

    @Test("A count-down with the wrong latch count is refused, and its node is removed")
    func wrongLatchCount() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await CountDownLatch(client, at: live.path, count: 3).countDown(as: "first")
            let mistaken = CountDownLatch(client, at: live.path, count: 5)
            #expect(await refusal { try await mistaken.countDown(as: "second") }?.code == .badArguments)
            await client.cleaner.waitUntilIdle()
            #expect(try await live.names(with: client) == ["first"])
        }
    }

    @Test("An acknowledgement fails with nodeExists instead of replacing a configuration stored at its path")
    func registrationAtAValue() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let (outer, inner) = (
                SharedConfiguration<String>(client, at: live.path),
                SharedConfiguration<String>(client, at: live.path + "/applied/a")
            )
            let revision = try await outer.publish("x")
            try await inner.publish("y")
            #expect(await refusal { try await outer.acknowledge(revision, as: "a") }?.code == .nodeExists)
            #expect(try await inner.current()?.value == "y")
        }
    }

    @Test("The error for an invalid lock path contains the path as the caller gave it")
    func badPath() async throws {
        try await Live.run { live in
            let lock = DistributedLock(try await live.connect(), at: "k")
            #expect(await refusal { _ = try await lock.acquire() }?.path == "k")
        }
    }

    @Test("A command channel and worker slots leave a child in their container node, so that it is not removed")
    func containers() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await client.ensurePath(live.path)
            let paths = ["/channel", "/slots"].map { live.path + $0 }
            for path in paths { try await client.create(path, [], mode: .container) }
            let channel = CommandChannel(client, at: paths[0])
            try await channel.withdraw(try await channel.publish("a"))
            try await WorkerSlots(client, at: paths[1], count: 1).withSlot { _ in }
            for path in paths {
                await #expect(throws: ZooKeeperError(.notEmpty, path: path)) { try await client.delete(path) }
            }
        }
    }

    @Test(
        "Groups, boards, channels, partitioners and services refuse a name that is not a valid node name",
        arguments: ["eu/7", "", ".", "..", "a\u{0}"])
    func names(_ name: String) async throws {
        try await Live.run { live in
            let (client, path) = (try await live.connect(), live.path)
            let services = Services<[String: String]>(client, at: path)
            let calls: [() async throws -> Void] = [
                { _ = try await Group(client, at: path).join(as: name) },
                { _ = try await ProgressBoard(client, at: path).start(name) },
                { try await CommandChannel(client, at: path).run(as: name) { _ in CommandOutcome() } },
                { try await CommandChannel(client, at: path).forget(name) },
                { try await Partitioner(client, at: path, member: name, shares: ["a"]).run { _ in } },
                { try await Partitioner(client, at: path, member: "a", shares: [name]).run { _ in } },
                { _ = try await Partitioner(client, at: path, member: "a", shares: ["a"]).holders(of: name) },
                { _ = try await services.register(ServiceInstance(service: name, address: "a")) },
                { _ = try await services.instances(of: name) },
            ]
            for (number, call) in calls.enumerated() {
                let error = await #expect(throws: ZooKeeperError.self) { try await call() }
                #expect(error?.code == .badArguments, "call \(number)")
            }
            #expect(try await client.exists(path) == nil)
        }
    }
}
