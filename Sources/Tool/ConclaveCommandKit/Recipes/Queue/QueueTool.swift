import ConclaveArguments
import ConclaveClient
import ConclaveCore
import Recipes

/// `conclave queue`: puts and takes items, and runs a command for each.
package enum QueueTool: ToolCommand {
    static let form = OptionSpecification(
        "--form", value: "FORM", offers: .words(["fifo", "priority", "delay"]),
        help: "kind of queue: fifo, priority or delay (default: that of the items, or else fifo)")
    static let priority = OptionSpecification(
        "--priority", value: "NUMBER", for: ["put retry": "use a priority queue; lower numbers come first"])
    static let delay = OptionSpecification(
        "--delay", value: "TIME", for: ["put": "use a delay queue; the items can be taken after this time"])
    static let layout = OptionSpecification(
        "--layout", value: "LAYOUT", offers: .words(["zookeeper", "curator", "kazoo"]),
        for: [
            "put retry":
                "name the nodes as zookeeper, curator or kazoo does (default: as the items are named, or else "
                + "zookeeper, and curator for priority queues)"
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
        for: [
            "take": "take this many items (default: 1)", "consume": "exit after this many items have succeeded",
            "retry": "put back at most this many dead letters",
        ])
    static let timeout = OptionSpecification(
        "--timeout", value: "TIME",
        for: ["put take": "wait at most this long for room or for an item: 500ms, 5s, 1m30s, 2h (default: no limit)"])
    static let try_ = OptionSpecification("--try", for: ["put take": "do not wait"])
    static let deliveries = OptionSpecification(
        "--deliveries", value: "NUMBER",
        for: ["consume": "try an item this many times, then move it to PATH-dead (default: 10)"])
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
            .init("list", "PATH", arguments: 1...1, help: "print the items, what each is doing, and why it has failed"),
            .init("size", "PATH", arguments: 1...1, help: "print the number of items"),
            .init(
                "retry", "PATH [NAME …]", arguments: 1...Int.max,
                help: "run the named paused or dead items now, or else all of PATH-dead; print how many there were"),
            .init(
                "remove", "PATH NAME …", arguments: 2...Int.max,
                help: "remove the named items, and cancel their deliveries"),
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
            redelivered to any consumer. A failed item pauses for 1, 4, 16, 64 and 256 seconds, and then for five \
            minutes each time, even if this process exits. Other items do not wait for it. An item that fails too \
            often moves to the dead-letter queue PATH-dead.

            NAME is an item's name in 'list' and in the log. A dead letter answers to its original name at PATH, and \
            to its own name at PATH-dead. It is retried with its original priority and layout, unless an option sets \
            them.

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
        let chosen = try QueueForm(arguments)
        let names = arguments.positional.dropFirst(2)
        if action == "retry", !names.isEmpty, arguments.has(count) { throw UsageError("use --count or NAME, not both") }
        let layout = try QueueForm.layout(arguments)
        let limit = try arguments.integer(limit, in: 1...1_000_000)
        let deliveries = try arguments.integer(deliveries, in: 1...1_000_000) ?? 10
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
                    var settings = settings(client)
                    let form = try await QueueForm.resolving(chosen, &settings, for: action)
                    let queue = ToolQueue(form, settings, followsItems: chosen == nil)
                    return try await consume(queue, client, words, &left, path, grace, context)
                } catch let error as ZooKeeperError {
                    // After a signal that was forwarded to the command, exit instead of resuming with a new session.
                    guard let signal = context.interrupts.handled else { throw error }
                    throw ToolFailure(Tool.failure(error).message, status: ExitCode.signal(signal))
                }
            }
        }
        return try await ConnectionOptions.withClient(arguments, context) { client in
            var settings = settings(client)
            let origin = action == "retry" && !names.isEmpty ? try await origin(of: settings) : nil
            if let origin { settings.path = origin }
            let form = try await QueueForm.resolving(chosen, &settings, for: action)
            switch action {
            case "put": return try await form.put(items, settings, timeout: wait)
            case "take":
                let taker = QueueTaker(
                    form, settings, followsItems: chosen == nil, wait: wait, console: context.console)
                try await taker.take(count ?? 1, isLine: count != nil || arguments.has(json)) { item in
                    arguments.has(json) ? Array(JSON.object([member(item)]).text.utf8) : item
                }
                return ExitCode.success
            case "list":
                try await list(
                    form.queue(settings), settings, isDelayed: form.isDelayed, asJSON: arguments.has(json),
                    context.console)
                return ExitCode.success
            case "retry":
                let keepsPlaces = layout == nil && !arguments.has(priority)
                for name in names {
                    try await retry(name, isLetter: origin != nil, form, keepsPlace: keepsPlaces, settings)
                }
                let retried =
                    names.isEmpty
                    ? try await form.queueOperator(settings)
                        .retryDeadLetters(at: form.place, keepsPlaces: keepsPlaces, limit: count) : names.count
                context.console.line("\(retried)")
                return ExitCode.success
            case "remove":
                for name in names { try await remove(name, settings) }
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
}
