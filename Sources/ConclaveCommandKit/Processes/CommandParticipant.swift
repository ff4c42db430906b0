import ConclaveClient
import Recipes

/// Takes part in agreements by running the user's command for each step.
struct CommandParticipant: AgreementParticipant {
    let words: [String]
    let grace: Duration
    /// Whether only one command runs at a time. A guard knows nothing of other jobs, so only then may it close the session.
    let isAlone: Bool
    let client: EnsembleClient
    let service: ServiceClient
    let context: ToolContext

    func canCommit(_ change: ProposedChange<[UInt8]>) async throws { try await run("can-commit", change) }
    func prepare(_ change: ProposedChange<[UInt8]>) async throws { try await run("prepare", change) }
    func commit(_ change: ProposedChange<[UInt8]>) async throws { try await run("commit", change) }
    func abort(_ change: ProposedChange<[UInt8]>) async throws { try await run("abort", change) }

    private func run(_ step: String, _ change: ProposedChange<[UInt8]>) async throws {
        service.say("\(change.id): \(step)")
        var environment = context.environment
        environment["CONCLAVE_STEP"] = step
        environment["CONCLAVE_CHANGE_ID"] = change.id
        environment["CONCLAVE_FENCING_TOKEN"] = change.token.description
        ItemVariables.set("CONCLAVE_CHANGE", to: change.value, in: &environment)
        let hold = JobHold(client: client.session, grace: grace)
        try Task.checkCancellation()
        let job: Job
        do {
            job = try await Job.start(
                words, environment: environment, input: change.value, tool: context.executable,
                patience: hold.patience, hold: hold, will: isAlone ? SessionWill(hold.client) : nil)
        } catch {
            throw CommandFailure(error)
        }
        let (isOverdue, ending) = await withTaskCancellationHandler {
            await job.becomesOverdue() ? (true, await job.stop(grace: grace)) : (false, await job.ending())
        } onCancel: {
            Task { await job.stop(grace: grace) }
        }
        // A command that was stopped has not done its step, whatever status it ends with.
        try Task.checkCancellation()
        guard !isOverdue else { throw CommandFailure(overdue: words[0]) }
        guard ending.status == 0 else { throw CommandFailure(words[0], status: ending.status) }
    }
}
