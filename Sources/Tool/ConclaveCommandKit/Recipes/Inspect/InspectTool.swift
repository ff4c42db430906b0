import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveSystem
import RecipeLayouts
import Recipes

/// `conclave inspect`: identifies the recipe at a path, and shows its holders and waiters.
package enum InspectTool: ToolCommand {
    static let json = OptionSpecification("--json", help: "print one JSON object")
    static let limit = OptionSpecification(
        "--limit", value: "NUMBER", help: "print at most this many entries (default: 1000)")

    package static let specification = CommandSpecification(
        "inspect", summary: "show the recipe at a path, with its holders and waiters",
        usage: "PATH [OPTIONS]",
        examples: "conclave inspect /locks/sweep",
        details: """
            Shows the holders and waiters of locks, semaphores and elections from Conclave, Curator and kazoo. Waiting \
            times are accurate only if this machine's clock agrees with the servers'. Also shows a schedule's next and \
            recent runs, an agreement's participants, and whether a 'conclave once' job is done.

            Other recipes are recognised by their node layout; if two recipes share a layout, both are named. A path \
            that does not exist is not an error, because a free lock leaves no node.
            """,
        options: [json, limit] + ConnectionOptions.all, arguments: 1...1, statuses: ConnectionOptions.statuses)

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let path = try arguments.path(at: 0, allowsRoot: true)
        let limit = try arguments.integer(limit, in: 1...1_000_000) ?? Contenders.defaultListLimit
        let found = try await ConnectionOptions.withClient(arguments, context) {
            try await Inspection(path, $0, limit: limit)
        }
        let lines =
            arguments.has(json) ? [json(path, found, limit: limit).text] : lines(path, found, context.console)
        for line in lines { context.console.line(line) }
        // Add this explanation only on a terminal, because scripts rely on the single line of output for a free lock.
        if context.console.isTerminal, !arguments.has(json), found.kind.name == "lock", found.queue.isEmpty {
            context.console.line(
                "\(path) is empty: a lock that is free, a queue without items, or a group without members")
        }
        if let damage = found.damage { throw damage }
        return ExitCode.success
    }

    private static func lines(_ path: String, _ found: Inspection, _ console: Console) -> [String] {
        let (now, style) = (SystemClock.wallTime().milliseconds, console.style)
        // Scripts may rely on the words of a lock for an election too, so only a terminal gets the election's own.
        let front: Front =
            found.isDelayed ? .delayed : found.kind.name == "election" && console.isTerminal ? .leader : .holder
        var lines = found.queue.isEmpty ? [] : lines(path, found.queue, front: front, now: now, style: style)
        if let schedule = found.schedule { lines += ScheduleText.lines(path, schedule, now: now, style: style) }
        if lines.isEmpty { lines = ["\(path): \(found.kind.text)"] }
        if found.kind == .missing { lines.append("\(path) does not exist") }
        if found.isDone { lines.append("\(Once.donePath(path)) exists: for 'conclave once' the work is done") }
        return lines
            + Columns.table(
                found.participants.map { participant, processes in
                    let server = processes.first.map { "\(name($0)), and \(processes.count - 1) standing by" }
                    return [participant, server ?? style.red("nobody serves")]
                })
    }

    /// The role of the contenders at the front of a queue.
    package enum Front { case holder, leader, delayed }

    /// Returns a summary line, followed by a table with one row for each contender.
    package static func lines(
        _ path: String, _ queue: [Contender], front: Front = .holder, now: Int64, style: Style
    ) -> [String] {
        guard !queue.isEmpty else { return ["\(path): \(PathKind.free)"] }
        let holders = front == .delayed ? [] : queue.filter(\.isHolder)
        let (held, holds) = front == .leader ? ("led", "leads") : ("held", "holds")
        let waiting = queue.count - holders.count
        let by =
            front == .delayed
            ? "in a lock delay" : holders.count == 1 ? "\(held) by \(name(holders[0]))" : "shared by \(holders.count)"
        let behind = waiting == 0 ? "nobody waits" : waiting == 1 ? "1 waits" : "\(waiting) wait"
        let head = ["#", "", "in the queue for", "identity", "session", "token", "mode"].map(style.dim)
        let rows = queue.map { contender in
            [
                "\(contender.position)",
                contender.isHolder && front != .delayed ? style.green(holds) : style.yellow("waits"),
                DurationText.format(.milliseconds(max(0, now - contender.sinceMilliseconds))), name(contender),
                "\(contender.session)", "\(contender.token)", contender.isShared ? "shared" : "exclusive",
            ]
        }
        return [style.bold("\(path): \(by), \(behind)")] + Columns.table([head] + rows)
    }

    static func name(_ contender: Contender) -> String {
        // A revocation request overwrites the holder's identity.
        if contender.identity.utf8.elementsEqual(ContenderMarks.revocation) {
            return "session \(contender.session) (asked to release)"
        }
        return contender.identity.isEmpty ? "(no name)" : contender.identity.visible()
    }

    private static func json(_ path: String, _ found: Inspection, limit: Int) -> JSON {
        let queue = found.queue.isEmpty ? Array(found.schedule?.schedulers.prefix(limit) ?? []) : found.queue
        let contenders = queue.map { contender in
            JSON.object([
                ("position", .integer(Int64(contender.position))),
                ("holds", .bool(contender.isHolder)),
                ("shared", .bool(contender.isShared)), ("identity", .string(contender.identity)),
                ("since", .integer(contender.sinceMilliseconds)), ("session", .string(contender.session.description)),
                ("token", .string(contender.token.description)), ("path", .string(contender.path)),
            ])
        }
        var members: [(key: String, value: JSON)] = [("path", .string(path)), ("contenders", .array(contenders))]
        if let schedule = found.schedule { members.append(("schedule", .object(ScheduleText.members(schedule)))) }
        if found.isDone { members.append(("done", .bool(true))) }
        if found.kind.name == "agreement" {
            members.append(
                ("participants", .object(found.participants.map { ($0, .array($1.map { .string($0.identity) })) })))
        }
        members.append(("kind", .string(found.kind.name)))
        return .object(members)
    }
}
