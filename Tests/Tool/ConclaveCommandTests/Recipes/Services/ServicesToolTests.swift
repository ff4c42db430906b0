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
    /// Runs `services pick` with a longer timeout than its default, which can expire on a busy machine.
    private func pick(with tool: ToolFixture) async -> ToolFixture.Result {
        await tool.run("services", "pick", "orders", "--timeout", "600s")
    }

    @Test("`services register` keeps an instance visible to `list`, `pick` and `watch` until SIGTERM removes it")
    func services() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            #expect(await tool.run("services", "list").output == "")
            let missing = await pick(with: tool)
            #expect(missing.status == 4 && missing.errors.contains("no enabled instance of orders"))
            let server = ToolFixture(server: server.connectString)
            let running = Task {
                await server.run("services", "register", "orders", "10.0.0.7:80", "--id", "7", "--meta", "zone=b")
            }
            try await client.waitForChildren(1, of: "/services/orders")
            // The node exists before the registration is reported, and a cancelled registration reports nothing.
            _ = try await server.lines(1)
            #expect(await tool.run("services", "list").output == "orders\n")
            #expect(await pick(with: tool).output == "10.0.0.7:80\n")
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

    @Test("`services register` that wakes after its session has expired exits, and keeps a newer instance with its id")
    func replacedWhileStopped() async throws {
        try await withServer { server in
            let (tool, output) = (ToolFixture(server: server.connectString), StartMark())
            defer { output.remove() }
            let words = ["services", "register", "orders", "old:1", "--id", "7", "--session-timeout", "8s"]
            let old = try ChildProcess(
                ["/bin/sh", "-c", "exec \"$@\" > \(output.path.shellWord)", "sh", ToolFixture.executable] + words,
                environment: ["CONCLAVE_SERVER": server.connectString], output: ProductLog.file)
            defer { if old.status == nil { old.signal(.kill) } }
            try await output.lines(1)
            old.signal(.stop)
            try await tool.poll("services", "list", "orders") { $0.status == 0 && $0.output.isEmpty }

            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                let instance = ServiceInstance<[String: String]>(service: "orders", id: "7", address: "new", port: 2)
                try await Services(client, at: "/services").withRegistration(instance) { _ in
                    old.signal(.resume)
                    try await until { old.status != nil }
                    #expect(old.status == .exited(code: 1))
                    let picked = await pick(with: tool)
                    #expect(picked.output == "new:2\n", "\(picked)")
                }
            }
        }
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
