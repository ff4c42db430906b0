import ConclaveClient
import Recipes

/// A participant in a two-phase commit (an *agreement*) that runs the user's command for each step: `can-commit`,
/// `prepare`, and then `commit` or `abort`.
struct CommandParticipant: AgreementParticipant {
    let command: StepCommand
    /// Whether only one command runs at a time. Only then may a job's guard process close the session after the tool
    /// dies, because a guard does not know about other jobs.
    let isAlone: Bool
    let client: EnsembleClient
    let service: ServiceClient

    func canCommit(_ change: ProposedChange<[UInt8]>) async throws { try await run("can-commit", change) }
    func prepare(_ change: ProposedChange<[UInt8]>) async throws { try await run("prepare", change) }
    func commit(_ change: ProposedChange<[UInt8]>) async throws { try await run("commit", change) }
    func abort(_ change: ProposedChange<[UInt8]>) async throws { try await run("abort", change) }

    private func run(_ step: String, _ change: ProposedChange<[UInt8]>) async throws {
        service.say("\(change.id): \(step)")
        var environment = command.context.environment
        environment["CONCLAVE_STEP"] = step
        environment["CONCLAVE_CHANGE_ID"] = change.id
        environment["CONCLAVE_FENCING_TOKEN"] = change.token.description
        ItemVariables.set("CONCLAVE_CHANGE", to: change.value, in: &environment)
        let hold = JobHold(client: client.session, grace: command.grace)
        try await command.run(
            "\(step) of \(change.id)", environment: environment, input: change.value, hold: hold,
            will: isAlone ? SessionWill(hold.client) : nil)
    }
}
