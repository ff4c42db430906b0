import Configuration
import Foundation
import Recipes
import RecipesTesting
import Testing

@testable import Worker

@Suite("The manual's service and its configuration", .timeLimit(.minutes(2)))
struct ShopTests {
    @Test("The manual shows the shop service's source verbatim, and the source has at most 30 lines")
    func manual() throws {
        let tests = URL(filePath: #filePath).deletingLastPathComponent()
        let source = try String(contentsOf: tests.appending(path: "../Sources/Shop/main.swift"), encoding: .utf8)
        let page = try String(
            contentsOf: tests.appending(path: "../../../../docs/library/ServerApplications.md"), encoding: .utf8)
        #expect(source.count { $0 == "\n" } <= 30)
        #expect(page.contains(source[try #require(source.firstRange(of: "\n\n")).upperBound...]))
    }

    @Test("The manual shows the whole adapter for swift-log and swift-service-lifecycle, which has at most 15 lines")
    func adapter() throws {
        let tests = URL(filePath: #filePath).deletingLastPathComponent()
        let source = try String(
            contentsOf: tests.appending(path: "../Sources/Adapters/RecipeService.swift"), encoding: .utf8)
        let page = try String(
            contentsOf: tests.appending(path: "../../../../docs/library/ServerApplications.md"), encoding: .utf8)
        let adapter = source.trimmingPrefix("// swift-format-ignore-file: AllPublicDeclarationsHaveDocumentation\n")
        #expect(adapter.count { $0 == "\n" } <= 15)
        #expect(page.contains("```\n\(adapter)```\n"))
    }

    @Test("The shop service leads, consumes orders with the newest settings, and hands over at a graceful shutdown")
    func life() async throws {
        try await withTestEnsemble(servers: 1) { servers in
            let client = try await servers.connect()
            let orders = DistributedQueue<[String: Int]>(client, at: "/shop/orders")
            let first = try WorkerProcess("Shop", arguments: [servers.connectString])
            // The client's events reach the service's logger.
            #expect(try await first.line(with: "connected").contains("info shop"))
            _ = try await first.line(with: "leads")
            try await orders.put(["id": 0])
            _ = try await first.line(with: "ships 0 by post")
            try await ConfigurationSet(client, at: "/shop/settings").update { try $0.set("carrier", to: "rail") }
            var id = 0
            repeat {
                id += 1
                try await orders.put(["id": id])
            } while try await !first.line(with: "ships \(id) by").hasSuffix("rail")

            let second = try WorkerProcess("Shop", arguments: [servers.connectString])
            #expect(try await first.terminate().status == 0)
            _ = try await second.line(with: "leads")
            #expect(try await second.terminate().status == 0)
            try await client.sync()
            #expect(try await orders.count() == 0)
            #expect(try await MasterElection(client, at: "/shop/billing").leader() == nil)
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
            let seen = try await config.watchInt(forKey: "http.port") { ports in
                let following = Task { try await provider.run() }
                defer { following.cancel() }
                try await config.watchString(forKey: "name") { _ = await $0.first { $0 == "store" } }
                var next = ports.makeAsyncIterator()
                let first = await next.next(isolation: #isolation)
                try await set.update { try $0.set("debug", to: false) }
                try await config.watchBool(forKey: "debug") { _ = await $0.first { $0 == false } }
                async let _ = try await set.update { try $0.set("http.port", to: 8_080) }
                return [first, await next.next(isolation: #isolation)]
            }
            #expect(seen == [80, 8_080])
        }
    }
}
