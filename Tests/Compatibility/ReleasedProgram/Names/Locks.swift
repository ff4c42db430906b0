import Recipes

/// The types, and what they conform to.
@available(*, deprecated)
func nameLocks() {
    let _: [any Comparable.Type] = [FencingToken.self]
    let _: [any CustomStringConvertible.Type] = [StaleToken.self]
    let _: [any Decodable.Type] = [FenceGuard.self, FencingToken.self, Sequencer.self]
    let _: [any Encodable.Type] = [FenceGuard.self, FencingToken.self, Sequencer.self]
    let _: [any Error.Type] = [StaleToken.self]
    let _: [any Hashable.Type] = [
        DistributedLock.Order.self, FenceGuard.self, FencingToken.self, LockGrant.Mode.self, MultiLock.Member.self,
        Sequencer.self, StaleToken.self,
    ]
    let _: [any LosslessStringConvertible.Type] = [FencingToken.self, Sequencer.self]
    let _: [any RawRepresentable.Type] = [FencingToken.self]
    let _: [any Sendable.Type] = [
        DistributedLock.self, DistributedLock.Order.self, FenceGuard.self, FencingToken.self, LockGrant.self,
        LockGrant.Mode.self, MultiLock.self, MultiLock.Member.self, ReadWriteLock.self, Sequencer.self, StaleToken.self,
    ]
}

