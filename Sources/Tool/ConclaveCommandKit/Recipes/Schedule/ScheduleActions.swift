import ConclaveArguments
import ConclaveBackup
import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Recipes

/// `conclave schedule ACTION`: inspects and controls schedules without becoming a scheduler.
enum ScheduleActions {
    private static let count = OptionSpecification(
        "--count", value: "NUMBER", for: ["next": "print this many due times (default: 5)"])
    private static let after = OptionSpecification(
        "--after", value: "TIME", for: ["next": "begin after this time, such as 2027-03-28T00:00:00Z (default: now)"])
    private static let overdueAfter = OptionSpecification(
        "--overdue-after", value: "TIME",
        for: ["status list": "report a run as overdue once it is this late (default: 1m)"])
    private static let json = OptionSpecification("--json", for: ["next status list": "print one JSON object per line"])

    static let options = [count, after, overdueAfter, json]

    static let all: [ActionSpecification] = [
        .init("next", "TIMES", arguments: 1...1, help: "print the next times of an expression; needs no server"),
        .init("list", "[PATH]", arguments: 0...1, help: "print the schedules at and below PATH (default: /)"),
        .init(
            "status", "PATH", arguments: 1...1,
            help: "print the next due time and recent runs; the exit status reports the schedule's health"),
        .init("run", "PATH", arguments: 1...1, help: "request an immediate run, even if the schedule is paused"),
        .init("pause", "PATH", arguments: 1...1, help: "skip due times until resumed; a run in progress continues"),
        .init("resume", "PATH", arguments: 1...1, help: "resume a paused schedule"),
    ]

    static let statuses: [(status: Int32, meaning: String)] = [
        (ExitCode.overdue, "status: a run is overdue"), (ExitCode.unattended, "status: no scheduler is active"),
        (ExitCode.lastRunFailed, "status: the last run has failed, was interrupted, or was skipped as too late"),
    ]

    static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let (action, console) = (arguments.action, context.console)
        if action == "next" { return try next(arguments, console) }
        let path = arguments.positional.count > 1 ? try arguments.path(at: 1, allowsRoot: action == "list") : "/"
        let tolerance = try arguments.duration(overdueAfter) ?? .seconds(60)
        return try await ConnectionOptions.withClient(arguments, context) { client in
            // Sync first, so that a status check sees a preceding `run`, `pause` or `resume` even on another server.
            try await client.sync(path)
            if action == "list" { return try await list(below: path, client, tolerance, arguments, console) }
            guard let status = try await Schedule.status(client, at: path) else {
                throw ToolFailure("there is no schedule at \(path)")
            }
            guard action == "status" else { return try await operate(action, at: path, status, client, console) }
            let health = ScheduleHealth(status, tolerance: tolerance)
            let lines = ScheduleText.lines(path, status, now: status.readMilliseconds, style: console.style)
            for line in arguments.has(json)
                ? [health.json(path).text] : lines + ["status: " + health.text(console.style)]
            {
                console.line(line)
            }
            return health.exitStatus
        }
    }

    private static func next(_ arguments: Arguments, _ console: Console) throws(UsageError) -> Int32 {
        let timetable = try ScheduleTool.timetable(arguments, at: 1)
        let count = try arguments.integer(count, in: 1...100_000) ?? 5
        var start = SystemClock.wallTime().milliseconds
        if let text = arguments.text(after) {
            // Discard the parser's error, because its message names the `--to` option of `conclave restore`.
            guard case .time(let time)? = try? RestorePointText.parse(text, now: SystemClock.wallTime()) else {
                throw UsageError("--after must be a time such as 2027-03-28T00:00:00Z or @1806192000, not \"\(text)\"")
            }
            start = time
        }
        for time in timetable.next(count, afterMilliseconds: start) {
            let (text, weekday) = DateText.iso(time, offsetSeconds: timetable.offsetSeconds(atMilliseconds: time))
            let object = JSON.object([("time", .integer(time)), ("text", .string(text))])
            console.line(arguments.has(json) ? object.text : console.isTerminal ? "\(text)  \(weekday)" : text)
        }
        return ExitCode.success
    }

    private static func list(
        below path: String, _ client: ZooKeeperClient, _ tolerance: Duration, _ arguments: Arguments, _ console: Console
    ) async throws -> Int32 {
        guard try await client.exists(path) != nil else { throw ToolFailure("\(path) does not exist") }
        var rows =
            console.isTerminal ? [["path", "timetable", "next", "on duty", "status"].map(console.style.dim)] : []
        var result = ExitCode.success
        for each in try await Schedule.list(client, below: path) {
            do {
                guard let status = try await Schedule.status(client, at: each) else { continue }
                let health = ScheduleHealth(status, tolerance: tolerance)
                if arguments.has(json) { console.line(health.json(each).text) }
                rows.append([
                    each, status.timetable.visible(), status.nextMilliseconds.map(DateText.java) ?? "-",
                    status.schedulers.first.map(InspectTool.name) ?? "-", health.text(console.style),
                ])
            } catch {
                guard error.code == .dataInconsistency || error.code == .noAuth else { throw error }
                console.errorLine("\(Tool.name) schedule: \(Tool.failure(error).message)")
                result = ExitCode.failed
            }
        }
        for line in Columns.table(rows) where !arguments.has(json) { console.line(line) }
        return result
    }

    private static func operate(
        _ action: String, at path: String, _ status: Schedule.Status, _ client: ZooKeeperClient, _ console: Console
    ) async throws -> Int32 {
        switch action {
        case "run": try await Schedule.runNow(client, at: path)
        case "pause": try await Schedule.pause(client, at: path)
        default: try await Schedule.resume(client, at: path)
        }
        if status.schedulers.isEmpty, action == "run" {
            console.errorLine("\(Tool.name) schedule: no scheduler is active; the run will wait for one")
        }
        return ExitCode.success
    }
}
