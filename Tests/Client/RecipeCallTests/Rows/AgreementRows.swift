import Recipes
import Synchronization

private struct Party: AgreementParticipant {
    /// The step that runs again after an interruption; an interrupted `prepare` aborts the change.
    var asked: @Sendable () async throws -> Void = {}
    var committing: @Sendable () async throws -> Void = {}

    func canCommit(_ change: ProposedChange<String>) async throws { try await asked() }
    func prepare(_ change: ProposedChange<String>) async throws {}
    func commit(_ change: ProposedChange<String>) async throws { try await committing() }
    func abort(_ change: ProposedChange<String>) async throws {}
}

func addAgreements(to table: Table) {
    let agreement = table.recipe("Agreement") { Agreement<String>($0.client, at: $0.path) }
    let attended: Arrangement = { s in s.start { try await agreement(s).participate(as: "party", Party()) } }
    let propose: @Sendable (Stage, _ id: String, _ party: String) async throws -> Void = { s, id, party in
        let proposal = s.start { _ = try await agreement(s).propose("", id: id, to: [party], timeout: s.timeout) }
        // A proposal that is refused says so, and the look at it may be refused too.
        try await eventually { try await agreement(s).status(of: id) != nil || proposal.result != nil }
        try proposal.result?.get()
    }
    let proposed: Arrangement = { try await propose($0, $0.name, "party") }

    // Its timeout is the participants' time to vote.
    let proposing = Conduct(refusesZero: true)
    agreement.row("propose(_:id:to:timeout:)", proposing, given: attended, blocked: absent) {
        try await check($0.propose("", id: $1.freshName, to: ["party"], timeout: $1.timeout) == .committed)
    }
    agreement.row("abort(_:reason:)", .write, given: { try await propose($0, $0.freshName, "party") }) {
        try await check($0.abort($1.freshName) != .committed)
    }
    let carriedOut: Arrangement = { s in
        try await proposed(s)
        try await attended(s)
        try await agreement(s).waitUntilCarriedOut(s.name)
    }
    agreement.row("waitUntilCarriedOut(_:timeout:)", .wait, given: carriedOut, blocked: proposed) {
        try await check($0.waitUntilCarriedOut($1.name, timeout: $1.timeout) == .committed)
    }
    agreement.row("status(of:)", .read, given: proposed) { try await check($0.status(of: $1.name) != nil) }
    agreement.row("unfinished()", .read, given: proposed) { try await check($0.unfinished() == [$1.name]) }
    let voted = WorkRecord.shown { s in
        try await [.preparing, .committed].contains(agreement(s).status(of: "change-0")?.phase)
    }
    agreement.row(
        "participate(as:_:identity:timeLimit:concurrency:retries:until:)", .wait, body: .runsAgain, records: voted,
        given: { try await propose($0, "change-\($0.state.withLock(\.round))", $0.name) }, blocked: absent
    ) { agreement, s in
        try await s.untilWorked { work in try await agreement.participate(as: s.name, Party(asked: work)) }
    }
    agreement.row(
        "participate(as:_:identity:timeLimit:concurrency:retries:until:), with a time limit", .wait, body: .runsAgain,
        records: voted,
        given: { try await propose($0, "change-\($0.state.withLock(\.round))", $0.name) }, blocked: absent
    ) { agreement, s in
        try await s.untilWorked { work in
            try await agreement.participate(as: s.name, Party(asked: work), identity: "me", timeLimit: .seconds(3_600))
        }
    }
    let committing = table.recipe("Agreement", "in its commit step") { try await agreement($0) }
    committing.row(
        "participate(as:_:identity:timeLimit:concurrency:retries:until:)", .wait, body: .runsAgain,
        records: .shown { try await agreement($0).unfinished().isEmpty },
        given: { try await propose($0, "change-\($0.state.withLock(\.round))", $0.name) }
    ) { agreement, s in
        try await s.untilWorked { work in try await agreement.participate(as: s.name, Party(committing: work)) }
    }
    let served: Arrangement = { s in
        s.start { try await agreement(s).participate(as: s.name, Party()) }
        try await eventually { try await !agreement(s).processes(of: s.name).isEmpty }
    }
    agreement.row("processes(of:)", .read, given: served) { try await check(!$0.processes(of: $1.name).isEmpty) }
    let aborted: Arrangement = { s in
        try await propose(s, s.freshName, s.name)
        _ = try await agreement(s).abort(s.freshName)
    }
    agreement.row("forget(_:)", .write, given: aborted) {
        try await $0.forget($1.freshName)
        try await check(agreement($1.peer).status(of: $1.freshName) == nil)
    }
    agreement.row("forget(participant:in:)", .write, given: aborted) {
        try await $0.forget(participant: $1.name)
        try await check(agreement($1.peer).unfinished().isEmpty)
    }

    table.add(Row(name: "AgreementParticipant.canCommit(_:)", exemption: "is an empty default that the user replaces"))
}
