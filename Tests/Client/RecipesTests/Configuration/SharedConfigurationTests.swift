import ConclaveClient
import ConclaveCore
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Shared configuration", .virtual)
struct SharedConfigurationTests {
    struct Limits: Codable, ConfigurationValue, Equatable {
        var rate: Int
    }

    @Test("A conditional publish succeeds only if the node is absent or has the version that it expects")
    func publish() async throws {
        try await Live.run { live in
            let configuration = SharedConfiguration<Limits>(try await live.connect(), at: live.path + "/a/limits")
            #expect(try await configuration.current() == nil)
            #expect(configuration.lastKnownGood == nil)
            await #expect(throws: ZooKeeperError(.noNode, path: live.path + "/a/limits")) {
                try await configuration.publish(Limits(rate: 1), expecting: .version(0))
            }
            let first = try await configuration.publish(Limits(rate: 1), expecting: .nothing)
            #expect(first.version == 0)
            await #expect(throws: ZooKeeperError(.nodeExists, path: live.path + "/a/limits")) {
                try await configuration.publish(Limits(rate: 2), expecting: .nothing)
            }
            let second = try await configuration.publish(Limits(rate: 2), expecting: .version(0))
            #expect(second.version == 1)
            #expect(second.zxid > first.zxid)
            await #expect(throws: ZooKeeperError(.badVersion, path: live.path + "/a/limits")) {
                try await configuration.publish(Limits(rate: 3), expecting: .version(0))
            }
            try await configuration.publish(Limits(rate: 4))
            #expect(try await configuration.current()?.value == Limits(rate: 4))
            #expect(configuration.lastKnownGood?.value == Limits(rate: 4))
        }
    }

    @Test("Concurrent updates of a configuration all take effect", .alsoOnSockets)
    func update() async throws {
        try await Live.run { live in
            let clients = [try await live.connect(), try await live.connect()]
            try await withThrowingTaskGroup { group in
                for number in 0..<8 {
                    let configuration = SharedConfiguration<Limits>(clients[number % 2], at: live.path)
                    group.addTask {
                        for _ in 0..<3 { try await configuration.update { Limits(rate: ($0?.rate ?? 0) + 1) } }
                    }
                }
                try await group.waitForAll()
            }
            let value = try await SharedConfiguration<Limits>(clients[0], at: live.path).current()
            #expect(value?.value == Limits(rate: 24))
            #expect(value?.version == 23)
        }
    }

    @Test("A slow subscriber gets the latest revision and the exact number of revisions that it skipped")
    func skipped() async throws {
        try await Live.run { live in
            let publisher = SharedConfiguration<String>(try await live.connect(), at: live.path)
            let subscriber = SharedConfiguration<String>(try await live.connect(), at: live.path)
            var updates = subscriber.updates.makeAsyncIterator()
            try await publisher.publish("a")
            #expect(try await updates.next()?.value == "a")
            for number in 1...5 { try await publisher.publish("b\(number)") }
            try await subscriber.client.sync(live.path)
            let second = try #require(try await updates.next())
            #expect(second.value == "b5")
            #expect(second.skipped == 4)
            #expect(!second.recreated)
            #expect(subscriber.lastKnownGood == second)
        }
    }

    @Test("A subscription skips and counts an undecodable revision, and the last good value stays available")
    func invalid() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let configuration = SharedConfiguration<Limits>(client, at: live.path)
            try await configuration.publish(Limits(rate: 1))
            var updates = configuration.updates.makeAsyncIterator()
            #expect(try await updates.next()?.value == Limits(rate: 1))
            try await client.setData(at: live.path, to: Array("nonsense".utf8))
            await #expect(throws: (any Error).self) { try await configuration.current() }
            #expect(configuration.lastKnownGood?.value == Limits(rate: 1))
            try await configuration.publish(Limits(rate: 2))
            let revision = try #require(try await updates.next())
            #expect(revision.value == Limits(rate: 2))
            #expect(revision.invalid + revision.skipped == 1)
        }
    }

    @Test("A deleted configuration keeps its last good value, and its next revision is marked as recreated")
    func recreated() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let configuration = SharedConfiguration<String>(client, at: live.path)
            var updates = configuration.updates.makeAsyncIterator()
            try await configuration.publish("old")
            #expect(try await updates.next()?.value == "old")
            try await client.delete(live.path)
            #expect(configuration.lastKnownGood?.value == "old")
            try await configuration.publish("new", expecting: .nothing)
            let revision = try #require(try await updates.next())
            #expect(revision.value == "new")
            #expect(revision.recreated)
            #expect(revision.skipped == 0)
        }
    }

    @Test("A configuration subscription ends quietly when cancelled, and throws when its session expires")
    func ends() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let configuration = SharedConfiguration<String>(client, at: live.path)
            let cancelled = startTask { for try await _ in configuration.updates {} }
            cancelled.cancel()
            try await cancelled.value
            let expired = startTask { for try await _ in configuration.updates {} }
            try await Live.expire(client)
            await Live.poke(client)
            await #expect(throws: ZooKeeperError.self) { try await expired.value }
            #expect(!configuration.isConnected)
        }
    }

    @Test("A value that fails validation is not published, and is rejected when another client publishes it")
    func validation() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let strict = SharedConfiguration<Limits>(
                client, at: live.path,
                options: .init(validation: { if $0.rate < 0 { throw InvalidConfiguration("negative") } }))
            try await strict.publish(Limits(rate: 1))
            await #expect(throws: InvalidConfiguration("negative")) { try await strict.publish(Limits(rate: -1)) }
            try await SharedConfiguration<Limits>(client, at: live.path).publish(Limits(rate: -2))
            await #expect(throws: InvalidConfiguration("negative")) { try await strict.current() }
            #expect(strict.lastKnownGood?.value.rate == 1)
            var updates = strict.updates.makeAsyncIterator()
            try await strict.publish(Limits(rate: 2))
            #expect(try await updates.next()?.value.rate == 2)
        }
    }

    @Test("A publisher learns which subscribers have applied a revision and which have refused it")
    func answers() async throws {
        try await Live.run { live in
            let limits = SharedConfiguration<Limits>(try await live.connect(), at: live.path)
            let first = try await limits.publish(Limits(rate: 1))
            #expect(try await limits.acknowledgements().isEmpty)
            let clients = [try await live.connect(), try await live.connect()]
            let followers = clients.enumerated().map { number, client in
                startTask {
                    try await SharedConfiguration<Limits>(client, at: live.path).follow(as: "s\(number)") { revision in
                        if number == 1, revision.value.rate > 5 { throw InvalidConfiguration("too\nmuch") }
                    }
                }
            }
            let all = try await limits.answers(to: first, from: 2, timeout: .seconds(60))
            #expect(all.map(\.subscriber) == ["s0", "s1"])
            #expect(all.allSatisfy { $0.refusal == nil && $0.version == 0 && $0.zxid == first.zxid })
            let second = try await limits.publish(Limits(rate: 6))
            let answers = try await limits.answers(to: second, from: 2, timeout: .seconds(60))
            #expect(answers.map(\.refusal) == [nil, "too much"])
            #expect(try await limits.acknowledgements() == answers)
            await #expect(throws: ZooKeeperError(.deadlineExceeded, path: live.path)) {
                try await limits.answers(to: second, from: 3, timeout: .milliseconds(1))
            }
            // Who goes takes what it said along.
            followers[1].cancel()
            try await followers[1].value
            await clients[1].close()
            #expect(try await limits.acknowledgements().map(\.subscriber) == ["s0"])
            followers[0].cancel()
            try await followers[0].value
            await #expect(throws: ZooKeeperError(.badArguments, path: live.path)) {
                try await limits.acknowledge(second, as: "a/b")
            }
        }
    }
}
