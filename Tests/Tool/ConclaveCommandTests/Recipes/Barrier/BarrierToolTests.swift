import ConclaveClient
import ConclaveCommandKit
import ConclaveServer
import ConclaveSystem
import TestFixtures
import TestLanes
import Testing
import ToolFixtures

@Suite("conclave barrier", .live, .runs(.conclave))
struct BarrierToolTests {
    @Test("`barrier` blocks and releases its callers at gates, count barriers, double barriers and latches")
    func barriers() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            #expect(await tool.run("barrier", "pass", "/b/gate").status == 0)
            #expect(await tool.run("barrier", "close", "/b/gate").status == 0)
            #expect(await tool.run("barrier", "pass", "/b/gate", "--timeout", "10ms").status == 4)
            #expect(await tool.run("barrier", "open", "/b/gate").status == 0)
            #expect(await tool.run("barrier", "pass", "/b/gate").status == 0)

            async let first = ToolFixture(server: server.connectString).run("barrier", "meet", "/b/m", "--count", "2")
            async let second = ToolFixture(server: server.connectString).run("barrier", "meet", "/b/m", "--count", "2")
            #expect(await [first, second].map(\.output) == ["round 0\n", "round 0\n"])

            async let third = ToolFixture(server: server.connectString)
                .run("barrier", "together", "/b/t", "--count", "2", "--", "sh", "-c", "exit 7")
            async let fourth = ToolFixture(server: server.connectString)
                .run("barrier", "together", "/b/t", "--count", "2", "--", "true")
            #expect(await [third, fourth].map(\.status) == [7, 0])

            #expect(
                await tool.run("barrier", "count-down", "/b/l", "--count", "2", "--json").output == "{\"left\":1}\n")
            #expect(await tool.run("barrier", "await", "/b/l", "--count", "2", "--timeout", "10ms").status == 4)
            let named = ["barrier", "count-down", "/b/l", "--count", "2", "--identity", "x"]
            #expect(await tool.run(named).output == "0 left\n")
            #expect(await tool.run(named).output == "0 left\n")
            #expect(await tool.run("barrier", "await", "/b/l", "--count", "2").status == 0)
        }
    }
}
