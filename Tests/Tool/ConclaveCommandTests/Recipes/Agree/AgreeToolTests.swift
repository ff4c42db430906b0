import ConclaveCommandKit
import ConclaveServer
import ConclaveSystem
import Foundation
import TestFixtures
import TestLanes
import Testing

@Suite("conclave agree", .live, .runs(.conclave))
struct AgreeToolTests {
    @Test("`agree propose` commits if the participant's script prepares, and aborts with status 7 if it fails")
    func agree() async throws {
        try await withServer { server in
            let (tool, party) = (ToolFixture(server: server.connectString), ToolFixture(server: server.connectString))
            let script = #"[ "$CONCLAVE_STEP $(cat)" != "prepare bad" ]"#
            let serving = Task { await party.run("agree", "participate", "/a", "p", "--", "sh", "-c", script) }
            let good = await tool.run("agree", "propose", "/a", "1", "good", "--to", "p", "--timeout", "5m", "--wait")
            #expect(good == .init(status: 0, output: "committed\n", errors: ""))
            let bad = await tool.run("agree", "propose", "/a", "2", "bad", "--to", "p", "--timeout", "5m")
            #expect(
                bad.status == 7 && bad.errors == "conclave agree: aborted: p cannot prepare: sh ended with status 1\n")
            #expect(await tool.run("agree", "status", "/a", "1").output == "1: committed\n")
            #expect(await tool.run("agree", "abort", "/a", "1").errors.contains("committed already"))
            #expect(await tool.run("agree", "status", "/a", "3").status == 1)
            party.interrupts.deliver(15)
            let end = await serving.value
            #expect(
                end.status == 143 && end.errors.contains("1: can-commit\nconclave: 1: prepare\nconclave: 1: commit\n"))
        }
    }

    @Test("`agree forget` refuses an unknown change id or participant, and then removes nothing")
    func forget() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            _ = await tool.run("agree", "propose", "/a", "1", "x", "--to", "p", "-t", "1ms")
            for words in [["2"], ["2", "--participant", "p"], ["1", "--participant", "q"]] {
                let result = await tool.run(["agree", "forget", "/a"] + words)
                #expect(result.status == 1 && result.errors.contains("there is no"))
            }
            #expect(await tool.run("agree", "status", "/a").output.contains("not yet carried out by p"))
            #expect(await tool.run("agree", "forget", "/a", "1", "--participant", "p").status == 0)
            #expect(await tool.run("agree", "status", "/a").output.isEmpty)
        }
    }
}
