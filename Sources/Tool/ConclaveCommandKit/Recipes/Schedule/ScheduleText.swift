import ConclaveCore
import Recipes

/// Formats a schedule's status as text and as JSON.
enum ScheduleText {
    static func lines(_ path: String, _ status: Schedule.Status, now: Int64, style: Style) -> [String] {
        var lines = [style.bold("\(path): \(status.timetable.visible())")]
        if let next = status.nextMilliseconds {
            let time = DurationText.format(.milliseconds(abs(next - now)))
            let past = status.pausedMilliseconds == nil ? style.yellow("\(time) overdue") : "\(time) ago"
            lines.append("next: \(DateText.java(next)), " + (next >= now ? "in \(time)" : past))
        }
        if let since = status.pausedMilliseconds { lines.append(style.yellow("paused since \(DateText.java(since))")) }
        if status.isRunRequested { lines.append("a run has been asked for") }
        let duty = status.schedulers.first.map {
            "\(InspectTool.name($0)), and \(status.schedulers.count - 1) standing by"
        }
        lines.append("on duty: " + (duty ?? style.red("nobody")))
        guard !status.runs.isEmpty else { return lines }
        let head = ["due", "outcome", "took", "by", "token"].map(style.dim)
        return lines + Columns.table([head] + status.runs.map { row($0, style) })
    }

    /// Describes the next run in a phrase that follows the schedule's path, such as "is due next at …".
    static func outlook(_ status: Schedule.Status) -> String {
        if let since = status.pausedMilliseconds { return "is paused since \(DateText.java(since))" }
        guard let next = status.nextMilliseconds else { return "is never due again" }
        return (status.isOverdue(by: .seconds(1)) ? "is overdue since " : "is due next at ") + DateText.java(next)
    }

    private static func row(_ run: Schedule.Record, _ style: Style) -> [String] {
        let outcome =
            switch run.outcome {
            case .running, .succeeded: style.green(run.outcome.rawValue)
            case .skipped: style.yellow(run.outcome.rawValue)
            case .failed, .interrupted: style.red(run.outcome.rawValue)
            }
        var took = "-"
        if let start = run.startedMilliseconds, let end = run.endedMilliseconds {
            took = DurationText.format(.milliseconds(end - start))
        }
        var notes: [String] = []
        if run.firstDueMilliseconds < run.dueMilliseconds {
            notes.append("all times since \(DateText.precise(run.firstDueMilliseconds))")
        }
        if run.isManual { notes.append("asked for") }
        if run.attempt > 1 { notes.append("attempt \(run.attempt)") }
        if let reason = run.reason { notes.append(reason.visible()) }
        let cells = [
            DateText.precise(run.dueMilliseconds), outcome, took, run.identity.visible(), run.token?.description ?? "-",
        ]
        return notes.isEmpty ? cells : cells + [notes.joined(separator: "; ")]
    }

    static func members(_ status: Schedule.Status) -> [(key: String, value: JSON)] {
        [
            ("timetable", .string(status.timetable)), ("next", time(status.nextMilliseconds)),
            ("runs", .array(status.runs.map(json))), ("paused", time(status.pausedMilliseconds)),
            ("runRequested", .bool(status.isRunRequested)),
        ]
    }

    private static func json(_ run: Schedule.Record) -> JSON {
        .object([
            ("first", time(run.firstDueMilliseconds)), ("due", time(run.dueMilliseconds)),
            ("attempt", .integer(Int64(run.attempt))), ("identity", text(run.identity)),
            ("outcome", text(run.outcome.rawValue)), ("reason", text(run.reason)),
            ("token", text(run.token?.description)),
            ("started", time(run.startedMilliseconds)), ("ended", time(run.endedMilliseconds)),
            ("manual", .bool(run.isManual)),
        ])
    }

    private static func time(_ milliseconds: Int64?) -> JSON { milliseconds.map(JSON.integer) ?? .null }
    private static func text(_ text: String?) -> JSON { text.map(JSON.string) ?? .null }
}
