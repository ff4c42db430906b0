import Configuration
import Foundation
import Logging
import Metrics
import MetricsTestKit
import Recipes
import RecipesConfiguration
import RecipesMetrics
import RecipesTesting
import ServiceLifecycle
import Testing

@Suite("The adapters for metrics and configuration", .timeLimit(.minutes(2)))
struct AdapterTests {
    @Test("The metrics count dead letters apart from failures, and count no expected reply as an error")
    func metrics() async throws {
        struct Failure: Error {}
        let metrics = TestMetrics()
        MetricsSystem.bootstrap(metrics)
        func counts(_ label: String) -> [String: Int64] {
            let counters = metrics.counters.filter { $0.label == label }
            return Dictionary(
                uniqueKeysWithValues: counters.map { ($0.dimensions.map(\.1).joined(separator: " "), $0.totalValue) })
        }
        try await withTestEnsemble(servers: 1) { servers in
            let options = ZooKeeperClient.Options(sessionTimeout: .seconds(30), instruments: ClientMetrics())
            let client = try await servers.connect(options: options)
            // The first item cannot be decoded, the second fails, and the third ends the consumer.
            try await DistributedQueue<String>(client, at: "/jobs").put("no number")
            let jobs = DistributedQueue<Int>(client, at: "/jobs", deliveries: 1)
            try await jobs.put(contentsOf: [1, 2])
            let done = AsyncStream<Void>.makeStream()
            try await jobs.consume(until: { for await _ in done.stream {} }) { job in
                if job.item == 1 { throw Failure() }
                done.continuation.finish()
            }
            #expect(try await jobs.deadLetters.count() == 2)
            #expect(counts("conclave.recipe.events")["queue deadLetter"] == 2)
            #expect(counts("conclave.recipe.events")["queue failed"] == 1)

            try await client.create("/closed", [], acl: .readOnly)
            await #expect(throws: ZooKeeperError.self) { try await client.data(at: "/missing") }
            await #expect(throws: ZooKeeperError.self) { try await client.create("/closed", []) }
            await #expect(throws: ZooKeeperError.self) { try await client.setData(at: "/closed", to: [1]) }
            #expect(counts("conclave.call.errors") == ["setData NoAuth": 1])
        }
    }

    @Test("A client's options refuse half a login, and a time that is no number of seconds")
    func options() throws {
        func options(_ variables: [String: String]) throws -> ZooKeeperClient.Options {
            try .init(ConfigReader(provider: EnvironmentVariablesProvider(environmentVariables: variables)))
        }
        let given = try options(["USER": "shop", "PASSWORD": "secret", "SESSION_TIMEOUT": "30"])
        #expect(given.credentials.count == 1 && given.sessionTimeout == .seconds(30) && given.requestTimeout == nil)
        #expect(try options([:]).credentials.isEmpty)
        for variables in [["USER": "shop"], ["PASSWORD": "secret"], ["SESSION_TIMEOUT": "30s"]] {
            #expect(throws: (any Error).self) { try options(variables) }
        }
    }

    @Test("The configuration provider reads every value type, and notifies a watcher only when its key changes")
    func provider() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let set = ConfigurationSet(try await servers.connect(), at: "/settings")
            try await set.update {
                try $0.set("http.port", to: 80)
                try $0.set("name", to: "shop")
                try $0.set("debug", to: true)
                try $0.set("hosts", to: ["a", "b"])
                try $0.set("key", to: Data([0, 255]))
            }
            let provider = try await ConfigurationSetProvider(set)
            let config = ConfigReader(provider: provider)
            #expect(config.scoped(to: "http").int(forKey: "port") == 80 && config.double(forKey: "http.port") == 80)
            #expect(config.string(forKey: "name") == "shop" && config.bool(forKey: "debug") == true)
            #expect(config.stringArray(forKey: "hosts") == ["a", "b"] && config.bytes(forKey: "key") == [0, 255])
            #expect(config.string(forKey: "missing") == nil)
            #expect(throws: (any Error).self) { try config.requiredInt(forKey: "name") }

            try await set.update { try $0.set("name", to: "store") }
            #expect(try await config.fetchString(forKey: "name") == "store")
            let group = ServiceGroup(services: [provider], logger: Logger(label: "test"))
            let seen = try await config.watchInt(forKey: "http.port") { ports in
                async let following: Void = group.run()
                try await config.watchString(forKey: "name") { _ = await $0.first { $0 == "store" } }
                var next = ports.makeAsyncIterator()
                let first = await next.next(isolation: #isolation)
                try await set.update { try $0.set("debug", to: false) }
                try await config.watchBool(forKey: "debug") { _ = await $0.first { $0 == false } }
                async let _ = try await set.update { try $0.set("http.port", to: 8_080) }
                let second = await next.next(isolation: #isolation)
                await group.triggerGracefulShutdown()
                try await following
                return [first, second]
            }
            #expect(seen == [80, 8_080])
        }
    }
}
