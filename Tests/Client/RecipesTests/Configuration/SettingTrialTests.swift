import ConclaveClient
import ConclaveCore
import Foundation
import RecipeLayouts
import TestFixtures
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Trying a setting on one replica", .virtual)
struct SettingTrialTests {
    struct Limits: Codable, ConfigurationValue, Equatable { var rate = 0 }

    private struct Scene {
        let live: Live
        let client: ZooKeeperClient
        let shared: SharedConfiguration<Limits>

        var path: String { shared.path }

        /// Starts a replica that refuses negative rates, and waits for its first answer.
        func replica(
            _ name: String, on client: ZooKeeperClient? = nil, backupFile: String? = nil
        ) async throws -> LiveConfiguration<Limits> {
            let client = if let client { client } else { try await live.connect() }
            var options = ConfigurationOptions<Limits>(validation: {
                if $0.rate < 0 { throw InvalidConfiguration("the rate is negative") }
            })
            options.backupFile = backupFile
            let setting = LiveConfiguration(client, at: path, default: Limits(), as: name, options: options, acl: .open)
            try await until { try await client.exists(path + "/applied/" + name)?.ephemeralOwner == client.sessionID }
            return setting
        }

        /// Begins a trial of the rate 2 that would last for an hour, and waits until the replica uses it.
        func longTrial(
            on replica: LiveConfiguration<Limits>, by publisher: ZooKeeperClient? = nil
        ) async throws -> Task<Void, any Error> {
            let shared = SharedConfiguration<Limits>(publisher ?? client, at: path)
            let task = startTask {
                _ = try await shared.publish(Limits(rate: 2), afterTrialOf: .seconds(3_600), on: "a")
            }
            try await until { replica.value.rate == 2 }
            return task
        }

        /// Checks that a trial has failed for this reason, and that the replica and the node have the rate 1.
        func expectFailure(of task: Task<Void, any Error>, _ reason: String, _ replica: LiveConfiguration<Limits>)
            async throws
        {
            let error = await #expect(throws: (any Error).self) { try await task.value }
            #expect(error.map { "\($0)".contains(reason) } == true, "\(String(describing: error))")
            try await until { replica.value.rate == 1 }
            #expect(try await shared.current(consistency: .latest)?.value.rate == 1)
        }
    }

