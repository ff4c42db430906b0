import ConclaveArguments
import ConclaveClient
import ConclaveCore
import Recipes

/// `conclave queue`: puts and takes items, and runs a command for each.
package enum QueueTool: ToolCommand {
    static let form = OptionSpecification(
        "--form", value: "FORM", offers: .words(["fifo", "priority", "delay"]),
        help: "kind of queue: fifo, priority or delay (default: fifo); every client of PATH must use the same")
    static let priority = OptionSpecification(
        "--priority", value: "NUMBER", for: ["put retry": "use a priority queue; lower numbers come first"])
    static let delay = OptionSpecification(
        "--delay", value: "TIME", for: ["put": "use a delay queue; the items can be taken after this time"])
    static let layout = OptionSpecification(
        "--layout", value: "LAYOUT", offers: .words(["zookeeper", "curator", "kazoo"]),
        for: [
            "put retry":
                "name the nodes as zookeeper, curator or kazoo does (default: zookeeper; for priority queues curator)"
        ])
    static let limit = OptionSpecification(
        "--limit", value: "NUMBER",
        for: [
            "put": "wait while there are this many items in the queue",
            "list": "print at most this many (default: 1000)",
        ])
    static let lines = OptionSpecification(
        "--lines", for: ["put": "create one item for each non-empty line of standard input"])
    static let count = OptionSpecification(
        "--count", value: "NUMBER",
        for: ["take": "take this many items (default: 1)", "consume retry": "exit after this many items"])
    static let timeout = OptionSpecification(
        "--timeout", value: "TIME",
        for: ["put take": "wait at most this long for room or for an item: 500ms, 5s, 1m30s, 2h (default: no limit)"])
    static let try_ = OptionSpecification("--try", for: ["put take": "do not wait"])
    static let deliveries = OptionSpecification(
        "--deliveries", value: "NUMBER",
        for: ["consume": "try an item this many times, then move it to PATH-dead (default: 5)"])
    static let grace = OptionSpecification("--grace", value: "TIME", for: ["consume": LockTool.grace.help])
    static let json = OptionSpecification("--json", for: ["take list": "print each item as a JSON object"])

    package static let specification = CommandSpecification(
        "queue", summary: "put items into a queue, take them, or run a command for each",
        actions: [
            .init(
                "put", "PATH [ITEM …]", arguments: 1...Int.max,
                help: "append each ITEM, or the standard input as one item"),
            .init(
                "take", "PATH", arguments: 1...1,
                help: "print the first item, then remove it; wait if the queue is empty"
            ),
            .init(
                "consume", "PATH -- COMMAND …", arguments: 2...Int.max, runsCommand: true,
                help: "run COMMAND for each item, one at a time"),
            .init("list", "PATH", arguments: 1...1, help: "print the items and the consumers that have claimed them"),
            .init("size", "PATH", arguments: 1...1, help: "print the number of items"),
            .init(
                "retry", "PATH", arguments: 1...1,
                help: "put the items of PATH-dead back into the queue, and print how many there were"),
        ],
        examples: """
            conclave queue put /queues/mail --lines < addresses
            conclave queue consume /queues/mail -- sh -c 'send-mail "$CONCLAVE_ITEM"'
            """,
        details: """
            COMMAND receives the item on standard input. Items of up to about 100 KB are also in CONCLAVE_ITEM_BASE64, \
            and in CONCLAVE_ITEM if they are text. CONCLAVE_DELIVERY holds the item's delivery count, and \
            CONCLAVE_FENCING_TOKEN holds a fencing token.

            If COMMAND exits with status 0, the item is removed. If COMMAND fails or this process dies, the item is \
            redelivered to any consumer. Retries after failures are delayed by 1, 4, 16 and 64 seconds, even if this \
            process exits, and other items do not wait for them. While COMMAND fails for every item, the failed items \
            are retried one at a time, up to 30 seconds apart. An item that fails too often moves to the dead-letter \
            queue PATH-dead.

            \(LockTool.supervision)

            The queues are compatible with DistributedQueue, PriorityQueue and DelayQueue. Priority and delay queues \
            are also compatible with Curator.
            """,
        options: [
            form, priority, delay, layout, limit, lines, count, timeout, try_, deliveries, grace, LockTool.identity,
            json,
        ]
            + ConnectionOptions.all,
        statuses: ConnectionOptions.statuses + [
            (ExitCode.notAcquired, "timed out waiting for an item or for room"),
            (ExitCode.holdLost, "take: the claim on a printed item was lost"),
        ])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let action = arguments.action
        let path = try arguments.path(at: 1)
        let form = try QueueForm(arguments)
        let layout = try QueueForm.layout(arguments)
        let limit = try arguments.integer(limit, in: 1...1_000_000)
        let deliveries = try arguments.integer(deliveries, in: 1...1_000_000) ?? 5
        let wait = try LockTool.waitLimit(arguments)
        let count = try arguments.integer(count, in: 1...Int.max)
        let grace = try arguments.duration(grace) ?? LockTool.defaultGrace
        let items = action == "put" ? try await items(arguments) : []
        func settings(_ client: ZooKeeperClient) -> QueueForm.Settings {
            QueueForm.Settings(
                client: client, path: path, layout: layout, limit: limit,
                deliveries: action == "take" ? nil : deliveries,
                identity: LockTool.identity(arguments))
        }
        if action == "consume" {
            let words = arguments.command ?? []
            var left = count
            // Items claimed by a lost session are redelivered, to this consumer or to another.
            return try await ConnectionOptions.withSessions(arguments, context) { client in
                do {
                    return try await consume(
                        form.queue(settings(client)), client, words, &left, path, grace, context)
                } catch let error as ZooKeeperError {
                    // After a signal that was forwarded to the command, exit instead of resuming with a new session.
                    guard let signal = context.interrupts.handled else { throw error }
                    throw ToolFailure(Tool.failure(error).message, status: ExitCode.signal(signal))
                }
            }
        }
        return try await ConnectionOptions.withClient(arguments, context) { client in
            let settings = settings(client)
            switch action {
            case "put": return try await form.put(items, settings, timeout: wait)
            case "take":
                let taker = QueueTaker(form, settings, wait: wait, console: context.console)
                for _ in 0..<(count ?? 1) {
                    try await taker.take(isLine: count != nil || arguments.has(json)) { item in
                        arguments.has(json) ? Array(JSON.object([member(item)]).text.utf8) : item
                    }
                }
                return ExitCode.success
            case "list":
                try await list(form.queue(settings), limit ?? 1_000, arguments, context)
                return ExitCode.success
            case "retry":
                context.console.line("\(try await form.retry(settings, limit: count))")
                return ExitCode.success
            default:
                context.console.line("\(try await form.queue(settings).count())")
                return ExitCode.success
            }
        }
    }

    private static func items(_ arguments: Arguments) async throws -> [[UInt8]] {
        let given = arguments.positional.indices.dropFirst(2)
        if !given.isEmpty {
            if arguments.has(lines) { throw UsageError("use --lines or ITEM, not both") }
            return given.map(arguments.bytes(at:))
        }
        guard arguments.has(lines) else { return [try await StandardInput.whole()] }
        return try await StandardInput.allLines().filter { !$0.isEmpty }.map(ByteText.bytes)
    }

    private static func list(
        _ queue: ToolQueue, _ limit: Int, _ arguments: Arguments, _ context: ToolContext
    ) async throws {
        var rows: [[String]] = []
        try await queue.forEach(limit) { entry in
            guard !arguments.has(json) else { return context.console.line(object(entry).text) }
            let by = entry.consumer.map { DataText.text(Array($0.utf8), forTerminal: true) }
            rows.append([
                entry.name, entry.rank.map { "\($0)" } ?? "", DateText.precise(entry.sinceMilliseconds),
                entry.deliveries == 0 ? "" : "tried \(entry.deliveries)×", by.map { "with \($0)" } ?? "",
                DataText.preview(entry.bytes, limit: 60),
            ])
        }
        for line in Columns.table(rows) { context.console.line(line) }
    }

    private static func object(_ entry: QueueEntry) -> JSON {
        var members: [(key: String, value: JSON)] = [("name", .string(entry.name)), member(entry.bytes)]
        members += [
            ("since", .integer(entry.sinceMilliseconds)), ("deliveries", .integer(Int64(entry.deliveries))),
        ]
        if let rank = entry.rank { members.append(("rank", .integer(rank))) }
        if let consumer = entry.consumer { members.append(("consumer", .string(consumer))) }
        return JSON.object(members)
    }

    private static func member(_ item: [UInt8]) -> (key: String, value: JSON) {
        if let text = String(validating: item, as: UTF8.self) { return ("item", .string(text)) }
        return ("itemBase64", .string(Base64.encode(item)))
    }
}
