import ConclaveArguments
import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import ConclaveSystem
import Foundation
import Recipes
import TestFixtures
import TestLanes
import Testing
import ToolFixtures

@Suite("conclave services", .live, .runs(.conclave))
struct ServicesToolTests {
    @Test("`services register` keeps an instance visible to `list`, `pick` and `watch` until SIGTERM removes it")
    func services() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            #expect(await tool.run("services", "list").output == "")
            let missing = await tool.run("services", "pick", "orders")
            #expect(missing.status == 4 && missing.errors.contains("no enabled instance of orders"))
            let server = ToolFixture(server: server.connectString)
            let running = Task {
                await server.run("services", "register", "orders", "10.0.0.7:80", "--id", "7", "--meta", "zone=b")
            }
            try await client.waitForChildren(1, of: "/services/orders")
            #expect(await tool.run("services", "list").output == "orders\n")
            #expect(await tool.run("services", "pick", "orders").output == "10.0.0.7:80\n")
            let listed = await tool.run("services", "list", "orders").output
            #expect(listed.hasPrefix("7  10.0.0.7:80") && listed.hasSuffix("zone=b\n"))
            let json = await tool.run("services", "watch", "orders", "--json", "--count", "1").output
            #expect(json.hasPrefix("{\"service\":\"orders\",\"id\":\"7\",\"address\":\"10.0.0.7\",\"port\":80,"))
            #expect(json.hasSuffix("\"metadata\":{\"zone\":\"b\"}}\n"))
            server.interrupts.deliver(15)
            let ended = await running.value
            #expect(ended.status == 143 && ended.output == "registered /services/orders/7\n")
            #expect(try await client.children(of: "/services/orders").names.isEmpty)
            #expect(await tool.run("services", "register", "orders").status == 2)
            #expect(await tool.run("services", "register", "orders", "h:x").status == 2)
            await client.close()
        }
    }

    @Test("After an outage, `services register` exits and keeps a newer registration that has taken its id")
    func replacedDuringOutage() async throws {
        let directory = try TemporaryDirectory(prefix: "conclave-test")
        defer { directory.remove() }
        var configuration = ServerConfiguration(dataDirectory: directory.path)
        configuration.clientPort = 0
        configuration.minimumSessionTimeoutMilliseconds = 1_000
        configuration.maximumSessionTimeoutMilliseconds = 600_000
        let first = try await ZooKeeperServer.start(configuration)
        let old = ToolFixture(server: first.connectString)
        async let ended = old.run("services", "register", "orders", "old:1", "--id", "7", "--session-timeout", "1s")
        _ = try await old.lines(1)
        await first.stop()
        try await until { old.errors.text.contains("resuming when a server is reachable") }

        // The replacement registers while the server listens on a port that the old process does not know.
        let elsewhere = try await ZooKeeperServer.start(configuration)
        var options = ZooKeeperClient.Options()
        options.sessionTimeout = .seconds(600)
        let client = try await ZooKeeperClient.connect(to: elsewhere.connectString, options: options)
        let replacement = try await Services<[String: String]>(client, at: "/services")
            .register(ServiceInstance(service: "orders", id: "7", address: "new", port: 2))
        await elsewhere.stop()

        configuration.clientPort = first.port
        let last = try await ZooKeeperServer.start(configuration)
        let result = await ended
        #expect(result.status == 1 && result.errors.contains("another client has registered the same id, 7"))
        #expect(await ToolFixture(server: last.connectString).run("services", "pick", "orders").output == "new:2\n")
        await client.close()
        await replacement.release()
        await last.stop()
    }

    @Test(
        "A service address is parsed as a host name or an IPv6 address, with or without a port",
        arguments: [
            ("host", "host", nil), ("host:80", "host", 80), ("[::1]:443", "::1", 443), ("::1", "::1", nil),
            ("[::1]", "::1", nil),
        ] as [(String, String, Int?)])
    func places(_ text: String, _ address: String, _ port: Int?) throws {
        let place = try ServicesTool.place(text)
        #expect(place.address == address && place.port == port)
    }
}
