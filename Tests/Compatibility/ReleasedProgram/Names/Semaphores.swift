import Recipes

/// The types, and what they conform to.
@available(*, deprecated)
func nameSemaphores() {
    let _: [any Sendable.Type] = [Semaphore.self]
}

@available(*, deprecated)
func useSemaphore() async throws {
    var it = Semaphore(
        value() as ZooKeeperClient, at: value() as String, limit: value() as Int, identity: value() as String,
        acl: value() as [ACL])
    it = Semaphore(value() as ZooKeeperClient, at: "a", limit: 1, identity: "a", acl: .open)
    it = Semaphore(value() as ZooKeeperClient, at: "a", limit: 1)
    it = Semaphore(
        value() as ZooKeeperClient, at: value() as String, limitAt: value() as String, initially: value() as Int32,
        identity: value() as String, acl: value() as [ACL])
    it = Semaphore(value() as ZooKeeperClient, at: "a", limitAt: "a", initially: 1, identity: "a", acl: .open)
    it = Semaphore(value() as ZooKeeperClient, at: "a", limitAt: "a", initially: 1)
    let _: Int = Semaphore.permitLimit
    let _: Int = try await it.withLease(permits: value() as Int, timeout: value() as Duration?) { (_: LockGrant) in
        try await later()
    }
    let _: Int = try await it.withLease(permits: 1, timeout: .seconds(1)) { _ in try await later() }
    let _: Int = try await it.withLease { _ in try await later() }
    let _: Int? = try await it.tryWithLease(permits: value() as Int) { (_: LockGrant) in try await later() }
    let _: Int? = try await it.tryWithLease(permits: 1) { _ in try await later() }
    let _: Int? = try await it.tryWithLease { _ in try await later() }
    do throws(ZooKeeperError) {
        let _: LockGrant = try await it.acquire(permits: value() as Int, timeout: value() as Duration?)
        let _: LockGrant = try await it.acquire(permits: 1, timeout: .seconds(1))
        let _: LockGrant = try await it.acquire()
        let _: LockGrant? = try await it.tryAcquire(permits: value() as Int)
        let _: LockGrant? = try await it.tryAcquire(permits: 1)
        let _: LockGrant? = try await it.tryAcquire()
        let _: Int = try await it.currentLimit()
        try await it.setLimit(value() as Int32)
        try await it.setLimit(1)
        let _: [Contender] = try await it.contenders(limit: value() as Int)
        let _: [Contender] = try await it.contenders(limit: 1)
        let _: [Contender] = try await it.contenders()
        let _: Bool = try await it.requestRevocation(of: value() as Contender)
    } catch { let _: ZooKeeperError = error }
}
