import ConclaveCommandKit
import ConclaveServer
import ConclaveSystem
import Foundation
import TestFixtures
import TestLanes
import Testing

@Suite("Operating schedules, agreements and configurations with the tool", .live, .runs(.conclave))
struct ScheduleAgreeAndConfigOperationTests {
    @Test("`schedule next` needs no server, and prints due times in the time zone of the cron expression")
    func next() async {
        let times = "CRON_TZ=CET-1CEST,M3.5.0,M10.5.0/3 30 2 * * *"
        let result = await ToolFixture().run("schedule", "next", times, "--after", "2027-03-26T12:00:00Z", "-n", "2")
        #expect(
            result == .init(status: 0, output: "2027-03-27T02:30:00+01:00\n2027-03-28T03:00:00+02:00\n", errors: ""))
    }

    @Test("`schedule status` has an exit status for each problem, such as a run that was killed at its time limit")
    func status() async throws {
        try await withServer { server in
            let (tool, host) = (ToolFixture(server: server.connectString), ToolFixture(server: server.connectString))
            #expect(await tool.run("schedule", "status", "/j").status == 1)
            let job = [
                "--time-limit", "200ms", "--grace", "10ms", "--", "sh", "-c", "trap '' TERM; exec tail -f /dev/null",
            ]
            let serving = Task { await host.run(["schedule", "@yearly", "/j"] + job) }
            try await tool.poll("schedule", "status", "/j") { $0.status == 0 }
            #expect(await tool.run("schedule", "pause", "/j").status == 0)
            #expect(await tool.run("schedule", "run", "/j").status == 0)
            try await tool.poll("schedule", "status", "/j") { $0.status == 10 }
            let json = await tool.run("schedule", "status", "/j", "--json").output
            #expect(
                json.contains(#""lastRunFailed":true"#) && json.contains("time limit of 200 ms")
                    && json.contains(#""manual":true"#))
            #expect(await tool.run("schedule", "list").output.hasSuffix("last run failed, paused\n"))
            host.interrupts.deliver(15)
            #expect(await serving.value.status == 143)
            #expect(await tool.run("schedule", "status", "/j").status == 9)
            let state = #"{"timetable":"@daily UTC","done":0,"next":86400000,"runs":[]}"#
            _ = await tool.run("shell", "set", "/j/state", state)
            _ = await tool.run("schedule", "resume", "/j")
            #expect(await tool.run("schedule", "status", "/j").status == 9)
            _ = await tool.run("shell", "delete", "/j/control")
            #expect(await tool.run("schedule", "status", "/j").status == 8)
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

    @Test(
        "With --drain, SIGTERM lets a scheduled run or a commit step finish before the tool exits",
        arguments: [true, false])
    func drain(isSchedule: Bool) async throws {
        try await withServer { server in
            let (tool, host) = (ToolFixture(server: server.connectString), ToolFixture(server: server.connectString))
            let (began, free) = (StartMark(), StartMark())
            defer { for mark in [began, free] { mark.remove() } }
            let script =
                "[ ${CONCLAVE_STEP:-commit} = commit ] || exit 0; \(began.command) until [ -e '\(free.path)' ]; do sleep 0.01; done"
            let words = isSchedule ? ["schedule", "@every 10ms", "/d"] : ["agree", "participate", "/d", "p"]
            let serving = Task { await host.run(words + ["--drain", "5m", "--", "sh", "-c", script]) }
            if !isSchedule {
                let result = await tool.run(
                    "agree", "propose", "/d", "1", "x", "--to", "p", "-t", "5m", "--wait-timeout", "10ms")
                #expect(result.status == 4 && result.errors.contains("not yet carried out by p"))
            }
            try await began.wait()
            host.interrupts.deliver(15)
            free.set()
            #expect(await serving.value.status == 143)
            let status = await tool.run(words[0], "status", "/d").output
            #expect(
                isSchedule
                    ? status.split(separator: "succeeded").count == 2 && !status.contains("interrupted")
                    : status.isEmpty)
        }
    }

    @Test("`config watch --output` rewrites a symlink's target, keeps its mode, and continues after its command fails")
    func watch() async throws {
        try await withServer { server in
            let (tool, host) = (ToolFixture(server: server.connectString), ToolFixture(server: server.connectString))
            let (file, link, log) = (StartMark(), StartMark(), StartMark())
            defer { for mark in [file, link, log] { mark.remove() } }
            _ = FileManager.default.createFile(atPath: file.path, contents: nil, attributes: [.posixPermissions: 0o640])
            try FileManager.default.createSymbolicLink(atPath: link.path, withDestinationPath: file.path)
            _ = await tool.run("config", "set", "/c", "bad")
            let script = #"echo "$CONCLAVE_VERSION $(cat) $(cat "$0")" >> "$1"; [ "$CONCLAVE_VALUE" != bad ]"#
            let watching = Task {
                await host.run(
                    "config", "watch", "/c", "--output", link.path, "-n", "2", "--", "sh", "-c", script, file.path,
                    log.path)
            }
            try await log.lines(1)
            _ = await tool.run("config", "set", "/c", "good")
            let errors = "conclave config: applying version 0: sh ended with status 1\n"
            #expect(await watching.value == .init(status: 0, output: "", errors: errors))
            #expect(try String(contentsOfFile: log.path, encoding: .utf8) == "0 bad bad\n1 good good\n")
            #expect(try FileManager.default.attributesOfItem(atPath: file.path)[.posixPermissions] as? Int == 0o640)
            let refused = await tool.run(
                "config", "get", "/c", "--output", FileManager.default.temporaryDirectory.path)
            #expect(refused.status == 1 && refused.errors.contains("not a regular file"))
            file.remove()
            #expect(await tool.run("config", "get", "/c", "--output", link.path).errors.contains("dangling"))
            let shell = try ChildProcess(
                [
                    "/bin/sh", "-c", #""$0" config get /c --output /dev/stdout >> "$1" 2>/dev/null"#,
                    ToolFixture.executable, log.path,
                ],
                environment: ["CONCLAVE_SERVER": server.connectString])
            #expect(await shell.wait() == .exited(code: 1))
        }
    }
}
