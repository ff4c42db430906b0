import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import Recipes
import TestFixtures
import TestLanes
import Testing
import ToolFixtures

@Suite("conclave commands", .live)
struct CommandsToolTests {
    @Test("`commands` delivers published commands to a follower, tracks acknowledgements, and removes old commands")
    func commands() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            let follower = ToolFixture(server: server.connectString)
            let following = Task { await follower.run("commands", "follow", "/c", "a", "--oldest", "--count", "2") }
            #expect(await tool.run("commands", "publish", "/c", "one").output == "0\n")
            _ = try await follower.lines(1)
            let done = await tool.run("commands", "publish", "/c", "two", "--wait")
            #expect(done == .init(status: 0, output: "1\n", errors: ""))
            #expect(await following.value == .init(status: 0, output: "one\ntwo\n", errors: ""))
            #expect(await tool.run("commands", "clients", "/c").output == "a  offline  up to 1\n")
            #expect(await tool.run("commands", "publish", "/c", "three").output == "2\n")
            let late = await tool.run("commands", "wait", "/c", "2", "--timeout", "20ms")
            #expect(late.status == 4 && late.errors.contains("0 done, 1 to go: a (offline)"))
            let status = await tool.run("commands", "status", "/c", "1").output
            #expect(status.hasPrefix("command 1: 1 done, 0 to go  \"two\"\n  a  ") && status.hasSuffix("  printed\n"))
            let json = await tool.run("commands", "status", "/c", "2", "--json").output
            #expect(
                json.hasPrefix(#"{"number":2,"text":"three","published":"#)
                    && json.hasSuffix(
                        #""acknowledged":[],"pending":[{"client":"a","online":false,"started":false}]}"# + "\n")
            )
            #expect(await tool.run("commands", "forget", "/c", "a").status == 0)
            #expect(await tool.run("commands", "wait", "/c", "2").status == 0)
            #expect(await tool.run("commands", "prune", "/c", "--keep", "1").output == "removed 2\n")
            #expect(await tool.run("commands", "withdraw", "/c", "2").status == 0)
            #expect(await tool.run("commands", "withdraw", "/c", "2").status == 1)
            #expect(await tool.run("commands", "wait", "/c", "2").status == 1)
        }
    }
}