@available(*, deprecated)
func useDistributedLock() async throws {
    var it = DistributedLock(
        value() as ZooKeeperClient, at: value() as String, order: value() as DistributedLock.Order,
        identity: value() as String, isReentrant: value() as Bool, lockDelay: value() as Duration?,
        acl: value() as [ACL])
    it = DistributedLock(
        value() as ZooKeeperClient, at: "a", order: .fair, identity: "a", isReentrant: true, lockDelay: .seconds(1),
        acl: .open)
    it = DistributedLock(value() as ZooKeeperClient, at: "a")
    let _: Int = try await it.withLock(
        timeout: value() as Duration?, onPosition: { (_: QueuePosition) in value() },
        { (_: LockGrant) in try await later() })
    let _: Int = try await it.withLock(timeout: .seconds(1), onPosition: { _ in value() }, { _ in try await later() })
    let _: Int = try await it.withLock { _ in try await later() }
    let _: Int? = try await it.tryWithLock { (_: LockGrant) in try await later() }
    let _: Int? = try await it.tryWithLock { _ in try await later() }
    do throws(ZooKeeperError) {
        let _: LockGrant = try await it.acquire(timeout: value() as Duration?) { (_: QueuePosition) in value() }
        let _: LockGrant = try await it.acquire(timeout: .seconds(1)) { _ in value() }
        let _: LockGrant = try await it.acquire()
        let _: LockGrant = try await it.acquire(until: value() as ContinuousClock.Instant)
        let _: LockGrant? = try await it.tryAcquire()
        let _: [Contender] = try await it.contenders(limit: value() as Int)
        let _: [Contender] = try await it.contenders(limit: 1)
        let _: [Contender] = try await it.contenders()
        let _: Bool = try await it.requestRevocation(of: value() as Contender)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useDistributedLockOrder() {
    let it: DistributedLock.Order = value()
    let _: [DistributedLock.Order] = [.fair, .firstCome]
    switch it {
    case .fair: break
    case .firstCome: break
    }
}

@available(*, deprecated)
func useFenceGuard() async throws {
    var it = FenceGuard(highest: value() as FencingToken?)
    it = FenceGuard()
    let _: FencingToken? = it.highest
    do throws(StaleToken) {
        try it.admit(value() as FencingToken)
    } catch { let _: StaleToken = error }
    let _: FenceGuard = try FenceGuard(from: value() as any Decoder)
}

@available(*, deprecated)
func useFencingToken() async throws {
    var it = FencingToken(rawValue: value() as UInt64)
    it = FencingToken(rawValue: 1)
    it = FencingToken(value() as Zxid)
    it = FencingToken(.zero)
    let _: UInt64 = it.rawValue
    let _: Bool = it < it
    let _: FencingToken? = FencingToken(value() as String)
    let _: FencingToken? = FencingToken("a")
    let _: String = it.description
    let _: FencingToken = try FencingToken(from: value() as any Decoder)
    try it.encode(to: value() as any Encoder)
}

@available(*, deprecated)
func useLockGrant() async throws {
    let it: LockGrant = value()
    let _: FencingToken = it.token
    let _: LockGrant.Mode = it.mode
    let _: String = it.path
    let _: [String] = it.paths
    let _: SessionID = it.session
    let _: ContinuousClock.Instant = it.validUntil
    let _: Bool = it.isHeld
    let _: HoldLoss? = it.loss
    let _: Sequencer = it.sequencer
    let _: [Sequencer] = it.sequencers
    await it.release()
    do throws(CancellationError) {
        let _: HoldLoss? = try await it.lost()
        let _: Bool = try await it.revocationRequested()
    } catch { let _: CancellationError = error }
    do throws(ZooKeeperError) {
        let _: [OperationResult] = try await it.guarded(value() as [Operation])
        try await it.guarded([.delete("/a")])
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useLockGrantMode() {
    let it: LockGrant.Mode = value()
    let _: [LockGrant.Mode] = [.exclusive, .shared]
    switch it {
    case .exclusive: break
    case .shared: break
    }
}

@available(*, deprecated)
func useMultiLock() async throws {
    var it = MultiLock(
        value() as ZooKeeperClient, at: value() as [String], identity: value() as String, acl: value() as [ACL])
    it = MultiLock(value() as ZooKeeperClient, at: ["a"], identity: "a", acl: .open)
    it = MultiLock(value() as ZooKeeperClient, at: ["a"])
    it = MultiLock(
        value() as ZooKeeperClient, value() as [MultiLock.Member], identity: value() as String, acl: value() as [ACL])
    it = MultiLock(value() as ZooKeeperClient, [.lock("/a"), .read("/b")], identity: "a", acl: .open)
    it = MultiLock(value() as ZooKeeperClient, [.lock("/a"), .read("/b")])
    let _: Int = MultiLock.memberLimit
    let _: Int = try await it.withLock(timeout: value() as Duration?) { (_: LockGrant) in try await later() }
    let _: Int = try await it.withLock(timeout: .seconds(1)) { _ in try await later() }
    let _: Int = try await it.withLock { _ in try await later() }
    let _: Int? = try await it.tryWithLock { (_: LockGrant) in try await later() }
    let _: Int? = try await it.tryWithLock { _ in try await later() }
    do throws(ZooKeeperError) {
        let _: LockGrant = try await it.acquire(timeout: value() as Duration?)
        let _: LockGrant = try await it.acquire(timeout: .seconds(1))
        let _: LockGrant = try await it.acquire()
        let _: LockGrant? = try await it.tryAcquire()
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useMultiLockMember() {
    let _: [MultiLock.Member] = [
        .lock(value() as String), .lock("a"), .read(value() as String), .read("a"), .write(value() as String),
        .write("a"),
    ]
}

@available(*, deprecated)
func useReadWriteLock() async throws {
    var it = ReadWriteLock(
        value() as ZooKeeperClient, at: value() as String, identity: value() as String, acl: value() as [ACL])
    it = ReadWriteLock(value() as ZooKeeperClient, at: "a", identity: "a", acl: .open)
    it = ReadWriteLock(value() as ZooKeeperClient, at: "a")
    let _: Int = try await it.withReadLock(timeout: value() as Duration?) { (_: LockGrant) in try await later() }
    let _: Int = try await it.withReadLock(timeout: .seconds(1)) { _ in try await later() }
    let _: Int = try await it.withReadLock { _ in try await later() }
    let _: Int = try await it.withWriteLock(timeout: value() as Duration?) { (_: LockGrant) in try await later() }
    let _: Int = try await it.withWriteLock(timeout: .seconds(1)) { _ in try await later() }
    let _: Int = try await it.withWriteLock { _ in try await later() }
    let _: Int = try await it.withUpgradableReadLock(timeout: value() as Duration?) { (_: LockGrant) in
        try await later()
    }
    let _: Int = try await it.withUpgradableReadLock(timeout: .seconds(1)) { _ in try await later() }
    let _: Int = try await it.withUpgradableReadLock { _ in try await later() }
    do throws(ZooKeeperError) {
        let _: LockGrant = try await it.acquireRead(timeout: value() as Duration?)
        let _: LockGrant = try await it.acquireRead(timeout: .seconds(1))
        let _: LockGrant = try await it.acquireRead()
        let _: LockGrant = try await it.acquireWrite(timeout: value() as Duration?)
        let _: LockGrant = try await it.acquireWrite(timeout: .seconds(1))
        let _: LockGrant = try await it.acquireWrite()
        let _: LockGrant? = try await it.tryAcquireRead()
        let _: LockGrant? = try await it.tryAcquireWrite()
        let _: LockGrant = try await it.acquireUpgradableRead(timeout: value() as Duration?)
        let _: LockGrant = try await it.acquireUpgradableRead(timeout: .seconds(1))
        let _: LockGrant = try await it.acquireUpgradableRead()
        try await it.upgrade(value() as LockGrant, timeout: value() as Duration?)
        try await it.upgrade(value() as LockGrant, timeout: .seconds(1))
        try await it.upgrade(value() as LockGrant)
        let _: LockGrant = try await it.downgrade(value() as LockGrant)
        let _: [Contender] = try await it.contenders(limit: value() as Int)
        let _: [Contender] = try await it.contenders(limit: 1)
        let _: [Contender] = try await it.contenders()
        let _: Bool = try await it.requestRevocation(of: value() as Contender)
    } catch { let _: ZooKeeperError = error }
}

@available(*, deprecated)
func useSequencer() async throws {
    let it: Sequencer = value()
    let _: String = it.node
    let _: FencingToken = it.token
    let _: LockGrant.Mode = it.mode
    let _: String = it.path
    let _: Sequencer? = Sequencer(value() as String)
    let _: Sequencer? = Sequencer("a")
    let _: String = it.description
    do throws(ZooKeeperError) {
        let _: Bool = try await it.isValid(using: value() as ZooKeeperClient)
        let _: [Operation] = try it.checks(using: value() as ZooKeeperClient)
    } catch { let _: ZooKeeperError = error }
    let _: Sequencer = try Sequencer(from: value() as any Decoder)
    try it.encode(to: value() as any Encoder)
}

@available(*, deprecated)
func useStaleToken() {
    let it: StaleToken = value()
    let _: FencingToken = it.token
    let _: FencingToken = it.highest
    let _: String = it.description
}
