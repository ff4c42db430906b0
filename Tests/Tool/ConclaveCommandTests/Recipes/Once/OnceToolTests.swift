import ConclaveCommandKit
import ConclaveServer
import Foundation
import TestFixtures
import TestLanes
import Testing

@Suite("conclave once", .live, .runs(.conclave))
struct OnceToolTests {
    @Test("`once` runs its command again after a failure, and skips it after a success")
    func life() async throws {
        try await withServer { server in
            let tool = ToolFixture(server: server.connectString)
            #expect(await tool.run("once", "/m", "--", "sh", "-c", "exit 3").status == 3)
            #expect(await tool.run("once", "/m", "--", "sh", "-c", #"[ "$CONCLAVE_FENCING_TOKEN" -gt 0 ]"#).status == 0)
            #expect(
                await tool.run("once", "/m", "--", "false")
                    == .init(status: 0, output: "", errors: "conclave: /m is done already\n"))
            #expect(
                await tool.run("once", "/m", "-q", "--try", "--", "false") == .init(status: 0, output: "", errors: ""))
            #expect(await tool.run("inspect", "/m").output.hasSuffix("the work is done\n"))
        }
    }

    @Test("`once --try` fails while the command runs elsewhere, and an interrupted run does not count as done")
    func signal() async throws {
        try await withServer { server in
            let (tool, other, mark) = (
                ToolFixture(server: server.connectString), ToolFixture(server: server.connectString), StartMark()
            )
            defer { mark.remove() }
            let script = #"trap 'exit 0' TERM; echo > "$0"; while :; do sleep 0.05; done 2>/dev/null"#
            let running = Task {
                await tool.run("once", "/m", "--identity", "ann", "--", "sh", "-c", script, mark.path)
            }
            try await mark.lines(1)
            let busy = await other.runPatiently(["once", "/m", "--try", "--", "true"])
            #expect(busy.status == ExitCode.notAcquired && busy.errors.contains("held by ann"))
            #expect(await other.run("inspect", "/m").output.hasPrefix("/m: held by ann"))
            tool.interrupts.deliver(15)
            #expect(await running.value.status == 143)
            #expect(await other.run("once", "/m", "--", "sh", "-c", "exit 4").status == 4)
        }
    }
}
