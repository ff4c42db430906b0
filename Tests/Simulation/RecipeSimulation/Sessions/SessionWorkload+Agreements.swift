import ConclaveClient
import ConclaveCore
import ConclaveSimulator
import Recipes

/// A step that a participant has taken for a change, or the decision that a coordinator was told.
struct ChangeStep: Sendable {
    enum Kind: Sendable {
        case preparing, prepared, committing, aborting, carriedOut
    }

    /// The node of the change.
    let path: String
    /// The name of the participant, or `nil` for the coordinator.
    let name: String?
    let kind: Kind
}

/// A participant that has been asked about a change and has not heard the decision.
struct DecisionWait: Sendable {
    let id: String
    let token: UInt64
    /// When the change times out, by the participant's own clock.
    let end: Instant
}

/// A participant whose steps take a random time and occasionally fail. The value of a change is its timeout in
/// milliseconds.
private struct Party: AgreementParticipant {
    let program: Program
    let place: Scenario.Place
    let name: String

    func canCommit(_ change: ProposedChange<String>) async throws {
        let end = program.process.now.advanced(byMilliseconds: Int64(change.value) ?? 0)
        program.decisionWaits.append(DecisionWait(id: change.id, token: change.token.rawValue, end: end))
        try await work()
    }

    func prepare(_ change: ProposedChange<String>) async throws {
        note(.preparing, change)
        try await work()
        note(.prepared, change)
    }

    func commit(_ change: ProposedChange<String>) async throws { try await carryOut(.committing, change) }
    func abort(_ change: ProposedChange<String>) async throws { try await carryOut(.aborting, change) }

    private func carryOut(_ kind: ChangeStep.Kind, _ change: ProposedChange<String>) async throws {
        program.decisionWaits.removeAll { $0.id == change.id }
        note(kind, change)
        try await work()
        note(.carriedOut, change)
    }

    private func work() async throws {
        await program.pause(program.chance { $0.magnitude(1...($0.chance(perMille: 50) ? 2_000 : 30)) })
        try Task.checkCancellation()
        if program.chance({ $0.chance(perMille: 30) }) { throw InjectedFailure() }
    }

    private func note(_ kind: ChangeStep.Kind, _ change: ProposedChange<String>) {
        program.journal.steps.append(ChangeStep(path: place.path + "/changes/" + change.id, name: name, kind: kind))
    }
}

extension SessionWorkload {
    /// Returns the names of the participants. If there are more clients than names, some clients stand by for others.
    private func names(at place: Scenario.Place) -> [String] {
        (0..<min(scenario.clients, place.meeting)).map { "p\($0)" }
    }

    func participate(_ place: Scenario.Place) async throws {
        let names = names(at: place)
        let party = Party(program: program, place: place, name: names[program.journal.process % names.count])
        try await Agreement<String>(sessions, at: place.path).participate(
            as: party.name, party, concurrency: place.limit == 1 ? 2 : 64)
    }

    /// Proposes a change. To the participants, a cancelled coordinator looks like one that died at that step.
    func propose(_ place: Scenario.Place) async {
        let names = Array(names(at: place).dropLast(program.chance { $0.index(below: min(2, scenario.clients)) }))
        await dismiss(at: place.path + "/participants/" + names[0])
        let (id, timeout) = ("c\(program.runtime.random())", program.chance { $0.magnitude(50...3_000) })
        let agreement = Agreement<String>(sessions, at: place.path)
        let decision = await withRandomInterruption { _ in
            try await agreement.propose("\(timeout)", id: id, to: names, timeout: .milliseconds(timeout))
        }
        // A coordinator that has given up waits, so that it does not flood the participants with more changes.
        guard let decision else {
            await program.pause(timeout)
            return
        }
        program.journal.steps.append(
            ChangeStep(
                path: place.path + "/changes/" + id, name: nil, kind: decision == .committed ? .committing : .aborting))
    }

    func hasFinishedAgreements() async -> Bool {
        for place in scenario.places where place.family == .agreement {
            guard (try? await Agreement<String>(sessions, at: place.path).unfinished()) == [] else { return false }
        }
        return true
    }
}
