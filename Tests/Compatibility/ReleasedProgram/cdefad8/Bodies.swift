import Recipes
import RecipesTesting

// Bodies that are not written where the scope is called. The compiler converts these by other rules than it does a closure
// in place. Each scope gets a stored `@Sendable` closure, and a method of an actor.

/// A program's service, whose methods are bodies.
@available(*, deprecated)
private actor Service {
    func hold(_ grant: LockGrant) async throws -> Int { 1 }
    func lead(_ term: LeadershipTerm) async throws {}
    func decide(_ term: LeadershipTerm) async throws -> MasterElection.NextStep { value() }
    func belong(_ membership: Membership) async throws {}
    func occupy(_ slot: WorkerSlot) async throws {}
    func offer(_ registration: ServiceRegistration<Labels>) async throws {}
    func call(_ instance: ServiceInstance<Labels>) async throws {}
    func obey(_ command: Command) async throws -> CommandOutcome { value() }
    func own(_ share: Partitioner.Share) async throws {}
    func report(_ worker: ProgressWorker) async throws {}
    func apply(_ revision: ConfigurationRevision<Settings>) async throws {}
    func handle(_ delivery: QueueDelivery<Job>) async throws {}
    func perform(_ run: Schedule.Run) async throws {}
    func connect(_ client: ZooKeeperClient) async throws -> Int { 1 }
    func test(_ ensemble: TestEnsemble) async throws {}
    func work() async throws {}
}

/// The same without an actor, and with methods that ask for less than a body may.
@available(*, deprecated)
private struct Handler: Sendable {
    func hold(_ grant: LockGrant) async throws -> Int { 1 }
    func look(_ grant: LockGrant) -> Int { 1 }
    func insist(_ grant: LockGrant) async throws(ZooKeeperError) -> Int { 1 }
    func handle(_ delivery: QueueDelivery<Job>) async throws {}
    func failed(_ delivery: QueueDelivery<Job>, _ error: any Error) {}
    func moved(_ position: QueuePosition) {}
    func log(_ event: ServerEvent) {}
}

@available(*, deprecated)
private func hold(_ grant: LockGrant) async throws -> Int { 1 }

@available(*, deprecated)
private typealias Body<Argument, Result> = @Sendable (Argument) async throws -> Result

@available(*, deprecated)
func useKindsOfBodies(_ lock: DistributedLock) async throws {
    let handler = Handler()
    let _: Int = try await lock.withLock(handler.hold)
    let _: Int = try await lock.withLock(handler.look)
    let _: Int = try await lock.withLock(handler.insist)
    let _: Int = try await lock.withLock(hold)
    let _: Bool = try await lock.withLock(\.isHeld)
    let _: Int = try await lock.withLock(timeout: nil, onPosition: handler.moved, handler.hold)
    let _: Int = try await lock.withLock { @Sendable _ in 1 }
    let _: Int = try await lock.withLock { @MainActor _ in 1 }
    let _: Int = try await lock.withLock(value() as @MainActor (LockGrant) async throws -> Int)
    let _: Int = try await lock.withLock(value() as nonisolated(nonsending) @Sendable (LockGrant) async throws -> Int)
    let _: Int = try await lock.withLock(onPosition: value() as (@Sendable (QueuePosition) -> Void)?) { _ in 1 }
    async let other: Int = lock.withLock { _ in 1 }
    let _: Int = try await other
    var configuration: ServerConfiguration = value()
    configuration.onEvent = handler.log
}

