import Recipes

/// The types, and what they conform to.
@available(*, deprecated)
func nameAddedRecipes() {
    let _: [any AsyncIteratorProtocol.Type] = [SharedConfiguration<Settings>.Updates.AsyncIterator.self]
    let _: [any AsyncSequence.Type] = [SharedConfiguration<Settings>.Updates.self]
    let _: [any Hashable.Type] = [SharedConfiguration<Settings>.Expectation.self]
    let _: [any Sendable.Type] = [
        DistributedSemaphore.self, SharedConfiguration<Settings>.self, SharedConfiguration<Settings>.Expectation.self,
        SharedConfiguration<Settings>.Updates.self,
    ]
}

/// Every recipe takes any source of sessions.
@available(*, deprecated)
func useSessionSources() {
    _ = ChildrenCache(value() as any SessionSource, at: value() as String, limits: value() as CacheLimits)
    _ = ChildrenCache(value() as EnsembleClient, at: "a", limits: .init())
    _ = ChildrenCache(value() as EnsembleClient, at: "a")
    _ = CommandChannel(
        value() as any SessionSource, at: value() as String, keeping: value() as Int, acl: value() as [ACL])
    _ = CommandChannel(value() as EnsembleClient, at: "a", keeping: 1, acl: .clientDefault)
    _ = CommandChannel(value() as EnsembleClient, at: "a")
    _ = Contenders(value() as any SessionSource, at: value() as String)
    _ = Contenders(value() as EnsembleClient, at: "a")
    _ = CountBarrier(
        value() as any SessionSource, at: value() as String, count: value() as Int?, breaks: value() as Bool,
        identity: value() as String, acl: value() as [ACL])
    _ = CountBarrier(value() as EnsembleClient, at: "a", count: 1, breaks: true, identity: "a", acl: .clientDefault)
    _ = CountBarrier(value() as EnsembleClient, at: "a")
    _ = CountDownLatch(
        value() as any SessionSource, at: value() as String, count: value() as Int, acl: value() as [ACL])
    _ = CountDownLatch(value() as EnsembleClient, at: "a", count: 1, acl: .clientDefault)
    _ = CountDownLatch(value() as EnsembleClient, at: "a", count: 1)
    _ = DistributedLock(
        value() as any SessionSource, at: value() as String, order: value() as DistributedLock.Order,
        identity: value() as String, isReentrant: value() as Bool, lockDelay: value() as Duration?,
        acl: value() as [ACL])
    _ = DistributedLock(
        value() as EnsembleClient, at: "a", order: .fair, identity: "a", isReentrant: true, lockDelay: .seconds(1),
        acl: .clientDefault)
    _ = DistributedLock(value() as EnsembleClient, at: "a")
    _ = DistributedSemaphore(
        value() as any SessionSource, at: value() as String, limit: value() as Int, identity: value() as String,
        acl: value() as [ACL])
    _ = DistributedSemaphore(value() as EnsembleClient, at: "a", limit: 1, identity: "a", acl: .clientDefault)
    _ = DistributedSemaphore(value() as EnsembleClient, at: "a", limit: 1)
    _ = DistributedSemaphore(
        value() as any SessionSource, at: value() as String, limitAt: value() as String, initially: value() as Int32,
        identity: value() as String, acl: value() as [ACL])
    _ = DistributedSemaphore(
        value() as EnsembleClient, at: "a", limitAt: "a", initially: 1, identity: "a", acl: .clientDefault)
    _ = DistributedSemaphore(value() as EnsembleClient, at: "a", limitAt: "a", initially: 1)
    _ = DoubleBarrier(
        value() as any SessionSource, at: value() as String, count: value() as Int, breaks: value() as Bool,
        identity: value() as String, acl: value() as [ACL])
    _ = DoubleBarrier(value() as EnsembleClient, at: "a", count: 1, breaks: true, identity: "a", acl: .clientDefault)
    _ = DoubleBarrier(value() as EnsembleClient, at: "a", count: 1)
    _ = Gate(value() as any SessionSource, at: value() as String, acl: value() as [ACL])
    _ = Gate(value() as EnsembleClient, at: "a", acl: .clientDefault)
    _ = Gate(value() as EnsembleClient, at: "a")
    _ = Group(
        value() as any SessionSource, at: value() as String, naming: value() as Group.Naming, acl: value() as [ACL])
    _ = Group(value() as EnsembleClient, at: "a", naming: .member, acl: .clientDefault)
    _ = Group(value() as EnsembleClient, at: "a")
    _ = HeartbeatMonitor(
        value() as any SessionSource, at: value() as String, suspectAfter: value() as Duration?,
        deadAfter: value() as Duration?, lookingEvery: value() as Duration?)
    _ = HeartbeatMonitor(
        value() as EnsembleClient, at: "a", suspectAfter: .seconds(1), deadAfter: .seconds(1), lookingEvery: .seconds(1)
    )
    _ = HeartbeatMonitor(value() as EnsembleClient, at: "a")
    _ = MasterElection(
        value() as any SessionSource, at: value() as String, order: value() as DistributedLock.Order,
        identity: value() as String, acl: value() as [ACL])
    _ = MasterElection(value() as EnsembleClient, at: "a", order: .fair, identity: "a", acl: .clientDefault)
    _ = MasterElection(value() as EnsembleClient, at: "a")
    _ = MultiLock(
        value() as any SessionSource, at: value() as [String], identity: value() as String, acl: value() as [ACL])
    _ = MultiLock(value() as EnsembleClient, at: ["a"], identity: "a", acl: .clientDefault)
    _ = MultiLock(value() as EnsembleClient, at: ["a"])
    _ = MultiLock(
        value() as any SessionSource, value() as [MultiLock.Member], identity: value() as String, acl: value() as [ACL])
    _ = MultiLock(value() as EnsembleClient, value() as [MultiLock.Member], identity: "a", acl: .clientDefault)
    _ = MultiLock(value() as EnsembleClient, value() as [MultiLock.Member])
    _ = NodeCache(value() as any SessionSource, at: value() as String)
    _ = NodeCache(value() as EnsembleClient, at: "a")
    _ = Partitioner(
        value() as any SessionSource, at: value() as String, member: value() as String, shares: value() as Set<String>,
        settle: value() as Duration, acl: value() as [ACL])
    _ = Partitioner(
        value() as EnsembleClient, at: "a", member: "a", shares: ["a"], settle: .seconds(1), acl: .clientDefault)
    _ = Partitioner(value() as EnsembleClient, at: "a", member: "a", shares: ["a"])
    _ = ProgressBoard(
        value() as any SessionSource, at: value() as String, interval: value() as Duration,
        keepingFinished: value() as Int, acl: value() as [ACL])
    _ = ProgressBoard(
        value() as EnsembleClient, at: "a", interval: .seconds(1), keepingFinished: 1, acl: .clientDefault)
    _ = ProgressBoard(value() as EnsembleClient, at: "a")
    _ = ReadWriteLock(
        value() as any SessionSource, at: value() as String, identity: value() as String, acl: value() as [ACL])
    _ = ReadWriteLock(value() as EnsembleClient, at: "a", identity: "a", acl: .clientDefault)
    _ = ReadWriteLock(value() as EnsembleClient, at: "a")
    _ = SequentialIDs(
        value() as any SessionSource, at: value() as String, form: value() as SequentialIDs.Form, acl: value() as [ACL])
    _ = SequentialIDs(value() as EnsembleClient, at: "a", form: .blocks(of: 1), acl: .clientDefault)
    _ = SequentialIDs(value() as EnsembleClient, at: "a")
    _ = Services<Labels>(value() as any SessionSource, at: value() as String, acl: value() as [ACL])
    _ = Services<Labels>(value() as EnsembleClient, at: "a", acl: .clientDefault)
    _ = Services<Labels>(value() as EnsembleClient, at: "a")
    _ = SharedCounter(value() as any SessionSource, at: value() as String, acl: value() as [ACL])
    _ = SharedCounter(value() as EnsembleClient, at: "a", acl: .clientDefault)
    _ = SharedCounter(value() as EnsembleClient, at: "a")
    _ = SharedValue<Settings>(value() as any SessionSource, at: value() as String, acl: value() as [ACL])
    _ = SharedValue<Settings>(value() as EnsembleClient, at: "a", acl: .clientDefault)
    _ = SharedValue<Settings>(value() as EnsembleClient, at: "a")
    _ = Singleton(
        value() as any SessionSource, at: value() as String, identity: value() as String,
        restarts: value() as RestartPolicy, acl: value() as [ACL])
    _ = Singleton(value() as EnsembleClient, at: "a", identity: "a", restarts: .init(), acl: .clientDefault)
    _ = Singleton(value() as EnsembleClient, at: "a")
    _ = SubtreeCache(value() as any SessionSource, at: value() as String, limits: value() as CacheLimits)
    _ = SubtreeCache(value() as EnsembleClient, at: "a", limits: .init())
    _ = SubtreeCache(value() as EnsembleClient, at: "a")
    _ = WorkerSlots(
        value() as any SessionSource, at: value() as String, count: value() as Int, identity: value() as String,
        acl: value() as [ACL])
    _ = WorkerSlots(value() as EnsembleClient, at: "a", count: 1, identity: "a", acl: .clientDefault)
    _ = WorkerSlots(value() as EnsembleClient, at: "a", count: 1)
}

