import Recipes

/// The types, and what they conform to.
@available(*, deprecated)
func nameAddedAgreements() {
    let _: [any Decodable.Type] = [AgreementStatus.Phase.self]
    let _: [any Encodable.Type] = [AgreementStatus.Phase.self]
    let _: [any Hashable.Type] = [AgreementDecision.self, AgreementStatus.self, AgreementStatus.Phase.self]
    let _: [any RawRepresentable.Type] = [AgreementStatus.Phase.self]
    let _: [any Sendable.Type] = [
        Agreement<Job>.self, AgreementDecision.self, AgreementStatus.self, AgreementStatus.Phase.self,
        ProposedChange<Job>.self,
    ]
}

@available(*, deprecated)
func useAgreement() async throws {
    _ = Agreement<Job>(
        value() as any SessionSource, at: value() as String, history: value() as Int, acl: value() as [ACL])
    _ = Agreement<Job>(value() as EnsembleClient, at: "a", history: 1, acl: .clientDefault)
    _ = Agreement<Job>(value() as EnsembleClient, at: "a")
    let it: Agreement<Job> = value()
    let _: AgreementDecision = try await it.propose(
        value() as Job, id: value() as String, to: value() as [String], timeout: value() as Duration)
    let _: AgreementDecision = try await it.propose(value() as Job, id: "a", to: ["a"], timeout: .seconds(1))
    let _: AgreementDecision = try await it.propose(value() as Job, id: "a", to: ["a"])
    let _: AgreementDecision = try await it.abort(value() as String, reason: value() as String)
    let _: AgreementDecision = try await it.abort("a", reason: "a")
    let _: AgreementDecision = try await it.abort("a")
    let _: AgreementDecision = try await it.waitUntilCarriedOut(value() as String, timeout: value() as Duration?)
    try await it.waitUntilCarriedOut("a", timeout: .seconds(1))
    try await it.waitUntilCarriedOut("a")
    let _: AgreementStatus? = try await it.status(of: value() as String)
    let _: AgreementStatus? = try await it.status(of: "a")
    let _: [String] = try await it.unfinished()
    try await it.participate(
        as: value() as String, value() as Journal<Job>, concurrency: value() as Int,
        retries: value() as RestartPolicy
    ) { try await later() }
    try await it.participate(as: "a", Ledger(), concurrency: 1, retries: .init()) { try await later() }
    try await it.participate(as: "a", Ledger())
}

@available(*, deprecated)
func useAgreementDecision() {
    let it: AgreementDecision = value()
    let _: [AgreementDecision] = [.committed, .aborted(reason: value() as String), .aborted(reason: "a")]
    switch it {
    case .committed: break
    case .aborted(let part):
        let _: String = part
    }
}

@available(*, deprecated)
func useAgreementStatus() {
    let it: AgreementStatus = value()
    let _: String = it.id
    let _: AgreementStatus.Phase = it.phase
    let _: AgreementDecision? = it.decision
    let _: [String] = it.participants
    let _: [String] = it.waitingFor
    let _: Int64 = it.proposedMilliseconds
}

@available(*, deprecated)
func useAgreementStatusPhase() {
    let _: AgreementStatus.Phase? = AgreementStatus.Phase(rawValue: value() as String)
    let _: AgreementStatus.Phase? = AgreementStatus.Phase(rawValue: "a")
    let it: AgreementStatus.Phase = value()
    let _: [AgreementStatus.Phase] = [.asking, .preparing, .committed, .aborted]
    switch it {
    case .asking: break
    case .preparing: break
    case .committed: break
    case .aborted: break
    }
}

@available(*, deprecated)
func useProposedChange() {
    _ = ProposedChange<Job>(id: value() as String, value: value() as Job, token: value() as FencingToken)
    _ = ProposedChange<Job>(id: "a", value: value() as Job, token: value() as FencingToken)
    let it: ProposedChange<Job> = value()
    let _: String = it.id
    let _: Job = it.value
    let _: FencingToken = it.token
}
