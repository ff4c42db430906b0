import Recipes

/// The types, and what they conform to.
@available(*, deprecated)
func nameElection() {
    let _: [any AsyncIteratorProtocol.Type] = [
        MasterElection.Leaders.AsyncIterator.self, MasterElection.Roles.AsyncIterator.self,
    ]
    let _: [any AsyncSequence.Type] = [MasterElection.Leaders.self, MasterElection.Roles.self]
    let _: [any Hashable.Type] = [MasterElection.NextStep.self, RestartPolicy.self]
    let _: [any Sendable.Type] = [
        LeadershipTerm.self, MasterElection.self, MasterElection.Leaders.self, MasterElection.NextStep.self,
        MasterElection.Roles.self, RestartPolicy.self, Role.self, Singleton.self,
    ]
}

@available(*, deprecated)
func useLeadershipTerm() async throws {
    let it: LeadershipTerm = value()
    let _: FencingToken = it.token
    let _: String = it.path
    let _: SessionID = it.session
    let _: ContinuousClock.Instant = it.validUntil
    let _: Bool = it.isLeading
    let _: HoldLoss? = it.loss
    let _: Sequencer = it.sequencer
    await it.resign()
    do throws(CancellationError) {
        let _: HoldLoss? = try await it.lost()
    } catch { let _: CancellationError = error }
    do throws(ZooKeeperError) {
        let _: [OperationResult] = try await it.guarded(value() as [Operation])
        try await it.guarded([.delete("/a")])
        try await it.announce(value() as String)
        try await it.announce("a")
        let _: Bool = try await it.handOver(to: value() as Contender, within: value() as Duration)
        let _: Bool = try await it.handOver(to: value() as Contender, within: .seconds(1))
        let _: Bool = try await it.handOver(to: value() as Contender)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useMasterElection() async throws {
    var it = MasterElection(
        value() as ZooKeeperClient, at: value() as String, order: value() as DistributedLock.Order,
        identity: value() as String, acl: value() as [ACL])
    it = MasterElection(value() as ZooKeeperClient, at: "a", order: .fair, identity: "a", acl: .open)
    it = MasterElection(value() as ZooKeeperClient, at: "a")
    let _: MasterElection.Leaders = it.leaders
    let _: MasterElection.Roles = it.roles
    let _: Int = try await it.whileLeader(timeout: value() as Duration?) { (_: LeadershipTerm) in try await later() }
    let _: Int = try await it.whileLeader(timeout: .seconds(1)) { _ in try await later() }
    let _: Int = try await it.whileLeader { _ in try await later() }
    try await it.run { (_: LeadershipTerm) in try await later() }
    try await it.run { _ in try await later() }
    do throws(ZooKeeperError) {
        let _: LeadershipTerm = try await it.campaign(timeout: value() as Duration?) { (_: QueuePosition) in value() }
        let _: LeadershipTerm = try await it.campaign(timeout: .seconds(1)) { _ in value() }
        let _: LeadershipTerm = try await it.campaign()
        let _: LeadershipTerm? = try await it.tryCampaign()
        let _: [Contender] = try await it.candidates(limit: value() as Int)
        let _: [Contender] = try await it.candidates(limit: 1)
        let _: [Contender] = try await it.candidates()
        let _: Contender? = try await it.leader()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useMasterElectionLeaders() async throws {
    let it: MasterElection.Leaders = value()
    let _: (Contender?).Type = MasterElection.Leaders.Element.self
    let _: (ZooKeeperError).Type = MasterElection.Leaders.Failure.self
    let _: MasterElection.Leaders.AsyncIterator = it.makeAsyncIterator()
    do throws(ZooKeeperError) {
        for try await element in it { let _: Contender? = element }
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useMasterElectionLeadersAsyncIterator() async throws {
    var it: MasterElection.Leaders.AsyncIterator = value()
    do throws(ZooKeeperError) {
        let _: Contender?? = try await it.next()
        let _: Contender?? = try await it.next(isolation: #isolation)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useMasterElectionNextStep() {
    let it: MasterElection.NextStep = value()
    let _: [MasterElection.NextStep] = [.competeAgain, .stop]
    switch it {
    case .competeAgain: break
    case .stop: break
    }
}

@available(*, deprecated)
func useMasterElectionRoles() async throws {
    let it: MasterElection.Roles = value()
    let _: (Role).Type = MasterElection.Roles.Element.self
    let _: (ZooKeeperError).Type = MasterElection.Roles.Failure.self
    let _: MasterElection.Roles.AsyncIterator = it.makeAsyncIterator()
    do throws(ZooKeeperError) {
        for try await element in it { let _: Role = element }
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useMasterElectionRolesAsyncIterator() async throws {
    var it: MasterElection.Roles.AsyncIterator = value()
    do throws(ZooKeeperError) {
        let _: Role? = try await it.next()
        let _: Role? = try await it.next(isolation: #isolation)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useRestartPolicy() {
    var it = RestartPolicy(
        attempts: value() as Int?, firstPause: value() as Duration, longestPause: value() as Duration)
    it = RestartPolicy(attempts: 1, firstPause: .seconds(1), longestPause: .seconds(1))
    it = RestartPolicy()
    let _: Int? = it.attempts
    it.attempts = value() as Int?
    let _: Duration = it.firstPause
    it.firstPause = value() as Duration
    let _: Duration = it.longestPause
    it.longestPause = value() as Duration
}

@available(*, deprecated)
func useRole() {
    let it: Role = value()
    let _: [Role] = [
        .candidate, .leader(value() as LeadershipTerm), .deposed(value() as HoldLoss?), .deposed(.windowLapsed),
    ]
    switch it {
    case .candidate: break
    case .leader(let part):
        let _: LeadershipTerm = part
    case .deposed(let part):
        let _: HoldLoss? = part
    }
}

@available(*, deprecated)
func useSingleton() async throws {
    var it = Singleton(
        connectedTo: value() as String, options: value() as ZooKeeperClient.Options, at: value() as String,
        identity: value() as String, restarts: value() as RestartPolicy, acl: value() as [ACL])
    it = Singleton(
        connectedTo: "a", options: value() as ZooKeeperClient.Options, at: "a", identity: "a",
        restarts: value() as RestartPolicy, acl: .open)
    it = Singleton(connectedTo: "a", at: "a")
    try await it.run { (_: LeadershipTerm) in try await later() }
    try await it.run { _ in try await later() }
}
