import ConclaveArguments
import ConclaveClient
import ConclaveCommandKit
import ConclaveCore
import ConclaveServer
import Foundation
import Recipes
import TestFixtures
import TestLanes
import Testing
import ToolFixtures

@Suite("conclave counter", .live, .runs(.conclave))
struct CounterToolTests {
    @Test("`counter` gets, adds, sets and watches a value, and a failed compare-and-set exits with status 4")
    func counter() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            #expect(await tool.run("counter", "get", "/n/c").output == "0\n")
            #expect(await tool.run("counter", "add", "/n/c").output == "1\n")
            #expect(await tool.run("counter", "add", "/n/c", "-3").output == "-2\n")
            #expect(await tool.run("counter", "compare", "/n/c", "-2", "7").output == "7\n")
            let refused = await tool.run("counter", "compare", "/n/c", "-2", "8")
            #expect(refused.status == 4 && refused.output == "7\n")
            #expect(await tool.run("counter", "set", "/n/c", "9").status == 0)
            #expect(await tool.run("counter", "watch", "/n/c", "--count", "1").output == "9\n")
            #expect(await tool.run("counter", "set", "/n/c").status == 2)
            #expect(await tool.run("counter", "sett", "/n/c").errors.contains("did you mean set?"))
        }
    }
}
