import ConclaveArguments
import ConclaveClient
import ConclaveCore
import Recipes

/// `conclave agree`: several scripts carry out a change together, or none does.
package enum AgreeTool: ToolCommand {
    static let to = OptionSpecification(
        "--to", value: "NAMES", repeats: true, for: ["propose": "comma-separated names of the participants"])
    static let timeout = OptionSpecification(
        "--timeout", value: "TIME",
        for: ["propose": "abort unless all participants prepare within this time (default: 10s)"])
    static let wait = OptionSpecification("--wait", for: ["propose": "wait until all participants have committed"])
    static let waitTimeout = OptionSpecification(
        "--wait-timeout", value: "TIME", for: ["propose": "like --wait, with a timeout that starts at the decision"])
    static let identity = OptionSpecification("--identity", value: "TEXT", for: ["participate": LockTool.identity.help])
    static let timeLimit = OptionSpecification(
        "--time-limit", value: "TIME", for: ["participate": StepCommand.timeLimitHelp])
    static let drain = OptionSpecification(
        "--drain", value: "TIME",
        for: ["participate": "after a signal, allow this long to finish changes in progress (default: 20s)"])
    static let participant = OptionSpecification(
        "--participant", value: "NAME", for: ["forget": "remove this participant from the change or all changes"])
    static let jobs = OptionSpecification(
        "--jobs", value: "NUMBER", for: ["participate": "work on this many changes at a time (default: 1)"])
    static let grace = OptionSpecification("--grace", value: "TIME", for: ["participate": LockTool.grace.help])
    static let quiet = OptionSpecification("--quiet", for: ["propose participate": ServiceClient.quiet.help])
    static let json = OptionSpecification("--json", for: ["status": "print one JSON object per line"])

    package static let specification = CommandSpecification(
        "agree", summary: "two-phase commit: apply a change on all hosts or on none",
        actions: [
            .init(
                "propose", "PATH ID TEXT", arguments: 3...3,
                help: "propose TEXT, or the standard input if TEXT is -, and wait for the decision"),
            .init(
                "participate", "PATH NAME -- COMMAND …", arguments: 3...Int.max, runsCommand: true,
                help: "join as participant NAME, and run COMMAND for each step of each change"),
            .init("status", "PATH [ID]", arguments: 1...2, help: "print the state of one or all unfinished changes"),
            .init("abort", "PATH ID", arguments: 2...2, help: "abort a change that has not been decided yet"),
            .init(
                "forget", "PATH [ID]", arguments: 1...2,
                help: "remove a change that is no longer needed, or a participant"),
        ],
        examples: """
            conclave agree participate /releases web-1 -- ./switch.sh
            conclave agree propose /releases r42 v1.7.0 --to web-1,web-2 --timeout 2m
            """,
        details: """
            CONCLAVE_STEP tells COMMAND which step to perform:
              can-commit  exit with 0 if the change is possible
              prepare     persist what commit and abort need; exiting with 0 promises that both can succeed
              commit      apply the change; retried until it exits with 0, and possibly again after a crash
              abort       undo anything that prepare did; retried in the same way as commit

            COMMAND receives the ID in CONCLAVE_CHANGE_ID and TEXT on standard input. Text of up to about 100 KB is \
            also in CONCLAVE_CHANGE. CONCLAVE_FENCING_TOKEN increases with each process that serves as NAME. Repeating \
            a proposal returns the same decision, so use a new ID to retry an aborted change.

            \(LockTool.supervision) To start a service from COMMAND, use setsid or the service's supervisor.

            A participant that you remove with the forget action never learns the decisions, so you must commit or \
            undo its prepared changes.
            """,
        options: [to, timeout, wait, waitTimeout, jobs, identity, timeLimit, drain, grace, quiet, json, participant]
            + ConnectionOptions.all, rejectsUnusedOptions: true,
        statuses: ConnectionOptions.statuses + [
            (ExitCode.notAcquired, "propose: committed, but not all participants applied the change in time"),
            (ExitCode.aborted, "propose: the change was aborted"),
        ])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let path = try arguments.path(at: 1)
        let id = arguments.positional.dropFirst(2).first
        switch (arguments.action, id) {
        case ("propose", let id?): try await propose(id, path, arguments, context)
        case ("participate", let name?): try await participate(as: name, path, arguments, context)
        case ("forget", _): try await forget(id, path, arguments, context)
        default:
            try await ConnectionOptions.withClient(arguments, context) { client in
                let agreement = Agreement<[UInt8]>(client, at: path)
                let ids = if let id { [id] } else { try await agreement.unfinished() }
                for each in ids {
                    guard let status = try await agreement.status(of: each) else {
                        guard id == nil else { throw ToolFailure("there is no change \(each.visible()) at \(path)") }
                        continue
                    }
                    if arguments.action == "status" {
                        context.console.line(arguments.has(json) ? object(status).text : line(status))
                    } else if try await agreement.abort(each) == .committed {
                        throw ToolFailure("\(each.visible()) is committed already")
                    }
                }
            }
        }
        return context.interrupts.last.map(ExitCode.signal) ?? ExitCode.success
    }

    private static func propose(_ id: String, _ path: String, _ arguments: Arguments, _ context: ToolContext)
        async throws
    {
        let names = arguments.texts(to).flatMap { $0.split { $0 == "," || $0 == " " }.map(String.init) }
        guard !names.isEmpty else { throw UsageError("name the participants with --to") }
        let timeout = try arguments.duration(timeout) ?? .seconds(10)
        let waitLimit = try arguments.duration(waitTimeout)
        let change = try await arguments.value(at: 3)
        try await ServiceClient(arguments, context).run { client in
            let agreement = Agreement<[UInt8]>(client, at: path)
            do {
                let decision = try await agreement.propose(change, id: id, to: names, timeout: timeout)
                if case .aborted(let reason) = decision {
                    throw ToolFailure("aborted: \(reason.visible())", status: ExitCode.aborted)
                }
            } catch let error as ZooKeeperError where error.code == .operationTimeout {
                throw ToolFailure("\(error.message); repeat the proposal to find out", status: ExitCode.unreachable)
            }
            context.console.line("committed")
            guard arguments.has(wait) || waitLimit != nil else { return }
            let waiting = WaitReporter(context, path: path, isQuiet: arguments.has(quiet))
            let state: @Sendable () async throws -> String = { try await agreement.status(of: id).map(line) ?? id }
            do {
                _ = try await waiting.during(
                    { try await agreement.waitUntilCarriedOut(id, timeout: waitLimit) }, saying: state)
            } catch let error as ZooKeeperError where error.code == .deadlineExceeded {
                let text = await BoundedWait.value(within: context.explanationTimeout) { try? await state() } ?? nil
                throw ToolFailure(text ?? "\(id): committed; no server answers", status: ExitCode.notAcquired)
            }
        }
    }

    private static func participate(as name: String, _ path: String, _ arguments: Arguments, _ context: ToolContext)
        async throws
    {
        let jobs = try arguments.integer(jobs, in: 1...1_000) ?? 1
        let limit = try arguments.positiveDuration(timeLimit)
        let drain = Drain(limit: try arguments.duration(drain) ?? .seconds(20))
        let command = StepCommand(
            words: arguments.command ?? [], grace: try arguments.duration(grace) ?? LockTool.defaultGrace,
            context: context)
        try ProgramPath.check(command.words, along: context.environment["PATH"])
        let service = ServiceClient(arguments, context)
        try await service.run { client in
            let participant = CommandParticipant(command: command, isAlone: jobs == 1, client: client, service: service)
            try await drain.run(context.interrupts) {
                try await Agreement<[UInt8]>(client, at: path).participate(
                    as: name, participant, identity: LockTool.identity(arguments), timeLimit: limit, concurrency: jobs,
                    until: {
                        try await drain.begun()
                        service.say(
                            "finishing the changes in progress; exiting within \(DurationText.format(drain.limit))")
                    })
            }
        }
    }

    private static func forget(_ id: String?, _ path: String, _ arguments: Arguments, _ context: ToolContext)
        async throws
    {
        let name = arguments.text(participant)
        guard id != nil || name != nil else { throw UsageError("name the ID of a change, or a --participant") }
        try await ConnectionOptions.withClient(arguments, context) { client in
            let agreement = Agreement<[UInt8]>(client, at: path)
            let status = if let id { try await agreement.status(of: id) } else { nil as AgreementStatus? }
            if let id, status == nil { throw ToolFailure("there is no change \(id) at \(path)") }
            if let name {
                guard try await agreement.participants().contains(name) else {
                    throw ToolFailure("there is no participant \(name) at \(path)")
                }
                return try await agreement.forget(participant: name, in: id)
            }
            guard let status else { return }
            do {
                try await agreement.forget(status.id)
            } catch let error as ZooKeeperError where error.code == .notEmpty {
                throw ToolFailure(error.message + (status.decision == nil ? "" : "; --participant removes one"))
            }
        }
    }

    private static func line(_ status: AgreementStatus) -> String {
        var text = "\(status.id): \(status.phase.rawValue)"
        if case .aborted(let reason) = status.decision { text += " (\(reason))" }
        let names = status.waitingFor.joined(separator: ", ")
        if !names.isEmpty {
            text += status.decision == nil ? ", no vote yet of \(names)" : ", not yet carried out by \(names)"
        }
        return text.visible()
    }

    private static func object(_ status: AgreementStatus) -> JSON {
        let reason: JSON = if case .aborted(let reason) = status.decision { .string(reason) } else { .null }
        return .object([
            ("id", .string(status.id)), ("phase", .string(status.phase.rawValue)), ("reason", reason),
            ("participants", .array(status.participants.map(JSON.string))),
            ("waitingFor", .array(status.waitingFor.map(JSON.string))),
            ("proposed", .integer(status.proposedMilliseconds)),
        ])
    }
}
