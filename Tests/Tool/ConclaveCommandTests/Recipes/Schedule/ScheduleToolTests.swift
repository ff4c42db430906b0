import ConclaveCommandKit
import ConclaveServer
import ConclaveSystem
import Foundation
import TestFixtures
import TestLanes
import Testing

@Suite("conclave schedule", .live, .runs(.conclave))
struct ScheduleToolTests {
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

    @Test(
        "With --drain, SIGTERM lets a scheduled run or a commit step finish before the tool exits",
        arguments: [true, false])
    func drain(isSchedule: Bool) async throws {
        try await withServer { server in
            let (tool, host) = (ToolFixture(server: server.connectString), ToolFixture(server: server.connectString))
            let (began, free) = (StartMark(), StartMark())
            defer { for mark in [began, free] { mark.remove() } }
            let script =
                "[ ${CONCLAVE_STEP:-commit} = commit ] || exit 0; \(began.command) until [ -e \(free.path.shellWord) ]; do sleep 0.01; done"
            let words = isSchedule ? ["schedule", "@every 10ms", "/d"] : ["agree", "participate", "/d", "p"]
            let serving = Task { await host.run(words + ["--drain", "5m", "--", "sh", "-c", script]) }
            if !isSchedule {
                let propose = ["agree", "propose", "/d", "1", "x", "--to", "p", "-t", "5m", "--wait-timeout", "10ms"]
                let result = await tool.runPatiently(propose)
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

    @Test("With --drain, a second signal stops a scheduled run, and the message names that reason")
    func secondSignal() async throws {
        try await withServer { server in
            let (host, began, ended) = (ToolFixture(server: server.connectString), StartMark(), OneShot<Void>())
            defer { began.remove() }
            let serving = Task {
                defer { ended.fire(()) }
                return await host.run(
                    "schedule", "@every 10ms", "/d", "--drain", "1h", "--", "sh", "-c",
                    "\(began.command) exec sleep 600")
            }
            try await began.wait()
            // Signals in quick succession count as one.
            try await until {
                host.interrupts.deliver(15)
                return ended.value != nil
            }
            #expect(await serving.value.errors.contains("a second signal has arrived; stopping sh"))
        }
    }
}
