import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Pausing, triggering, limiting and listing schedules", .virtual)
struct ScheduleOperationTests {
    private struct Listener: ClientInstruments {
        let events = Heard<RecipeEvent>()

        func happened(_ event: RecipeEvent) { events.put(event) }

        var options: ZooKeeperClient.Options {
            var options = ZooKeeperClient.Options()
            options.instruments = self
            return options
        }
    }

    /// Takes part until its client is closed.
    ///
    /// - Returns: when it waits for the first time.
    @discardableResult
    private static func serve(
        _ schedule: Schedule, _ job: @escaping @Sendable (Schedule.Run) async throws -> Void = { _ in }
    ) async throws -> Schedule.Status {
        var schedule = schedule
        let first = OneShot<Schedule.Status>()
        schedule.observer = { first.fire($0) }
        startTask { [schedule] in try await schedule.run(job) }
        return try await first.wait()
    }

    private static func status(
        _ client: ZooKeeperClient, _ path: String, when isReached: (Schedule.Status) -> Bool
    ) async throws -> Schedule.Status {
        while true {
            let (_, change) = try await client.watchExists(Schedule.statePath(path))
            if let status = try await Schedule.status(client, at: path), isReached(status) { return status }
            _ = try await change.fired()
        }
    }

    @Test(
        "A paused schedule starts only manually requested runs, and records its skipped times as one entry",
        .alsoOnSockets)
    func pause() async throws {
        try await Live.run { live in
            let (client, runs) = (try await live.connect(), Heard<Schedule.Run>())
            // Paused before anything is due, so that nothing is owed from before.
            let first = try await live.connect()
            try await Self.serve(Schedule(first, at: live.path, try Timetable("@yearly")))
            try await Schedule.pause(client, at: live.path)
            await first.close()
            let schedule = Schedule(try await live.connect(), at: live.path, try Timetable("@every 10ms"))
            startTask { try await schedule.run { runs.put($0) } }
            let paused = try await Self.status(client, live.path) { status in
                status.runs.last.map { $0.outcome == .skipped && $0.dueMilliseconds > $0.firstDueMilliseconds } ?? false
            }
            #expect(
                paused.runs.count { $0.outcome == .skipped } == 1 && paused.lastFailure == nil
                    && !paused.isOverdue(by: .zero))
            try await schedule.runNow()
            await runs.until { !$0.isEmpty }
            #expect(runs.values.map(\.isManual) == [true])
            try await schedule.resume()
            await runs.until { $0.count > 1 }
            #expect(!runs.values[1].isManual)
        }
    }

    @Test("runNow starts exactly one run when a reply is lost at any step")
    func lostRequest() async throws {
        try await Live.run { live in
            let relay = try Relay()
            defer { relay.stop() }
            let (client, runs) = (try await live.connect(), Heard<Schedule.Run>())
            let first = try await Self.serve(Schedule(client, at: live.path, try Timetable("@yearly"))) { runs.put($0) }
            for step in 1...7 {
                let asker = try await live.connect(to: relay.connectString)
                try await StepTrigger(at: step) { relay.loseNextAnswer() }.observe {
                    try await Schedule.runNow(asker, at: live.path)
                }
                _ = try await Self.status(client, live.path) {
                    !$0.isRunRequested && $0.runs.last?.outcome == .succeeded
                }
                #expect(runs.values.count == step)
            }
            #expect(try await Schedule.status(client, at: live.path)?.nextMilliseconds == first.nextMilliseconds)
        }
    }

    @Test("A job that exceeds its time limit is cancelled and fails, and a host that keeps failing hands over")
    func timeLimit() async throws {
        try await Live.run { live in
            let (client, table) = (try await live.connect(), try Timetable("@yearly"))
            let sick = Schedule(
                client, at: live.path, table, timeLimit: .milliseconds(20), handOverAfter: 2, identity: "sick")
            try await Self.serve(sick) { _ in await HoldScopeTests.untilCancelled() }
            try await Self.serve(Schedule(try await live.connect(), at: live.path, table, identity: "well"))
            try await until { try await sick.status()?.schedulers.count == 2 }
            for count in 1...3 {
                try await sick.runNow()
                let status = try await Self.status(client, live.path) {
                    $0.runs.count == count && $0.runs.last?.outcome != .running
                }
                #expect(status.lastFailure?.reason == (count < 3 ? "exceeded its time limit of 20 ms" : nil))
                #expect(status.runs.last?.identity == (count < 3 ? "sick" : "well"))
            }
        }
    }

    @Test("A standby scheduler with a different timetable reports the difference, and sees the schedule's next time")
    func otherTimetable() async throws {
        try await Live.run { live in
            let first = try await Self.serve(
                Schedule(try await live.connect(), at: live.path, try Timetable("@yearly")))
            let listener = Listener()
            let client = try await live.connect(options: listener.options)
            let second = try await Self.serve(Schedule(client, at: live.path, try Timetable("@every 1s")))
            #expect(second.nextMilliseconds == first.nextMilliseconds)
            await listener.events.until {
                $0.contains { $0.kind == .differs && $0.reason?.contains("@yearly UTC") == true }
            }
        }
    }

    @Test("Schedules are listed at any depth, and pausing a path that is not a schedule throws noNode")
    func list() async throws {
        try await Live.run { live in
            let client = try await live.connect()
            for name in ["/b", "/a/deep/er"] {
                try await Self.serve(Schedule(client, at: live.path + name, try Timetable("@yearly")))
            }
            try await client.ensurePath(live.path + "/c")
            try await client.create(live.path + "/c/state", Array("mine".utf8))
            #expect(try await Schedule.list(client, below: live.path) == [live.path + "/a/deep/er", live.path + "/b"])
            await #expect(throws: ZooKeeperError(.noNode, path: live.path + "/c")) {
                try await Schedule.pause(client, at: live.path + "/c")
            }
        }
    }

    @Test("A run that became due during a pause counts as overdue only from the end of the pause")
    func overdue() throws {
        var (state, control) = (ScheduleState(since: 0), ScheduleControl())
        _ = state.advance(
            to: 0, ScheduleRules(try Timetable("@every 1s"), missed: .join, overrun: .delay, attempts: 1, identity: ""))
        try control.pause()
        control.written(at: 500)
        control.resume()
        control.written(at: 900_000)
        let answers = [960_000, 960_001].map { Schedule.Status(state, control, schedulers: [], at: $0).isOverdue() }
        #expect(answers == [false, true])
    }

    @Test("Pausing a schedule throws quotaExceeded when too many earlier pauses are still unprocessed")
    func pauseLimit() throws {
        var control = ScheduleControl()
        for _ in 0..<RecipeLimits.pauses.value {
            try control.pause()
            control.resume()
        }
        #expect(throws: ZooKeeperError(.quotaExceeded)) { try control.pause() }
    }
}
