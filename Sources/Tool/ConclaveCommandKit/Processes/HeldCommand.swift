import ConclaveClient
import ConclaveCore
import Recipes

/// Runs the user's command while something is held, and stops it when the hold is lost or its window is about to close.
///
/// The hold is needed until ``run(_:lost:revoked:)`` returns: the job is over then, down to its last program.
package struct HeldCommand: Sendable {
    /// What became of the command.
    package enum Result: Equatable, Sendable {
        case ended(status: Int32)
        /// The hold was lost first; the job has been stopped.
        case lost(HoldLoss)
        /// Somebody asked for what is held; the job has been stopped.
        case revoked
    }

    let words: [String]
    /// What is held: the path that the user named.
    let path: String
    let token: FencingToken
    /// The session that holds, and how long the job may take to end by itself.
    let hold: JobHold
    /// Whether a nested command could wait for what is held, and so must learn of it.
    let isContended: Bool
    /// What the command reads as its standard input; `nil` for that of this process.
    let input: [UInt8]?
    /// Until when the hold is to outlast the job, also if this process dies.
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
    ///   - lost: waits for the end of the hold.
    ///   - revoked: waits until somebody asks for what is held; `false` if it ends first.
    package func run(
        _ context: ToolContext, lost: @escaping @Sendable () async throws(CancellationError) -> HoldLoss?,
        revoked: (@Sendable () async throws(CancellationError) -> Bool)? = nil
    ) async throws -> Result {
        var environment = context.environment
        environment["CONCLAVE_FENCING_TOKEN"] = token.description
        environment["CONCLAVE_LOCK_PATH"] = path
        if isContended { HeldAbove.add(hold.client.sessionID, path, to: &environment) }
        return try await Job.run(
            words, context, environment: environment, input: input, patience: hold.patience, hold: hold,
            will: SessionWill(hold.client, notBefore: keptUntil)
        ) { job in
            await attend(job, context, lost: lost, revoked: revoked)
        }
    }

    /// Why the job has to end; `nil` if nothing makes it.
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
    private func attend(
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
            // Who is cancelled learns of nothing, and goes on to wait for the job.
            group.addTask { (try? await lost()).map { .lost($0) } }
            if let revoked {
                group.addTask { (try? await revoked()) == true ? .revoked : nil }
            }
            while let first = await group.next() {
                guard let reason = first else {
                    if job.isOver { group.cancelAll() }
                    continue
                }
                // A job that its guard has stopped has not done its work, whatever status it ends with.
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
