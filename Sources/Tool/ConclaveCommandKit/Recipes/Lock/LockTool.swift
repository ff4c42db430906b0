import ConclaveArguments
import ConclaveClient
import ConclaveCore
import ConclaveSystem
import Recipes

/// `conclave lock`: runs a command while a lock is held.
package enum LockTool: ToolCommand {
    static let timeout = OptionSpecification(
        "--timeout", value: "TIME",
        help: "wait at most this long: 500ms, 5s, 1m30s, 2h (default: no limit)")
    static let try_ = OptionSpecification("--try", help: "do not wait")
    static let shared = OptionSpecification("--shared", help: "take a shared (read) lock")
    static let exclusive = OptionSpecification("--exclusive", help: "take the write side of a read/write lock")
    static let identity = OptionSpecification(
        "--identity", value: "TEXT", help: "name shown to other clients (default: host name and process id)")
    static let grace = OptionSpecification(
        "--grace", value: "TIME",
        help: "time between SIGTERM and SIGKILL when COMMAND has to stop (default: 5s; less if no server answers)")
    static let defaultGrace = Duration.seconds(5)
    static let lockDelay = OptionSpecification(
        "--lock-delay", value: "TIME",
        help: "if this process loses the lock, the next holder waits this long (at most 1h)")
    static let revocable = OptionSpecification(
        "--revocable", help: "allow 'conclave revoke PATH' to stop COMMAND")
    static let atLeast = OptionSpecification(
        "--at-least", value: "TIME",
        help:
            "hold the lock at least this long, even if COMMAND exits; must exceed your hosts' clock skew"
    )
    static let busyStatus = OptionSpecification(
        "--busy-status", value: "STATUS",
        help: "exit status if another client holds PATH (default: \(ExitCode.notAcquired))")
    static let quiet = OptionSpecification(
        "--quiet", help: "do not report waiting, or that another client holds PATH")

    package static let specification = CommandSpecification(
        "lock", summary: "run a command while holding a distributed lock", usage: "PATH [OPTIONS] -- COMMAND …",
        examples: "conclave lock /locks/sweep -- ./sweep.sh",
        details: """
            Acquires the lock at PATH, runs COMMAND, releases the lock, and exits with the status of COMMAND. The lock \
            is lost if no server responds in time or if its node is deleted. COMMAND then gets SIGTERM, followed by \
            SIGKILL after the grace period.

            \(jobs)

            \(cutOff) --lock-delay also gives COMMAND more time.

            COMMAND receives these environment variables:
              CONCLAVE_FENCING_TOKEN  a number that increases with each new holder
              CONCLAVE_LOCK_PATH      PATH
              CONCLAVE_HELD           the locks that COMMAND runs under

            Record the fencing token in your database before the first read, and send it with every write. The \
            database must reject tokens that are lower than the recorded one (see docs/library/Fencing.md). \
            CONCLAVE_HELD lets a nested 'conclave lock' on the same lock fail immediately instead of deadlocking.

            The lock is compatible with DistributedLock and Curator's InterProcessMutex. With --shared or --exclusive, \
            it is compatible with ReadWriteLock and Curator's InterProcessReadWriteLock. Conclave's readers wait for \
            plain locks, but Curator's readers ignore them.

            To run a nightly job on only one host, use 'conclave schedule' or add this line to every host's crontab:
              0 3 * * *  conclave lock /locks/sweep --try --quiet --at-least 1m -- ./sweep.sh

            Without --at-least, a host whose clock is two seconds behind would repeat a one-second job. If this \
            process is stopped before the --at-least time has passed, the lock stays held until its session expires.
            """,
        form: .runsCommand,
        options: [
            timeout, try_, atLeast, shared, exclusive, lockDelay, revocable, identity, grace, busyStatus, quiet,
        ] + ConnectionOptions.all, arguments: 1...1,
        statuses: ConnectionOptions.statuses + statuses)

    /// The help of the other commands that hold something while a job runs refers to this command's help.
    static let supervision = "'conclave lock --help' says which processes belong to COMMAND, and when they are stopped."

    /// The help paragraph on child processes.
    static let jobs = """
        COMMAND counts as running until all processes that it started have exited. They receive the signals sent to \
        this process, and are terminated if this process is killed. Processes that start their own session (setsid, \
        daemons) are exempt.
        """

    /// The help paragraph on how a job is stopped when no server responds. See ``JobDeadlines``.
    private static let cutOff = """
        If no server responds, COMMAND is stopped before another client can take over: it gets SIGKILL just before the \
        session can expire, and SIGTERM one grace period earlier. In this case the grace period is at most a fifth of \
        the session timeout, which gives 2s by default. With Apache's servers it is at most a fortieth. To allow more \
        time, raise --session-timeout.
        """

    static let statuses: [(status: Int32, meaning: String)] = [
        (ExitCode.notAcquired, "PATH was not acquired in time"),
        (ExitCode.holdLost, "the hold on PATH was lost; COMMAND was stopped"),
        (ExitCode.revoked, "another client requested revocation; COMMAND was stopped"),
        (ExitCode.notExecutable, "COMMAND cannot be run"), (ExitCode.commandNotFound, "COMMAND was not found"),
    ]

    package static func run(_ arguments: Arguments, _ context: ToolContext) async throws -> Int32 {
        if arguments.has(shared), arguments.has(exclusive) {
            throw UsageError("use --shared or --exclusive, not both")
        }
        if arguments.has(lockDelay), arguments.has(shared) || arguments.has(exclusive) {
            throw UsageError("--lock-delay works only without --shared and --exclusive")
        }
        let limit = try waitLimit(arguments)
        let grace = try arguments.duration(grace) ?? defaultGrace
        let delay = try arguments.duration(lockDelay) ?? .zero
        guard delay <= .seconds(RecipeLimits.lockDelay.value) else {
            throw ToolFailure("--lock-delay must be at most 1h")
        }
        let least = try arguments.duration(atLeast) ?? .zero
        let path = try arguments.path(at: 0, allowsRoot: true)
        return try await reportingBusy(arguments) {
            let start = ContinuousClock.now
            return try await ConnectionOptions.withClient(arguments, context, within: limit) { client in
                let grant = try await acquire(path, client, arguments, context, left(of: limit, since: start))
                let end = ContinuousClock.now + least
                var command = HeldCommand(
                    words: arguments.command ?? [], path: path, token: grant.token, grace: grace, client: client,
                    lockDelay: delay)
                command.keptUntil = SystemClock.now().advanced(by: least)
                return try await run(command, while: grant, isRevocable: arguments.has(revocable), context) { result in
                    guard case .ended = result, least > .zero else { return }
                    await keep(grant, at: path, until: end, arguments, context)
                }
            }
        }
    }

    /// Runs the user's command, releases `grant`, and returns the exit status.
    ///
    /// - Parameter before: Called after the command has ended and before the release.
    static func run(
        _ command: HeldCommand, while grant: LockGrant, isRevocable: Bool, _ context: ToolContext,
        before: (HeldCommand.Result) async throws -> Void = { _ in }
    ) async throws -> Int32 {
        var revoked: (@Sendable () async throws(CancellationError) -> Bool)?
        if isRevocable {
            revoked = { () async throws(CancellationError) in try await grant.revocationRequested() }
        }
        do {
            let result = try await command.run(
                context, lost: { () async throws(CancellationError) in try await grant.lost() }, revoked: revoked)
            try await before(result)
            await TimedRelease(path: command.path, console: context.console).run { await grant.release() }
            return status(of: result)
        } catch {
            await TimedRelease(path: command.path, console: context.console).run { await grant.release() }
            throw error
        }
    }

    /// Keeps the lock until `end` after the command has finished. Returns early if the lock is lost.
    private static func keep(
        _ grant: LockGrant, at path: String, until end: ContinuousClock.Instant, _ arguments: Arguments,
        _ context: ToolContext
    ) async {
        let line = WaitReporter(context, path: path, isQuiet: arguments.has(quiet))
        // On a signal, exit without releasing the lock, because another host could otherwise start the same job again.
        await context.interrupts.handled(by: { context.interrupts.endNow(by: $0) }) {
            // The error can be ignored, because the wait throws only on cancellation.
            _ = try? await line.during({
                try await withThrowingTaskGroup(of: Void.self) { group in
                    group.addTask { try await Task.sleep(until: end, clock: .continuous) }
                    group.addTask { _ = try await grant.lost() }
                    defer { group.cancelAll() }
                    try await group.next()
                }
            }) { "COMMAND has ended; keeping \(path) because of --at-least" }
        }
    }

    static func waitLimit(_ arguments: Arguments) throws(UsageError) -> Duration? {
        guard arguments.has(try_) else { return try arguments.duration(timeout) }
        if arguments.has(timeout) { throw UsageError("use --try or --timeout, not both") }
        return .zero
    }

    /// Returns the remainder of a timeout, so that the time spent connecting counts. A positive timeout never drops to
    /// zero, because zero means a non-blocking attempt.
    static func left(of limit: Duration?, since start: ContinuousClock.Instant) -> Duration? {
        guard let limit, limit > .zero else { return limit }
        return max(limit - (ContinuousClock.now - start), .milliseconds(1))
    }

    /// Runs `body`. If it fails because another client holds the resource, applies `--quiet` and `--busy-status` to
    /// that failure.
    static func reportingBusy(
        _ arguments: Arguments, _ body: () async throws -> Int32
    ) async throws -> Int32 {
        let status = try arguments.integer(busyStatus, in: 0...255).map(Int32.init)
        do {
            return try await body()
        } catch let failure as ToolFailure where failure.isBusy {
            if arguments.has(quiet) { return status ?? failure.status }
            throw ToolFailure(failure.message, status: status ?? failure.status)
        }
    }

    static func identity(_ arguments: Arguments) -> String {
        arguments.text(identity) ?? ProcessEnvironment.identity
    }

    static func status(of result: HeldCommand.Result) -> Int32 {
        switch result {
        case .ended(let status): status
        case .lost: ExitCode.holdLost
        case .revoked: ExitCode.revoked
        }
    }

    private static func acquire(
        _ path: String, _ client: ZooKeeperClient, _ arguments: Arguments, _ context: ToolContext, _ limit: Duration?
    ) async throws -> LockGrant {
        let line = WaitReporter(context, path: path, session: client.sessionID, isQuiet: arguments.has(quiet))
        let delay = try arguments.duration(lockDelay)
        let identity = identity(arguments)
        let contenders = Contenders(client, at: path)
        try await EnclosingHolds.check(path, "lock", isShared: arguments.has(shared), context) {
            try await contenders.list()
        }
        do {
            if arguments.has(shared) {
                let lock = ReadWriteLock(client, at: path, identity: identity)
                return try await line.during({ try await lock.acquireRead(timeout: limit) }) {
                    try await contenders.list()
                }
            }
            if arguments.has(exclusive) {
                let lock = ReadWriteLock(client, at: path, identity: identity)
                return try await line.during({ try await lock.acquireWrite(timeout: limit) }) {
                    try await contenders.list()
                }
            }
            let lock = DistributedLock(client, at: path, identity: identity, lockDelay: delay)
            return try await line.during({ try await lock.acquire(timeout: limit) }) { try await contenders.list() }
        } catch let error as ZooKeeperError where error.code == .deadlineExceeded {
            throw await notAcquired(path, "lock", contenders, context)
        }
    }

    /// Returns the failure for an acquisition that timed out, naming the current holder if possible.
    static func notAcquired(_ path: String, _ what: String, _ contenders: Contenders, _ context: ToolContext) async
        -> ToolFailure
    {
        let queue =
            await BoundedWait.value(within: context.explanationTimeout) { try? await contenders.list(limit: 1) } ?? nil
        let name = queue?.first.map {
            $0.identity.isEmpty || $0.isAskedToGiveUp ? "session \($0.session)" : $0.identity
        }
        let state = queue?.first?.isHolder == false ? ", because of a lock delay" : name.map { ", held by \($0)" }
        let by = queue == nil ? "; no server answers" : state ?? ""
        return ToolFailure(
            "the \(what) at \(path) was not acquired\(by)", status: ExitCode.notAcquired, isBusy: true)
    }
}
