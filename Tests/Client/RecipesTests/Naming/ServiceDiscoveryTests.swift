import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Service discovery", .virtual)
struct ServiceDiscoveryTests {
    struct Place: Codable, Hashable, Sendable { var zone: String }

    static func instance(_ id: String, zone: String = "a") -> ServiceInstance<Place> {
        ServiceInstance(service: "orders", id: id, address: "10.0.0.7", port: 80, metadata: Place(zone: zone))
    }

    @Test("Concurrent updates of a registration all succeed, and the node gets all their changes")
    func concurrentUpdates() async throws {
        try await Live.run { live in
            let services = Services<Place>(try await live.connect(), at: live.path)
            try await services.withRegistration(Self.instance("1")) { registration in
                let other = startTask { try await registration.update { $0.port = 81 } }
                try await registration.update { $0.isEnabled = false }
                try await other.value
                let found = try #require(try await services.instances(of: "orders").first)
                #expect(found.port == 81 && !found.isEnabled)
            }
        }
    }

    @Test("A registered service instance is found with its metadata and can be updated, until it is released")
    func register() async throws {
        try await Live.run { live in
            let services = Services<Place>(try await live.connect(), at: live.path)
            #expect(try await services.names().isEmpty)
            #expect(try await services.instances(of: "orders").isEmpty)
            let one = try await services.register(Self.instance("1"))
            let two = try await services.register(ServiceInstance(service: "orders", address: "::1", tlsPort: 443))
            #expect(two.instance.id.count == 36)
            #expect(try await services.names() == ["orders"])
            let found = try await services.instances(of: "orders")
            #expect(Set(found) == [one.instance, two.instance])
            #expect(one.instance.registeredMilliseconds > 0)
            try await one.update {
                $0.isEnabled = false; $0.id = "other"
            }
            let changed = try await services.instances(of: "orders").first { $0.id == "1" }
            #expect(changed?.isEnabled == false)
            await two.release()
            #expect(try await two.ended() == .released)
            #expect(try await services.instances(of: "orders").map(\.id) == ["1"])
            await #expect(throws: ZooKeeperError.self) { try await two.update { $0.port = 1 } }
            await #expect(throws: ZooKeeperError(.badArguments, path: live.path)) {
                try await services.register(ServiceInstance(service: "a/b", address: ""))
            }
            let during = try await services.withRegistration(Self.instance("3")) { _ in
                try await services.instances(of: "orders").map(\.id)
            }
            #expect(during == ["1", "3"])
            #expect(try await services.instances(of: "orders").map(\.id) == ["1"])
            withExtendedLifetime(one) {}
        }
    }

    @Test("A service registration that is no longer referenced is released")
    func dropped() async throws {
        try await Live.run { live in
            let services = Services<Place>(try await live.connect(), at: live.path)
            var one: ServiceRegistration<Place>? = try await services.register(Self.instance("1"))
            #expect(one?.isRegistered == true)
            let isAlive = { [weak one] in one != nil }
            one = nil
            // The task that maintains the node holds the registration for a moment.
            try await until { !isAlive() }
            // A weak reference is already nil before `deinit` has started the removal on that task's thread.
            try await until { try await services.instances(of: "orders").isEmpty }
            await services.waitUntilClean()
            #expect(try await services.instances(of: "orders").isEmpty)
        }
    }

    @Test(
        "A service directory follows registrations, updates and releases, and skips undecodable nodes", .alsoOnSockets)
    func directory() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let services = Services<Place>(client, at: live.path)
            let directory = Services<Place>(try await live.connect(), at: live.path).directory(of: "orders")
            try await directory.ready(timeout: .seconds(60))
            var updates = directory.updates.makeAsyncIterator()
            #expect(try await updates.next() == [])
            let one = try await services.register(Self.instance("1"))
            #expect(try await updates.next() == [one.instance])
            try await client.create(live.path + "/orders/0", Array("nonsense".utf8))
            let two = try await services.register(Self.instance("2", zone: "b"))
            while let instances = try await updates.next(), instances.count < 2 {}
            #expect(directory.instances == [one.instance, two.instance])
            let picker = ServicePicker(directory)
            #expect([picker.pick()?.id, picker.pick()?.id, picker.pick()?.id] == ["1", "2", "1"])
            try await two.update { $0.isEnabled = false }
            while let instances = try await updates.next(), instances.allSatisfy(\.isEnabled) {}
            #expect([picker.pick()?.id, picker.pick()?.id] == ["1", "1"])
            await one.release()
            while let instances = try await updates.next(), instances.count > 1 {}
            #expect(picker.pick() == nil)
            await #expect(throws: ZooKeeperError(.noNode)) { try await picker.withInstance { _ in } }
            withExtendedLifetime(two) {}
        }
    }

    @Test("The least-used picker counts calls in progress, and avoids an instance whose call has failed")
    func uses() async throws {
        try await Live.run { live in
            let services = Services<Place>(try await live.connect(), at: live.path)
            let registrations = [
                try await services.register(Self.instance("1")), try await services.register(Self.instance("2")),
            ]
            let directory = services.directory(of: "orders")
            try await directory.ready(timeout: .seconds(60))
            let picker = ServicePicker(directory, .leastUsed, penalty: .seconds(3_600))
            try await picker.withInstance { first in
                try await picker.withInstance { second in #expect([first.id, second.id] == ["1", "2"]) }
                #expect(picker.pick()?.id == "2")
            }
            struct Failure: Error {}
            await #expect(throws: Failure.self) { try await picker.withInstance { _ in throw Failure() } }
            let avoided = try #require(picker.pick()?.id)
            #expect((0..<4).allSatisfy { _ in picker.pick()?.id == avoided })
            withExtendedLifetime(registrations) {}
        }
    }

    @Test("A registration recreates its deleted node, but ends as replaced when another session takes its id")
    func upkeep() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let services = Services<Place>(client, at: live.path)
            let one = try await services.register(Self.instance("1"))
            let directory = services.directory(of: "orders")
            var updates = directory.updates.makeAsyncIterator()
            while let instances = try await updates.next(), instances.isEmpty {}
            let before = try #require(try await client.exists(one.path))
            try await client.delete(one.path)
            while try await client.exists(one.path)?.czxid ?? before.czxid == before.czxid {}
            #expect(one.isRegistered)
            let rival = Services<Place>(try await live.connect(), at: live.path)
            let taken = try await rival.register(Self.instance("1", zone: "z"))
            #expect(try await one.ended() == .replaced)
            // The loser does not take the winner's node along.
            await one.release()
            await services.waitUntilClean()
            #expect(try await services.instances(of: "orders").map(\.metadata) == [Place(zone: "z")])
            withExtendedLifetime(taken) {}
        }
    }

    @Test("A registration fails when its session expires, and a new session can register the instance again")
    func expired() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let one = try await Services<Place>(client, at: live.path).register(Self.instance("1"))
            try await Live.expire(client)
            await Live.poke(client)
            guard case .failed(let error) = try await one.ended() else { throw CacheTests.Missed() }
            #expect(error.isSessionOver)
            let services = Services<Place>(try await live.connect(), at: live.path)
            #expect(try await services.instances(of: "orders").isEmpty)
            let again = try await services.register(one.instance)
            #expect(try await services.instances(of: "orders") == [one.instance])
            withExtendedLifetime(again) {}
        }
    }

    @Test("S7: registering leaves one node or none when it is cancelled or its connection fails at any step")
    func interrupted() async throws {
        try await Live.run { live in
            let (client, relay) = try await LostConnectionTests.relayed(live)
            defer { relay.stop() }
            let observer = Services<Place>(try await live.connect(), at: live.path)
            for fault in 0..<3 {
                for step in 1... {
                    let services = Services<Place>(client, at: live.path)
                    let task = OneShot<Task<Void, any Error>>()
                    let trigger = StepTrigger(at: step) {
                        switch fault {
                        case 0: try? await task.wait().cancel()
                        case 1: relay.drop()
                        default: relay.loseNextAnswer()
                        }
                    }
                    let attempt = startTask {
                        do {
                            let one = try await trigger.observe { try await services.register(Self.instance("1")) }
                            #expect(try await observer.instances(of: "orders") == [one.instance] || Task.isCancelled)
                            await one.release()
                        } catch let error as ZooKeeperError where error.code == .cancelled {
                            #expect(fault == 0)
                        }
                    }
                    task.fire(attempt)
                    try await attempt.value
                    await services.waitUntilClean()
                    #expect(try await observer.instances(of: "orders").isEmpty, "fault \(fault) at step \(step)")
                    guard trigger.hasFired else { break }
                }
            }
        }
    }

    @Test("A service instance is read from Curator's JSON, and is written with all of Curator's fields")
    func json() throws {
        let curator = """
            {"name":"orders","id":"7","address":"h","port":8080,"sslPort":null,"payload":{"@class":"x.Y","zone":"b"},\
            "registrationTimeUTC":1700000000000,"serviceType":"DYNAMIC","uriSpec":{"parts":[]},"enabled":false}
            """
        let instance = try ServiceInstance<Place>(configurationBytes: Array(curator.utf8))
        var expected = ServiceInstance(
            service: "orders", id: "7", address: "h", port: 8080, metadata: Place(zone: "b"),
            isEnabled: false)
        expected.registeredMilliseconds = 1_700_000_000_000
        #expect(instance == expected)
        let ours = """
            {"address":"h","enabled":false,"id":"7","name":"orders","payload":{"zone":"b"},"port":8080,\
            "registrationTimeUTC":1700000000000,"serviceType":"DYNAMIC","sslPort":null,"uriSpec":null}
            """
        #expect(String(decoding: try expected.configurationBytes(), as: UTF8.self) == ours)
    }

    @Test("Releasing an earlier registration leaves the node of a later one in the same session")
    func registeredTwice() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            let services = Services<String>(client, at: live.path)
            let first = try await services.register(.init(service: "a", id: "b", address: "old"))
            let second = try await services.register(.init(service: "a", id: "b", address: "new"))
            let node = try await client.exists(second.path)
            await first.release()
            #expect(try await client.exists(second.path) == node)
            await second.release()
            #expect(try await client.exists(second.path) == nil)
        }
    }
}