@available(*, deprecated)
func useConfigurationSetAdditions() async {
    _ = ConfigurationSet(
        value() as any SessionSource, at: value() as String, keeping: value() as Int, acl: value() as [ACL])
    _ = ConfigurationSet(value() as EnsembleClient, at: "a", keeping: 1, acl: .clientDefault)
    _ = ConfigurationSet(value() as EnsembleClient, at: "a")
    let it: ConfigurationSet = value()
    do throws(ZooKeeperError) {
        let _: ConfigurationSnapshot? = try await it.current(consistency: value() as ReadConsistency)
        let _: ConfigurationSnapshot? = try await it.current(consistency: .latest)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useSequencerAdditions() async {
    let it: Sequencer = value()
    do throws(ZooKeeperError) {
        let _: Bool = try await it.isValid(using: value() as any SessionSource)
        let _: Bool = try await it.isValid(using: value() as EnsembleClient)
        let _: [WriteOperation] = try it.checks(using: value() as any SessionSource)
        let _: [WriteOperation] = try it.checks(using: value() as EnsembleClient)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useSharedConfigurationAdditions() async throws {
    _ = SharedConfiguration<Settings>(
        value() as any SessionSource, at: value() as String, options: value() as ConfigurationOptions<Settings>,
        acl: value() as [ACL])
    _ = SharedConfiguration<Settings>(
        value() as EnsembleClient, at: "a", options: value() as ConfigurationOptions<Settings>, acl: .clientDefault)
    _ = SharedConfiguration<Settings>(value() as EnsembleClient, at: "a")
    let it: SharedConfiguration<Settings> = value()
    let _: ConfigurationRevision<Settings>? = try await it.current(consistency: value() as ReadConsistency)
    let _: ConfigurationRevision<Settings>? = try await it.current(consistency: .latest)
}

@available(*, deprecated)
func useAddedFunctions() async throws {
    var count = 0
    let _: Int = try await withSessions(
        connectedTo: value() as String, options: value() as ZooKeeperClient.Options, restarts: value() as RestartPolicy
    ) { (_: ZooKeeperClient) in
        count += 1
        return try await later()
    }
    let _: Int = try await withSessions(connectedTo: "a", options: .init(), restarts: .init()) { _ in
        try await later()
    }
    let _: Int = try await withSessions(connectedTo: "a") { _ in try await later() }
}
