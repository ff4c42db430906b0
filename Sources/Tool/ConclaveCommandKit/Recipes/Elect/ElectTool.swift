import ConclaveArguments
import ConclaveClient
import ConclaveCore
import Recipes

/// `conclave elect`: runs a command while this process is the elected leader.
package enum ElectTool: ToolCommand {
    static let repeats = OptionSpecification(
        "--repeat", help: "after losing leadership, rejoin the election and run COMMAND again")

    package static let specification = CommandSpecification(
        "elect", summary: "leader election: run a command while this process is the leader",
        usage: "PATH [OPTIONS] -- COMMAND …",
        examples: "conclave elect /leaders/billing --repeat -- ./billing --node 7",
        details: """
            Waits until this process is elected at PATH, runs COMMAND, and exits with its status. If leadership is \
            lost, COMMAND gets SIGTERM, followed by SIGKILL after the grace period, and this process exits. With \
            --repeat it rejoins the election instead, even after an outage of any length.

            \(LockTool.supervision)

            COMMAND receives PATH in CONCLAVE_LOCK_PATH and the term number in CONCLAVE_FENCING_TOKEN. The term number \
            increases with each new leader. The election is compatible with MasterElection and Curator's LeaderLatch.
            """,
        form: .runsCommand,
        options: [
            LockTool.timeout, LockTool.try_, repeats, LockTool.identity, LockTool.grace, LockTool.busyStatus,
            LockTool.quiet,
        ] + ConnectionOptions.all, arguments: 1...1,
        statuses: ConnectionOptions.statuses + LockTool.statuses.filter { $0.status != ExitCode.revoked })

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let limit = try LockTool.waitLimit(arguments)
        let grace = try arguments.duration(LockTool.grace) ?? LockTool.defaultGrace
        let path = try arguments.path(at: 0, allowsRoot: true)
        return try await LockTool.reportingBusy(arguments) {
            guard arguments.has(repeats) else {
                let start = ContinuousClock.now
                return try await ConnectionOptions.withClient(arguments, context, within: limit) { client in
                    let left = LockTool.left(of: limit, since: start)
                    return LockTool.status(of: try await term(client, path, left, grace, arguments, context))
                }
            }
            return try await ConnectionOptions.withSessions(arguments, context) { client in
                let result = try await term(client, path, limit, grace, arguments, context)
                if case .lost = result, !context.interrupts.isStopRequested { return nil }
                return LockTool.status(of: result)
            }
        }
    }

    /// Waits to be elected, runs the user's command, and resigns.
    private static func term(
        _ client: ZooKeeperClient, _ path: String, _ limit: Duration?, _ grace: Duration, _ arguments: Arguments,
        _ context: ToolContext
    ) async throws -> HeldCommand.Result {
        let term = try await campaign(path, client, arguments, context, limit)
        let command = HeldCommand(
            words: arguments.command ?? [], path: path, token: term.token, grace: grace, client: client)
        let end = TimedRelease(path: path, console: context.console)
        do {
            let result = try await command.run(context) { () async throws(CancellationError) in try await term.lost() }
            await end.run { await term.resign() }
            return result
        } catch {
            await end.run { await term.resign() }
            throw error
        }
    }

    private static func campaign(
        _ path: String, _ client: ZooKeeperClient, _ arguments: Arguments, _ context: ToolContext, _ limit: Duration?
    ) async throws -> LeadershipTerm {
        let election = MasterElection(client, at: path, identity: LockTool.identity(arguments))
        let line = WaitReporter(context, path: path, session: client.sessionID, isQuiet: arguments.has(LockTool.quiet))
        try await EnclosingHolds.check(path, "leadership", context) { try await election.candidates() }
        do {
            return try await line.during({ try await election.campaign(timeout: limit) }) {
                try await election.candidates()
            }
        } catch let error as ZooKeeperError where error.code == .deadlineExceeded {
            throw await LockTool.notAcquired(path, "leadership", Contenders(client, at: path), context)
        }
    }
}
