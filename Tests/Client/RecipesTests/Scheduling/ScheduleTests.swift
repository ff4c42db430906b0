import ConclaveClient
import ConclaveCore
import ConclaveSystem
import TestLanes
import Testing
import VirtualTime

@testable import Recipes

@Suite("Schedules", .virtual)
struct ScheduleTests {
    private static func schedule(_ client: ZooKeeperClient, _ path: String, attempts: Int = 1) throws -> Schedule {
        Schedule(
            client, at: path, try Timetable(every: .milliseconds(10)), missed: .catchUp(), attempts: attempts,
            identity: "me")
    }

    /// Takes part for so many runs.
    private static func runs(_ count: Int, of schedule: Schedule) async throws -> [Schedule.Run] {
        let (runs, closing) = (Shared<[Schedule.Run]>([]), OneShot<Void>())
        try await schedule.run(closing: closing) { run in
            runs.change { $0.append(run) }
            if runs.value.count == count { closing.fire(()) }
        }
        return runs.value
    }

    @Test("A schedule runs every due time exactly once when a reply is lost at any step")
    func lostAnswers() async throws {
        try await Live.run { live in
            let relay = try Relay()
            defer { relay.stop() }
            var all: [Schedule.Run] = []
            for step in stride(from: 1, to: 22, by: 2) {
                let client = try await live.connect(to: relay.connectString)
                all += try await StepTrigger(at: step) { relay.loseNextAnswer() }.observe {
                    try await Self.runs(2, of: Self.schedule(client, live.path))
                }
            }
            #expect(all.count == 22)
            for (one, next) in zip(all, all.dropFirst()) {
                #expect(next.dueMilliseconds == one.dueMilliseconds + 10 && next.token > one.token)
            }
        }
    }

    @Test(
        "A run whose session expires is cancelled, and another scheduler repeats it only if attempts remain",
        arguments: [1, 2])
    func interruption(_ attempts: Int) async throws {
        try await Live.run { live in
            let (client, began) = (try await live.connect(), OneShot<Schedule.Run>())
            let doomed = startTask {
                try await Self.schedule(client, live.path).run { run in
                    began.fire(run)
                    try await OneShot<Void>().wait()
                }
            }
            let first = try await began.wait()
            let other = try Self.schedule(try await live.connect(), live.path, attempts: attempts)
            let running = try await other.status()?.runs.last
            #expect(running?.outcome == .running && running?.token == first.token && running?.identity == "me")
            try await Live.expire(client)
            await Live.poke(client)
            let error = await #expect(throws: ZooKeeperError.self) { try await doomed.value }
            #expect(error?.code == .sessionExpired)
            let next = try await Self.runs(1, of: other)[0]
            #expect(next.attempt == attempts && next.token > first.token)
            #expect(next.dueMilliseconds == first.dueMilliseconds + (attempts == 1 ? 10 : 0))
            #expect(try await other.status()?.runs.map(\.outcome) == [.interrupted, .succeeded])
        }
    }

    @Test("A schedule records a failed run and continues within three requests, and the ended run cannot write")
    func failure() async throws {
        try await Live.run { live in
            let schedule = try Self.schedule(try await live.connect(), live.path)
            let (first, closing, steps) = (OneShot<(Schedule.Run, Int)>(), OneShot<Void>(), StepTrigger(at: 0) {})
            try await steps.observe {
                try await schedule.run(closing: closing) { run in
                    if first.fire((run, steps.steps)) { throw InvalidConfiguration(String(repeating: "x", count: 501)) }
                    closing.fire(())
                    let (old, before) = try await first.wait()
                    #expect(steps.steps - before <= 2 * 3)
                    let error = await #expect(throws: ZooKeeperError.self) {
                        try await old.guarded([.create(live.path + "/x", [])])
                    }
                    #expect(error?.code == .holdLost)
                    try await run.guarded([.create(live.path + "/x", [])])
                }
            }
            let status = try #require(try await schedule.status())
            #expect(status.runs.map(\.outcome) == [.failed, .succeeded] && status.runs[0].reason?.count == 500)
            #expect(status.schedulers.isEmpty)
        }
    }

    @Test(
        "A schedule throws dataInconsistency instead of overwriting a state node with foreign or invalid data",
        arguments: ["mine", #"{"timetable":"","done":-9223372036854775808,"runs":[]}"#])
    func stranger(_ text: String) async throws {
        try await Live.run { live in
            let client = try await live.connect()
            try await client.ensurePath(live.path)
            try await client.create(live.path + "/state", Array(text.utf8))
            await #expect(throws: ZooKeeperError(.dataInconsistency, path: live.path + "/state")) {
                try await Self.runs(1, of: Self.schedule(client, live.path))
            }
        }
    }
}
