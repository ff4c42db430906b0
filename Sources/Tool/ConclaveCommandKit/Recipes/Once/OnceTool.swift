import ConclaveArguments
import ConclaveClient
import ConclaveCore
import Recipes

/// `conclave once`: runs a command until it has succeeded once in the cluster.
package enum OnceTool: ToolCommand {
    static let quiet = OptionSpecification(
        "--quiet", help: "do not report waiting, or that the job is already done or running elsewhere")

    package static let specification = CommandSpecification(
        "once", summary: "run a command, such as a migration, once in the cluster",
        usage: "PATH [OPTIONS] -- COMMAND …",
        examples: "conclave once /migrations/v42 -- ./migrate.sh && exec ./serve",
        details: """
            Run the same command line on several hosts. One runs COMMAND while the others wait. Its success is \
            recorded in the node PATH/done, and all hosts then exit with status 0. Later calls succeed immediately.

            If COMMAND fails, is interrupted through this process or loses its lock, nothing is recorded: this call \
            fails, and the next waiter tries. COMMAND must therefore be safe to repeat. To run it again after a \
            success, delete PATH/done.

            \(LockTool.supervision)

            COMMAND receives CONCLAVE_FENCING_TOKEN in its environment, a number that increases with each attempt.
            """,
        form: .runsCommand,
        options: [LockTool.timeout, LockTool.try_, LockTool.identity, LockTool.grace, LockTool.busyStatus, quiet]
            + ConnectionOptions.all, arguments: 1...1,
        statuses: ConnectionOptions.statuses + statuses)

    private static let statuses: [(status: Int32, meaning: String)] = LockTool.statuses.filter {
        $0.status != ExitCode.revoked
    }.map {
        $0.status == ExitCode.holdLost
            ? ($0.status, "the lock was lost while COMMAND ran, or it is unknown whether its success was recorded") : $0
    }

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let limit = try LockTool.waitLimit(arguments)
        let grace = try arguments.duration(LockTool.grace) ?? LockTool.defaultGrace
        let path = try arguments.path(at: 0)
        return try await LockTool.reportingBusy(arguments) {
            let start = ContinuousClock.now
            return try await ConnectionOptions.withClient(arguments, context, within: limit) { client in
                let once = Once(client, at: path, identity: LockTool.identity(arguments))
                let line = WaitReporter(context, path: path, session: client.sessionID, isQuiet: arguments.has(quiet))
                guard let grant = try await turn(at: once, line, LockTool.left(of: limit, since: start), context) else {
                    if !arguments.has(quiet) {
                        context.console.errorLine("\(Tool.name): \(path.visible()) is done already")
                    }
                    return ExitCode.success
                }
                let command = HeldCommand(
                    words: arguments.command ?? [], path: path, token: grant.token, grace: grace, client: client)
                var stoppedBy: Int32?
                let status = try await LockTool.run(command, while: grant, isRevocable: false, context) { result in
                    guard result == .ended(status: 0) else { return }
                    // Do not record success if the command received a signal, because it may have exited before
                    // finishing its work.
                    stoppedBy = context.interrupts.handled.map(ExitCode.signal)
                    if stoppedBy == nil { try await record(once, grant, command) }
                }
                return stoppedBy ?? status
            }
        }
    }

    private static func turn(
        at once: Once, _ line: WaitReporter, _ limit: Duration?, _ context: ToolContext
    ) async throws -> LockGrant? {
        try await EnclosingHolds.check(line.path, "turn", context) { try await once.runners.list() }
        do {
            return try await line.during({ try await once.turn(timeout: limit) }) { try await once.runners.list() }
        } catch let error as ZooKeeperError where error.code == .deadlineExceeded {
            throw await LockTool.notAcquired(line.path, "turn", once.runners, context)
        }
    }

    private static func record(_ once: Once, _ grant: LockGrant, _ command: HeldCommand) async throws {
        do throws(ZooKeeperError) {
            try await once.record(under: grant)
        } catch {
            throw ToolFailure(
                "\(command.words[0]) has succeeded, but that may not be recorded, so it may run again: \(error)",
                status: ExitCode.holdLost)
        }
    }
}
