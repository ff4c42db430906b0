import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Recipes

/// `conclave config`: reads, publishes and follows a value.
package enum ConfigTool: ToolCommand {
    static let json = OptionSpecification("--json", help: "print each value as a JSON object with its version and time")
    static let latest = OptionSpecification(
        "--latest", for: ["get": "use a linearizable read, which is never stale; fails without a quorum"])
    static let expect = OptionSpecification(
        "--expect", value: "VERSION",
        for: ["set rollback": "write only if this is the current version; 'none' requires that no value exists"])
    static let merge = OptionSpecification(
        "--merge", for: ["set": "change only the given JSON fields; null removes a field (RFC 7386)"])
    static let trial = OptionSpecification(
        "--try", value: "TIME", for: ["set": "publish only after one replica has used the value for this long"])
    static let replica = OptionSpecification(
        "--replica", value: "NAME", for: ["set": "the replica that --try uses (default: a random one)"])
    static let count = OptionSpecification(
        "--count", value: "NUMBER",
        for: ["watch": "exit after this many values", "history": "print at most this many (default: 100)"])
    static let history = OptionSpecification(
        "--history", value: "NUMBER",
        for: ["set rollback": "keep a history of this many versions, including the new one"])
    static let output = OptionSpecification(
        "--output", value: "FILE", offers: .files,
        for: ["get watch": "atomically write the value to FILE instead; a new FILE is private if the node is"])
    static let timeLimit = OptionSpecification("--time-limit", value: "TIME", for: ["watch": StepCommand.timeLimitHelp])
    static let grace = OptionSpecification(
        "--grace", value: "TIME",
        for: ["watch": "time between SIGTERM and SIGKILL when COMMAND has to stop (default: 5s)"])

    package static let specification = CommandSpecification(
        "config", summary: "get, set, watch or roll back a configuration value",
        actions: [
            .init("get", "PATH", arguments: 1...1, help: "print the value"),
            .init(
                "set", "PATH [VALUE]", arguments: 1...2,
                help: "publish VALUE, or the standard input if VALUE is missing or -; print the new version"),
            .init(
                "watch", "PATH [-- COMMAND …]", arguments: 1...1, runsCommand: true,
                help: "print the value, then each newer one; or run COMMAND for each"),
            .init("history", "PATH", arguments: 1...1, help: "print the stored versions, newest first"),
            .init("rollback", "PATH VERSION", arguments: 2...2, help: "publish the value of VERSION again"),
            .init("answers", "PATH", arguments: 1...1, help: "print which subscriber has applied which version"),
        ],
        examples: """
            conclave config set /config/limits '{"rate": 100, "burst": 10}' --history 20
            conclave config set /config/limits '{"rate": 200}' --merge --try 30s
            conclave config watch /config/nginx --output /etc/nginx/conf.d/shop.conf -- nginx -s reload
            """,
        details: """
            If values change faster than the watch action can print them, it skips some, but never the newest. The \
            history and rollback actions need a history, which --history begins. Later writes continue it, with the \
            last limit that was given. The set action refuses JSON that repeats a key, warns about broken JSON, and \
            names the keys that it drops or, with --merge, adds.

            --try needs a stored value, and a service whose LiveConfiguration has a name. Nothing is published if the \
            replica refuses the value, does not read a key that it adds, or stops, if another client changes the value, \
            or if you press Ctrl-C.

            COMMAND runs at startup and after each change, once the --output file has been written. Runs never \
            overlap, and each lasts until all its child processes except daemons have exited. COMMAND receives the \
            value on standard input and its version in CONCLAVE_VERSION. Values of up to about 100 KB are also in \
            CONCLAVE_VALUE_BASE64, and in CONCLAVE_VALUE if they are text. If COMMAND fails, watch reports the failure \
            and continues with the next value.
            """,
        options: [json, latest, merge, trial, replica, expect, count, history, output, timeLimit, grace]
            + ConnectionOptions.all,
        rejectsUnusedOptions: true,
        statuses: ConnectionOptions.statuses)

    private typealias Value = SharedConfiguration<[UInt8]>

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let action = arguments.action
        let path = try arguments.path(at: 1, allowsRoot: true)
        let kept = try arguments.integer(history, in: 1...RecipeLimits.history.value)
        let version = try action == "rollback" ? version(arguments) : 0
        let expectation = try expectation(arguments)
        let shown = try arguments.integer(count, in: 1...Int.max)
        let receiver = try ValueReceiver(arguments, context)
        let trial = try SettingTrial(arguments, context.console)
        let new = action == "set" ? try await arguments.value(at: 2) : []
        if action == "set", new.isEmpty, arguments.positional.count == 2, !arguments.has(merge) {
            context.console.errorLine(
                "\(Tool.name) config: VALUE is missing and the standard input is empty; publishing an empty value")
        }
        if action == "watch" {
            var seen = Seen(limit: shown)
            return try await ConnectionOptions.withSessions(arguments, context) { client in
                try await watch(Value(client, at: path), &seen, arguments, context) { revision in
                    try await receiver?.take(revision, on: client)
                }
                return seen.hasFailed ? ExitCode.failed : ExitCode.success
            }
        }
        return try await ConnectionOptions.withClient(arguments, context) { client in
            let value = Value(client, at: path)
            let writer = SettingWriter(
                client: client, path: path, historyLimit: kept, expectation: expectation, trial: trial
            ) {
                context.console.errorLine("\(Tool.name) config: warning: \($0)")
            }
            switch action {
            case "get":
                guard let revision = try await value.current(consistency: arguments.has(latest) ? .latest : .sequential)
                else {
                    throw ToolFailure("there is no value at \(arguments.positional[1])")
                }
                if let receiver {
                    _ = try await receiver.take(revision, on: client)
                } else {
                    show(revision, arguments, context)
                }
            case "set":
                report(
                    try await arguments.has(merge) ? writer.merge(new) : writer.replace(with: new), arguments, context)
            case "history":
                let revisions = try await value.history(limit: shown ?? 100)
                for (index, revision) in revisions.enumerated() {
                    list(revision, isLate: index > 0 && revisions[index - 1].zxid == revision.zxid, arguments, context)
                }
                await value.warningAboutOtherWriters(of: revisions.map(\.version)).map(writer.warn)
            case "rollback":
                report(try await writer.rollBack(to: version), arguments, context)
            default: try await answers(value, arguments, context)
            }
            return ExitCode.success
        }
    }

    private static func expectation(_ arguments: Arguments) throws(UsageError) -> Value.Expectation {
        guard let text = arguments.text(expect) else { return .anything }
        if text == "none" { return .nothing }
        guard let version = Int32(text), version >= 0 else {
            throw UsageError("--expect must be a version or 'none', not \"\(text)\"")
        }
        return .version(version)
    }

    private static func version(_ arguments: Arguments) throws(UsageError) -> Int32 {
        guard let version = Int32(arguments.positional[2]) else {
            throw UsageError("VERSION must be a number, not \"\(arguments.positional[2])\"")
        }
        return version
    }

    private static func answers(_ value: Value, _ arguments: Arguments, _ context: ToolContext) async throws {
        for answer in try await value.acknowledgements() {
            guard arguments.has(json) else {
                let what = answer.refusal.map { "refused version \(answer.version): \($0)" }
                context.console.line("\(answer.subscriber) \(what ?? "applied version \(answer.version)")")
                continue
            }
            let object = JSON.object([
                ("subscriber", .string(answer.subscriber)), ("version", .integer(Int64(answer.version))),
                ("zxid", .string(answer.zxid.description)), ("refusal", answer.refusal.map { .string($0) } ?? .null),
            ])
            context.console.line(object.text)
        }
    }

    private static func report(
        _ revision: SharedConfiguration<[UInt8]>.Revision, _ arguments: Arguments, _ context: ToolContext
    ) {
        if arguments.has(json) {
            show(revision, arguments, context)
        } else {
            context.console.line("version \(revision.version)")
        }
    }

    /// - Parameter isLate: whether the revision was recorded only when it was replaced, so that its time is unknown.
    private static func list(
        _ revision: SharedConfiguration<[UInt8]>.Revision, isLate: Bool, _ arguments: Arguments, _ context: ToolContext
    ) {
        guard !arguments.has(json) else { return show(revision, arguments, context) }
        let time = (isLate ? "before " : "") + DateText.precise(revision.writtenMilliseconds)
        let head = "version \(revision.version), \(time): "
        context.console.line(head + DataText.text(revision.value, forTerminal: context.console.isTerminal))
    }

    /// The progress of `config watch`, which is kept across sessions.
    private struct Seen {
        let limit: Int?
        var count = 0
        /// Whether the command has failed for the last value.
        var hasFailed = false
        /// The last revision handled. Its time is compared too, because a recreated ensemble reuses zxids.
        var last: (zxid: Zxid, writtenMilliseconds: Int64)?
    }

    /// - Parameter receive: Applies a value and returns whether that succeeded, or returns `nil` to have the value
    ///   printed.
    private static func watch(
        _ value: Value, _ seen: inout Seen, _ arguments: Arguments, _ context: ToolContext,
        _ receive: (SharedConfiguration<[UInt8]>.Revision) async throws -> Bool?
    ) async throws {
        for try await revision in value.updates {
            if let last = seen.last, last == (revision.zxid, revision.writtenMilliseconds) { continue }
            if let isApplied = try await receive(revision) {
                seen.hasFailed = !isApplied
            } else {
                if context.console.isTerminal, !arguments.has(json) {
                    var head = "version \(revision.version), \(DateText.precise(revision.writtenMilliseconds))"
                    if revision.skipped > 0 { head += ", \(revision.skipped) skipped" }
                    context.console.line(context.console.style.dim(head))
                }
                show(revision, arguments, context)
            }
            seen.count += 1
            seen.last = (revision.zxid, revision.writtenMilliseconds)
            if seen.count == seen.limit { return }
        }
    }

    private static func show(
        _ revision: SharedConfiguration<[UInt8]>.Revision, _ arguments: Arguments, _ context: ToolContext
    ) {
        guard arguments.has(json) else {
            return context.console.value(revision.value, isLine: arguments.action == "watch")
        }
        var members: [(key: String, value: JSON)] = [
            ("version", .integer(Int64(revision.version))), ("zxid", .string(revision.zxid.description)),
            ("time", .integer(revision.writtenMilliseconds)), ("skipped", .integer(Int64(revision.skipped))),
        ]
        if let text = String(validating: revision.value, as: UTF8.self) {
            members.append(("value", .string(text)))
        } else {
            members.append(("valueBase64", .string(Base64.encode(revision.value))))
        }
        context.console.line(JSON.object(members).text)
    }
}
