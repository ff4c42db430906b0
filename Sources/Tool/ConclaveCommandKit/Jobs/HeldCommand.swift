import ConclaveClient
import ConclaveCore
import Recipes

/// Runs the user's command under a lock, lease or leadership (the hold). Stops the command if the hold is lost or the
/// session is about to expire.
///
/// The caller must keep the hold until ``run(_:lost:revoked:)`` returns, which happens only after the job's last
/// process has exited.
package struct HeldCommand: Sendable {
    /// The way in which the command ended.
    package enum Result: Equatable, Sendable {
        case ended(status: Int32)
        /// The hold was lost before the job finished, and the job has been stopped.
        case lost(HoldLoss)
        /// Another client requested revocation of the hold, and the job has been stopped.
        case revoked
    }

    let words: [String]
    /// The path of the held recipe, as the user gave it.
    let path: String
    let token: FencingToken
    /// The session that owns the hold, and the job's grace period.
    let hold: JobHold
    /// Whether a nested `conclave` command could wait for the same hold. If so, the hold is added to `CONCLAVE_HELD`.
    let isContended: Bool
    /// The command's standard input, or `nil` to inherit this process's standard input.
    let input: [UInt8]?
    /// The time until which the hold must be kept, even if the job ends or this process dies earlier.
    var keptUntil = Instant.start

    package init(
        words: [String], path: String, token: FencingToken, grace: Duration, client: ZooKeeperClient,
        lockDelay: Duration = .zero, isContended: Bool = true, input: [UInt8]? = nil
    ) {
        self.words = words
        self.path = path
        self.token = token
        self.isContended = isContended
        self.input = input
        hold = JobHold(client: client, grace: grace, lockDelay: lockDelay)
    }

    /// - Parameters:
    ///   - lost: Waits until the hold ends.
    ///   - revoked: Waits until another client requests revocation. Returns `false` if the hold ends first.
    package func run(
        _ context: ToolContext, lost: @escaping @Sendable () async throws(CancellationError) -> HoldLoss?,
        revoked: (@Sendable () async throws(CancellationError) -> Bool)? = nil
    ) async throws -> Result {
        var environment = context.environment
        environment["CONCLAVE_FENCING_TOKEN"] = token.description
        environment["CONCLAVE_LOCK_PATH"] = path
        if isContended { EnclosingHolds.add(hold.client.sessionID, path, to: &environment) }
        return try await Job.run(
            words, context, environment: environment, input: input, patience: hold.patience, hold: hold,
            will: SessionWill(hold.client, notBefore: keptUntil)
        ) { job in
            await supervise(job, context, lost: lost, revoked: revoked)
        }
    }

    /// A reason to stop the job before it has finished.
    private enum Reason: Equatable, Sendable {
        case lost(HoldLoss)
        case overdue
        case revoked

        var text: String {
            switch self {
            case .lost(let loss): "is lost: \(loss)"
            case .overdue: "is lost: no server confirmed the session in time"
            case .revoked: "is requested by another client"
            }
        }
    }

    /// Waits for the end of the job or of the hold, whichever comes first.
    private func supervise(
        _ job: Job, _ context: ToolContext, lost: @escaping @Sendable () async throws(CancellationError) -> HoldLoss?,
        revoked: (@Sendable () async throws(CancellationError) -> Bool)?
    ) async -> Result {
        await withTaskGroup(of: Reason?.self) { group in
            let watcher = Task { await job.ending() }
            let reminder = Task { await LeftoverNotice(path: path, command: words[0]).watch(job, context.console) }
            defer { reminder.cancel() }
            group.addTask {
                _ = await watcher.value
                return nil
            }
            group.addTask { await job.becomesOverdue() ? .overdue : nil }
            // On cancellation these child tasks return `nil`, so the loop below keeps waiting for the job.
            group.addTask { (try? await lost()).map { .lost($0) } }
            if let revoked {
                group.addTask { (try? await revoked()) == true ? .revoked : nil }
            }
            while let first = await group.next() {
                guard let reason = first else {
                    if job.isOver { group.cancelAll() }
                    continue
                }
                // Ignore a loss that comes after the job has finished. An overdue job, however, was stopped by its
                // guard process and has not completed its work, whatever its exit status.
                if job.isOver, reason != .overdue { continue }
                context.console.errorLine(
                    "\(Tool.name): " + context.console.errorStyle.red("\(path) \(reason.text); stopping \(words[0])"))
                _ = await job.stop(grace: hold.grace)
                group.cancelAll()
                return switch reason {
                case .lost(let loss): .lost(loss)
                case .overdue: .lost(.windowLapsed)
                case .revoked: .revoked
                }
            }
            return .ended(status: await watcher.value.status)
        }
    }
}
