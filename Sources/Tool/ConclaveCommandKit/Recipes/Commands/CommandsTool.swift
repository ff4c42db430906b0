import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Recipes

/// `conclave commands`: broadcasts commands to many clients and tracks their acknowledgements.
package enum CommandsTool: ToolCommand {
    static let json = OptionSpecification("--json", help: "print one JSON object per line")
    static let wait = OptionSpecification("--wait", for: ["publish": "wait until every client has acknowledged"])
    static let timeout = OptionSpecification(
        "--timeout", value: "TIME", for: ["publish wait": "wait at most this long (default: no limit)"])
    static let oldest = OptionSpecification(
        "--oldest", for: ["follow": "a new client begins with the oldest command, not with the next one"])
    static let count = OptionSpecification("--count", value: "NUMBER", for: ["follow": "exit after this many commands"])
    static let keep = OptionSpecification(
        "--keep", value: "NUMBER", for: ["prune": "number of commands to keep (default: 1000)"])

    package static let specification = CommandSpecification(
        "commands", summary: "broadcast commands to clients and track acknowledgements",
        actions: [
            .init("publish", "PATH TEXT", arguments: 2...2, help: "publish a command and print its number"),
            .init(
                "status", "PATH [NUMBER]", arguments: 1...2,
                help: "print which clients have acknowledged each command, or only command NUMBER"),
            .init(
                "wait", "PATH NUMBER", arguments: 2...2, help: "wait until every client has acknowledged the command"),
            .init(
                "follow", "PATH CLIENT", arguments: 2...2,
                help: "join as CLIENT, then print and acknowledge each command"),
            .init("clients", "PATH", arguments: 1...1, help: "print the clients"),
            .init("withdraw", "PATH NUMBER", arguments: 2...2, help: "remove a command"),
            .init("prune", "PATH", arguments: 1...1, help: "remove all but the newest commands"),
            .init("forget", "PATH CLIENT", arguments: 2...2, help: "remove a client and stop waiting for it"),
        ],
        examples: """
            conclave commands publish /control "reload" --wait --timeout 1m
            conclave commands follow /control host-7 | while read -r line; do ./do "$line"; done
            """,
        details: """
            After an outage, the follow action resumes with the first command that it has not acknowledged.
            """,
        options: [json, wait, timeout, oldest, count, keep] + ConnectionOptions.all, rejectsUnusedOptions: true,
        statuses: ConnectionOptions.statuses + [
            (ExitCode.notAcquired, "publish --wait, wait: not every client has acknowledged in time")
        ])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let action = arguments.action
        let limit = try arguments.integer(count, in: 1...Int.max)
        let kept = try arguments.integer(keep, in: 0...Int.max)
        let time = try arguments.duration(timeout)
        let value = arguments.positional.count > 2 ? arguments.positional[2] : ""
        var number: Int32 = 0
        if ["wait", "withdraw"].contains(action) || action == "status" && !value.isEmpty {
            guard let given = Int32(value), given >= 0 else {
                throw UsageError("NUMBER must be the number of a command, not \"\(value)\"")
            }
            number = given
        }
        let path = try arguments.path(at: 1, allowsRoot: true)
        if action == "follow" {
            let counter = Counter()
            return try await ConnectionOptions.withSessions(arguments, context) { client in
                var channel = CommandChannel(client, at: path)
                channel.trustsCancelledHandler = true
                try await follow(channel, as: value, counter, limit, arguments, context)
                return ExitCode.success
            }
        }
        return try await ConnectionOptions.withClient(arguments, context) { [number] client in
            let channel = CommandChannel(client, at: path)
            switch action {
            case "publish":
                let number = try await channel.publish(arguments.bytes(at: 2))
                context.console.line("\(number)")
                if arguments.has(wait) { return try await waitUntilDone(number, channel, time, context) }
            case "wait": return try await waitUntilDone(number, channel, time, context)
            case "status":
                let statuses =
                    value.isEmpty
                    ? try await channel.statuses() : try await [channel.status(of: number)].compactMap { $0 }
                guard value.isEmpty || !statuses.isEmpty else { throw ToolFailure("there is no command \(number)") }
                for status in statuses { show(status, arguments, context) }
            case "clients":
                for client in try await channel.clients() { show(client, arguments, context) }
            case "withdraw":
                guard try await channel.withdraw(number) else { throw ToolFailure("there is no command \(number)") }
            case "prune": context.console.line("removed \(try await channel.prune(keeping: kept ?? 1_000))")
            default:
                guard try await channel.forget(value) else { throw ToolFailure("there is no client \(value)") }
            }
            return ExitCode.success
        }
    }

    private static func follow(
        _ channel: CommandChannel, as name: String, _ counter: Counter, _ limit: Int?, _ arguments: Arguments,
        _ context: ToolContext
    ) async throws {
        let task = Task {
            try await channel.run(as: name, startingAt: arguments.has(oldest) ? .oldest : .next) { command in
                let object = JSON.object([
                    ("number", .integer(Int64(command.number))), ("text", .string(command.text)),
                    ("repeated", .bool(command.isRepeated)), ("missed", .integer(Int64(command.missed))),
                ])
                do {
                    try context.console.deliver(
                        arguments.has(json) ? Array(object.text.utf8) : command.data, isLine: true)
                } catch {
                    // The command was not printed. Cancel the task, because only a cancelled handler leaves its command
                    // unacknowledged.
                    withUnsafeCurrentTask { $0?.cancel() }
                    throw error
                }
                // Stop after `--count` commands. The last command is still acknowledged, because its handler returns
                // normally.
                if await counter.next() == limit { withUnsafeCurrentTask { $0?.cancel() } }
                return CommandOutcome("printed")
            }
        }
        let result = await withTaskCancellationHandler {
            await task.result
        } onCancel: {
            task.cancel()
        }
        guard await counter.count != limit else { return }
        try result.get()
        throw ZooKeeperError(.cancelled)
    }

    private actor Counter {
        private(set) var count = 0

        func next() -> Int {
            count += 1
            return count
        }
    }

    /// Waits until all clients have acknowledged a command or the timeout passes, and shows the progress on a terminal.
    private static func waitUntilDone(
        _ number: Int32, _ channel: CommandChannel, _ time: Duration?, _ context: ToolContext
    ) async throws -> Int32 {
        let last = try await withThrowingTaskGroup(
            of: CommandChannel.Status?.self, returning: CommandChannel.Status?.self
        ) { group in
            group.addTask {
                var last: CommandChannel.Status?
                for try await status in channel.progress(of: number) {
                    last = status
                    guard context.console.errorsAreTerminal else { continue }
                    context.console.statusLine(line(status))
                }
                if context.console.errorsAreTerminal, last != nil { context.console.statusLine("") }
                return last
            }
            if let time {
                group.addTask {
                    try await Task.sleep(for: time, clock: .continuous)
                    return nil
                }
            }
            defer { group.cancelAll() }
            return try await group.next() ?? nil
        }
        try Task.checkCancellation()
        if let last, last.isComplete {
            let failed = last.acknowledged.filter { $0.result?.failed ?? true }
            guard let first = failed.first else { return ExitCode.success }
            let others = failed.count == 1 ? "" : " and \(failed.count - 1) more"
            throw ToolFailure("command \(number) failed at \(first.client)\(others)")
        }
        guard let status = try await channel.status(of: number) else {
            throw ToolFailure("there is no command \(number)")
        }
        throw ToolFailure(line(status), status: ExitCode.notAcquired)
    }

    private static func line(_ status: CommandChannel.Status) -> String {
        var text = "command \(status.number): \(status.acknowledged.count) done, \(status.pending.count) to go"
        let names = status.pending.prefix(5).map { $0.client + ($0.isOnline ? "" : " (offline)") }
        if !names.isEmpty { text += ": " + names.joined(separator: ", ") }
        if status.pending.count > names.count { text += ", …" }
        return text
    }

    private static func show(_ status: CommandChannel.Status, _ arguments: Arguments, _ context: ToolContext) {
        let text = String(decoding: status.data, as: UTF8.self)
        guard arguments.has(json) else {
            context.console.line(line(status) + "  " + DataText.preview(status.data))
            for one in status.acknowledged {
                let result = one.result.map { ($0.failed ? "failed: " : "") + $0.text } ?? "(not readable)"
                context.console.line("  \(one.client)  \(DateText.precise(one.milliseconds))  \(result)")
            }
            return
        }
        let acknowledged = status.acknowledged.map { one in
            JSON.object([
                ("client", .string(one.client)), ("text", one.result.map { .string($0.text) } ?? .null),
                ("failed", .bool(one.result?.failed ?? true)), ("time", .integer(one.milliseconds)),
            ])
        }
        let pending = status.pending.map { one in
            JSON.object([
                ("client", .string(one.client)), ("online", .bool(one.isOnline)), ("started", .bool(one.hasStarted)),
            ])
        }
        let object = JSON.object([
            ("number", .integer(Int64(status.number))), ("text", .string(text)),
            ("published", .integer(status.publishedMilliseconds)), ("acknowledged", .array(acknowledged)),
            ("pending", .array(pending)),
        ])
        context.console.line(object.text)
    }

    private static func show(_ client: CommandChannel.Client, _ arguments: Arguments, _ context: ToolContext) {
        guard arguments.has(json) else {
            let applied = client.applied < 0 ? "nothing yet" : "up to \(client.applied)"
            return context.console.line("\(client.name)  \(client.isOnline ? "online" : "offline")  \(applied)")
        }
        let object = JSON.object([
            ("name", .string(client.name)), ("online", .bool(client.isOnline)),
            ("applied", .integer(Int64(client.applied))), ("started", .integer(Int64(client.started))),
        ])
        context.console.line(object.text)
    }
}
