import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Recipes

/// `conclave progress`: shows or reports the progress of workers.
package enum ProgressTool: ToolCommand {
    static let json = OptionSpecification("--json", help: "print the workers and their totals as a JSON object")
    static let count = OptionSpecification("--count", value: "NUMBER", for: ["watch": "exit after this many reports"])
    static let total = OptionSpecification("--total", value: "NUMBER", for: ["report": "total units of work"])

    package static let specification = CommandSpecification(
        "progress", summary: "show, watch or report the progress of workers",
        actions: [
            .init("show", "PATH", arguments: 1...1, help: "print the workers and their totals"),
            .init("watch", "PATH", arguments: 1...1, help: "print the workers again after each report"),
            .init("report", "PATH WORKER", arguments: 2...2, help: "publish WORKER's progress from standard input"),
            .init("clear", "PATH", arguments: 1...1, help: "remove workers that have finished or failed"),
        ],
        examples: "./import | conclave progress report /progress/import host-7 --total 10000",
        details: """
            The report action reads lines such as "40 half way", which give the units done and a status text. A line \
            without a number replaces only the text. The worker is marked as finished at the end of the input, or as \
            failed if this process is interrupted first. During an outage, this process keeps reading so that the \
            worker is not blocked.
            """,
        options: [json, count, total] + ConnectionOptions.all, rejectsUnusedOptions: true,
        statuses: ConnectionOptions.statuses)

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let action = arguments.action
        let limit = try arguments.integer(count, in: 1...Int.max)
        let units = try arguments.integer(total, in: 0...Int.max)
        let path = try arguments.path(at: 1, allowsRoot: true)
        switch action {
        case "report":
            return try await ProgressFeed(path: path, worker: arguments.positional[2], total: units.map(Int64.init))
                .report(arguments, context)
        case "watch":
            var shown = 0
            return try await ConnectionOptions.withSessions(arguments, context) { client in
                for try await summary in ProgressBoard(client, at: path).summaries {
                    show(summary, arguments, context)
                    shown += 1
                    if shown == limit { break }
                }
                return ExitCode.success
            }
        default:
            return try await ConnectionOptions.withClient(arguments, context) { client in
                let board = ProgressBoard(client, at: path)
                if action == "show" {
                    show(try await board.summary(), arguments, context)
                } else {
                    context.console.line("removed \(try await board.clear())")
                }
                return ExitCode.success
            }
        }
    }

    private static func show(_ summary: ProgressBoard.Summary, _ arguments: Arguments, _ context: ToolContext) {
        if arguments.has(json) { return context.console.line(object(summary).text) }
        for line in lines(summary, style: context.console.style) { context.console.line(line) }
    }

    /// Returns a summary line, followed by one row for each worker.
    package static func lines(_ summary: ProgressBoard.Summary, style: Style) -> [String] {
        guard !summary.workers.isEmpty else { return ["no workers"] }
        var head = fraction(summary.done, summary.total)
        if summary.rate > 0 { head += ", \(DurationText.fixed(summary.rate, places: 1)) a second" }
        if let remaining = summary.remaining, remaining > .zero { head += ", \(DurationText.format(remaining)) to go" }
        let states: [(ProgressBoard.Entry.State, String)] = [
            (.running, "running"), (.finished, "finished"), (.failed, "failed"), (.lost, "lost"),
        ]
        for (state, word) in states where summary.count(state) > 0 { head += ", \(summary.count(state)) \(word)" }
        let rows = summary.workers.map { worker in
            let word = states.first { $0.0 == worker.state }?.1 ?? ""
            let color: String =
                switch worker.state {
                case .running: style.yellow(word)
                case .finished: style.green(word)
                case .failed, .lost: style.red(word)
                }
            let text = DataText.text(Array(worker.report.text.utf8), forTerminal: true)
            return [worker.name, color, fraction(worker.report.done, worker.report.total), text]
        }
        return [style.bold(head)] + Columns.table(rows)
    }

    private static func fraction(_ done: Int64, _ total: Int64?) -> String {
        guard let total else { return "\(done)" }
        guard total > 0 else { return "\(done) of \(total)" }
        let percent = Double(done) / Double(total) * 100
        return "\(done) of \(total) (\(Int(min(max(percent, 0), 999)))%)"
    }

    private static func object(_ summary: ProgressBoard.Summary) -> JSON {
        let workers = summary.workers.map { worker in
            JSON.object([
                ("name", .string(worker.name)), ("state", .string("\(worker.state)")),
                ("done", .integer(worker.report.done)), ("total", worker.report.total.map { .integer($0) } ?? .null),
                ("text", .string(worker.report.text)), ("rate", worker.rate.map { .number($0) } ?? .null),
                ("started", .integer(worker.startedMilliseconds)), ("reported", .integer(worker.reportedMilliseconds)),
            ])
        }
        return .object([
            ("done", .integer(summary.done)), ("total", summary.total.map { .integer($0) } ?? .null),
            ("rate", .number(summary.rate)), ("workers", .array(workers)),
        ])
    }
}