    private static func run(_ body: @Sendable (Scene) async throws -> Void) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let shared = SharedConfiguration<Limits>(client, at: live.path + "/limits", options: .init(historyLimit: 9))
            try await shared.publish(Limits(rate: 1))
            try await body(Scene(live: live, client: client, shared: shared))
        }
    }

    @Test("A good value is used by one replica, and then published to all", .alsoOnSockets)
    func good() async throws {
        try await Self.run { scene in
            let replicas = [try await scene.replica("a"), try await scene.replica("b")]
            let chosen = Heard<String>()
            let new = try await scene.shared.publish(Limits(rate: 2), afterTrialOf: .milliseconds(20), on: "b") {
                chosen.put($0)
            }
            #expect(chosen.values == ["b"])
            #expect(try await scene.shared.answers(to: new, from: 2).allSatisfy { $0.refusal == nil })
            #expect(replicas.map(\.value.rate) == [2, 2])
            // The next trial need not wait for anything that this one has left.
            try await scene.shared.publish(Limits(rate: 3), afterTrialOf: .milliseconds(1))
        }
    }

    @Test(
        "A value that the replica refuses is not published, and the error has the replica's reason",
        arguments: [
            (#"{"rate":-1}"#, "the rate is negative"), (#"{"rate":"x"}"#, "rate"), (#"{"rat":7}"#, #"key "rat""#),
            (#"{"rate":1,"rat":7}"#, #"key "rat""#),
        ])
    func refused(text: String, reason: String) async throws {
        try await Self.run { scene in
            let (replica, texts) = (
                try await scene.replica("a"), SharedConfiguration<String>(scene.client, at: scene.path)
            )
            let task = startTask { _ = try await texts.publish(text, afterTrialOf: .seconds(3_600)) }
            try await scene.expectFailure(of: task, reason, replica)
        }
    }

    @Test("A loop over the values gets the candidate, the return from it, and a published candidate only once")
    func values() async throws {
        try await Self.run { scene in
            let (replica, rates) = (try await scene.replica("a"), Heard<Int>())
            let loop = startTask { for try await limits in replica.values { rates.put(limits.rate) } }
            try await until { rates.values == [1] }
            let task = try await scene.longTrial(on: replica)
            try await until { rates.values == [1, 2] }
            task.cancel()
            try await until { rates.values == [1, 2, 1] }
            let new = try await scene.shared.publish(Limits(rate: 3), afterTrialOf: .milliseconds(1))
            _ = try await scene.shared.answers(to: new, from: 1)
            await replica.close()
            try await loop.value
            #expect(rates.values == [1, 2, 1, 3])
        }
    }

    @Test("A trial does not pass while a loop over the values has not received the candidate")
    func busyLoop() async throws {
        try await Self.run { scene in
            let replica = try await scene.replica("a")
            var values = replica.values.makeAsyncIterator()
            #expect(try await values.next(isolation: nil)?.rate == 1)
            let task = startTask { _ = try await scene.shared.publish(Limits(rate: 2), afterTrialOf: .milliseconds(1)) }
            try await scene.expectFailure(of: task, "has not answered", replica)
            #expect(try await values.next(isolation: nil)?.rate == 1)
        }
    }

    @Test("A replica refuses a trial while its session has a subscriber that gets no candidate", arguments: 0..<3)
    func plainSubscriber(kind: Int) async throws {
        try await Self.run { scene in
            let (client, rates) = (try await scene.live.connect(), Heard<Int>())
            let replica = try await scene.replica("a", on: client)
            let shared = kind == 0 ? SharedConfiguration<Limits>(client, at: scene.path) : replica.shared
            let loop = startTask {
                if kind == 1 { return try await shared.follow(as: "pool") { rates.put($0.value.rate) } }
                for try await revision in shared.updates { rates.put(revision.value.rate) }
            }
            try await until { rates.values == [1] }
            let task = startTask { _ = try await scene.shared.publish(Limits(rate: 2), afterTrialOf: .seconds(3_600)) }
            try await scene.expectFailure(of: task, "use values", replica)
            loop.cancel()
            try await loop.value
            try await scene.shared.publish(Limits(rate: 2), afterTrialOf: .milliseconds(1))
        }
    }

    @Test(
        "A candidate may add only keys that the type reads or writes, at any depth",
        arguments: [
            (#"{"primary":{"name":"a","wieght":2}}"#, "primary.wieght"), (#"{"noet":null}"#, "noet"),
            (#"{"hosts":[{"name":"a","weight":1,"port":2}]}"#, "hosts.port"),
            (#"{"tenants":{"new":{"name":"a","weight":1,"port":2}}}"#, "tenants.new.port"),
            (#"{"tenants":{"new":{"name":"a","weight":1}},"note":null,"mode":{"adaptive":{"target":1}}}"#, nil),
            (#"{"burst":1,"hosts":[{"name":"a","weight":1},{"name":"b","weight":1,"zone":1}]}"#, nil),
        ] as [(String, String?)])
    func addedKeys(candidate: String, unread: String?) throws {
        let coding = try ValueCoding.configuration.withDefault(SchemaEvolutionTests.Settings())
        let stored = #"{"burst":1,"hosts":[{"name":"b","weight":1,"zone":1}]}"#
        do {
            try coding.requireReading(keysOf: Array(candidate.utf8), addedTo: Array(stored.utf8))
            #expect(unread == nil)
        } catch let error as InvalidConfiguration {
            #expect(error.description.contains("\"\(unread ?? "")\""))
        }
    }

    @Test("A value that is too large for a trial is refused at once, and nothing is written")
    func large() async throws {
        try await Self.run { scene in
            let texts = SharedConfiguration<String>(scene.client, at: scene.live.path + "/large")
            let (old, new) = (String(repeating: "a", count: 600_000), String(repeating: "b", count: 600_000))
            let stored = try await texts.publish(old)
            let replica = LiveConfiguration(scene.client, at: texts.path, default: "", as: "a")
            _ = try await texts.answers(to: stored, from: 1)
            let error = await #expect(throws: ZooKeeperError.self) {
                try await texts.publish(new, afterTrialOf: .seconds(3_600))
            }
            #expect(error?.message.hasPrefix("the value is too large for a trial") == true)
            #expect(try await texts.current()?.version == 0)
            await replica.close()
        }
    }

    @Test("A trial needs a replica with a name, and writes nothing without one")
    func noReplica() async throws {
        try await Self.run { scene in
            let unnamed = LiveConfiguration(scene.client, at: scene.path, default: Limits())
            try await unnamed.ready()
            try await scene.shared.acknowledge(try #require(unnamed.revision), as: "earlier release")
            let error = await #expect(throws: ZooKeeperError.self) {
                try await scene.shared.publish(Limits(rate: 2), afterTrialOf: .seconds(1))
            }
            #expect(error?.code == .noNode)
            #expect(try await scene.shared.current()?.version == 0)
        }
    }

    @Test("A candidate reaches no other replica, backup file, history or update, and admits no second trial")
    func contained() async throws {
        let file = FileManager.default.temporaryDirectory.appending(path: "trial-\(UUID())").path
        defer { try? FileManager.default.removeItem(atPath: file) }
        try await Self.run { scene in
            let (a, b) = (try await scene.replica("a", backupFile: file), try await scene.replica("b"))
            let task = try await scene.longTrial(on: a)
            let second = await #expect(throws: ZooKeeperError.self) {
                try await scene.shared.publish(Limits(rate: 3), afterTrialOf: .seconds(1), on: "b")
            }
            #expect(second?.code == .nodeExists && b.value.rate == 1 && a.revision?.value.rate == 1)
            #expect(try await a.update { $0.rate += 10 }.value.rate == 11)
            #expect(await #expect(throws: ZooKeeperError.self) { try await task.value }?.code == .badVersion)
            try await until { a.value.rate == 11 }
            #expect(try await scene.shared.history().allSatisfy { $0.value.rate != 2 })

            let another = try await scene.longTrial(on: a)
            await a.close()
            await #expect(throws: InvalidConfiguration.self) { try await another.value }
            #expect(try String(contentsOfFile: file, encoding: .utf8).contains(#""rate":11"#))
        }
    }

    @Test("The replica returns to the stored value when the publisher is cancelled or gone", arguments: [false, true])
    func publisherEnds(expires: Bool) async throws {
        try await Self.run { scene in
            let (replica, publisher) = (try await scene.replica("a"), try await scene.live.connect())
            let task = try await scene.longTrial(on: replica, by: publisher)
            if expires { try await Live.expire(publisher) } else { task.cancel() }
            try await scene.expectFailure(of: task, expires ? scene.path : "cancelled", replica)
            try await scene.shared.publish(Limits(rate: 3), afterTrialOf: .milliseconds(1))
        }
    }

    @Test("A lost connection on either side ends the trial", arguments: [false, true])
    func lostConnection(ofReplica: Bool) async throws {
        try await Self.run { scene in
            let relay = try Relay()
            defer { relay.stop() }
            let relayed = try await scene.live.connect(to: relay.connectString)
            let replica = try await scene.replica("a", on: ofReplica ? relayed : nil)
            let task = try await scene.longTrial(on: replica, by: ofReplica ? nil : relayed)
            relay.drop()
            try await scene.expectFailure(of: task, ofReplica ? "given up the candidate" : "connection", replica)
        }
    }

    @Test("A replica that restarts does not take the candidate again")
    func restart() async throws {
        try await Self.run { scene in
            let first = try await scene.replica("a")
            let task = try await scene.longTrial(on: first)
            let second = try await scene.replica("a")
            #expect(second.value.rate == 1)
            try await scene.expectFailure(of: task, "the replica a has", second)
            try await until { first.value.rate == 1 }
        }
    }

    @Test("A replica that was away does not recreate a value that was deleted")
    func deleted() async throws {
        try await Self.run { scene in
            let relay = try Relay()
            defer { relay.stop() }
            let client = try await scene.live.connect(to: relay.connectString)
            let replica = try await scene.replica("a", on: client)
            relay.screenRequests { false }
            relay.drop()
            try await scene.client.deleteSubtree(scene.path)
            relay.screenRequests(nil)
            // A client that has already reconnected would wait forever for the answer to a swallowed request.
            relay.drop()
            try await until { replica.revision == nil }
            await replica.close()
            try await client.sync()
            #expect(try await scene.client.exists(scene.path) == nil)
        }
    }

    @Test("A replica takes its name back when the later replica of that name has gone")
    func nameIsFree() async throws {
        try await Self.run { scene in
            let first = try await scene.replica("a")
            try await scene.replica("a").close()
            try await scene.client.runtime.sleep(for: .seconds(31))
            try await scene.shared.publish(Limits(rate: 2), afterTrialOf: .milliseconds(1))
            try await until { first.value.rate == 2 }
        }
    }

    @Test("An answer that says too early that the trial has passed does not shorten it")
    func earlyAnswer() async throws {
        try await Self.run { scene in
            let (replica, node) = (try await scene.replica("a"), scene.path + "/_replicas/a")
            let task = try await scene.longTrial(on: replica)
            var answer = try #require(TrialAnswer(try await scene.client.data(at: node).bytes))
            answer.state = .passed
            try await scene.client.setData(at: node, to: answer.bytes)
            try await scene.client.runtime.sleep(for: .seconds(5))
            await replica.close()
            try await scene.expectFailure(of: task, "has stopped", replica)
        }
    }

    @Test("A client with every permission but to write can neither begin nor forge a trial, and a stranger reads none")
    func intruder() async throws {
        try await Self.run { scene in
            var clients: [ZooKeeperClient] = []
            for name in ["writer", "intruder"] {
                var options = ZooKeeperClient.Options()
                options.credentials = [.digest(user: name, password: "secret")]
                clients.append(try await scene.live.connect(options: options))
            }
            let (writer, intruder, node) = (clients[0], clients[1], scene.path + "/_trial")
            func identity(_ name: String) -> Identity {
                Identity(scheme: "digest", id: DigestIdentity.make(credential: Array("\(name):secret".utf8)))
            }
            try await writer.setACL(
                of: scene.path,
                to: [
                    ACL(.all, for: identity("writer")),
                    ACL([.read, .create, .delete], for: identity("intruder")),
                ])
            let replica = try await scene.replica("a", on: writer)
            let own = SharedConfiguration<Limits>(intruder, at: scene.path)
            let refusal = await #expect(throws: ZooKeeperError.self) {
                try await own.publish(Limits(rate: 666), afterTrialOf: .seconds(1))
            }
            #expect(refusal?.code == .noAuth)

            // The forged node is there when the replica looks for the trial of the next revision.
            let token = try #require(TrialAnswer(try await intruder.data(at: scene.path + "/_replicas/a").bytes)).token
            let order = TrialOrder(token: token, milliseconds: 60_000, candidate: Array(#"{"rate":666}"#.utf8))
            try await intruder.create(node, order.bytes, mode: .ephemeral, acl: .open)
            let shared = SharedConfiguration<Limits>(writer, at: scene.path)
            _ = try await shared.answers(to: shared.publish(Limits(rate: 1)), from: 1)
            for _ in 0..<10 { try await writer.sync() }
            #expect(replica.value.rate == 1)
            try await intruder.delete(node)

            let task = try await scene.longTrial(on: replica, by: writer)
            let (change, read) = (
                await #expect(throws: ZooKeeperError.self) { try await intruder.setData(at: node, to: order.bytes) },
                await #expect(throws: ZooKeeperError.self) { try await scene.client.data(at: node) }
            )
            #expect(change?.code == .noAuth && read?.code == .noAuth)
            _ = try await intruder.transaction([
                .delete(node), .create(node, order.bytes, mode: .ephemeral, acl: .open),
            ])
            await #expect(throws: InvalidConfiguration.self) { try await task.value }
            try await until { replica.value.rate == 1 }
            try await writer.setACL(of: scene.path, to: .open)
        }
    }
}