@available(*, deprecated)
func useBodiesOfLocks(
    _ lock: DistributedLock, _ multiple: MultiLock, _ shared: ReadWriteLock, _ semaphore: DistributedSemaphore
) async throws {
    let service = Service()
    let body: Body<LockGrant, Int> = { _ in try await later() }
    let _: Int = try await lock.withLock(body)
    let _: Int = try await lock.withLock(service.hold)
    let _: Int? = try await lock.tryWithLock(body)
    let _: Int? = try await lock.tryWithLock(service.hold)
    let _: Int = try await multiple.withLock(body)
    let _: Int = try await multiple.withLock(service.hold)
    let _: Int? = try await multiple.tryWithLock(body)
    let _: Int? = try await multiple.tryWithLock(service.hold)
    let _: Int = try await shared.withReadLock(body)
    let _: Int = try await shared.withReadLock(service.hold)
    let _: Int = try await shared.withWriteLock(body)
    let _: Int = try await shared.withWriteLock(service.hold)
    let _: Int = try await shared.withUpgradableReadLock(body)
    let _: Int = try await shared.withUpgradableReadLock(service.hold)
    let _: Int = try await semaphore.withLease(body)
    let _: Int = try await semaphore.withLease(service.hold)
    let _: Int? = try await semaphore.tryWithLease(body)
    let _: Int? = try await semaphore.tryWithLease(service.hold)
}

@available(*, deprecated)
func useBodiesOfElections(_ election: MasterElection, _ singleton: Singleton) async throws {
    let service = Service()
    try await election.whileLeader(value() as Body<LeadershipTerm, Void>)
    try await election.whileLeader(service.lead)
    try await election.run(value() as Body<LeadershipTerm, MasterElection.NextStep>)
    try await election.run(service.decide)
    try await singleton.run(value() as Body<LeadershipTerm, Void>)
    try await singleton.run(service.lead)
}

@available(*, deprecated)
func useBodiesOfMembers(
    _ group: Group, _ slots: WorkerSlots, _ services: Services<Labels>, _ picker: ServicePicker<Labels>
) async throws {
    let service = Service()
    try await group.withMembership(as: "a", value() as Body<Membership, Void>)
    try await group.withMembership(as: "a", service.belong)
    try await slots.withSlot(value() as Body<WorkerSlot, Void>)
    try await slots.withSlot(service.occupy)
    try await services.withRegistration(value(), value() as Body<ServiceRegistration<Labels>, Void>)
    try await services.withRegistration(value(), service.offer)
    try await picker.withInstance(value() as Body<ServiceInstance<Labels>, Void>)
    try await picker.withInstance(service.call)
}

@available(*, deprecated)
func useBodiesOfWork(
    _ channel: CommandChannel, _ partitioner: Partitioner, _ board: ProgressBoard, _ barrier: DoubleBarrier
) async throws {
    let service = Service()
    try await channel.run(as: "a", value() as Body<Command, CommandOutcome>)
    try await channel.run(as: "a", service.obey)
    try await partitioner.run(value() as Body<Partitioner.Share, Void>)
    try await partitioner.run(service.own)
    try await board.withWorker("a", value() as Body<ProgressWorker, Void>)
    try await board.withWorker("a", service.report)
    try await barrier.together(value() as @Sendable () async throws -> Void)
    try await barrier.together(service.work)
}

@available(*, deprecated)
func useBodiesOfValues(_ configuration: SharedConfiguration<Settings>, _ shared: SharedValue<Settings>) async throws {
    let change: @Sendable (Settings?) throws -> Settings = { _ in try attempt() }
    try await configuration.update(change)
    try await shared.update(change)
    try await configuration.follow(as: "a", value() as Body<ConfigurationRevision<Settings>, Void>)
    try await configuration.follow(as: "a", Service().apply)
}

@available(*, deprecated)
func useBodiesThatEnd(_ client: EnsembleClient, _ schedule: Schedule, _ agreement: Agreement<Job>) async throws {
    let service = Service()
    let end: @Sendable () async throws -> Void = { try await later() }
    let job: Body<Schedule.Run, Void> = { _ in try await later() }
    try await client.run(until: end)
    try await client.run(until: service.work)
    try await schedule.run(job)
    try await schedule.run(service.perform)
    try await schedule.run(until: end, job)
    try await schedule.run(until: service.work, service.perform)
    try await schedule.run(until: end) { _ in try await later() }
    try await agreement.participate(as: "a", Ledger(), until: end)
    try await agreement.participate(as: "a", Ledger(), until: service.work)
    try await agreement.participate(as: "a", Ledger(), until: nil)
}

