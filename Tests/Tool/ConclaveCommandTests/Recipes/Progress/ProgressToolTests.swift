import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import Recipes
import TestFixtures
import TestLanes
import Testing
import ToolFixtures

@Suite("conclave progress", .live)
struct ProgressToolTests {
    @Test("`progress` shows totals that include finished workers, and `progress clear` removes those workers")
    func progress() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            #expect(await tool.run("progress", "show", "/p").output == "no workers\n")
            let client = try await ZooKeeperClient.connect(to: server.connectString)
            let board = ProgressBoard(client, at: "/p")
            try await board.withWorker("a", total: 10) { worker in
                for line in ["7 loading", "still loading", ""] { ProgressLine(line)?.report(to: worker) }
                #expect(worker.current == ProgressBoard.Report(done: 7, total: 10, text: "still loading"))
            }
            let shown = await tool.run("progress", "show", "/p").output
            #expect(shown.hasPrefix("7 of 10 (70%), 1 finished\n") && shown.contains("still loading"))
            let json = await tool.run("progress", "watch", "/p", "--count", "1", "--json").output
            #expect(json.hasPrefix(#"{"done":7,"total":10,"rate":0.0,"workers":[{"name":"a","state":"finished""#))
            #expect(await tool.run("progress", "clear", "/p").output == "removed 1\n")
            await client.close()
        }
    }
}
