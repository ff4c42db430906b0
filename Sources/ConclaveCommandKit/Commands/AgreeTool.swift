import ConclaveClient
import ConclaveCore
import Recipes

/// `conclave agree`: several scripts carry out a change together, or none does.
package enum AgreeTool: ToolCommand {
    static let to = OptionSpecification(
        "--to", value: "NAMES", repeats: true, for: ["propose": "the participants, with commas between them"])
    static let timeout = OptionSpecification(
        "--timeout", value: "TIME", for: ["propose": "abort unless all have prepared within this time (default: 10s)"])
    static let wait = OptionSpecification("--wait", for: ["propose": "wait until all have carried out a commit"])
    static let jobs = OptionSpecification(
        "--jobs", value: "NUMBER", for: ["participate": "work on this many changes at a time (default: 1)"])
    static let grace = OptionSpecification("--grace", value: "TIME", for: ["participate": LockTool.grace.help])
    static let quiet = OptionSpecification("--quiet", short: "-q", for: ["participate": ServiceClient.quiet.help])
    static let json = OptionSpecification("--json", for: ["status": "print one JSON object a line"])

    package static let specification = CommandSpecification(
        "agree", summary: "two-phase commit: all hosts carry out a change, or none",
        actions: [
            .init("propose", "PATH ID TEXT", arguments: 3...3, help: "propose a change and wait for the decision"),
            .init(
                "participate", "PATH NAME -- COMMAND …", arguments: 3...Int.max, runsCommand: true,
                help: "take part under this name: run COMMAND for each step of each change"),
            .init("status", "PATH [ID]", arguments: 1...2, help: "print where a change stands, or all unfinished ones"),
            .init("abort", "PATH ID", arguments: 2...2, help: "abort a change unless it is decided"),
        ],
        details: """
            COMMAND finds its step in CONCLAVE_STEP:
              can-commit  end with 0 if the change is possible
              prepare     make durable what commit and abort need; 0 is a promise to do either
              commit      carry it out; repeated until it ends with 0, and perhaps after a crash
              abort       undo what prepare has done, if anything; repeated likewise

            It finds the ID in CONCLAVE_CHANGE_ID, and TEXT on its standard input and in CONCLAVE_CHANGE. \
            CONCLAVE_FENCING_TOKEN is higher for each process that serves under NAME. Proposing the same again gives the same \
            decision; to try an aborted change again, take a new ID.

            \(LockTool.cutOff)

              conclave agree participate /releases web-1 -- ./switch.sh
              conclave agree propose /releases r42 v1.7.0 --to web-1,web-2 --timeout 2m
            """,
        options: [to, timeout, wait, jobs, grace, quiet, json] + ConnectionOptions.all, refusesIdleOptions: true,
        statuses: ConnectionOptions.statuses + [(ExitCode.aborted, "propose: the change was aborted")])

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let path = try arguments.path(at: 1)
        let id = arguments.positional.dropFirst(2).first
        switch (arguments.action, id) {
        case ("propose", let id?): try await propose(id, path, arguments, context)
        case ("participate", let name?): try await participate(as: name, path, arguments, context)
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
        return ExitCode.success
    }

    private static func propose(_ id: String, _ path: String, _ arguments: Arguments, _ context: ToolContext)
        async throws
    {
        let names = arguments.texts(to).flatMap { $0.split { $0 == "," || $0 == " " }.map(String.init) }
        guard !names.isEmpty else { throw UsageError("name the participants with --to") }
        let timeout = try arguments.duration(timeout) ?? .seconds(10)
        try await ServiceClient(arguments, context).run { client in
            let agreement = Agreement<String>(client, at: path)
            do {
                let decision = try await agreement.propose(arguments.positional[3], id: id, to: names, timeout: timeout)
                if case .aborted(let reason) = decision {
                    throw ToolFailure("aborted: \(reason.visible())", status: ExitCode.aborted)
                }
            } catch let error as ZooKeeperError where error.code == .operationTimeout {
                throw ToolFailure("\(error.message); propose the same again to learn it", status: ExitCode.unreachable)
            }
            context.console.line("committed")
            if arguments.has(wait) { try await agreement.waitUntilCarriedOut(id) }
        }
    }

    private static func participate(as name: String, _ path: String, _ arguments: Arguments, _ context: ToolContext)
        async throws
    {
        let words = Array(arguments.positional.dropFirst(3))
        let jobs = try arguments.integer(jobs, in: 1...1_000) ?? 1
        let grace = try arguments.duration(grace) ?? .seconds(5)
        try ProgramPath.check(words, along: context.environment["PATH"])
        let service = ServiceClient(arguments, context)
        try await service.run { client in
            let participant = CommandParticipant(
                words: words, grace: grace, isAlone: jobs == 1, client: client, service: service,
                context: context)
            try await Agreement<[UInt8]>(client, at: path).participate(as: name, participant, concurrency: jobs)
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