@available(*, deprecated)
func useBodiesOfSessions() async throws {
    let service = Service()
    let body: Body<ZooKeeperClient, Int> = { _ in try await later() }
    let _: Int = try await withSessions(connectedTo: "a", body)
    let _: Int = try await withSessions(connectedTo: "a", service.connect)
    let _: Int = try await withZooKeeperClient(connectedTo: "a", body)
    let _: Int = try await withZooKeeperClient(connectedTo: "a", service.connect)
    try await withTestEnsemble(value() as Body<TestEnsemble, Void>)
    try await withTestEnsemble(service.test)
}

@available(*, deprecated)
func useBodiesOfDistributedQueue(_ it: DistributedQueue<Job>) async throws(ZooKeeperError) {
    let handler = Handler()
    let body: Body<QueueDelivery<Job>, Void> = { _ in try await later() }
    let failed: (@Sendable (QueueDelivery<Job>, any Error) -> Void)? = value()
    try await it.consume(body)
    try await it.consume(Service().handle)
    try await it.consume(concurrency: 1, body)
    try await it.consume(concurrency: 1, handler.handle)
    try await it.consume(concurrency: 1) { _ in try await later() }
    try await it.consume(pauses: .none) { _ in try await later() }
    try await it.consume(onFailure: failed) { _ in try await later() }
    try await it.consume(concurrency: 1, pauses: .init(first: .seconds(1)), body)
    try await it.consume(concurrency: 1, onFailure: handler.failed, handler.handle)
    try await it.consume(pauses: .none, onFailure: nil, body)
    try await it.consume(concurrency: 1, pauses: .none, onFailure: failed, body)
}

@available(*, deprecated)
func useBodiesOfDelayQueue(_ it: DelayQueue<Job>) async throws(ZooKeeperError) {
    let handler = Handler()
    let body: Body<QueueDelivery<Job>, Void> = { _ in try await later() }
    let failed: (@Sendable (QueueDelivery<Job>, any Error) -> Void)? = value()
    try await it.consume(body)
    try await it.consume(Service().handle)
    try await it.consume(concurrency: 1, body)
    try await it.consume(concurrency: 1, handler.handle)
    try await it.consume(concurrency: 1) { _ in try await later() }
    try await it.consume(pauses: .none) { _ in try await later() }
    try await it.consume(onFailure: failed) { _ in try await later() }
    try await it.consume(concurrency: 1, pauses: .init(first: .seconds(1)), body)
    try await it.consume(concurrency: 1, onFailure: handler.failed, handler.handle)
    try await it.consume(pauses: .none, onFailure: nil, body)
    try await it.consume(concurrency: 1, pauses: .none, onFailure: failed, body)
}

@available(*, deprecated)
func useBodiesOfPriorityQueue(_ it: PriorityQueue<Job>) async throws(ZooKeeperError) {
    let handler = Handler()
    let body: Body<QueueDelivery<Job>, Void> = { _ in try await later() }
    let failed: (@Sendable (QueueDelivery<Job>, any Error) -> Void)? = value()
    try await it.consume(body)
    try await it.consume(Service().handle)
    try await it.consume(concurrency: 1, body)
    try await it.consume(concurrency: 1, handler.handle)
    try await it.consume(concurrency: 1) { _ in try await later() }
    try await it.consume(pauses: .none) { _ in try await later() }
    try await it.consume(onFailure: failed) { _ in try await later() }
    try await it.consume(concurrency: 1, pauses: .init(first: .seconds(1)), body)
    try await it.consume(concurrency: 1, onFailure: handler.failed, handler.handle)
    try await it.consume(pauses: .none, onFailure: nil, body)
    try await it.consume(concurrency: 1, pauses: .none, onFailure: failed, body)
}
