import Recipes

/// The health checks of a schedule, for monitoring.
struct ScheduleHealth {
    private let status: Schedule.Status
    /// The checks, most severe first. The first failing check determines the exit status.
    private let checks: [(key: String, text: String, exitStatus: Int32, fails: Bool)]

    init(_ status: Schedule.Status, tolerance: Duration) {
        self.status = status
        checks = [
            ("overdue", "overdue", ExitCode.overdue, status.isOverdue(by: tolerance)),
            ("nobodyOnDuty", "nobody on duty", ExitCode.unattended, status.schedulers.isEmpty),
            ("lastRunFailed", "last run failed", ExitCode.lastRunFailed, status.lastFailure != nil),
        ]
    }

    var exitStatus: Int32 { checks.first(where: \.fails)?.exitStatus ?? ExitCode.success }

    func text(_ style: Style) -> String {
        let words =
            checks.filter(\.fails).map { style.red($0.text) }
            + (status.pausedMilliseconds == nil ? [] : [style.yellow("paused")])
        return words.isEmpty ? style.green("ok") : words.joined(separator: ", ")
    }

    func json(_ path: String) -> JSON {
        var members: [(key: String, value: JSON)] = [
            ("path", .string(path)), ("ok", .bool(exitStatus == ExitCode.success)),
        ]
        members += checks.map { ($0.key, .bool($0.fails)) }
        members.append(("schedulers", .array(status.schedulers.map { .string($0.identity) })))
        return .object(members + ScheduleText.members(status))
    }
}
