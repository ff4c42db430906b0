import ConclaveClient
import Recipes

/// Demonstrates a schedule. Three hosts share one periodic job, and the active host dies.
enum ScheduleChapter {
    private static let intervalMilliseconds: Int64 = 150

    static func tell(_ world: DemoWorld, _ story: Story) async throws {
        story.chapter(
            7, "A schedule", "three hosts run one job every \(intervalMilliseconds) ms, and the active host dies")
        let timetable = try Timetable(every: .milliseconds(intervalMilliseconds))
        let (runs, report) = AsyncStream<(host: String, client: ZooKeeperClient, run: Schedule.Run)>.makeStream()
        var done: [Schedule.Run] = []
        try await withThrowingTaskGroup(of: Void.self) { group in
            defer { group.cancelAll() }
            for host in ["north", "south", "west"] {
                let client = try await world.connect()
                let schedule = Schedule(client, at: "/demo/jobs/report", timetable, missed: .catchUp(), attempts: 3)
                group.addTask { try await schedule.run { report.yield((host, client, $0)) } }
            }
            for await (host, client, run) in runs {
                done.append(run)
                let again = run.attempt > 1 ? ", again: its end was not recorded" : ""
                story.tell(
                    host,
                    "runs the job due at \(DateText.precise(run.dueMilliseconds).suffix(12)), token \(run.token)\(again)"
                )
                if done.count == 6 { break }
                guard done.count == 3 else { continue }
                try await Task.sleep(for: .milliseconds(intervalMilliseconds / 2))
                story.tell(host, story.red("dies"))
                try await world.killSession(of: client)
            }
        }
        let pairs = zip(done, done.dropFirst())
        story.check(
            "no scheduled run was skipped",
            done.count == 6
                && pairs.allSatisfy { (0...intervalMilliseconds).contains($1.dueMilliseconds - $0.dueMilliseconds) })
        story.check("every run has a higher token than its predecessor", pairs.allSatisfy { $0.token < $1.token })
        await world.closeClients()
    }
}
