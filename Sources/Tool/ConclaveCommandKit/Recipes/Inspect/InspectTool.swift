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
            Shows the holders and waiters of locks, semaphores and elections from Conclave, Curator and kazoo. The time \
            in the queue counts from a contender's arrival. The column 'held for' counts from the grant, and appears \
            if the servers know that moment, which Apache's servers rarely do. All times are \
            accurate only if this machine's clock agrees with the servers'.

            For a parent such as /locks, it lists the locks in use and the queues anywhere below that path. It also \
            shows a queue's running items, a schedule's next and recent runs, an agreement's participants, and whether \
            a 'conclave once' job is done.

            Other recipes are recognised by their node layout; if two recipes share a layout, both are named. A path \
            that does not exist is not an error, because a free lock leaves no node.
            """,
        options: [json, limit] + ConnectionOptions.all, arguments: 1...1, statuses: ConnectionOptions.statuses)

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let path = try arguments.path(at: 0, allowsRoot: true)
        let limit = try arguments.integer(limit, in: 1...1_000_000) ?? Contenders.defaultListLimit
        let (found, nested) = try await ConnectionOptions.withClient(arguments, context) { client in
            let found = try await Inspection(path, client, limit: limit)
            return (found, found.mayHaveNestedLocks ? try await NestedLocks(below: path, client, limit: limit) : nil)
        }
        let lines =
            arguments.has(json)
            ? [json(path, found, nested, limit: limit).text] : lines(path, found, nested, context.console)
        for line in lines { context.console.line(line) }
        // Add this explanation only on a terminal, because scripts rely on the single line of output for a free lock.
        if context.console.isTerminal, !arguments.has(json), found.kind.name == "lock", found.queue.isEmpty,
            nested == nil
        {
            context.console.line(
                "\(path) is empty: a lock that is free, a queue without items, or a group without members")
        }
        if let damage = found.damage { throw damage }
        return ExitCode.success
    }

    private static func lines(_ path: String, _ found: Inspection, _ nested: NestedLocks?, _ console: Console)
        -> [String]
    {
        let (now, style) = (SystemClock.wallTime().milliseconds, console.style)
        var lines = found.queue.isEmpty ? [] : lines(path, found, now: now, console)
        if let nested, !nested.found.isEmpty || !nested.isComplete {
            lines = self.lines(path, nested, now: now, console)
        }
        if let queues = nested?.queues, !queues.isEmpty {
            let head = ["path"] + queues[0].counts.map(\.state) + ["dead"]
            let rows = queues.map { [$0.path.visible()] + ($0.counts.map(\.count) + [$0.deadLetters]).map { "\($0)" } }
            lines.append(style.bold("\(path): \(PathKind.count(queues.count, "queue")) below this path"))
            lines += Columns.table([head.map(style.dim)] + rows)
        }
        if let schedule = found.schedule { lines += ScheduleText.lines(path, schedule, now: now, style: style) }
        if lines.isEmpty { lines = ["\(path): \(found.kind.text)"] }
        lines += Columns.table(
            (found.items?.jobs ?? []).map {
                [$0.name.visible(), "running for \(age($0.sinceMilliseconds, now))", "with \($0.consumer.visible())"]
            })
        if found.kind == .missing { lines.append("\(path) does not exist") }
        if found.isDone { lines.append("\(Once.donePath(path)) exists: for 'conclave once' the work is done") }
        return lines
            + Columns.table(
                found.participants.map { participant, processes in
                    let server = processes.first.map { "\(name($0)), and \(processes.count - 1) standing by" }
                    return [participant, server ?? style.red("nobody serves")]
                })
    }

    /// Returns the words that describe who holds, such as "held by web-3:4711", and how many wait.
    private static func summary(_ found: Inspection, _ console: Console) -> (held: String, waiting: String) {
        let holders = found.isDelayed ? [] : found.queue.filter(\.isHolder)
        let count = found.queue.count - holders.count
        let held =
            found.isDelayed
            ? "in a lock delay"
            : holders.count == 1
                ? "\(leads(found, console) ? "led" : "held") by \(name(holders[0]))" : "shared by \(holders.count)"
        return (held, count == 0 ? "nobody waits" : count == 1 ? "1 waits" : "\(count) wait")
    }

    /// Scripts may rely on the words of a lock for an election too, so only a terminal gets the election's own.
    private static func leads(_ found: Inspection, _ console: Console) -> Bool {
        found.kind.name == "election" && console.isTerminal
    }

    /// Returns a summary line, followed by a table with one row for each contender.
    private static func lines(_ path: String, _ found: Inspection, now: Int64, _ console: Console) -> [String] {
        let (style, (held, waiting)) = (console.style, summary(found, console))
        let head = ["#", "", "in the queue for", "identity", "session", "token", "mode"]
        let rows = found.queue.map { contender in
            let holds = contender.isHolder && !found.isDelayed
            return [
                "\(contender.position)",
                holds ? style.green(leads(found, console) ? "leads" : "holds") : style.yellow("waits"),
                age(contender.sinceMilliseconds, now), name(contender),
                "\(contender.session)", "\(contender.token)", contender.isShared ? "shared" : "exclusive",
            ] + (found.holdStarts.isEmpty ? [] : [age(found.holdStarts[contender], now)])
        }
        return [style.bold("\(path): \(held), \(waiting)")]
            + Columns.table([(head + (found.holdStarts.isEmpty ? [] : ["held for"])).map(style.dim)] + rows)
    }

    /// Returns a summary line, followed by a table with one row for each lock below the path.
    private static func lines(_ path: String, _ nested: NestedLocks, now: Int64, _ console: Console) -> [String] {
        let count = nested.found.count
        var lines = [console.style.bold("\(path): \(PathKind.count(count, "lock")) in use below this path")]
        let rows = nested.found.map { path, lock in
            var (held, waiting) = summary(lock, console)
            let holders = lock.queue.filter(\.isHolder)
            if holders.count > 1 { held += ": \(name(holders[0])), …" }
            return [
                path.visible(), lock.kind.name, held, waiting,
                age(lock.queue.first.flatMap { lock.holdStarts[$0] }, now),
            ]
        }
        if count > 0 {
            lines += Columns.table([["path", "kind", "holder", "waiters", "held for"].map(console.style.dim)] + rows)
        }
        if nested.isCut { lines.append("There may be more; inspect a path further down, or raise --limit.") }
        if nested.unreadableCount > 0 {
            lines.append(
                "There may be more, because this client cannot read \(PathKind.count(nested.unreadableCount, "node")).")
        }
        return lines
    }

    private static func age(_ milliseconds: Int64?, _ now: Int64) -> String {
        milliseconds.map { DurationText.format(.milliseconds(max(0, now - $0))) } ?? "-"
    }

    static func name(_ contender: Contender) -> String {
        // A revocation request overwrites the holder's identity.
        if contender.identity.utf8.elementsEqual(ContenderMarks.revocation) {
            return "session \(contender.session) (asked to release)"
        }
        guard contender.identity.isEmpty else { return contender.identity.visible() }
        let process = CandidateLabel.process(in: ArraySlice(NodeName(ofNodeAt: contender.path).text.utf8))
        return process.isEmpty ? "(no name)" : String(decoding: process, as: UTF8.self).visible()
    }

    private static func json(_ queue: [Contender], _ holdStarts: HoldStarts) -> JSON {
        .array(
            queue.map { contender in
                let members: [(key: String, value: JSON)] = [
                    ("position", .integer(Int64(contender.position))),
                    ("holds", .bool(contender.isHolder)),
                    ("shared", .bool(contender.isShared)), ("identity", .string(contender.identity)),
                    ("since", .integer(contender.sinceMilliseconds)),
                    ("session", .string(contender.session.description)),
                    ("token", .string(contender.token.description)), ("path", .string(contender.path)),
                ]
                return .object(members + (holdStarts[contender].map { [("heldSince", .integer($0))] } ?? []))
            })
    }

    private static func json(_ path: String, _ found: Inspection, _ nested: NestedLocks?, limit: Int) -> JSON {
        let queue = found.queue.isEmpty ? Array(found.schedule?.schedulers.prefix(limit) ?? []) : found.queue
        var members: [(key: String, value: JSON)] = [
            ("path", .string(path)), ("contenders", json(queue, found.holdStarts)),
        ]
        if let nested {
            let locks = nested.found.map { json($0.path, $0.lock, nil, limit: limit) }
            members += [("locks", .array(locks)), ("locksComplete", .bool(nested.isComplete))]
            if !nested.queues.isEmpty { members.append(("queues", .array(nested.queues.map(\.json)))) }
        }
        if let items = found.items { members.append(("items", items.json)) }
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
