import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import Recipes
import TestFixtures
import TestLanes
import Testing
import ToolFixtures

@Suite("conclave members", .live)
struct MembersToolTests {
    @Test("`members join` keeps a member in the group until SIGTERM, and `list`, `watch` and `health` report it")
    func members() async throws {
        try await withServer { server throws in
            let tool = ToolFixture(server: server.connectString)
            #expect(await tool.run("members", "list", "/g") == .init(status: 0, output: "", errors: ""))
            let watcher = ToolFixture(server: server.connectString)
            let watching = Task { await watcher.run("members", "watch", "/g", "--count", "2") }
            let joiner = ToolFixture(server: server.connectString)
            let joining = Task {
                await joiner.run("members", "join", "/g", "a", "--payload", "hello", "--beat", "50ms")
            }
            #expect(try await joiner.lines(1) == ["joined /g/a"])
            #expect(try await watcher.lines(1) == ["joined a \"hello\""])
            #expect(await tool.run("members", "list", "/g").output.contains("hello"))
            let json = await tool.run("members", "list", "/g", "--json").output
            #expect(json.hasPrefix(#"{"name":"a","identity":"a","payload":"hello","session":"0x"#))
            let health = await tool.run("members", "health", "/g", "--suspect-after", "1m", "--count", "1").output
            #expect(health.hasPrefix("a alive, last heard "))
            let refused = await tool.run("members", "join", "/g", "a", "--timeout", "0")
            #expect(refused.status == 1 && refused.errors.contains("another session is a member"))
            joiner.interrupts.deliver(15)
            #expect(await joining.value.status == 143)
            #expect(await watching.value.output == "joined a \"hello\"\nleft a \"hello\"\n")
            #expect(await tool.run("members", "list", "/g").output.isEmpty)
        }
    }
}
