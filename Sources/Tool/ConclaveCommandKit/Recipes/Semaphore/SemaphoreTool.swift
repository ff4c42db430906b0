import ConclaveArguments
import ConclaveClient
import ConclaveCore
import Recipes

/// `conclave semaphore`: runs a command while it has leases of a semaphore.
package enum SemaphoreTool: ToolCommand {
    static let limit = OptionSpecification(
        "--limit", short: "-n", value: "NUMBER",
        help: "number of leases; if the holders give different numbers, the lowest applies")
    static let limitNode = OptionSpecification(
        "--limit-node", value: "NODE",
        help: "node that contains the limit; if it is missing, it is created with --limit, or else with 1")
    static let setLimit = OptionSpecification(
        "--set-limit", help: "first write --limit into the limit's node, where it applies to all clients at once")
    static let permits = OptionSpecification(
        "--permits", value: "NUMBER", help: "number of leases to take (default: 1)")

    package static let specification = CommandSpecification(
        "semaphore", summary: "run a command while holding a semaphore lease",
        usage: "PATH --limit NUMBER [OPTIONS] -- COMMAND …",
        examples: """
            conclave semaphore /imports --limit 4 -- ./import.sh file-17
            conclave semaphore /imports --limit-node /imports-limit --limit 6 --set-limit -- true
            """,
        details: """
            Acquires a lease of the semaphore at PATH, runs COMMAND, releases the lease, and exits with the status of \
            COMMAND. If the lease is lost, COMMAND gets SIGTERM, followed by SIGKILL after the grace period. COMMAND \
            receives a fencing token in CONCLAVE_FENCING_TOKEN and PATH in CONCLAVE_LOCK_PATH.

            \(LockTool.supervision)

            The semaphore is compatible with DistributedSemaphore and Curator's InterProcessSemaphoreV2, and the limit \
            node is compatible with Curator's SharedCount. The first example allows four concurrent imports in the \
            cluster, and the second changes a shared limit.
            """,
        form: .runsCommand,
        options: [
            limit, limitNode, setLimit, permits, LockTool.timeout, LockTool.try_, LockTool.revocable, LockTool.identity,
            LockTool.grace, LockTool.busyStatus, LockTool.quiet,
        ] + ConnectionOptions.all, arguments: 1...1, statuses: ConnectionOptions.statuses + LockTool.statuses)

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        let number = try arguments.integer(limit, in: 0...1_000_000)
        let node = arguments.text(limitNode)
        if number == nil, node == nil { throw UsageError("--limit or --limit-node is missing") }
        if arguments.has(setLimit), number == nil || node == nil {
            throw UsageError("--set-limit needs --limit and --limit-node")
        }
        let permits = try arguments.integer(permits, in: 1...DistributedSemaphore.permitLimit) ?? 1
        let wait = try LockTool.waitLimit(arguments)
        let grace = try arguments.duration(LockTool.grace) ?? LockTool.defaultGrace
        let path = try arguments.path(at: 0, allowsRoot: true)
        return try await LockTool.reportingBusy(arguments) {
            let start = ContinuousClock.now
            return try await ConnectionOptions.withClient(arguments, context, within: wait) { client in
                let identity = LockTool.identity(arguments)
                let semaphore =
                    if let node {
                        DistributedSemaphore(
                            client, at: path, limitAt: node, initially: Int32(number ?? 1), identity: identity)
                    } else {
                        DistributedSemaphore(client, at: path, limit: number ?? 1, identity: identity)
                    }
                if arguments.has(setLimit) { try await semaphore.setLimit(Int32(number ?? 1)) }
                let grant = try await acquire(
                    semaphore, permits, path, client, arguments, context, LockTool.left(of: wait, since: start))
                let command = HeldCommand(
                    words: arguments.command ?? [], path: path, token: grant.token, grace: grace, client: client)
                return try await LockTool.run(
                    command, while: grant, isRevocable: arguments.has(LockTool.revocable), context)
            }
        }
    }

    private static func acquire(
        _ semaphore: DistributedSemaphore, _ permits: Int, _ path: String, _ client: ZooKeeperClient,
        _ arguments: Arguments,
        _ context: ToolContext, _ wait: Duration?
    ) async throws -> LockGrant {
        let line = WaitReporter(context, path: path, session: client.sessionID, isQuiet: arguments.has(LockTool.quiet))
        try await refuseNested(semaphore, permits, path, context)
        do {
            return try await line.during({ try await semaphore.acquire(permits: permits, timeout: wait) }) {
                try await semaphore.contenders()
            }
        } catch let error as ZooKeeperError where error.code == .deadlineExceeded {
            let leases =
                await BoundedWait.value(within: context.explanationTimeout) { () -> String? in
                    guard let leases = try? await semaphore.contenders().count(where: \.isHolder),
                        let most = try? await semaphore.currentLimit()
                    else { return nil }
                    return ": \(leases) of \(most) are in use"
                } ?? nil
            throw ToolFailure(
                "no lease of \(path) is available\(leases ?? "; no server answers")",
                status: ExitCode.notAcquired, isBusy: true)
        }
    }

    /// Throws if enclosing `conclave` processes hold so many leases that this nested request could never be granted.
    private static func refuseNested(
        _ semaphore: DistributedSemaphore, _ permits: Int, _ path: String, _ context: ToolContext
    ) async throws {
        guard let above = EnclosingHolds(context.environment) else { return }
        let taken = try await semaphore.contenders().count { $0.isHolder && above.contains($0) }
        guard taken > 0, try await semaphore.currentLimit() - taken < permits else { return }
        throw EnclosingHolds.failure(path, taken == 1 ? "lease" : "leases")
    }
}
