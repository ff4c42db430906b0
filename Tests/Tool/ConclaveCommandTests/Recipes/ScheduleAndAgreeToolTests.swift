import ConclaveCommandKit
import ConclaveServer
import Foundation
import TestFixtures
import TestLanes
import Testing

/// `schedule` and `agree` against a server, as scripts see them.
@Suite("conclave schedule and agree", .live, .runs(.conclave))
struct ScheduleAndAgreeToolTests {
    @Test("`schedule` continues after a failed run and ends on SIGTERM, and `inspect` lists both runs")
    func schedule() async throws {
        try await withServer { server in
            let (tool, mark) = (ToolFixture(server: server.connectString), StartMark())
            defer { mark.remove() }
            let script =
                #"[ -e "$0" ] || { echo $CONCLAVE_FENCING_TOKEN > "$0"; exit 3; }; echo >> "$0"; exec tail -f /dev/null"#
            let running = Task {
                await tool.run("schedule", "@every 10ms", "/job", "-q", "--", "sh", "-c", script, mark.path)
            }
            try await mark.lines(2)
            tool.interrupts.deliver(15)
            #expect(await running.value == .init(status: 143, output: "", errors: "conclave: sh ended with status 3\n"))
            let other = ToolFixture(server: server.connectString)
            let lines = await other.run("inspect", "/job").output.split(separator: "\n")
            try #require(lines.count == 6)
            #expect(lines[0] == "/job: @every 10ms" && lines[2] == "on duty: nobody")
            #expect(lines[4].contains("failed") && lines[5].contains("interrupted"))
            let token = try String(contentsOfFile: mark.path, encoding: .utf8).dropLast(2)
            #expect(await other.run("inspect", "/job", "--json").output.contains(#"status 3","token":"\#(token)""#))
        }
    }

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

    @Test(
        "`schedule` and `agree` report invalid arguments or an unrunnable command at once, without a server",
        arguments: [
            ("schedule|0|3|a|b|c|/j|--|true", 2, "in quotes"),
            ("schedule|0 25 * * *|/j|--|true", 2, "hour"), ("schedule|/j|@daily|--|true", 2, "before PATH"),
            ("schedule|@daily|/j|--missed|all|--|true", 2, "catch-up"), ("schedule|@daily|/j|--|./none", 127, "./none"),
            ("schedule|@daily|/j|--|/dev/null", 126, "not executable"), ("agree|propose|/a|1|x", 2, "--to"),
        ])
    func mistakes(_ line: String, _ status: Int, _ reason: String) async {
        let result = await ToolFixture().run(line.split(separator: "|").map(String.init))
        #expect(result.status == status && result.errors.contains(reason))
    }
}
