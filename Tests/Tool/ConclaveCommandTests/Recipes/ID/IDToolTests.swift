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

@Suite("conclave id", .live, .runs(.conclave))
struct IDToolTests {
    @Test("`id` prints consecutive ids, and with --block each call starts a new block")
    func numbers() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            #expect(await tool.run("id", "/ids/a", "3").output == "0\n1\n2\n")
            #expect(await tool.run("id", "/ids/a").output == "3\n")
            #expect(await tool.run("id", "/ids/b", "2", "--block", "10").output == "0\n1\n")
            #expect(await tool.run("id", "/ids/b", "--block", "10").output == "10\n")
            #expect(await tool.run("id", "/ids/a", "0").status == 2)
        }
    }

    @Test("`id` prints many ids in order, and draws them with few writes", arguments: [[], ["--block", "7"]])
    func many(options: [String]) async throws {
        try await withServer { server in
            let output = await ToolFixture(server: server.connectString).run(["id", "/ids", "2100"] + options).output
            #expect(output == (0..<2_100).map { "\($0)\n" }.joined())
            try await withZooKeeperClient(connectedTo: server.connectString) { client in
                let (first, next) = (try #require(try await client.exists("/ids")), try await client.create("/next"))
                #expect(next.stat.czxid.rawValue - first.czxid.rawValue < (options.isEmpty ? 1_000 : 10))
            }
        }
    }
}
